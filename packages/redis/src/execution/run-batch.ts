/**
 * Runs the steps of a transaction on the values that were read for them. The same code runs on the event loop and in a
 * thread.
 */
import { KvorumError } from '@kvorum/common';
import { extended } from '@kvorum/common/internal';
import type { Problem } from '@kvorum/common';
import type { Arguments } from '../commands/command.ts';
import { argumentsOf } from '../commands/command.ts';
import type { Request, Step } from '../commands/request.ts';
import { commandOf, isRequest, scriptIn } from '../commands/request.ts';
import type { Script } from '../commands/scripts.ts';
import { runCommand } from '../commands/table.ts';
import type { Change, DraftHost } from '../data/draft-host.ts';
import { checkKeyCount } from '../data/draft-host.ts';
import type { GroupRead } from '../data/draft.ts';
import { Draft } from '../data/draft.ts';
import type { RunLimits } from '../limits.ts';
import { checkResultBytes, encodeReply, isNullReply } from '../resp/encode-reply.ts';
import type { Reply } from '../resp/reply.ts';
import { NO_ARRAY, replyOf } from '../resp/reply.ts';

export interface Batch extends Omit<DraftHost, 'fetch' | 'expectWork' | 'charge' | 'pageCache'>, RunLimits {
  readonly steps: readonly Step[];
}

/**
 * The outcome of a run that has completed. The replies are valid if the changes commit while the `used` keys are
 * unchanged.
 */
export interface Done {
  readonly type: 'done';
  readonly replies: string[];
  readonly used: string[];
  /** See `Draft.queries`. */
  readonly queries: string[];
  readonly changes: Change[];
  readonly cursors: ReadonlyMap<string, string>;
  /** See `Draft.filled`. */
  readonly filled: ReadonlyMap<string, number>;
  readonly groupReads: readonly GroupRead[];
  readonly hasReportedOverdue: boolean;
  readonly mayUseSlack: boolean;
}

/** The step at `index` has exceeded a limit of its thread. */
export interface Stopped {
  readonly type: 'stopped';
  readonly index: number;
  readonly reason: string;
  readonly used?: undefined;
}

export type Outcome =
  | Done
  | Stopped
  /** Without `used`, any key that was read may be the cause. */
  | ({ readonly type: 'failed'; readonly used?: string[] } & Problem)
  | { readonly type: 'unread'; readonly needs: string[] }
  | { readonly type: 'out-of-time' };

export interface Runner {
  readonly pageCache: DraftHost['pageCache'];
  /** Called before each command, with the index of its step. False ends the batch. */
  hasTime(index: number): boolean;
  /** Returns once `needs` have been added to the batch's reads. Returns false to end the batch. */
  read?(needs: readonly string[]): boolean;
  /** Called after each step, with the size of the replies so far. A retryable error that it throws ends the run. */
  holdReplies?(bytes: number): void;
  readonly charge?: DraftHost['charge'];
  evaluate?(draft: Draft, script: Script, args: Arguments): Reply;
}

/**
 * The fraction of the reply limit at which a batch of several steps is split, because all connections may get such
 * replies in one turn.
 */
const JOINED_SHARE = 1 / 4;
/** The most elements that one command handles on the event loop, where nothing can interrupt it. */
const ELEMENTS_ON_LOOP_MAX = 5000;
/**
 * The number of elements that take about as long to process as one key. Too many elements make a request large, as too
 * many keys do.
 */
const ELEMENTS_PER_KEY = 12;
/** The bytes of new pages that count as one element. Pages that need a commit in parts thus make a request large. */
const WRITTEN_BYTES_PER_ELEMENT = 14;
/** What `charge` counts for an element. */
const ELEMENT_BYTES = 256;
/** Ends a run as `out-of-time`. */
export const TOO_SLOW = new Error('the command needs a thread');
/** Ends a run as `unread`. */
export const UNREAD = new Error('the draft lacks a read');

/**
 * Runs the steps on a new draft. If a command needs an unread key and the runner cannot wait for it, the run continues,
 * to collect the keys that the later commands need.
 */
export function runBatch(batch: Batch, runner: Runner): Outcome {
  const { steps, resultBytesMax } = batch;
  const { pageCache, charge } = runner;
  const isJoined = steps.length > 1 && !batch.isLarge;
  const replyBytesMax = isJoined ? resultBytesMax * JOINED_SHARE : resultBytesMax;
  const unread = new Set<string>();
  const fetch = (needs: readonly string[]): void => {
    const wasRead = runner.read?.(needs) ?? false;
    if (wasRead) return;
    for (const need of needs) unread.add(need);
    throw UNREAD;
  };
  let allElements = 0;
  const expectWork = (elements: number, writtenBytes = 0): void => {
    allElements += Math.max(elements, writtenBytes / WRITTEN_BYTES_PER_ELEMENT);
    if (!batch.isLarge) checkKeyCount(allElements / ELEMENTS_PER_KEY, batch.keysMax);
    if (runner.read === undefined && elements > ELEMENTS_ON_LOOP_MAX) throw TOO_SLOW;
    charge?.(ELEMENT_BYTES * elements);
  };
  const draft = new Draft(extended(batch, { pageCache, fetch, expectWork, charge }));
  const replies: string[] = [];
  let replyBytes = 0;
  /** Runs a step and stores its reply. Returns false if the time is up. */
  const runStep = (step: Step, index: number): boolean => {
    draft.step = index;
    const reply = isRequest(step) ? runRequest(draft, step, runner, index) : step;
    if (reply === undefined) return false;
    replyBytes += reply.length;
    checkResultBytes(replyBytes, replyBytesMax);
    runner.holdReplies?.(replyBytes);
    replies[index] = reply;
    return true;
  };
  const runAgainIfDue = (step: Step, index: number): boolean => {
    const isDue = isRequest(step) && step.readsAgain === true && isNullReply(replies[index] as string);
    if (!isDue) return true;
    return runStep(step, index);
  };
  try {
    let isInTime = steps.every(runStep);
    if (isInTime) isInTime = steps.every(runAgainIfDue);
    if (unread.size > 0) throw UNREAD;
    if (!isInTime) return { type: 'out-of-time' };
    const { hasReportedOverdue, cursors, filled, groupReads } = draft;
    return {
      type: 'done',
      replies,
      mayUseSlack: draft.mayUseSlack(),
      changes: draft.changes(),
      used: [...draft.used],
      queries: [...draft.queries],
      cursors,
      filled,
      groupReads,
      hasReportedOverdue,
    };
  } catch (error) {
    if (error instanceof KvorumError && error.retryable) throw error;
    if (unread.size > 0) return { type: 'unread', needs: [...unread] };
    if (error === TOO_SLOW) return { type: 'out-of-time' };
    if (!(error instanceof KvorumError)) throw error;
    return { type: 'failed', code: error.code, message: error.message, reason: error.reason, used: [...draft.used] };
  }
}

/** Runs a request and returns its encoded reply, or undefined if the time is up. */
function runRequest(draft: Draft, request: Request, runner: Runner, index: number): string | undefined {
  const { commands, watched, protocol } = request;
  for (const [key, version] of watched ?? []) {
    if (!draft.isAt(key, version)) return encodeReply(NO_ARRAY, protocol);
  }
  let encoded = watched === undefined ? '' : `*${commands.length}\r\n`;
  draft.database = request.database;
  draft.isWoken = request.isWoken === true;
  draft.readsPart = request.readsPart === true;
  draft.consumersAhead = request.consumersAhead;
  for (const words of commands) {
    if (!runner.hasTime(index)) return undefined;
    const script = scriptIn(request, words);
    const args = argumentsOf(words);
    try {
      const reply = replyOf(() =>
        script && runner.evaluate ? runner.evaluate(draft, script, args) : runCommand(draft, commandOf(words), args),
      );
      encoded += encodeReply(reply, protocol);
      checkResultBytes(encoded.length);
    } catch (error) {
      if (error !== UNREAD || runner.read !== undefined) throw error;
    }
  }
  return encoded;
}
