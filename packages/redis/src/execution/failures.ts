/**
 * Failures as error replies. Invariant: a reply begins with UNKNOWN if and only if the request may have changed
 * something.
 */
import { KvorumError } from '@kvorum/common';
import { inTermsOfFlags, isSpaceRefusal } from '@kvorum/common/internal';
import type { Step } from '../commands/request.ts';
import { isRequest } from '../commands/request.ts';
import { encodeReply } from '../resp/encode-reply.ts';
import { error, fromBytes, ReplyError } from '../resp/reply.ts';

/**
 * The encoded replies of a job. `failure` is set if the whole job has failed. The replies cannot show that, because a
 * script can return any error text.
 */
export type Replies = string[] & { readonly failure?: 'retryable' | 'unknown' };

/** A refusal that counts only once its reads are validated, because they may never have existed together. */
export interface Refused {
  readonly type: 'refused';
  readonly cause: KvorumError;
  /** The keys that the refusal depends on. If undefined, any key that was read may be its cause. */
  readonly used?: string[] | undefined;
}

/** Rethrows an error that no read can have caused, such as an outage. */
export function asRefusal(cause: unknown): Refused {
  if (!isNotApplied(cause) || !['too-large', 'forbidden', 'bad-request'].includes(cause.code)) throw cause;
  return { type: 'refused', cause };
}

export function isExpected(cause: unknown): cause is KvorumError | ReplyError {
  return cause instanceof KvorumError || cause instanceof ReplyError;
}

export function isNotApplied(cause: unknown): cause is KvorumError {
  return cause instanceof KvorumError && cause.outcome === 'not-applied';
}

/** Whether the error refuses a request for its own size, and not for a lack of space. */
export function isTooLarge(cause: unknown): boolean {
  return isNotApplied(cause) && cause.code === 'too-large' && !isSpaceRefusal(cause);
}

/** Whether a quota has refused a write, which has had no effect. */
export function isOverQuota(cause: unknown): boolean {
  return isNotApplied(cause) && cause.reason === 'quota';
}

/** Whether the caller's access token has refused the request, which has had no effect. */
export function isForbidden(cause: unknown): boolean {
  return isNotApplied(cause) && cause.code === 'forbidden';
}

/** Returns the encoded reply, which is the same in both protocol versions. */
export function failureReply(cause: unknown, writes: boolean): string {
  const text = cause instanceof ReplyError ? cause.message : failureText(cause, writes);
  return encodeReply(error(text), 2);
}

/** The replies of a job that has failed as a whole. */
export function failureReplies(steps: readonly Step[], cause: unknown): Replies {
  const replies = steps.map((step) => (isRequest(step) ? failureReply(cause, step.writes) : step));
  const writes = steps.some((step) => isRequest(step) && step.writes);
  const worstReply = failureReply(cause, writes);
  if (isRetryable(worstReply)) return Object.assign(replies, { failure: 'retryable' } as const);
  if (isUnknown(worstReply)) return Object.assign(replies, { failure: 'unknown' } as const);
  return replies;
}

/**
 * Rethrows the failure of a command that deletes in several calls. If an earlier call has deleted keys, the outcome
 * becomes unknown, because the command must not be retried.
 */
export function failAfterDeleting(deleted: number, cause: unknown): never {
  if (!(cause instanceof KvorumError) || deleted === 0) throw cause;
  throw new KvorumError(cause.code, `only some keys were deleted: ${cause.detail}`, { cause, outcome: 'unknown' });
}

/** Whether the reply is TRYAGAIN. Do not use it on the reply of a script, which can return any error. */
export function isRetryable(reply: string): boolean {
  return reply.startsWith('-TRYAGAIN ');
}

/** Whether the reply is UNKNOWN. Do not use it on the reply of a script, which can return any error. */
export function isUnknown(reply: string): boolean {
  return reply.startsWith('-UNKNOWN ');
}

function failureText(cause: unknown, writes: boolean): string {
  if (!(cause instanceof KvorumError)) return `${writes ? 'UNKNOWN' : 'ERR'} internal error; see the node's log`;
  const detail = fromBytes(Buffer.from(cause.detail));
  if (cause.outcome === 'unknown' && writes)
    return `UNKNOWN the command may or may not have been applied, and may still be applied later: ${detail}`;
  if (cause.code === 'unauthenticated') return `NOAUTH ${inTermsOfFlags(detail)}`;
  if (cause.code === 'forbidden') return `NOPERM ${detail}`;
  if (cause.retryable || cause.code === 'closed') return `TRYAGAIN the command was not applied: ${detail}`;
  return `${isSpaceRefusal(cause) ? 'OOM' : 'ERR'} ${detail}`;
}
