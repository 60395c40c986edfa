/**
 * Applies the policy for contended keys, `nextAction`, to one transaction.
 *
 * 1. The action `queue` takes the script lock. Only scripts that conflict on several keys do that.
 * 2. The first reservation covers the keys that have changed. A later one covers all keys that the attempt has used.
 * 3. A later reservation, and one of an attempt with many keys, is prolonged for as long as the attempt takes, so that
 *    a slow node can commit too.
 * 4. Hot keys, and the shared keys of a large request, are reserved before the first attempt. A large request with a
 *    long value reserves nothing yet, because it would release the keys to stage its chunks.
 * 5. Until all its keys are reserved, a commit yields to the reservations of others, which counts as a conflict.
 *
 * State: the script lock, the reservation, and the conflicts so far. Invariant: no key is reserved during the wait for
 * the lock.
 */
import type { Reservation } from '@kvorum/client/internal';
import { nextAction } from '@kvorum/client/internal';
import { RESERVATION_MS } from '@kvorum/common/internal';
import type { Step } from '../../commands/request.ts';
import { isRequest, neededBy } from '../../commands/request.ts';
import { parseQuery } from '../../data/names.ts';
import { BATCH_KEYS_MAX } from '../../limits.ts';
import { toBytes } from '../../resp/reply.ts';
import { carryLongValue } from '../plain-steps.ts';
import { ScriptLock } from './script-lock.ts';
import type { Store } from './store.ts';

export interface Conflict {
  readonly changed: readonly string[];
  readonly used: readonly string[];
  /**
   * The keys that the attempt has tried to write; undefined if the attempt did not lose a commit to a competing writer.
   */
  readonly written: readonly string[] | undefined;
  /** Whether the attempt has read and written more keys than a batch may have. */
  readonly hasManyKeys: boolean;
}

/**
 * The number of conflicting keys from which scripts take the script lock. Those with fewer, such as transfers between
 * accounts, can mostly run in parallel.
 */
const LOCKING_KEYS_MIN = 3;
/** How many keys of each request `sharedKeysOf` looks at. */
const SAMPLED_KEYS = 4096;
const SHARED_KEYS_MAX = BATCH_KEYS_MAX / 2;

export class Claims {
  readonly reservation: Reservation;
  readonly lock: ScriptLock;
  readonly #store: Store;
  readonly #steps: readonly Step[];
  readonly #isLarge: boolean;
  #hasManyKeys = (): boolean => false;
  #isReserved = false;
  #mustProlong = false;
  #prolongTimer: NodeJS.Timeout | undefined;
  #readOnlyStreak = 0;

  constructor(store: Store, steps: readonly Step[], isLarge: boolean) {
    this.#store = store;
    this.#steps = steps;
    this.#isLarge = isLarge;
    this.reservation = store.parts.newReservation();
    // A batch in which every request has a WATCH does not wait, because a watched key would change meanwhile.
    const mayWait = steps.some((step) => isRequest(step) && step.writes) && !isWatchedOnly(steps);
    this.lock = new ScriptLock(store, mayWait ? steps : []);
    if (!mayWait) return;
    if (!isLarge) {
      const hotKeys = store.hotKeys.take(new Set(neededBy(steps)));
      this.#want(hotKeys);
    } else if (!carryLongValue(steps)) {
      this.#want(sharedKeysOf(steps));
    }
  }

  /** Whether `acquire` must precede the next attempt. */
  get areDue(): boolean {
    return this.lock.isDue || (this.reservation.isWanted && !this.#isReserved);
  }

  /**
   * Whether the commit yields to other reservations (rule 5). A WATCH would break during a wait for the keys, so it
   * needs a reservation gap.
   */
  get mayYield(): boolean {
    return !this.#mustProlong && this.#readOnlyStreak === 0 && !isWatchedOnly(this.#steps);
  }

  /** Whether the script lock could prevent another conflict on these keys. */
  canQueue(changed: readonly string[]): boolean {
    return changed.length >= LOCKING_KEYS_MIN && this.lock.isAvailable;
  }

  /**
   * Waits for the lock and the reservation, to which a large request adds the keys that it has used before its
   * conflict. Never rejects for a missed deadline.
   */
  async acquire(timeoutMs: number, onWaited: () => void, conflict: Conflict | undefined): Promise<void> {
    const { reservation } = this;
    const { parts } = this.#store;
    if (this.lock.isDue) await this.lock.take(timeoutMs, onWaited);
    if (!reservation.isWanted) return;
    if (this.#mustProlong) reservation.insist();
    await parts.reserve(reservation, timeoutMs, onWaited);
    this.#isReserved = true;
    this.#prolongTimer = setInterval(() => {
      if (this.#mustProlong || this.#isLarge || this.#hasManyKeys()) reservation.prolong();
    }, RESERVATION_MS / 4);
    const moreKeys = this.#isLarge ? (conflict?.used ?? []) : [];
    for (let end = moreKeys.length; end > 0; end -= BATCH_KEYS_MAX) {
      const keys = moreKeys.slice(Math.max(0, end - BATCH_KEYS_MAX), end);
      await parts.widen(reservation, keys.map(toBytes));
    }
  }

  /** Prolongs the reservation whenever the running attempt has many keys (rule 3). */
  prolongWhile(hasManyKeys: () => boolean): void {
    this.#hasManyKeys = hasManyKeys;
  }

  /** Prepares the next attempt. Returns false if the transaction must fail instead. */
  onConflict(conflict: Conflict, mayRepeat: boolean): boolean {
    const { changed, written } = conflict;
    // A MULTI whose WATCH is broken only reads from now on.
    const isReadOnly = written === undefined || breaksEveryWatch(this.#steps, changed);
    this.#readOnlyStreak = isReadOnly ? this.#readOnlyStreak + 1 : 0;
    const canQueue = !this.#isLarge && this.canQueue(changed);
    const action = nextAction({ readOnlyStreak: this.#readOnlyStreak, mayRepeat, canQueue });
    if (action !== 'retry') this.release();
    if (action === 'queue') this.lock.want();
    if (action === 'reserve') {
      this.#mustProlong = this.reservation.isWanted;
      const keys = this.#keysToReserveAfter(conflict);
      this.#want(keys);
    }
    return action !== 'fail';
  }

  /** Releases the reservation until the next `acquire`. */
  release(): void {
    clearInterval(this.#prolongTimer);
    this.reservation.release();
    this.#isReserved = false;
  }

  end(): void {
    this.release();
    this.lock.end();
  }

  /** Returns the keys to reserve after the conflict (rule 2), and notes the hot ones. */
  #keysToReserveAfter({ changed, used, written, hasManyKeys }: Conflict): readonly string[] {
    if (this.#isLarge || hasManyKeys) return [...sharedKeysOf(this.#steps), ...changed];
    // A conflict under the script lock means that the competing writer does not take the lock yet. Reserving one key
    // makes that writer conflict, after which it takes the lock too.
    const isOvertaken = changed.length >= LOCKING_KEYS_MIN && this.lock.isTaken;
    if (written !== undefined && !isOvertaken) this.#store.hotKeys.add(changed);
    if (this.reservation.isWanted) return [...new Set([...used, ...(written ?? [])])];
    return isOvertaken ? changed.slice(0, 1) : changed;
  }

  #want(keys: readonly string[]): void {
    this.reservation.want([], keys.slice(0, BATCH_KEYS_MAX).map(toBytes));
  }
}

/** Whether every request has a WATCH. */
function isWatchedOnly(steps: readonly Step[]): boolean {
  return steps.filter(isRequest).every(({ watched }) => watched !== undefined && watched.size > 0);
}

/** Whether every request watches one of the changed keys. */
function breaksEveryWatch(steps: readonly Step[], changed: readonly string[]): boolean {
  return steps.filter(isRequest).every(({ watched }) => changed.some((key) => watched?.has(key)));
}

/**
 * Returns the keys that other transactions are likely to write: all keys that the steps name if they are few, and
 * otherwise those named more than once.
 */
function sharedKeysOf(steps: readonly Step[]): string[] {
  const named = steps.flatMap((step) => (isRequest(step) ? step.needed.slice(0, SAMPLED_KEYS) : []));
  const distinct = new Set<string>();
  const repeated = new Set<string>();
  for (const key of named) {
    if (distinct.has(key)) repeated.add(key);
    else distinct.add(key);
  }
  const shared = distinct.size <= SHARED_KEYS_MAX ? distinct : repeated;
  return [...shared].filter((key) => parseQuery(key) === undefined).slice(0, SHARED_KEYS_MAX);
}
