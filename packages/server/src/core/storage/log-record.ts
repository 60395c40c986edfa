/**
 * The stored records of replicated logs: of one that has a place of its own, its head, which has the protocol's own state and where
 * the log begins, and one record for each append; and those of a log that several groups share.
 */
import type { GroupId, Reader, Writer } from '@kvorum/common';
import { copyBytes, readKind } from '@kvorum/common';
import type { Entry } from '@kvorum/consensus';
import { entryBytes, readEntries, viewEntries, writeEntries } from '@kvorum/consensus';
import { readSealed, seal } from './sealed-record.ts';
import type { StoredLog } from './storage-ports.ts';
import { CorruptRecord } from './storage-ports.ts';

const HEAD_FORMAT = 1;
/** Format 1 had no commands that come after what their clients had seen of other groups. */
const ENTRIES_FORMAT = 2;
const ENTRIES_FORMAT_OLDEST = 1;

export interface LogHead {
  readonly compactedIndex: number;
  readonly hardState: Uint8Array | undefined;
}

export function encodeLogHead({ compactedIndex, hardState }: LogHead): Uint8Array {
  return seal(HEAD_FORMAT, (writer) => {
    writer.uint(compactedIndex).bool(hardState !== undefined);
    if (hardState !== undefined) writer.raw(hardState);
  });
}

export function decodeLogHead(record: Uint8Array, what: string): LogHead {
  return readSealed(record, what, HEAD_FORMAT, (reader) => {
    const compactedIndex = reader.uint();
    // A copy: what a database hands out may change with its next read.
    return { compactedIndex, hardState: reader.bool() ? copyBytes(reader.raw(reader.remaining)) : undefined };
  });
}

export function encodeEntries(entries: readonly Entry[]): Uint8Array {
  return seal(ENTRIES_FORMAT, (writer) => writeEntries(writer, entries));
}

export function decodeEntries(record: Uint8Array, what: string): Entry[] {
  return readSealed(record, what, ENTRIES_FORMAT, readEntries, ENTRIES_FORMAT_OLDEST);
}

/** One stored append: the log is cut at `from`, then goes on with these entries. */
export interface StoredAppend {
  readonly from: number;
  readonly entries: readonly Entry[];
}

/** Joins stored appends, ordered by position, to the log from `compactedIndex` on. */
export function joinAppends(compactedIndex: number, appends: readonly StoredAppend[], what: string): Entry[] {
  const entries: Entry[] = [];
  for (const append of appends) {
    const end = compactedIndex + entries.length;
    if (append.from > end) throw new CorruptRecord(`${what} is missing entries ${end} to ${append.from}`);
    const skip = Math.max(0, compactedIndex - append.from);
    entries.length = Math.max(0, append.from - compactedIndex);
    // Not push(...): an append may hold more entries than a call takes arguments.
    for (const entry of append.entries.slice(skip)) entries.push(entry);
  }
  return entries;
}

/** Reads a log from its sealed head and appends. The appends are keyed by the position of their first entry. */
export function decodeLog(group: GroupId, sealedHead: Uint8Array, sealed: ReadonlyMap<number, Uint8Array>): StoredLog {
  const what = `the log of group ${group}`;
  const head = decodeLogHead(sealedHead, what);
  const appends = [...sealed].map(([from, record]) => ({ from, entries: decodeEntries(record, what) }));
  appends.sort((a, b) => a.from - b.from);
  return { ...head, entries: joinAppends(head.compactedIndex, appends, what) };
}

/** What a commit of a log of several groups says of one of them. Each has the group's whole head, so that the last one counts. */
export interface LogRecord {
  readonly group: GroupId;
  readonly hardState: Uint8Array | undefined;
  readonly compactedIndex: number;
  /**
   * `append`: the log is cut at `from`, then goes on with these entries. `copy`: these entries were written before, and need not be kept there.
   */
  readonly kind: (typeof kinds)[number];
  readonly from: number;
  readonly entries: readonly Entry[];
}

const kinds = ['append', 'copy'] as const;

/** Of their entries, as they count against limits. */
export function bytesOf(records: readonly LogRecord[]): number {
  return records.reduce((sum, { entries }) => entries.reduce((bytes, entry) => bytes + entryBytes(entry), sum), 0);
}

export function writeLogRecord(writer: Writer, record: LogRecord): void {
  const { group, hardState, compactedIndex, kind, from, entries } = record;
  writer
    .uint(group)
    .uint(compactedIndex)
    .bool(hardState !== undefined);
  if (hardState !== undefined) writer.bytes(hardState);
  writeEntries(writer.u8(kinds.indexOf(kind)).uint(from), entries);
}

/** A view into what is read. */
export function viewLogRecord(reader: Reader): LogRecord {
  const group = reader.uint();
  const compactedIndex = reader.uint();
  const hardState = reader.bool() ? reader.bytes(reader.remaining) : undefined;
  return {
    group,
    hardState,
    compactedIndex,
    kind: readKind(reader, kinds),
    from: reader.uint(),
    entries: viewEntries(reader),
  };
}
