/**
 * Runs the steps of an attempt to their end. A run that lacks a key, or has wrongly assumed that one is absent, is
 * repeated with more reads. A batch that takes long on the event loop, or keeps needing reads, counts as slow.
 * Stateless.
 */
import { KvorumError } from '@kvorum/common';
import { errorOf } from '@kvorum/common/internal';
import type { RunLimits } from '../../limits.ts';
import type { Refused } from '../failures.ts';
import type { Batch, Done, Outcome, Stopped } from '../run-batch.ts';
import type { Assumed } from '../threads/thread-protocol.ts';
import type { TransactionHost } from './host.ts';
import type { Reader } from './reader.ts';

/** The number of runs after which a batch is slow: enough for a sorted set, whose changes descend two trees. */
const RUNS_ON_LOOP_MAX = 8;
/** The most reads that a run may lack. With more, the batch is slow, because decoding them cannot be interrupted. */
const PAGES_ON_LOOP_MAX = 256;

export async function runSteps(
  { store, runners }: TransactionHost,
  batch: Omit<Batch, keyof RunLimits>,
  reader: Reader,
  deadlineMs: number,
): Promise<Done | Stopped | Refused> {
  const { account } = store;
  const read = (needs: readonly string[], guesses?: readonly string[]): Promise<void> => reader.load(needs, guesses);
  const readNow = (needs: readonly string[]): boolean => needs.every((need) => reader.loadNow(need));
  const holdReplies = (bytes: number): void => reader.holdReplies(bytes);
  let isSlow = false;
  let mayAssume = true;
  for (let runs = 1; ; runs += 1) {
    let outcome = await runners.run(batch, { account, deadlineMs, isSlow, mayAssume, read, readNow, holdReplies });
    if (outcome.type === 'assumed') {
      // Wrong assumptions may cost one run at most.
      if (outcome.outcome === undefined || outcome.keys.length > 0) mayAssume = false;
      outcome = await checkAssumptions(reader, outcome);
    }
    if (outcome.type === 'done') holdReplies(outcome.replies.reduce((sum, { length }) => sum + length, 0));
    if (outcome.type === 'done' || outcome.type === 'stopped') return outcome;
    if (outcome.type === 'failed') return { type: 'refused', cause: errorOf(outcome), used: outcome.used };
    if (performance.now() > deadlineMs)
      throw new KvorumError('busy', `reading its keys took more than ${runners.limits.retryMs / 1000} s`);
    if (outcome.type === 'unread') await read(outcome.needs);
    isSlow ||= outcome.type === 'out-of-time' || runs === RUNS_ON_LOOP_MAX || outcome.needs.length > PAGES_ON_LOOP_MAX;
  }
}

/** Returns the outcome of the run if its assumptions hold. Otherwise the batch must run again. */
async function checkAssumptions(reader: Reader, { keys, expected, outcome }: Assumed): Promise<Outcome> {
  const areAbsent = reader.expectAbsent(expected) && (await reader.areAbsent(keys));
  return areAbsent && outcome !== undefined ? outcome : { type: 'unread', needs: [] };
}
