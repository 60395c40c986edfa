/**
 * TTLs against true time, across outages in which no leader could measure it. A TTL counts an outage once, and one
 * wrong clock adds nothing to it.
 */
import { Complaints } from './complaints.ts';
import type { Countdown } from './expiry.ts';
import { isEarly, RATE_MAX, RATE_MIN } from './expiry.ts';
import type { LogMoment } from './log-moment.ts';

/** An entry that adds downtime to the log time, which it raises to `logMs`. */
export interface Credit {
  readonly creditMs: number;
  readonly logMs: number;
  readonly at: LogMoment;
}

/** A span of true time in which the cluster did not serve. */
export interface Outage {
  readonly fromMs: number;
  readonly toMs: number;
  /** Whether a clock stepped back. Its estimate decides while no third member answers, so TTLs may miss the outage. */
  readonly mayBeMissed: boolean;
}

/** What a read has shown of a key with one deadline. */
export interface TtlSighting {
  readonly countdown: Countdown;
  readonly invokedMs: number;
  readonly returnedMs: number;
  /** Undefined if the key was absent. */
  readonly leftMs: number | undefined;
  /** A read at another level may show a state from before the key was written. */
  readonly isLinearizable: boolean;
}

/** What each outage may cost: the tolerance of a poll and of the elections around it, and the delays of entries. */
const LOST_MS_MAX = 600;
/** How far the time of a member that serves a read may lag. */
const LAG_MS_MAX = 1000;
const ROUNDING_MS = 10;

/** Log time never runs ahead of true time, unless a majority of the clocks is wrong. */
export function creditComplaints(credits: readonly Credit[]): string[] {
  const complaints = new Complaints();
  for (const { creditMs, logMs, at } of credits)
    if (logMs > at.decidedMs * RATE_MAX + ROUNDING_MS)
      complaints.add(() => `excessive credit: ${creditMs} ms raised the log time to ${logMs} at ${at.decidedMs} ms`);
  return complaints.list();
}

/**
 * Lets each key expire earlier by the credits during its countdown. With one wrong clock or none, that is at most how
 * far the members' clocks may have drifted apart before the key was written. Leases get no such excuse.
 */
export function withExcusedCredits(
  countdowns: readonly Countdown[],
  credits: readonly Credit[],
  wrongClocks: number,
): Countdown[] {
  return countdowns.map((countdown) => {
    const { name, started, ended } = countdown;
    if (!name.startsWith('key')) return countdown;
    const during = credits.filter(
      ({ at }) => at.decidedMs >= started.decidedMs && at.decidedMs <= (ended?.decidedMs ?? Infinity),
    );
    const creditedMs = during.reduce((sum, { creditMs }) => sum + creditMs, 0);
    const driftMs = Math.ceil(started.decidedMs * (RATE_MAX - RATE_MIN)) + LOST_MS_MAX;
    return { ...countdown, excusedMs: wrongClocks > 1 ? creditedMs : Math.min(creditedMs, driftMs) };
  });
}

export function downtimeComplaints(sightings: readonly TtlSighting[], outages: readonly Outage[]): string[] {
  const complaints = new Complaints();
  for (const { countdown, invokedMs, returnedMs, leftMs, isLinearizable } of sightings) {
    const { name, ttlMs, started } = countdown;
    const found = leftMs === undefined ? 'absent' : `with ${leftMs} ms left`;
    const text = `a read at ${invokedMs} ms found ${name} ${found}, given ${ttlMs} ms at ${started.proposedMs} ms`;
    if (isLinearizable && isEarly({ ...countdown, excusedMs: (leftMs ?? 0) + ROUNDING_MS }, returnedMs))
      complaints.add(() => `early expiry: ${text}`);
    if (leftMs === undefined) continue;
    const leftMsMax = ttlMs - countedMsMin(started.decidedMs, invokedMs, outages);
    if (leftMs > leftMsMax + LAG_MS_MAX) complaints.add(() => `downtime not counted: ${text}`);
  }
  return complaints.list();
}

/** The least log time that passes between two true times. */
function countedMsMin(fromMs: number, toMs: number, outages: readonly Outage[]): number {
  let countedMs = toMs - fromMs;
  for (const outage of outages) {
    const overlapMs = Math.min(toMs, outage.toMs) - Math.max(fromMs, outage.fromMs);
    if (overlapMs > 0) countedMs -= LOST_MS_MAX + (outage.mayBeMissed ? overlapMs : 0);
  }
  return countedMs * RATE_MIN;
}
