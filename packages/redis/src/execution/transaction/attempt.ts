/**
 * One attempt of a transaction.
 *
 * 1. Read the keys that the steps name.
 * 2. Run the steps on a draft, which reads the other keys and pages that they turn out to need.
 * 3. Commit the changes, with a version check for each key that was used.
 * 4. Any other ending, including an error or a stopped script, counts only if its reads form a snapshot: the leaders
 *    held all those values at one instant.
 * 5. A commit includes no withdrawn request, and ends with the first step that fills a key for which a client of this
 *    node waits.
 * 6. A large request commits in parts only if `formOf` says so, or the cluster has refused it as one command.
 * 7. The chunks of long values are staged before an undivided commit (staging.ts).
 * 8. If the caller is at a quota, a commit that may use its slack asks for that.
 *
 * State: what was read and changed. Invariant: only an outcome `done` or an error with an unknown outcome can have
 * written.
 */
import { forEachInSlices, formOf } from '@kvorum/client/internal';
import type { Committed } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { hasPhrase, isSpaceRefusal, supports } from '@kvorum/common/internal';
import type { Step } from '../../commands/request.ts';
import { isRequest, neededBy } from '../../commands/request.ts';
import { idOfChunk } from '../../data/chunks.ts';
import type { Change, Shape } from '../../data/draft-host.ts';
import { awaitsLongNames, isPageOrMessage } from '../../data/names.ts';
import type { ServerClock } from '../../data/server-clock.ts';
import { BATCH_KEYS_MAX } from '../../limits.ts';
import type { RedisMetrics } from '../../redis-metrics.ts';
import type { Done, Ending } from '../run-batch.ts';
import type { Runners } from '../threads/runners.ts';
import type { Claims, Conflict } from './claims.ts';
import type { Reader } from './reader.ts';
import type { Residents } from './residents.ts';
import { slackKeysOf } from './slack-checks.ts';
import type { Remainder } from './staging.ts';
import { needsStaging, Staging, withoutChunks } from './staging.ts';
import type { Store } from './store.ts';

export interface TransactionHost {
  readonly store: Store;
  readonly runners: Runners;
  readonly residents: Residents;
  readonly metrics: RedisMetrics;
  readonly clock: ServerClock;
}

/** Thrown when the request exceeds the ordinary limits, and has written nothing. */
export class Oversized extends Error {}

export type Outcome =
  | Exclude<Ending, { type: 'failed' }>
  /** A conflict. `reader` has the used keys as they were at a later instant. */
  | (Conflict & { readonly type: 'conflict'; readonly reader?: Reader; readonly wasStopped?: boolean })
  /** The batch was revised under rule 5, and these steps must run instead. */
  | { readonly type: 'revised'; readonly steps: Step[] };

export class Attempt {
  readonly reader: Reader;
  readonly isAtQuota: boolean;
  /** What the attempt has tried to commit. */
  changes: readonly Change[] = [];
  /**
   * Whether the cluster has refused an undivided commit. A refusal ends the reservation, so later attempts must not
   * repeat it.
   */
  needsParts: boolean;
  /** The chunks that this attempt and the earlier ones have staged. */
  staging: Staging | undefined;
  readonly #host: TransactionHost;
  readonly #steps: readonly Step[];
  readonly #claims: Claims;

  constructor(host: TransactionHost, steps: readonly Step[], claims: Claims, reader: Reader, previous?: Attempt) {
    this.#host = host;
    this.#steps = steps;
    this.#claims = claims;
    this.reader = reader;
    this.isAtQuota = host.store.isAtQuota;
    this.needsParts = previous?.needsParts ?? false;
    this.staging = previous?.staging;
  }

  get hasManyKeys(): boolean {
    return this.reader.values.size + this.changes.length > BATCH_KEYS_MAX;
  }

  /**
   * Throws `Oversized` if the attempt has many keys, and the higher time and memory limits of a large request could
   * help.
   */
  throwIfManyKeys(): void {
    if (this.hasManyKeys && !this.#host.runners.limits.isLarge) throw new Oversized();
  }

  /** Runs the attempt. `expected` are further keys for step 1. Rejects with a `KvorumError` or `Oversized`. */
  async run(expected: readonly string[], deadlineMs: number): Promise<Outcome> {
    const { store, runners, clock } = this.#host;
    const knownLayout = store.services.cluster.layout;
    const needs = new Set<string>();
    await forEachInSlices(neededBy(this.#steps, expected), (need) => {
      // A key whose long name the cluster does not support yet is not read. A refused read would fail the whole batch,
      // whereas the draft fails only the command that uses the key.
      if (!awaitsLongNames(need, knownLayout)) needs.add(need);
    });
    const guesses = [...this.#claims.lock.lastPages, ...store.keySeries.takeGuesses(this.#steps)];
    await this.reader.load([...needs], guesses);
    const layout = store.services.cluster.shape ?? (await store.services.cluster.ready());
    const batch = {
      steps: this.#steps,
      reads: this.reader.values,
      nowMs: Date.now(),
      clock,
      layout,
      staged: this.staging?.names,
      isAtQuota: this.isAtQuota,
    };
    const ending = await runners.run(store.account, batch, this.reader, deadlineMs).catch((cause: unknown) => {
      if (cause instanceof KvorumError && cause.code === 'busy' && performance.now() > deadlineMs)
        this.throwIfManyKeys();
      return asFailure(cause);
    });
    if (ending.type === 'done') this.reader.holdReplies(ending.replies.reduce((sum, { length }) => sum + length, 0));
    if (ending.type !== 'done' || ending.changes.length === 0) return this.#validate(ending);
    await store.services.cluster.announceCommit(ending.used.length + ending.changes.length);
    const revised = this.#revise(ending);
    if (revised !== undefined) return revised;
    return this.#commit(ending, layout).catch((cause: unknown) => this.#validate(asFailure(cause)));
  }

  /** Commits the changes, with the version checks of rule 3. */
  async #commit(done: Done, layout: Shape): Promise<Outcome> {
    const { store, residents, metrics } = this.#host;
    const { used, changes } = done;
    const { values, expectedAbsent } = this.reader;
    this.changes = changes;
    for (const { key } of changes) residents.drop(key);
    const slackKeys = slackKeysOf(done, layout);
    const checked = used.concat(slackKeys);
    let changed: string[] | undefined;
    try {
      changed = await this.#commitUndivided(done, checked, layout);
      if (changed === undefined) changed = await store.commitLarge(checked, values, changes);
    } catch (cause) {
      if (!(cause instanceof KvorumError) || cause.outcome !== 'not-applied') this.staging?.onLinked(changes);
      throw cause;
    }
    if (changed.length === 0) {
      this.staging?.onLinked(changes);
      metrics.commits.committed.add(1);
      return done;
    }
    metrics.commits.conflict.add(1);
    this.#claims.release();
    // Lost chunks are left out of the conflict, because reserving one would block the write that stages it again.
    changed = changed.filter((key) => idOfChunk(key) === undefined && !slackKeys.includes(key));
    // A key that was wrongly expected to be absent is no evidence of a competing writer. Nor is the state of a deposed
    // leader, which is worth ruling out before scripts take their lock.
    const wasMisled =
      changed.every((key) => expectedAbsent.has(key)) ||
      (this.#claims.canQueue(changed) && (await this.reader.wasDeposed()));
    if (wasMisled) return { type: 'conflict', changed, used, written: undefined };
    // Pages and messages need no reservation: every writer of a page also writes its head, and no two transactions
    // share the key of a message.
    const written = changes.map(({ key }) => key).filter((key) => !isPageOrMessage(key));
    return { type: 'conflict', changed, used, written };
  }

  /** Returns the keys that have changed, or undefined if the commit needs parts (rule 6). */
  async #commitUndivided(done: Done, checked: readonly string[], layout: Shape): Promise<string[] | undefined> {
    const { store, runners, residents } = this.#host;
    const { changes } = done;
    const { values, expectedAbsent } = this.reader;
    const mayDivide = runners.limits.isLarge && supports(layout, 'largeTransactions');
    const isStaged = needsStaging(changes);
    if (mayDivide) {
      if (this.needsParts) return undefined;
      const sentChanges = isStaged ? withoutChunks(changes) : changes;
      if (isMultiPart(checked, sentChanges)) return undefined;
    }
    const remainder = isStaged ? await this.#stage(done) : { changes, versions: [] };
    const readVersions = checked.map((key) => [key, values.get(key)?.version ?? 0] as const);
    const versions = readVersions.concat(remainder.versions);
    const { reservation, lock, mayYield } = this.#claims;
    const onCommitted = (committed: Committed): void => {
      lock.onCommitted(changes);
      store.keySeries.learn(this.#steps, done.used, values);
      if (!this.reader.usesResidents) return;
      const keys = this.reader.keys.filter((key) => !expectedAbsent.has(key));
      residents.keep(store, values, keys, changes, committed);
    };
    try {
      const changed = await store.commit(versions, remainder.changes, reservation, onCommitted, mayYield);
      // A commit that has yielded returns all its keys.
      if (changed.length < versions.length || !mayYield) this.staging?.onConflict(changed);
      return changed;
    } catch (cause) {
      if (!mayDivide || !isTooLarge(cause)) throw cause;
      this.needsParts = true;
      return undefined;
    }
  }

  /**
   * Stages the chunks. The first staging releases the reservation, so that other transactions can use the keys
   * meanwhile. A retry reuses the staged chunks.
   */
  #stage(done: Done): Promise<Remainder> {
    if (this.staging === undefined) {
      this.#claims.release();
      this.staging = new Staging(this.#host.store);
    }
    return this.staging.stage(done);
  }

  /** Confirms the reads of an ending that commits nothing (rule 4). */
  async #validate(ending: Ending): Promise<Outcome> {
    const { reader } = this;
    const { isLarge } = this.#host.runners.limits;
    // A refusal for too many keys is not validated, because that would take as long as the attempt.
    if (ending.type === 'failed' && hasPhrase(ending.message, 'too-many-redis-keys'))
      throw new KvorumError(ending.code, ending.message);
    // A writer has replaced a page of a job queue, and would overtake the validation too.
    if (reader.hasStalePage && !isLarge && this.#claims.canQueue(reader.keys) && !(await reader.wasDeposed()))
      return { type: 'conflict', changed: reader.keys, used: [], written: [] };
    const used = ending.used ?? reader.keys;
    const wasStopped = ending.type === 'stopped';
    if (wasStopped) {
      this.throwIfManyKeys();
      if (reader.needsChunks && !isLarge) throw new Oversized();
    }
    // Only a single request may pause writers. A pipeline needs no snapshot as a whole, and is split instead.
    const mayPause = this.#steps.filter(isRequest).length === 1;
    const withTtl = reader.hasReadTtls && !isLarge;
    const newer = await reader.settle(used, withTtl, mayPause);
    if (newer !== undefined)
      return { type: 'conflict', reader: newer.reader, changed: newer.changed, used, written: undefined, wasStopped };
    if (ending.type === 'failed') throw new KvorumError(ending.code, ending.message);
    return ending;
  }

  /** Returns the steps that must run instead, if rule 5 forbids this commit. */
  #revise({ filled }: Done): Outcome | undefined {
    const steps = this.#steps;
    const { blocked } = this.#host.store.services;
    if (steps.some(isWithdrawn))
      return { type: 'revised', steps: steps.map((step) => (isWithdrawn(step) ? '' : step)) };
    const firstAwaited = [...filled].find(([key]) => blocked.isAwaited(key));
    if (firstAwaited === undefined) return undefined;
    const [, fillingStep] = firstAwaited;
    if (steps.findLastIndex(isRequest) <= fillingStep) return undefined;
    return { type: 'revised', steps: steps.slice(0, fillingStep + 1) };
  }
}

/**
 * Turns a refusal into an ending to validate, because it may stem from values that never existed together. Rethrows
 * other errors, such as an outage.
 */
function asFailure(cause: unknown): Ending {
  if (!(cause instanceof KvorumError) || cause.outcome !== 'not-applied') throw cause;
  if (!['too-large', 'forbidden', 'bad-request'].includes(cause.code)) throw cause;
  return { type: 'failed', code: cause.code, message: cause.detail };
}

/** Whether the error refuses a request for its own size, and not for a lack of space. */
export function isTooLarge(cause: unknown): cause is KvorumError {
  return (
    cause instanceof KvorumError &&
    cause.code === 'too-large' &&
    cause.outcome === 'not-applied' &&
    !isSpaceRefusal(cause)
  );
}

function isMultiPart(used: readonly string[], changes: readonly Change[]): boolean {
  const checks = used.map((key) => ({ key }));
  return formOf(checks, changes) === 'multi-part';
}

function isWithdrawn(step: Step): boolean {
  return isRequest(step) && step.isWithdrawn === true;
}
