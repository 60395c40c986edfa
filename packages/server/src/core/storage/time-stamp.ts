/**
 * The time stamp of a stored log, from which a restarted member learns how long it was down. It precedes the hard
 * state, which every record of the WAL repeats, so it needs no write of its own. Stateless.
 *
 * Stored form (from cluster version 8): the name `stamp` and the format 1, as a hard state begins; the log time, the
 * lost time and the wall-clock time (`uint` each); the hard state.
 */
import { equalBytes, Reader, Writer } from '@kvorum/common';

/** One member's estimate of the log time, and what its own wall clock showed at that moment. */
export interface TimeStamp {
  readonly logMs: number;
  /** The lost time that the estimate leaves out (rule 4 of member-clock.ts). */
  readonly lostMs: number;
  readonly wallMs: number;
}

/** A member's estimate of the present log time, and the lost time that it leaves out. */
export type ClockReading = Pick<TimeStamp, 'logMs' | 'lostMs'>;

const STAMP_FORMAT = 1;
const PREFIX = new Writer().text('stamp').u8(STAMP_FORMAT).finish();

export function withStamp(hardState: Uint8Array, { logMs, lostMs, wallMs }: TimeStamp): Uint8Array {
  return new Writer().raw(PREFIX).uint(logMs).uint(lostMs).uint(wallMs).raw(hardState).finish();
}

/** Splits a stored hard state from its stamp, if it has one. Throws DecodeError. */
export function splitStamp(record: Uint8Array): { hardState: Uint8Array; stamp: TimeStamp | undefined } {
  if (!equalBytes(record.subarray(0, PREFIX.length), PREFIX)) return { hardState: record, stamp: undefined };
  const reader = new Reader(record, PREFIX.length);
  const stamp = { logMs: reader.uint(), lostMs: reader.uint(), wallMs: reader.uint() };
  return { hardState: reader.raw(reader.remaining), stamp };
}
