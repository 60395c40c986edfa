/**
 * Runs steps as one optimistic transaction: it repeats attempts (attempt.ts) until one commits or passes validation.
 *
 * 1. The first attempt reads directly where its node leads, unless it needs TTLs. That of a script also uses resident
 *    values, unless its keys are known to be contended.
 * 2. After a conflict, claims.ts decides whether to retry, queue, reserve or fail.
 * 3. A stopped script gets an error, and the other steps run again.
 * 4. A read of an overdue key's TTL waits briefly for the key's removal. A client could otherwise write that TTL back
 *    without end.
 * 5. A lone request that is too large because it touches collections that are whole values moves those into pages, and
 *    starts again.
 * 6. If it is still too large, it fails as `Oversized`, and runs again as a large request. So does one with many keys
 *    that runs out of time or memory, or keeps conflicting.
 * 7. An attempt that a quota has refused runs again, unless it has already found out whether it may use the slack.
 * 8. An attempt that has read too much from a deposed leader runs again, because such a refusal is not validated.
 * 9. An attempt that is forbidden after it has followed a link runs once more, because a RENAME may have moved the
 *    pages beyond the caller's prefixes meanwhile.
 *
 * Invariant: the steps run again only after an attempt that certainly wrote nothing.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { forEachInSlices } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import { hasPhrase } from '@kvorum/common/internal';
import type { Step } from '../../commands/request.ts';
import { hasScript, isRequest } from '../../commands/request.ts';
import { checkKeyCount } from '../../data/draft-host.ts';
import type { RunLimits } from '../../limits.ts';
import { LARGE_RETRY_MS_MAX, RETRY_MS_MAX } from '../../limits.ts';
import { encodeReply } from '../../resp/encode-reply.ts';
import { error } from '../../resp/reply.ts';
import { ignoreOutage } from '../../services/cluster/own-cluster.ts';
import { isForbidden, isOverQuota } from '../failures.ts';
import type { Done } from '../run-batch.ts';
import { breakWatchesOfAbsent } from './absent-watches.ts';
import type { Outcome, TransactionHost } from './attempt.ts';
import { Attempt, isTooLarge, Oversized } from './attempt.ts';
import { Claims } from './claims.ts';
import { pageOut } from './page-out.ts';
import type { Hold } from './read-budget.ts';
import { Reader } from './reader.ts';

type Conflict = Extract<Outcome, { type: 'conflict' }>;

const OVERDUE_WAIT_MS = 10;
const OVERDUE_WAITS_MAX = 10;
/** The number of conflicts after which rule 6 applies, and a stopped script gets no further time. */
const CONFLICTS_MAX = 4;

/**
 * Resolves with one encoded reply per step that it has run. Rejects with a `KvorumError`. `onWaited` is called while an
 * attempt waits for its keys, and may append to `steps`. `signal` ends a wait for memory.
 */
export function transact(
  host: TransactionHost,
  steps: readonly Step[],
  onWaited = (): void => undefined,
  signal?: AbortSignal,
): Promise<Done> {
  const work = (hold: Hold): Promise<Done> => {
    const transaction = new Transaction(host, steps, hold, onWaited);
    return transaction.run().finally(() => transaction.end());
  };
  return host.store.budget.run(host.store.account, performance.now() + RETRY_MS_MAX, work, signal);
}

class Transaction {
  readonly #host: TransactionHost;
  readonly #limits: RunLimits;
  readonly #hold: Hold;
  readonly #claims: Claims;
  readonly #onWaited: () => void;
  readonly #startMs = performance.now();
  /** The caller's steps, which may grow during a wait. */
  #callerSteps: readonly Step[];
  #steps: Step[];
  #latestAttempt: Attempt | undefined;
  #deadlineMs = 0;
  #wasForbidden = false;

  constructor(host: TransactionHost, steps: readonly Step[], hold: Hold, onWaited: () => void) {
    this.#host = host;
    this.#limits = host.runners.limits;
    this.#callerSteps = steps;
    this.#steps = [...steps];
    this.#hold = hold;
    this.#claims = new Claims(
      host.store,
      steps,
      () => this.#limits.isLarge || this.#latestAttempt?.hasManyKeys === true,
    );
    this.#onWaited = onWaited;
  }

  async run(): Promise<Done> {
    const { isLarge, keysMax } = this.#limits;
    if (isLarge) await checkNamedKeys(this.#steps, keysMax);
    this.#restartDeadline();
    let conflicts = 0;
    let overdueWaits = 0;
    let outcome: Outcome | undefined;
    for (;;) {
      const lastConflict = outcome?.type === 'conflict' ? outcome : undefined;
      outcome = await this.#attempt(lastConflict);
      switch (outcome.type) {
        case 'done': {
          const mustWait = outcome.hasReportedOverdue && outcome.changes.length === 0;
          if (!mustWait || overdueWaits >= OVERDUE_WAITS_MAX) return this.#finish(outcome);
          overdueWaits += 1;
          await delay(OVERDUE_WAIT_MS);
          break;
        }
        case 'conflict':
          conflicts += 1;
          this.#onConflict(outcome, conflicts);
          break;
        case 'stopped':
          this.#failStep(outcome.index, outcome.reason);
          break;
        case 'revised':
          if (outcome.steps.length < this.#steps.length) this.#callerSteps = [];
          this.#steps = outcome.steps;
      }
    }
  }

  end(): Promise<unknown> | undefined {
    this.#claims.end();
    return this.#latestAttempt?.staging?.end();
  }

  /** Runs the next attempt. `conflict` is the outcome of the one before. */
  async #attempt(conflict: Conflict | undefined): Promise<Outcome> {
    const isContended = this.#claims.areDue;
    const used = conflict?.used ?? [];
    if (isContended) await this.#acquireClaims(used);
    const reusableReader = isContended ? undefined : conflict?.reader;
    const reader = reusableReader ?? this.#newReader(isContended);
    const attempt = new Attempt(this.#host, this.#steps, this.#claims, reader, this.#latestAttempt);
    this.#latestAttempt = attempt;
    // A large request does not prefetch the keys of its last attempt, because a large script may need few of them after
    // a conflict.
    const expected = this.#limits.isLarge ? [] : used;
    return attempt.run(expected, this.#deadlineMs).catch((cause: unknown) => this.#onFailure(attempt, cause));
  }

  /** Revises an attempt that has failed, by rule 5, 7, 8 or 9. Rethrows if none applies. */
  async #onFailure(attempt: Attempt, cause: unknown): Promise<Outcome> {
    if (isTooLarge(cause) && (await attempt.reader.wasDeposed())) return { type: 'revised', steps: this.#steps };
    if (isForbidden(cause) && attempt.reader.hasLink && !this.#wasForbidden) {
      this.#wasForbidden = true;
      for (const key of attempt.reader.keys) this.#host.residents.drop(key);
      this.#claims.release();
      return { type: 'revised', steps: this.#steps };
    }
    if (!isOverQuota(cause)) return this.#makeSmaller(attempt, cause);
    this.#host.store.noteQuotaRefusal();
    if (attempt.isAtQuota) throw cause;
    this.#claims.release();
    this.#restartDeadline();
    return { type: 'revised', steps: this.#steps };
  }

  async #acquireClaims(used: readonly string[]): Promise<void> {
    const leftMs = this.#deadlineMs - performance.now();
    await this.#claims.acquire(leftMs, this.#onWaited, this.#limits.isLarge ? used : []);
    // The wait does not count against the deadline, because a large request may have held the keys.
    this.#deadlineMs = Math.min(performance.now() + leftMs, this.#startMs + 2 * LARGE_RETRY_MS_MAX);
    this.#onWaited();
    this.#steps.push(...this.#callerSteps.slice(this.#steps.length));
  }

  /**
   * Creates the reader of an attempt (rule 1). Few scripts look at a TTL, so they read one only when they ask for it.
   */
  #newReader(isContended: boolean): Reader {
    const { store, residents } = this.#host;
    const { isLarge } = this.#limits;
    const isScript = hasScript(this.#steps);
    const withTtl = !isLarge && !isScript && this.#steps.some((step) => isRequest(step) && step.readsTtl);
    const mayBeStale = !isLarge && this.#latestAttempt === undefined;
    return new Reader(store, withTtl, this.#hold, this.#claims.reservation, {
      directReads: mayBeStale && !withTtl ? store.directReads : undefined,
      residents: mayBeStale && isScript && !isContended ? residents : undefined,
    });
  }

  async #finish(done: Done): Promise<Done> {
    breakWatchesOfAbsent(this.#steps, (this.#latestAttempt as Attempt).reader.values, done);
    if (done.cursors.size > 0) await this.#host.store.services.cursors.save(done.cursors);
    return done;
  }

  /** Records the conflict, and throws if no further attempt may follow (rule 2). */
  #onConflict(conflict: Conflict, conflicts: number): void {
    for (const key of conflict.changed) this.#host.residents.drop(key);
    // The deadline restarts, because a stopped script has used up much of the time.
    if (conflict.wasStopped === true && conflicts <= CONFLICTS_MAX) this.#restartDeadline();
    const hasTime = performance.now() < this.#deadlineMs;
    const keepsLosing = conflicts > CONFLICTS_MAX && conflict.written !== undefined;
    if (!hasTime || keepsLosing) this.#latestAttempt?.throwIfManyKeys();
    const { isLarge, retryMs } = this.#limits;
    const mayRepeat = this.#claims.onConflict(conflict, hasTime, !isLarge);
    if (!mayRepeat) throw new KvorumError('busy', `other clients kept changing the keys for ${retryMs / 1000} s`);
  }

  /** Replaces a stopped step with its error reply (rule 3). */
  #failStep(index: number, reason: string): void {
    this.#host.metrics.stopped.add(1);
    this.#restartDeadline();
    const reply = error(`ERR the script or transaction was stopped, and wrote nothing: ${reason}`);
    this.#steps[index] = encodeReply(reply, 2);
  }

  /** Moves the collections of a request that is too large into pages (rule 5). Rethrows any other failure. */
  async #makeSmaller(attempt: Attempt, cause: unknown): Promise<Outcome> {
    let steps = this.#steps;
    if (!isTooLarge(cause) || steps.filter(isRequest).length > 1) throw cause;
    this.#claims.release();
    const keepWatching = (key: string, before: number, after: number): void => {
      steps = steps.map((step) => {
        if (!isRequest(step) || step.watched?.get(key) !== before) return step;
        const watched = new Map(step.watched);
        watched.set(key, after);
        return { ...step, watched };
      });
    };
    const { reader, changes } = attempt;
    const hasMoved = await pageOut(this.#host.store, reader.values, changes, keepWatching).catch(ignoreOutage);
    if (!hasMoved) throw this.#mayFitAsLarge(attempt, cause) ? new Oversized() : cause;
    this.#restartDeadline();
    return { type: 'revised', steps };
  }

  /** Whether the limits of a large request could help (rule 6). A value or a reply that is too large stays so. */
  #mayFitAsLarge({ hasManyKeys, changes, reader }: Attempt, { detail }: KvorumError): boolean {
    if (this.#limits.isLarge) return false;
    const writesMany = hasManyKeys && this.#steps.some((step) => isRequest(step) && step.writes);
    return hasPhrase(detail, 'too-many-redis-keys') || changes.length > 0 || writesMany || reader.needsChunks;
  }

  #restartDeadline(): void {
    this.#deadlineMs = performance.now() + this.#limits.retryMs;
  }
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
