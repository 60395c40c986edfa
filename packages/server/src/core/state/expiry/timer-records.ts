/**
 * The stored records of the timer index.
 *
 * They are these side records, from cluster version 2:
 * - 3, the summary: the number of timers, and a time before which there is none.
 * - 4, a deadline: the name is the key, and the body is the deadline of its timer.
 * - 5, a timer: the name is the deadline and the key. It has no body.
 */
import { CorruptRecord } from '../../storage/storage-ports.ts';
import type { RecordKind } from '../side-records.ts';
import { nameToNumber, NUMBER_NAME_LENGTH, numberToName, SIDE_RECORD, sideKinds } from '../side-records.ts';
import type { Deadline } from './deadline-queue.ts';

/** The deadline of a key in log time. Its id is the key as a map key. */
export type Timer = Deadline<string>;

export interface TimerSummary {
  readonly count: number;
  /**
   * A lower bound on all timers. A replica that opens starts reading here, after the tombstones of the timers that have
   * fired.
   */
  readonly floorMs: number;
}

/** The tally that counts an heir's timers during a split. */
export const TIMERS_TALLY = 'timers';

/** One record with an empty name, while there are timers. */
export const summaryRecords: RecordKind<TimerSummary> = {
  prefix: [SIDE_RECORD, sideKinds.timerSummary],
  what: () => 'the summary of the timers',
  write: (writer, { count, floorMs }) => void writer.uint(count).uint(floorMs),
  read: (reader) => ({ count: reader.uint(), floorMs: reader.uint() }),
};

/** Named by the key: the deadline of its timer. */
export const deadlineRecords: RecordKind<number> = {
  prefix: [SIDE_RECORD, sideKinds.deadline],
  what: () => 'the deadline of a key',
  write: (writer, atMs) => void writer.uint(atMs),
  read: (reader) => reader.uint(),
};

/** Named by {@link timerName}, with no content. */
export const timerRecords: RecordKind<true> = {
  prefix: [SIDE_RECORD, sideKinds.timer],
  what: () => 'a timer',
  write: () => undefined,
  read: () => true,
  check: (_, name) => {
    if (!Number.isSafeInteger(timerOf(name).atMs)) throw new CorruptRecord('a timer has no valid deadline');
  },
};

/** Sorts by deadline, then by key. */
export function timerName({ id, atMs }: Timer): string {
  return numberToName(atMs) + id;
}

export function timerOf(name: string): Timer {
  return { id: name.slice(NUMBER_NAME_LENGTH), atMs: nameToNumber(name) };
}
