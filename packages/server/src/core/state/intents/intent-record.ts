/**
 * An intent: a prepared branch of a transaction across groups, whose fate this group does not know yet. Also its stored
 * record.
 *
 * Stored form (side record 9, from cluster version 3): the name is the intent's revision. The body has the revision,
 * home, base and log time, and then the lists of shared locks, exclusive locks, overdue expiries and writes. From
 * cluster version 4, each write's TTL follows if any write has one. From cluster version 8, each write's deadline as a
 * Unix time follows in the same way. In a part of a large transaction (cluster version
 * 5), the bytes 0 and 1 precede the home.
 *
 * If the intent maintains an index (cluster version 8), the TTLs and Unix times are present. Then come for each write
 * `covered` (`bool`) and the list of its covers, and last the list of operations on entry lists, each with its type
 * (`LIST_OPERATIONS`), its key and its fields as on the wire.
 *
 * A write is a key and a version, which is 0 for a delete. Any other version is followed by the deadline and the lease,
 * each 0 for none, and the value. A version below the intent's revision changes only the expiry, and has an empty
 * value.
 */
import type { GroupId, Reader, Version, Writer } from '@kvorum/common';
import { bytesToMapKey, copyBytes, decodeAll, FRAME_BYTES_MAX, mapKeyToBytes, readKind } from '@kvorum/common';
import {
  EXTENDED_TRANSACTION_STEPS_MAX,
  readCoverage,
  readIndexOperation,
  readKindAndGroup,
  writeCoverage,
  writeIndexStep,
  writeKindAndGroup,
} from '@kvorum/common/internal';
import type { Awareness, ListOperation } from '../indexes/index-rules.ts';
import type { KeyRecord } from '../key-value/key-record.ts';
import type { RecordKind } from '../side-records.ts';
import { SIDE_RECORD, sideKinds } from '../side-records.ts';
import type { NamedLocks } from './lock-set.ts';

export interface Write extends Awareness {
  readonly key: Uint8Array;
  /** Undefined for a delete. */
  readonly record: KeyRecord | undefined;
}

export interface Intent extends NamedLocks {
  /** The revision of its `prepare`. If the transaction commits, this is the version of the keys that it writes here. */
  readonly revision: Version;
  /** The group that decides its fate. */
  readonly home: GroupId;
  readonly base: Version;
  /** Whether it is a part of a large transaction. */
  readonly isPart: boolean;
  /** The log time of its `prepare`. */
  readonly logMs: number;
  /**
   * Empty if the branch was rejected or has failed. A record with an older version is a touch, and is kept without its
   * value.
   */
  readonly writes: readonly Write[];
  /** The operations on indexes that follow the writes. The intent holds their keys exclusively. */
  readonly listOperations: readonly ListOperation[];
  /** The keys and leases whose expiry waits for it. It holds them exclusively. */
  readonly overdue: readonly string[];
}

/** Each step locks its key, that key's lease, and the lease that it names. */
const NAMES_MAX = 3 * 2 * EXTENDED_TRANSACTION_STEPS_MAX;

/** The optional fields that follow the writes, in this order. Each is stored for all writes, with 0 for none. */
const NOTES = ['ttlMs', 'unixMs'] as const;

/** A type's index is its stored tag. */
const LIST_OPERATIONS = ['cover', 'mark', 'unmark', 'drop-orphan', 'relist-orphan'] as const;

/** Named by the revision. */
export const intentRecords: RecordKind<Intent> = {
  prefix: [SIDE_RECORD, sideKinds.intent],
  what: (group) => `an intent of group ${group}`,
  write: (writer, { revision, home, base, isPart, logMs, shared, exclusive, overdue, writes, listOperations }) => {
    writeKindAndGroup(writer.uint(revision), isPart ? 'part' : undefined, home)
      .uint(base)
      .uint(logMs);
    for (const names of [shared, exclusive, overdue]) writer.list(names, (w, name) => w.bytes(mapKeyToBytes(name)));
    writer.list(writes, writeWrite);
    const usesIndexes = listOperations.length > 0 || writes.some(({ covers, covered }) => covers ?? covered);
    const last = NOTES.findLastIndex(
      (note) => usesIndexes || writes.some(({ record }) => record?.[note] !== undefined),
    );
    for (const note of NOTES.slice(0, last + 1)) for (const { record } of writes) writer.uint(record?.[note] ?? 0);
    if (usesIndexes) writeIndexFields(writer, writes, listOperations);
  },
  read: (reader) => ({
    revision: reader.uint(),
    ...readHome(reader),
    base: reader.uint(),
    logMs: reader.uint(),
    shared: readNames(reader),
    exclusive: readNames(reader),
    overdue: readNames(reader),
    ...readIndexFields(reader, readWrites(reader)),
  }),
};

function readHome(reader: Reader): Pick<Intent, 'home' | 'isPart'> {
  const [kind, home] = readKindAndGroup(reader);
  return { home, isPart: kind === 'part' };
}

function readNames(reader: Reader): string[] {
  return reader.list(NAMES_MAX, (r) => bytesToMapKey(r.bytes(FRAME_BYTES_MAX)));
}

/** No version, deadline or lease is 0, so 0 stands for none. */
function writeWrite(writer: Writer, { key, record }: Write): void {
  writer.bytes(key).uint(record?.version ?? 0);
  if (record === undefined) return;
  const { deadlineMs = 0, lease = 0, value } = record;
  writer.uint(deadlineMs).uint(lease).bytes(value);
}

function readWrites(reader: Reader): Write[] {
  let writes = reader.list(EXTENDED_TRANSACTION_STEPS_MAX, readWrite);
  for (const note of NOTES) {
    if (reader.remaining === 0) break;
    writes = writes.map(({ key, record }) => {
      const ms = reader.uint();
      return { key, record: record && ms > 0 ? { ...record, [note]: ms } : record };
    });
  }
  return writes;
}

function writeIndexFields(writer: Writer, writes: readonly Write[], operations: readonly ListOperation[]): void {
  for (const { covered, covers = [] } of writes) writer.bool(covered === true).list(covers, writeCoverage);
  writer.list(operations, (w, each) => writeIndexStep(w.u8(LIST_OPERATIONS.indexOf(each.type)).bytes(each.key), each));
}

function readIndexFields(stored: Reader, writes: readonly Write[]): Pick<Intent, 'writes' | 'listOperations'> {
  if (stored.remaining === 0) return { writes, listOperations: [] };
  // The keys are views of their input, which must pin no block of the storage.
  return decodeAll(copyBytes(stored.raw(stored.remaining)), (reader) => ({
    writes: writes.map((write) => ({
      ...write,
      covered: reader.bool() || undefined,
      covers: reader.list(EXTENDED_TRANSACTION_STEPS_MAX, readCoverage),
    })),
    listOperations: reader.list(
      EXTENDED_TRANSACTION_STEPS_MAX,
      (r) => readIndexOperation(r, readKind(r, LIST_OPERATIONS), r.bytes(FRAME_BYTES_MAX)) as ListOperation,
    ),
  }));
}

function readWrite(reader: Reader): Write {
  const key = copyBytes(reader.bytes(FRAME_BYTES_MAX));
  const version = reader.uint();
  if (version === 0) return { key, record: undefined };
  const [deadlineMs, lease, value] = [reader.uint(), reader.uint(), copyBytes(reader.bytes(FRAME_BYTES_MAX))];
  return { key, record: { version, value, ...(deadlineMs > 0 && { deadlineMs }), ...(lease > 0 && { lease }) } };
}
