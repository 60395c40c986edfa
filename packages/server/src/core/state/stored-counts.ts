/**
 * The counts of partitions up to a group's latest cut. The record is a list of `uint`s, and is absent until the first
 * cut. Only a cut or a replica snapshot changes it, and both load the tables anew. Stateless.
 */
import type { Counts } from '@kvorum/common/internal';
import type { StateRecord } from '../storage/storage-ports.ts';
import { readCounts, writeCounts } from './cut-command.ts';
import type { GroupStorage, RecordKind } from './side-records.ts';
import { encodeRecord, GROUP_RECORD, storedRecord } from './side-records.ts';

const countsKind: RecordKind<Counts> = {
  prefix: [GROUP_RECORD.counts],
  what: (group) => `the counts of partitions of group ${group}`,
  write: writeCounts,
  read: readCounts,
};

/** Undefined before the group's first cut. Throws CorruptRecord or UnknownFormat. */
export function storedCounts(place: GroupStorage): Counts | undefined {
  return storedRecord(place, countsKind, '');
}

/** The number of cuts that the stored state has passed, including those of the group's ancestors. */
export function storedSplits(place: GroupStorage): number {
  const counts = storedCounts(place);
  return counts === undefined ? 0 : counts.length - 1;
}

export function countsRecord(counts: Counts): StateRecord {
  return encodeRecord(countsKind, '', counts);
}
