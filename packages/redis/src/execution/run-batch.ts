/** Runs the steps of a transaction on what was read for them. It does no I/O, and runs alike on the event loop and in a thread. */
import { KvorumError } from '@kvorum/common';
import type { Arguments } from '../commands/command.ts';
import { argumentsOf } from '../commands/command.ts';
import { runCommand } from '../commands/table.ts';
import type { Change, Reads } from '../data/draft.ts';
import { Draft } from '../data/draft.ts';
import type { ServerClock } from '../data/server-clock.ts';
import { RESULT_BYTES_MAX } from '../limits.ts';
import { checkResultBytes, encodeReply } from '../resp/encode-reply.ts';
import type { Reply } from '../resp/reply.ts';
import { NO_ARRAY, replyOf } from '../resp/reply.ts';
import type { Request, Step } from './request.ts';
import { commandOf, isRequest } from './request.ts';

export interface Batch {
  readonly steps: readonly Step[];
  readonly reads: Reads;
  readonly nowMs: number;
  readonly clock: ServerClock;
  /** The size of all replies. Default: `RESULT_BYTES_MAX`. */
  readonly resultBytesMax?: number;
}

export type Outcome =
  /** The replies hold if the changes are committed while the `used` keys are as they were read. */
  | {
      readonly type: 'done';
      readonly replies: string[];
      readonly used: string[];
      readonly changes: Change[];
      readonly hasReportedOverdue: boolean;
    }
  | { readonly type: 'unread'; readonly keys: string[] }
  | { readonly type: 'too-large'; readonly message: string }
  | { readonly type: 'out-of-time' }
  /** The step at `index` has exceeded a limit of its thread. */
  | { readonly type: 'stopped'; readonly index: number; readonly reason: string };

export interface Runner {
  /** Called before each command, with the index of its step. False ends the batch. */
  hasTime(index: number): boolean;
  evaluate?(draft: Draft, args: Arguments): Reply;
}

/** Several steps are split at this share of the limit, because all connections may get such replies in one turn. */
const JOINED_SHARE = 1 / 4;

export function runBatch(
  { steps, reads, nowMs, clock, resultBytesMax = RESULT_BYTES_MAX }: Batch,
  runner: Runner,
): Outcome {
  const draft = new Draft(reads, nowMs, clock);
  const replies: string[] = [];
  let bytes = 0;
  try {
    for (const [index, step] of steps.entries()) {
      const reply = isRequest(step) ? runRequest(draft, step, runner, index) : step;
      if (reply === undefined) return { type: 'out-of-time' };
      checkResultBytes((bytes += reply.length), steps.length > 1 ? resultBytesMax * JOINED_SHARE : resultBytesMax);
      replies.push(reply);
    }
    if (draft.unread.size > 0) return { type: 'unread', keys: [...draft.unread] };
    const { hasReportedOverdue } = draft;
    return { type: 'done', replies, used: [...draft.used], changes: draft.changes(), hasReportedOverdue };
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    return draft.unread.size > 0
      ? { type: 'unread', keys: [...draft.unread] }
      : { type: 'too-large', message: error.message };
  }
}

/** Returns undefined when the time is up. */
function runRequest(draft: Draft, request: Request, runner: Runner, index: number): string | undefined {
  const { commands, watched, protocol } = request;
  for (const [key, version] of watched ?? []) if (!draft.isAt(key, version)) return encodeReply(NO_ARRAY, protocol);
  let encoded = watched === undefined ? '' : `*${commands.length}\r\n`;
  for (const words of commands) {
    if (!runner.hasTime(index)) return undefined;
    const args = argumentsOf(words);
    const reply = replyOf(() =>
      words[0] === 'eval' && runner.evaluate ? runner.evaluate(draft, args) : runCommand(draft, commandOf(words), args),
    );
    checkResultBytes((encoded += encodeReply(reply, protocol)).length);
  }
  return encoded;
}
