/**
 * Decides when a leader proposes a tick: an entry without commands, which only advances log time. Expiry happens when
 * an entry is applied, so without ticks nothing would expire in an idle group. Stateless.
 *
 * 1. A group without deadlines ticks only for its history, which has a schedule of its own.
 * 2. The leader ticks when a deadline has passed, and at the pace of expiry if the last entry left overdue ones behind.
 * 3. It also ticks at an interval, which bounds the lease time that a restart can lose. The interval shrinks as the
 *    next deadline approaches. The leader may tick earlier, so that the ticks of all groups share a sync
 *    (shared-ticks.ts).
 * 4. A linearizable read waits for a tick if it would show something whose deadline passed more than `READ_GRACE_MS`
 *    before it arrived.
 */
import type { Elapsed } from '../../state/batch.ts';
import type { LogTime, StateMachine } from '../../state/state-machine.ts';

/** The shortest time between ticks, so that close deadlines share one. A pause for the disks is checked as often. */
const PAUSE_MS_MIN = 25;
/** Log time is rounded down, so a deadline in it may be this much before the real one. */
const ROUNDING_MS = 1;
/** The grace period of reads: longer than a tick usually takes, so that they seldom wait. */
const READ_GRACE_MS = 50;
const NEAR_MS = 60_000;
const NEAR_INTERVAL_MS = { min: 1000, max: 4000 };
/**
 * The interval's share of the time until a near deadline. A client renews a lease after a third of its TTL, so its
 * renewals replace the ticks.
 */
const NEAR_INTERVAL_SHARE = 0.4;
const FAR_INTERVAL_MS = 10_000;
/**
 * The share of its interval after which a group ticks along with others. Below a half, so that any two groups fall into
 * step.
 */
const JOINING_SHARE = 0.4;

/** Rule 3: whether a group has no use for a tick, could join those of others, or must tick. */
export type TickNeed = 'none' | 'joins' | 'due';

/** How quickly a group may expire what is overdue. */
interface Pace {
  /** Whether the disks need a pause. */
  isPaused(): boolean;
  /** The time between two ticks otherwise. */
  intervalMs(): number;
}

/**
 * The time until the next tick or the next check of a pause: at most 0 if a tick is due, or Infinity. `applied` is the
 * time of the last entry.
 */
export function tickInMs(machine: StateMachine, applied: LogTime, passed: Elapsed, pace: Pace): number {
  const { elapsedMs } = passed;
  const dueAfterEntryMs = machine.dueInMs?.(applied) ?? Infinity;
  if (dueAfterEntryMs === Infinity) return Infinity;
  if (dueAfterEntryMs <= 0) {
    const waitMs = pace.isPaused() ? PAUSE_MS_MIN : Math.ceil(pace.intervalMs()) - elapsedMs;
    return Math.min(waitMs, NEAR_INTERVAL_MS.min - elapsedMs);
  }
  const dueInMs = dueAfterMs(machine, applied, passed);
  return Math.min(Math.max(dueInMs + ROUNDING_MS, PAUSE_MS_MIN - elapsedMs), intervalMs(dueAfterEntryMs) - elapsedMs);
}

export function tickNeed(machine: StateMachine, applied: LogTime, passed: Elapsed): TickNeed {
  const dueInMs = dueAfterMs(machine, applied, passed);
  if (dueInMs === Infinity || dueInMs <= 0) return 'none';
  const passedShare = passed.elapsedMs / silenceMsMax(machine, applied);
  if (passedShare < JOINING_SHARE) return 'none';
  return passedShare < 1 ? 'joins' : 'due';
}

/** The time until the next deadline, once this much has passed since the applied entry. */
export function dueAfterMs(machine: StateMachine, applied: LogTime, { elapsedMs, outageMs }: Elapsed): number {
  return (
    machine.dueInMs?.({ logMs: applied.logMs + elapsedMs, leaseMs: applied.leaseMs + elapsedMs - outageMs }) ?? Infinity
  );
}

/**
 * Rule 4: the log time that a read must see, if that is beyond `applied`. `passed` is the time since the applied entry.
 */
export function readHorizon(applied: LogTime, { elapsedMs, outageMs }: Elapsed): LogTime | undefined {
  const aheadMs = elapsedMs - READ_GRACE_MS;
  return aheadMs > 0 ? { logMs: applied.logMs + aheadMs, leaseMs: applied.leaseMs + aheadMs - outageMs } : undefined;
}

/**
 * How long after an entry a follower still assumes that its leader serves. A serving leader would have ticked by then.
 */
export function silenceMsMax(machine: StateMachine, applied: LogTime): number {
  const dueInMs = machine.dueInMs?.(applied) ?? Infinity;
  return dueInMs === Infinity ? 0 : intervalMs(dueInMs);
}

export function hasDeadlines(machine: StateMachine, applied: LogTime): boolean {
  return (machine.dueInMs?.(applied) ?? Infinity) < Infinity;
}

export function hasNearDeadline(machine: StateMachine, applied: LogTime): boolean {
  return (machine.dueInMs?.(applied) ?? Infinity) <= NEAR_MS;
}

/** Whether a deadline may pass before the second tick from the applied entry. */
export function hasImminentDeadline(machine: StateMachine, applied: LogTime): boolean {
  return (machine.dueInMs?.(applied) ?? Infinity) <= 2 * NEAR_INTERVAL_MS.min;
}

/** Rule 3: the interval after an entry, for the time that the entry left until the next deadline. */
function intervalMs(dueInMs: number): number {
  if (dueInMs > NEAR_MS) return FAR_INTERVAL_MS;
  const { min, max } = NEAR_INTERVAL_MS;
  return Math.min(max, Math.max(min, Math.floor(NEAR_INTERVAL_SHARE * dueInMs)));
}
