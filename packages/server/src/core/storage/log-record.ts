/**
 * The stored records of replicated logs. A log that is stored by itself has a head, with the hard state and the
 * compacted index, and one record per append. A log that several groups share has `LogRecord`s.
 */
import type { GroupId, Reader, Writer } from '@kvorum/common';
import { copyBytes, readKind } from '@kvorum/common';
import type { Entry } from '@kvorum/consensus';
import { entryBytes, readEntries, viewEntries, writeEntries } from '@kvorum/consensus';
import { readSealed, seal } from './sealed-record.ts';
import type { StoredLog } from './storage-ports.ts';
import { CorruptRecord } from './storage-ports.ts';

const HEAD_FORMAT = 1;
/** The format of stored entries. Format 1 had no commands with an `after` revision from other groups. */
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
    // Copy the bytes, because a storage may reuse its buffer for the next read.
    return { compactedIndex, hardState: reader.bool() ? copyBytes(reader.raw(reader.remaining)) : undefined };
  });
}

export function encodeEntries(entries: readonly Entry[]): Uint8Array {
  return seal(ENTRIES_FORMAT, (writer) => writeEntries(writer, entries));
}

export function decodeEntries(record: Uint8Array, what: string): Entry[] {
  return readSealed(record, what, ENTRIES_FORMAT, readEntries, ENTRIES_FORMAT_OLDEST);
}

/** One stored append: the log is truncated at `from`, and these entries follow. */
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

/**
 * One group's record in a commit of a shared log. Each record holds the group's whole head, so only the last one
 * matters.
 */
export interface LogRecord {
  readonly group: GroupId;
  readonly hardState: Uint8Array | undefined;
  readonly compactedIndex: number;
  /**
   * `append`: the log is truncated at `from`, and these entries follow. `copy`: the entries are rewritten, so their old
   * copies can be deleted.
   */
  readonly kind: (typeof kinds)[number];
  readonly from: number;
  readonly entries: readonly Entry[];
}

const kinds = ['append', 'copy'] as const;

/** The size of the records' entries, as counted against limits. */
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

/** Reads a record without copying: its byte arrays are views into the reader's buffer. */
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
