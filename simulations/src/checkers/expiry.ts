/**
 * TTLs and leases against true time. Nothing expires early, nothing outlives its TTL by much while the cluster is
 * healthy, and the holder of a lease stops relying on it before it ends.
 */
import { Complaints } from './complaints.ts';
import type { LogMoment } from './log-moment.ts';

/** One deadline of a key or lease. A renewal ends one countdown and starts the next. */
export interface Countdown {
  readonly name: string;
  readonly ttlMs: number;
  readonly started: LogMoment;
  /** Undefined if it was still running at the end of the history. */
  readonly ended: LogMoment | undefined;
  /** False if it was renewed, overwritten, deleted or revoked. */
  readonly hasExpired: boolean;
  /** How much earlier it may expire, because wrong clocks may have decided a credit for downtime. Default: 0. */
  readonly excusedMs?: number;
}

/** A span of true time without faults, in which every group served. */
export interface CalmPeriod {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A lease as its holder saw it. */
export interface Tenure {
  readonly lease: string;
  /**
   * The true time until which the holder relied on the lease: the last `heldUntil`, or the time at which the holder
   * revoked the lease or was told of its loss, if that was earlier.
   */
  readonly reliedUntilMs: number;
  /** When the lease first ended in its home group, or in a group where it had keys or its claim. */
  readonly ended: LogMoment | undefined;
}

/** The rates of the fastest and the slowest clock. */
export const RATE_MAX = 1.05;
export const RATE_MIN = 0.95;
/** Log time is counted in whole milliseconds. */
const ROUNDING_MS = 1;
/** The leader proposes an expiry within 200 ms. The rest is for deciding it, and for a leadership transfer. */
const LATENESS_MS_MAX = 400;
/** A fault can lose the time since the last entry, and a group with a near deadline appends one each second. */
const LOST_MS_MAX = 1000;

export function expiryComplaints(countdowns: readonly Countdown[], calm: readonly CalmPeriod[]): string[] {
  const complaints = new Complaints();
  for (const countdown of countdowns) {
    const { name, ttlMs, started, ended, hasExpired } = countdown;
    const text = `${name}, given ${ttlMs} ms at ${started.proposedMs} ms`;
    const livedMs = (ended?.decidedMs ?? Infinity) - started.proposedMs;
    if (hasExpired && isEarly(countdown, ended?.decidedMs ?? Infinity))
      complaints.add(() => `early expiry: ${text}, expired after ${livedMs} ms`);
    const lateMs = latenessMs(countdown, calm);
    if (lateMs > LATENESS_MS_MAX) complaints.add(() => `late expiry: ${text}, lived at least ${lateMs} ms too long`);
  }
  return complaints.list();
}

/** Whether the TTL cannot have run out by `atMs`, even on the fastest clock. */
export function isEarly({ ttlMs, started, excusedMs = 0 }: Countdown, atMs: number): boolean {
  return atMs - started.proposedMs < (ttlMs - excusedMs - ROUNDING_MS) / RATE_MAX;
}

/** By how much the calm time within a countdown exceeds its TTL on the slowest clock. Negative if it ended in time. */
export function latenessMs({ ttlMs, started, ended }: Countdown, calm: readonly CalmPeriod[]): number {
  const endMs = ended?.decidedMs ?? Infinity;
  let countedMs = 0;
  let mostMs = 0;
  for (const { fromMs, toMs } of calm) {
    const overlapMs = Math.max(0, Math.min(toMs, endMs) - Math.max(fromMs, started.decidedMs));
    mostMs = Math.max(mostMs, countedMs + overlapMs);
    countedMs += Math.max(0, overlapMs - LOST_MS_MAX);
  }
  return mostMs - ttlMs / RATE_MIN;
}

export function tenureComplaints(tenures: readonly Tenure[]): string[] {
  const complaints = new Complaints();
  for (const { lease, reliedUntilMs, ended } of tenures) {
    if (ended === undefined || ended.decidedMs >= reliedUntilMs) continue;
    complaints.add(
      () => `early expiry: lease ${lease} ended at ${ended.decidedMs} ms, but was held until ${reliedUntilMs} ms`,
    );
  }
  return complaints.list();
}
