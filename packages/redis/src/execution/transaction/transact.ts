/**
 * Runs steps as one optimistic transaction.
 *
 * 1. Read the keys that the steps name. A script may need many rounds of reads, so its first attempt reads from near members, mostly
 *    from this node. Steps 3 and 4 detect a stale value.
 * 2. Run the steps on a draft, which reads the other keys and pages that they turn out to need.
 * 3. Commit the changes, with a version check for each key that was used. After a conflict, reserve the keys that have changed,
 *    and start again. After a second conflict, reserve all of them. Scripts that conflict on many keys first take a turn (turn.ts).
 * 4. Any other outcome, an error or a stopped script too, counts only if its reads are those of one instant. Otherwise the steps run
 *    again on reads that are. If that keeps happening, the keys are reserved as in step 3.
 * 5. A read of an overdue key's TTL waits briefly for the key's removal. A client could otherwise write that TTL back without end.
 * 6. A lone request that is too large because it touches collections that are whole values moves those into pages, and starts again.
 * 7. If it is still too large, it fails as `Oversized`, and runs again as a large request. That reserves its shared keys
 *    at once, and after a conflict all that it has used.
 * 8. An attempt with many keys prolongs its reservation for as long as it takes. If it runs out of time or memory, it is `Oversized` too.
 * 9. The transaction ends with the first step that fills a key for which a client of this node waits.
 *
 * Invariant: the steps run again only after an attempt that certainly wrote nothing.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Reservation } from '@kvorum/client/internal';
import { forEachInSlices } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import { definitionOf, hiddenKinds, isSpaceRefusal, RESERVATION_MS } from '@kvorum/common/internal';
import type { Change, Reads } from '../../data/draft-host.ts';
import { checkKeyCount, TOO_MANY_KEYS } from '../../data/draft-host.ts';
import type { ServerClock } from '../../data/server-clock.ts';
import { parseQuery } from '../../data/names.ts';
import type { RunLimits } from '../../limits.ts';
import { BATCH_KEYS_MAX, LARGE_RETRY_MS_MAX, RETRY_MS_MAX, UNDIVIDED_STEPS_MAX } from '../../limits.ts';
import { encodeReply } from '../../resp/encode-reply.ts';
import { error, toBytes } from '../../resp/reply.ts';
import type { RedisMetrics } from '../../redis-metrics.ts';
import { ignoreOutage } from '../../services/own-cluster.ts';
import { pageOut } from './page-out.ts';
import type { Hold } from './read-budget.ts';
import { Reader } from './reader.ts';
import type { Step } from '../request.ts';
import { hasCommand, hasScript, isRequest } from '../request.ts';
import type { Done, Ending } from '../run-batch.ts';
import type { Runners } from '../threads/runners.ts';
import type { Store } from './store.ts';
import { Turn, TURN_KEYS_MIN } from './turn.ts';

export interface TransactionHost {
  readonly store: Store;
  readonly runners: Runners;
  readonly metrics: RedisMetrics;
  readonly clock: ServerClock;
}

/** The request exceeds the ordinary limits, and has written nothing. */
export class Oversized extends Error {}

type Result = Ending | { readonly type: 'conflict'; readonly done: Done; readonly changed: string[] };

/** The commands that look at no TTL, and that are common enough for the cheaper read to matter. */
const WITHOUT_TTL = /^(?:m?get|exists|ping)$/;
const SAMPLED_KEYS = 4096;
const OVERDUE_WAIT_MS = 10;
const OVERDUE_WAITS_MAX = 10;
const UNSETTLED_MAX = 2;
const CONFLICTS_MAX = 3;
const LARGE_VERSION = definitionOf('part').clusterVersion;

/**
 * Resolves with one encoded reply per step that it has run. Rejects with a `KvorumError`. `onWaited` is called while an attempt waits for its keys,
 * and may append to `steps`.
 */
export function transact(
  host: TransactionHost,
  steps: readonly Step[],
  onWaited = (): void => undefined,
): Promise<Done> {
  return host.store.budget.run(host.store.account, performance.now() + RETRY_MS_MAX, (hold) => {
    const transaction = new Transaction(host, steps, hold, onWaited);
    return transaction.run().finally(() => transaction.end());
  });
}

class Transaction {
  readonly #host: TransactionHost;
  #given: readonly Step[];
  readonly #hold: Hold;
  readonly #reservation: Reservation;
  readonly #turn: Turn;
  readonly #onWaited: () => void;
  #steps: Step[];
  readonly #limits: RunLimits;
  readonly #startMs = performance.now();
  #deadlineMs = 0;
  #prolonging: NodeJS.Timeout | undefined;
  /** What the last attempt has used. */
  #used: readonly string[] = [];
  /** The reads that the next attempt begins with. */
  #reader: Reader | undefined;
  /** What the last attempt has read, and what it has tried to commit. */
  #reads: Reads = new Map();
  #changes: readonly Change[] = [];
  #mayReadNear = false;
  #mustReserve = false;
  #overdueWaits = 0;
  #unsettled = 0;
  #conflicts = 0;

  constructor(host: TransactionHost, steps: readonly Step[], hold: Hold, onWaited: () => void) {
    this.#host = host;
    this.#limits = host.runners.limits;
    this.#given = steps;
    this.#steps = [...steps];
    this.#hold = hold;
    this.#reservation = host.store.parts.newReservation();
    this.#turn = new Turn(host.store, isWatchedOnly(steps) ? [] : steps);
    this.#onWaited = onWaited;
  }

  async run(): Promise<Done> {
    const steps = this.#steps;
    if (this.#limits.isLarge) await checkNamedKeys(steps, this.#limits.keysMax);
    this.#restartDeadline();
    // While it waited, a watched key would change.
    if (steps.some((step) => isRequest(step) && step.writes) && !isWatchedOnly(steps)) {
      this.#reserve(
        this.#limits.isLarge ? sharedKeysOf(steps) : this.#host.store.hotKeys.take(new Set(neededBy(steps))),
      );
      this.#mayReadNear = hasScript(steps);
    }
    do {
      const done = await this.#attempt().catch((cause: unknown) => this.#makeSmaller(cause));
      if (done === undefined) continue;
      if (done.cursors.size > 0) await this.#host.store.services.cursors.save(done.cursors);
      return done;
    } while (performance.now() < this.#deadlineMs);
    this.#leaveIfManyKeys();
    throw new KvorumError('busy', `other clients kept changing the keys for ${this.#limits.retryMs / 1000} s`);
  }

  get #hasManyKeys(): boolean {
    return this.#limits.isLarge || this.#reads.size + this.#changes.length > BATCH_KEYS_MAX;
  }

  /** Rule 8. */
  #leaveIfManyKeys(): void {
    if (this.#hasManyKeys && !this.#limits.isLarge) throw new Oversized();
  }

  #restartDeadline(): void {
    this.#deadlineMs = performance.now() + this.#limits.retryMs;
  }

  end(): void {
    clearInterval(this.#prolonging);
    this.#reservation.release();
    this.#turn.end();
  }

  /** Returns undefined if the steps must run again. */
  async #attempt(): Promise<Done | undefined> {
    const { store, metrics } = this.#host;
    if (this.#mustReserve || this.#turn.isDue) {
      const leftMs = this.#deadlineMs - performance.now();
      if (this.#turn.isDue) await this.#turn.take(leftMs, this.#onWaited);
      if (this.#mustReserve) await store.parts.reserve(this.#reservation, leftMs, this.#onWaited);
      // The wait does not count, because a large request may have held the keys.
      this.#deadlineMs = Math.min(performance.now() + leftMs, this.#startMs + 2 * LARGE_RETRY_MS_MAX);
      this.#prolonging ??= setInterval(() => this.#hasManyKeys && this.#reservation.prolong(), RESERVATION_MS / 4);
      while (this.#limits.isLarge && this.#used.length > 0) {
        await store.parts.widen(this.#reservation, this.#used.slice(-BATCH_KEYS_MAX).map(toBytes));
        this.#used = this.#used.slice(0, -BATCH_KEYS_MAX);
      }
      this.#onWaited();
      this.#steps.push(...this.#given.slice(this.#steps.length));
      [this.#mustReserve, this.#reader] = [false, undefined];
    }
    const withTtl = !this.#limits.isLarge && hasCommand(this.#steps, (name) => !WITHOUT_TTL.test(name));
    const [mayReadNear, needs] = [this.#mayReadNear, new Set<string>()];
    await forEachInSlices(neededBy(this.#steps, this.#used), (need) => void needs.add(need));
    // A near member often lacks the commit of the previous holder. The leaders' replies make it catch up in their groups.
    const isContended = this.#reservation.isWanted || this.#turn.isTaken;
    const isNear = (key: string): boolean => mayReadNear && !(isContended && needs.has(key));
    const reader = this.#reader ?? new Reader(store, withTtl, this.#hold, this.#reservation, isNear);
    this.#mayReadNear = false;
    [this.#reads, this.#changes] = [reader.values, []];
    await reader.load([...needs]);
    this.#reader = undefined;
    const result = await this.#runAndCommit(reader).catch(asFailure);
    if (result === undefined) return undefined;
    if (result.type === 'conflict') return this.#onConflict(result.done, result.changed);
    if (result.type === 'done' && result.changes.length > 0) return result;
    if (result.type === 'done' && result.hasReportedOverdue && (this.#overdueWaits += 1) <= OVERDUE_WAITS_MAX)
      return delay(OVERDUE_WAIT_MS, undefined);
    // To confirm such a refusal would take as long as the attempt.
    if (result.type === 'failed' && result.message.startsWith(TOO_MANY_KEYS))
      throw new KvorumError(result.code, result.message);
    // The holder of the turn may need the reserved keys.
    if (reader.hasStalePage && this.#turn.want()) return void this.#reservation.release();
    if (result.type === 'stopped') this.#leaveIfManyKeys();
    // A stopped script has used up much of the time. Only one that is stopped for reads that changed again and again gets no more.
    if (result.type === 'stopped' && this.#unsettled <= UNSETTLED_MAX) this.#restartDeadline();
    if (!(await this.#isSettled(reader, result.used ?? reader.keys))) return undefined;
    if (result.type === 'done') return result;
    if (result.type === 'failed') throw new KvorumError(result.code, result.message);
    metrics.stopped.add(1);
    this.#restartDeadline();
    const text = `ERR the script or transaction was stopped, and wrote nothing: ${result.reason}`;
    this.#steps[result.index] = encodeReply(error(text), 2);
    return undefined;
  }

  async #makeSmaller(cause: unknown): Promise<undefined> {
    const isTooLarge = cause instanceof KvorumError && cause.code === 'too-large' && cause.outcome === 'not-applied';
    if (!isTooLarge || isSpaceRefusal(cause) || this.#steps.filter(isRequest).length > 1) throw cause;
    this.#reservation.release();
    const keepWatching = (key: string, before: number, after: number): void => {
      this.#steps = this.#steps.map((step) =>
        isRequest(step) && step.watched?.get(key) === before
          ? { ...step, watched: new Map(step.watched).set(key, after) }
          : step,
      );
    };
    if (!(await pageOut(this.#host.store, this.#reads, this.#changes, keepWatching).catch(ignoreOutage)))
      throw this.#mayFitAsLarge(cause) ? new Oversized() : cause;
    [this.#reader, this.#used] = [undefined, []];
    this.#restartDeadline();
    return undefined;
  }

  /** Rule 7. A value or a reply that is too large stays so. */
  #mayFitAsLarge({ detail }: KvorumError): boolean {
    const writesMany = this.#hasManyKeys && this.#steps.some((step) => isRequest(step) && step.writes);
    return !this.#limits.isLarge && (detail.startsWith(TOO_MANY_KEYS) || this.#changes.length > 0 || writesMany);
  }

  /** Returns undefined if a request was withdrawn, or the steps were cut short. */
  async #runAndCommit(reader: Reader): Promise<Result | undefined> {
    const { store, runners, metrics, clock } = this.#host;
    const layout = store.services.cluster.shape ?? (await store.services.cluster.ready());
    const batch = { steps: this.#steps, nowMs: Date.now(), clock, layout };
    const done = await runners.run(store.account, batch, reader, this.#deadlineMs).catch((cause: unknown) => {
      if (cause instanceof KvorumError && cause.code === 'busy' && performance.now() > this.#deadlineMs)
        this.#leaveIfManyKeys();
      throw cause;
    });
    if (done.type !== 'done' || done.changes.length === 0) return done;
    if (this.#steps.some(isWithdrawn))
      return void (this.#steps = this.#steps.map((step) => (isWithdrawn(step) ? '' : step)));
    const [, last = Infinity] = [...done.filled].find(([key]) => store.services.blocked.isAwaited(key)) ?? [];
    if (this.#steps.findLastIndex(isRequest) > last)
      return void (this.#given = this.#steps = this.#steps.slice(0, last + 1));
    this.#changes = done.changes;
    const versionOf = (key: string) => [key, reader.values.get(key)?.version ?? 0] as const;
    const needsParts = this.#limits.isLarge || done.used.length + done.changes.length > UNDIVIDED_STEPS_MAX;
    const changed = await (needsParts && layout.clusterVersion >= LARGE_VERSION
      ? store.commitLarge(done.used, reader.values, done.changes)
      : store.commit(done.used.map(versionOf), done.changes, this.#reservation, layout));
    metrics.commits[changed.length === 0 ? 'committed' : 'conflict'].add(1);
    return changed.length === 0 ? done : { type: 'conflict', done, changed };
  }

  #onConflict({ used, changes }: Done, changed: string[]): undefined {
    this.#reservation.release();
    this.#used = used;
    if (isWatchedOnly(this.#steps, changed)) return;
    if (!this.#limits.isLarge && changed.length >= TURN_KEYS_MIN && this.#turn.want()) return;
    if ((this.#conflicts += 1) > CONFLICTS_MAX) this.#leaveIfManyKeys();
    if (this.#hasManyKeys) return void this.#reserve([...sharedKeysOf(this.#steps), ...changed]);
    // With a turn, the conflict came from a writer that has yet to learn of the turns. One key is enough to make that writer lose.
    const isOvertaken = changed.length >= TURN_KEYS_MIN && this.#turn.isTaken;
    if (isOvertaken && !this.#reservation.isWanted) return void this.#reserve(changed.slice(0, 1));
    if (!isOvertaken) this.#host.store.hotKeys.add(changed);
    // Nobody writes a page without its head, and no two transactions share the key of a message.
    const written = changes.map(({ key }) => key).filter((key) => !isPageOrMessage(key));
    const all = [...new Set([...used, ...written])];
    this.#reserve(this.#reservation.isWanted && all.length <= BATCH_KEYS_MAX ? all : changed);
  }

  async #isSettled(reader: Reader, keys: readonly string[]): Promise<boolean> {
    // A pipeline needs no snapshot as a whole, and is split instead of pausing anybody.
    const [next, changed] = (await reader.settle(keys, this.#steps.filter(isRequest).length === 1)) ?? [];
    if (changed === undefined) return true;
    [this.#reader, this.#used] = [next, keys];
    if ((this.#unsettled += 1) <= UNSETTLED_MAX) return false;
    this.#reservation.release();
    this.#reserve(changed);
    return false;
  }

  #reserve(keys: readonly string[]): void {
    this.#reservation.want([], keys.slice(0, BATCH_KEYS_MAX).map(toBytes));
    this.#mustReserve = this.#reservation.isWanted;
  }
}

/** An outage is no consequence of what was read. Any other refusal may stem from values that never existed together. */
function asFailure(cause: unknown): Ending {
  if (!(cause instanceof KvorumError) || cause.outcome !== 'not-applied') throw cause;
  if (!['too-large', 'forbidden', 'bad-request'].includes(cause.code)) throw cause;
  return { type: 'failed', code: cause.code, message: cause.detail };
}

/** Throws `too-large`, so that such a request reads nothing before its refusal. */
async function checkNamedKeys(steps: readonly Step[], keysMax: number): Promise<void> {
  for (const { keys } of steps.filter(isRequest)) {
    const distinct = new Set<string>();
    if (keys.length > keysMax) await forEachInSlices(keys, (key) => checkKeyCount(distinct.add(key).size, keysMax));
  }
}

function isWithdrawn(step: Step): boolean {
  return isRequest(step) && step.isWithdrawn === true;
}

function isPageOrMessage(key: string): boolean {
  return [hiddenKinds.attachment, hiddenKinds.owner, hiddenKinds.event].some((prefix) => key.startsWith(prefix));
}

/** Whether every request has a WATCH, which one of the `changed` keys breaks if they are given. */
function isWatchedOnly(steps: readonly Step[], changed?: readonly string[]): boolean {
  return steps
    .filter(isRequest)
    .every(({ watched }) => changed?.some((key) => watched?.has(key)) ?? Boolean(watched?.size));
}

/** The keys that others are likely to write: all that the steps name if those are few, and otherwise those named again and again. */
function sharedKeysOf(steps: readonly Step[]): string[] {
  const named = steps.flatMap((step) => (isRequest(step) ? step.needed.slice(0, SAMPLED_KEYS) : []));
  const distinct = new Set<string>();
  const repeated = named.filter((key) => distinct.has(key) || !distinct.add(key));
  const keys = [...(distinct.size <= BATCH_KEYS_MAX / 2 ? distinct : new Set(repeated))];
  return keys.filter((key) => parseQuery(key) === undefined).slice(0, BATCH_KEYS_MAX / 2);
}

function neededBy(steps: readonly Step[], more: readonly string[] = []): string[] {
  return more.concat(...steps.filter(isRequest).map(({ needed }) => needed));
}
