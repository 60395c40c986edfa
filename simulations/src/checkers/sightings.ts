/**
 * Checks, against true time, what clients saw of keys, leases and locks that have one deadline each. None is absent
 * before its deadline, none is seen 100 ms after its deadline while the cluster is healthy, and none reappears.
 */
import { Complaints } from './complaints.ts';
import type { CalmPeriod, Countdown } from './expiry.ts';
import { isEarly, latenessMs } from './expiry.ts';

/** The outcome of a linearizable read or of a write that began after the countdown had started. */
export interface Sighting {
  readonly countdown: Countdown;
  /** The name of the operation. */
  readonly by: string;
  readonly invokedMs: number;
  readonly returnedMs: number;
  readonly isPresent: boolean;
}

const VISIBLE_MS_MAX = 100;

export function sightingComplaints(sightings: readonly Sighting[], calm: readonly CalmPeriod[]): string[] {
  const complaints = new Complaints();
  const absentSinceMs = new Map<Countdown, number>();
  for (const { countdown, returnedMs, isPresent } of sightings)
    if (!isPresent) absentSinceMs.set(countdown, Math.min(returnedMs, absentSinceMs.get(countdown) ?? Infinity));

  for (const { countdown, by, invokedMs, returnedMs, isPresent } of sightings) {
    const text = `${by} at ${invokedMs} ms found ${countdown.name}`;
    if (!isPresent) {
      if (isEarly(countdown, returnedMs)) complaints.add(() => `early expiry: ${text} absent`);
      continue;
    }
    const absentMs = absentSinceMs.get(countdown) ?? Infinity;
    if (absentMs < invokedMs) complaints.add(() => `expired data: ${text}, which was absent at ${absentMs} ms`);
    const lateMs = latenessMs({ ...countdown, ended: { proposedMs: invokedMs, decidedMs: invokedMs } }, calm);
    if (lateMs > VISIBLE_MS_MAX) complaints.add(() => `expired data: ${text} at least ${lateMs} ms after its deadline`);
  }
  return complaints.list();
}
