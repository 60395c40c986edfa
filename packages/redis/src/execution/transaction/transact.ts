/**
 * Runs steps as one optimistic transaction: it makes attempts (attempt.ts) until one is done. The outcome of each
 * attempt decides what follows:
 *
 * 1. `done`: the transaction ends. But a read of an overdue key's TTL waits briefly for the key's removal, because a
 *    client could otherwise write that TTL back without end.
 * 2. `conflict`: claims.ts decides whether to retry, queue, reserve or fail.
 * 3. `stopped`: the stopped step gets an error, and the other steps run again.
 * 4. `revised`: the steps of the outcome run instead.
 * 5. `forbidden-link`: the steps run once more, because a RENAME may have moved the pages meanwhile.
 * 6. `over-quota`: the steps run again, unless the attempt has already found out whether it may use the slack.
 * 7. `too-large`: a lone request moves the collections that are whole values into pages, and runs again.
 * 8. `oversized`: the steps start again as a large request. So do steps that rule 7 cannot help, and steps with many
 *    keys that keep conflicting.
 * 9. `failed`: the transaction fails.
 *
 * Invariant: the steps run again only after an attempt that certainly wrote nothing.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { forEachInSlices } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import { checkInvariant } from '@kvorum/common/internal';
import type { Step } from '../../commands/request.ts';
import { isRequest } from '../../commands/request.ts';
import { checkKeyCount } from '../../data/draft-host.ts';
import type { RunLimits } from '../../limits.ts';
import { LARGE_RETRY_MS_MAX, RETRY_MS_MAX } from '../../limits.ts';
import { encodeReply } from '../../resp/encode-reply.ts';
import { error } from '../../resp/reply.ts';
import { isNotApplied } from '../failures.ts';
import type { Done } from '../run-batch.ts';
import { breakWatchesOfAbsent } from './absent-watches.ts';
import type { Failed, Oversized, Plan, Transaction } from './attempt.ts';
import { makeAttempt, OVERSIZED } from './attempt.ts';
import { Claims } from './claims.ts';
import { Committer } from './committer.ts';
import type { TransactionHost } from './host.ts';
import type { LargeRequests } from './large-requests.ts';
import { pageOut } from './page-out.ts';
import type { Hold } from './read-budget.ts';

export interface Work {
  readonly steps: readonly Step[];
  /** Called while an attempt waits for its keys. It may append to `steps`. */
  readonly onWaited: () => void;
  /** Ends a wait for memory. */
  readonly signal?: AbortSignal | undefined;
}

const OVERDUE_WAIT_MS = 10;
const OVERDUE_WAITS_MAX = 10;
/** The number of conflicts after which rule 8 applies, and a stopped script gets no further time. */
const CONFLICTS_MAX = 4;

/** Runs the first steps, or all of them. `Done` has one encoded reply for each step that has run. Never rejects. */
export async function transact(host: TransactionHost, large: LargeRequests, work: Work): Promise<Done | Failed> {
  const { steps } = work;
  try {
    const isLarge = steps.some((step) => exceeds(step, host.runners.limits));
    const result = isLarge ? OVERSIZED : await runInBudget(host, work);
    if (result.type !== 'oversized') return result;
    return await large.run(host, (largeHost) => runLarge(largeHost, steps), steps);
  } catch (cause) {
    return { type: 'failed', cause };
  }
}

/** Whether the step is a request that is too large for these limits, before it has run. */
export function exceeds(step: Step, { keysMax, requestBytesMax }: RunLimits): boolean {
  return isRequest(step) && (step.bytes > requestBytesMax || step.keys.length > keysMax);
}

async function runLarge(host: TransactionHost, steps: readonly Step[]): Promise<Done> {
  await checkNamedKeys(steps, host.runners.limits.keysMax);
  // Only an ordinary request can be oversized.
  return (await runInBudget(host, { steps, onWaited: () => undefined })) as Done;
}

function runInBudget(host: TransactionHost, work: Work): Promise<Done | Oversized> {
  const { store, runners } = host;
  const run = async (hold: Hold): Promise<Done | Oversized> => {
    const claims = new Claims(store, work.steps, runners.limits.isLarge);
    const committer = new Committer(host, claims);
    try {
      const result = await repeatAttempts({ host, hold, claims, committer }, work);
      if (result.type === 'oversized') checkMayRunAgain(committer);
      return result;
    } catch (cause) {
      // After such an error, the budget, the executor or the session may run the steps again.
      if (isNotApplied(cause)) checkMayRunAgain(committer);
      throw cause;
    } finally {
      claims.end();
      await committer.end();
    }
  };
  return store.budget.run(store.account, performance.now() + RETRY_MS_MAX, run, work.signal);
}

/** Applies the rules. Rejects with the error of a transaction that has failed. */
async function repeatAttempts(transaction: Transaction, work: Work): Promise<Done | Oversized> {
  const { host, claims, committer } = transaction;
  const { isLarge, retryMs } = host.runners.limits;
  const latestDeadlineMs = performance.now() + 2 * LARGE_RETRY_MS_MAX;
  const newDeadline = (): number => performance.now() + retryMs;
  const counts = { attempts: 0, conflicts: 0, overdueWaits: 0, forbiddenLinks: 0 };
  let deadlineMs = newDeadline();
  let steps: readonly Step[] = [...work.steps];
  let mayGrow = true;
  let conflict: Plan['conflict'];
  for (;;) {
    checkMayRunAgain(committer);
    const isContended = claims.areDue;
    if (isContended) {
      const leftMs = deadlineMs - performance.now();
      await claims.acquire(leftMs, work.onWaited, conflict);
      // The wait does not count against the deadline, because a large request may have held the keys.
      deadlineMs = Math.min(performance.now() + leftMs, latestDeadlineMs);
      work.onWaited();
      if (mayGrow) steps = steps.concat(work.steps.slice(steps.length));
    }
    const isFirst = counts.attempts === 0;
    const outcome = await makeAttempt(transaction, { steps, deadlineMs, isFirst, isContended, conflict });
    counts.attempts += 1;
    conflict = undefined;

    switch (outcome.type) {
      case 'done': {
        const { done, reads } = outcome;
        checkInvariant(done.replies.length === steps.length, 'each step gets one reply');
        if (done.hasReportedOverdue && done.changes.length === 0 && counts.overdueWaits < OVERDUE_WAITS_MAX) {
          counts.overdueWaits += 1;
          await delay(OVERDUE_WAIT_MS);
          break;
        }
        breakWatchesOfAbsent(steps, reads, done);
        if (done.cursors.size > 0) await host.store.services.cursors.save(done.cursors);
        return done;
      }
      case 'conflict': {
        conflict = outcome;
        counts.conflicts += 1;
        for (const key of conflict.changed) host.residents.drop(key);
        // A stopped script has used up much of the time.
        if (conflict.wasStopped === true && counts.conflicts <= CONFLICTS_MAX) deadlineMs = newDeadline();
        const hasTime = performance.now() < deadlineMs;
        const keepsLosing = counts.conflicts > CONFLICTS_MAX && conflict.written !== undefined;
        if ((!hasTime || keepsLosing) && conflict.hasManyKeys && !isLarge) return OVERSIZED;
        const mayRepeat = claims.onConflict(conflict, hasTime);
        if (!mayRepeat) throw new KvorumError('busy', `other clients kept changing the keys for ${retryMs / 1000} s`);
        break;
      }
      case 'stopped': {
        const reply = error(`ERR the script or transaction was stopped, and wrote nothing: ${outcome.reason}`);
        steps = steps.with(outcome.index, encodeReply(reply, 2));
        host.metrics.stopped.add(1);
        deadlineMs = newDeadline();
        break;
      }
      case 'revised':
        if (outcome.steps.length < steps.length) mayGrow = false;
        steps = outcome.steps;
        break;
      case 'forbidden-link':
        counts.forbiddenLinks += 1;
        if (counts.forbiddenLinks > 1) throw outcome.cause;
        for (const key of outcome.keys) host.residents.drop(key);
        claims.release();
        break;
      case 'over-quota':
        host.store.noteQuotaRefusal();
        if (outcome.wasAtQuota) throw outcome.cause;
        claims.release();
        deadlineMs = newDeadline();
        break;
      case 'too-large': {
        claims.release();
        const pagedSteps = await pageOut(host.store, steps, outcome.reads, outcome.changes);
        if (pagedSteps === undefined && outcome.mayFitAsLarge) return OVERSIZED;
        if (pagedSteps === undefined) throw outcome.cause;
        steps = pagedSteps;
        deadlineMs = newDeadline();
        break;
      }
      case 'oversized':
        return outcome;
      case 'failed':
        throw outcome.cause;
    }
  }
}

function checkMayRunAgain({ mayHaveWritten }: Committer): void {
  checkInvariant(!mayHaveWritten, 'steps run again only after an attempt that wrote nothing');
}

/** Throws `too-large` if a request names too many keys, so that it reads nothing before its refusal. */
async function checkNamedKeys(steps: readonly Step[], keysMax: number): Promise<void> {
  for (const { keys } of steps.filter(isRequest)) {
    if (keys.length <= keysMax) continue;
    const distinct = new Set<string>();
    await forEachInSlices(keys, (key) => {
      distinct.add(key);
      checkKeyCount(distinct.size, keysMax);
    });
  }
}
