/**
 * Paces expiry at a group's leader. It yields the two limits of each entry, and the time between the ticks that expire
 * overdue keys. The limits are in the entry, so all replicas expire the same keys, whatever their speed and their disk
 * space.
 *
 * `expiredKeysMax` bounds the CPU time of expiry:
 * 1. A full entry expires `expiriesPerTurnMax` keys, or fewer where they are slow to apply.
 * 2. A group with overdue keys earns one full entry per interval, however many entries it has. The node's overdue
 *    groups share one rate, which is higher while the node has no requests.
 * 3. Where a round trip is longer than the interval, entries grow beyond full ones.
 * 4. An entry may expire as many more keys as its commands can set deadlines, so that expiry keeps up with any rate of
 *    writes.
 *
 * `tombstoneBytesMax` bounds the disk space of expiry and revocations while a member is short of it:
 * 5. One entry at a time gets the full limit, and only if it has a use for it. The others get 0.
 * 6. While the disks need a pause, one entry a second gets a small limit, so that a few keys and small leases still
 *    expire.
 *
 * State: the tombstone limit that the disk guard has set, and the last entry that got one above 0.
 */
import type { Batch, Elapsed, LoggedCommand } from '../../state/batch.ts';
import type { GroupState } from '../../state/group-state.ts';
import { deadlinesMaxOf, hasRevocation } from '../../state/growing-commands.ts';
import { FEW_TOMBSTONE_BYTES } from '../../state/tombstone-limit.ts';
import type { LogSeat } from '../replication-protocol.ts';
import { dueAfterMs } from './ticker.ts';

/** Rule 1. A much smaller entry would cost more to replicate than to apply. */
const FULL_ENTRY = { ms: 1.5, shareMin: 1 / 8 };
/**
 * Rule 2: the node expires `expiriesPerTurnMax` keys per period, which is this many times as long as applying them
 * takes.
 */
const PERIOD = { factor: 8, factorWhileIdle: 1, msMin: 2 };
/** Rule 3 has a longer period, so that short delays do not enlarge entries. */
const GROWTH_PERIOD_MS_MIN = 32;
const TRICKLE_INTERVAL_MS = 1000;

type EntryLimits = Pick<Batch, 'expiredKeysMax' | 'tombstoneBytesMax'>;

export class ExpiryPacer {
  readonly #seat: LogSeat;
  readonly #log: { readonly logLength: number };
  readonly #state: GroupState;
  /** The full tombstone limit. Undefined: entries carry none. 0: the disks need a pause. */
  bytesMax: number | undefined;
  #grantedIndex = -1;
  #grantedMs = -Infinity;

  constructor(seat: LogSeat, log: { readonly logLength: number }, state: GroupState) {
    this.#seat = seat;
    this.#log = log;
    this.#state = state;
  }

  /** Whether an entry with the full tombstone limit is in the log and not applied yet. */
  get isInFlight(): boolean {
    return this.#isGrantedBefore(this.#log.logLength);
  }

  /** Whether the disks need a pause before the entry at this log position. */
  isPaused(index = this.#log.logLength): boolean {
    return this.bytesMax === 0 || this.#isGrantedBefore(index) || this.#seat.shouldPaceExpiry();
  }

  /** The time in which an overdue group earns a full entry. */
  intervalMs(): number {
    return this.#fullShare() * this.#periodMs() * this.#overdueGroups();
  }

  /** The limits of an entry that is about to be appended, after `earlier` other entries of the same step. */
  limitsOf(passed: Elapsed, commands: readonly LoggedCommand[], earlier: number, nowMs: number): EntryLimits {
    return {
      expiredKeysMax: this.#keysMax(passed, commands),
      tombstoneBytesMax: this.#grantTombstones(passed, commands, this.#log.logLength + earlier, nowMs),
    };
  }

  #keysMax({ elapsedMs }: Elapsed, commands: readonly LoggedCommand[]): number | undefined {
    const dueInMs = this.#state.machine.dueInMs?.(this.#state.applied) ?? Infinity;
    if (dueInMs === Infinity) return undefined;
    const isOverdue = dueInMs <= 0;
    const share = isOverdue ? this.#earnedIn(elapsedMs) : this.#fullShare();
    let limit = Math.ceil(this.#seat.settings.limits.expiriesPerTurnMax * share);
    for (const logged of commands)
      if (logged.type === 'execute') limit += isOverdue ? deadlinesMaxOf(logged.commands) : logged.commands.length;
    return limit;
  }

  #grantTombstones(
    passed: Elapsed,
    commands: readonly LoggedCommand[],
    index: number,
    nowMs: number,
  ): number | undefined {
    if (this.bytesMax === undefined) return undefined;
    const isDue = dueAfterMs(this.#state.machine, this.#state.applied, passed) <= 0;
    if (!isDue && !commands.some((logged) => logged.type === 'execute' && hasRevocation(logged.commands))) return 0;
    const isPaused = this.isPaused(index);
    if (isPaused && nowMs - this.#grantedMs < TRICKLE_INTERVAL_MS) return 0;
    this.#grantedMs = nowMs;
    if (isPaused) return FEW_TOMBSTONE_BYTES;
    this.#grantedIndex = index;
    return Math.max(this.bytesMax, 2 * FEW_TOMBSTONE_BYTES);
  }

  #isGrantedBefore(index: number): boolean {
    return this.#state.applied.index <= this.#grantedIndex && this.#grantedIndex < index;
  }

  /** A full entry, as a share of `expiriesPerTurnMax`. */
  #fullShare(): number {
    return Math.max(FULL_ENTRY.shareMin, Math.min(1, FULL_ENTRY.ms / this.#seat.workBudget.costMs));
  }

  #periodMs(): number {
    const { isIdle, costMs } = this.#seat.workBudget;
    return Math.max(PERIOD.msMin, (isIdle ? PERIOD.factorWhileIdle : PERIOD.factor) * costMs);
  }

  #overdueGroups(): number {
    return Math.max(1, this.#seat.overdueGroups());
  }

  /** Rules 2 and 3, as a share of `expiriesPerTurnMax`. */
  #earnedIn(elapsedMs: number): number {
    const [ownMs, periodMs] = [elapsedMs / this.#overdueGroups(), this.#periodMs()];
    return Math.max(Math.min(this.#fullShare(), ownMs / periodMs), ownMs / Math.max(GROWTH_PERIOD_MS_MIN, periodMs));
  }
}
