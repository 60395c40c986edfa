/**
 * The lost time that a group's last applied entry has named (rule 4 of member-clock.ts), for the members that get a
 * replica snapshot instead of that entry. The record is a `uint`, and is absent while the time is 0. It needs cluster
 * version 9. Stateless.
 */
import type { RecordKind } from './side-records.ts';
import { GROUP_RECORD } from './side-records.ts';

export const lostTimeRecord: RecordKind<number> = {
  prefix: [GROUP_RECORD.lostTime],
  what: (group) => `the lost downtime of group ${group}`,
  write: (writer, lostMs) => void writer.uint(lostMs),
  read: (reader) => reader.uint(),
};
