/**
 * Bounds the replies that reads produce for one destination: a client connection, or a peer that forwards reads. The
 * size of a reply is unknown until the values are read, so the budget is checked when the read is served, not when it
 * arrives.
 */
import type { Answer, ReadReply, ReplyBody } from '@kvorum/common';
import { RETRY_AFTER_MS_MAX } from '@kvorum/common';
import { definitionOfAnswer, hasPhrase } from '@kvorum/common/internal';
import type { ReaderId } from './reader-id.ts';
import { refusal } from './replies.ts';

export interface ReadBudget {
  /** Whose share of the node's time the read counts against. @internal */
  readonly reader?: ReaderId;
  /** Whether the budget allows another read. */
  hasRoom(): boolean;
  /** Charges a reply of this size. Returns false if the reply must be discarded instead. */
  take(bytes: number): boolean;
  /** Called when the read has been forwarded to a peer. */
  onForwarded?(): void;
}

/**
 * The reply to a read that has no budget. The node of the client's connection retries such a read once its budget
 * allows.
 */
export const OVER_BUDGET = refusal('busy', 'too many bytes of read replies are in flight; retry later');

/**
 * Also recognizes the refusal after it has come from a peer. Its message is therefore part of the peer protocol: do not
 * reword it.
 */
export function isOverBudget(body: ReplyBody): boolean {
  return body.type === 'refused' && hasPhrase(body.message, 'over-read-budget');
}

/**
 * The reply to a read that was parked for too long. The client's node recognizes it by its message, and logs the
 * client.
 */
export const NO_TIME = {
  ...refusal('busy', "this client's reads exceed its share of the node's time; send fewer at once, or retry later"),
  retryAfterMs: RETRY_AFTER_MS_MAX,
};

/** The size of the keys and values in a reply. */
export function payloadBytes(reply: Answer | ReadReply): number {
  let bytes = 0;
  if (reply.type === 'values') for (const found of reply.found) bytes += found?.value.length ?? 0;
  else bytes += definitionOfAnswer(reply.type).payloadBytes(reply);
  if ('following' in reply) for (const page of reply.following ?? []) bytes += payloadBytes(page);
  return bytes;
}
