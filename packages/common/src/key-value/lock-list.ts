/** The query for a page of a group's locks in the order of their names, and the encoding of its answer. */
import type { Reader, Writer } from '../encoding/codec.ts';
import { LOCK_LABEL_BYTES_MAX, LOCK_PERMITS_MAX } from '../settings/limits.ts';
import type { AnswerDefinition, Definition } from './definitions.ts';
import { integerProblem, rangeProblem, rangeScope } from './definitions.ts';
import {
  anyBytes,
  readOptionalBytes,
  readOptionalUint,
  writeOptionalBytes,
  writeOptionalUint,
} from '../encoding/fields.ts';
import type { LeaseId } from './lease-id.ts';
import { lockAdministration } from './leases.ts';
import type { Version } from '../keys/records.ts';
import { PAGE_KEYS_MAX } from './scan.ts';

/** Asks for the locks whose names are in [key, end). `key` may be empty. @internal */
export interface LockListQuery {
  readonly type: 'lock-list';
  readonly key: Uint8Array;
  readonly end: Uint8Array | undefined;
  readonly locksMax: number;
}

/** @internal */
export interface ListedHolder {
  readonly token: Version;
  readonly lease: LeaseId;
  /** Empty if the claim has none. */
  readonly label: string;
  /** The log time since the claim got the lock, if the replica knows it. */
  readonly ageMs: number | undefined;
  readonly value: Uint8Array;
}

/** @internal */
export interface ListedLock {
  readonly name: Uint8Array;
  readonly permits: number;
  /** In queue order, and never empty. */
  readonly holders: readonly ListedHolder[];
  readonly waiting: number;
}

/** @internal */
export interface LockListAnswer {
  readonly type: 'lock-list';
  readonly locks: readonly ListedLock[];
  /** The first name that the page leaves out; undefined on the last page. Only a last page can be empty. */
  readonly next: Uint8Array | undefined;
}

export const lockListQuery: Definition<LockListQuery> = {
  ...lockAdministration,
  tag: 4,
  metricLabel: 'lock-state',
  scope: rangeScope,
  isGroupAddressed: true,
  write: (writer, { end, locksMax }) => {
    writeOptionalBytes(writer, end);
    writer.uint(locksMax);
  },
  read: (reader, key) => ({ type: 'lock-list', key, end: readOptionalBytes(reader), locksMax: reader.uint() }),
  problem: (query, limits) =>
    rangeProblem(query, limits) ?? integerProblem('the number of locks in a page', query.locksMax, 1, PAGE_KEYS_MAX),
};

const HOLDER_HEAD_BYTES = 32;

/** The approximate size of a lock in a reply. @internal */
export function listedLockBytes({ name, holders }: ListedLock): number {
  return holders.reduce((sum, { label, value }) => sum + HOLDER_HEAD_BYTES + label.length + value.length, name.length);
}

export const lockListAnswer: AnswerDefinition<LockListAnswer> = {
  write: (writer, { locks, next }) => {
    writer.list(locks, (w, { name, permits, holders, waiting }) =>
      w.bytes(name).uint(permits).list(holders, writeHolder).uint(waiting),
    );
    writeOptionalBytes(writer, next);
  },
  read: (reader) => {
    const locks = reader.list(PAGE_KEYS_MAX, (r) => ({
      name: r.bytes(anyBytes),
      permits: r.uint(),
      holders: r.list(LOCK_PERMITS_MAX, readHolder),
      waiting: r.uint(),
    }));
    return { type: 'lock-list', locks, next: readOptionalBytes(reader) };
  },
  payloadBytes: ({ locks }) => locks.reduce((sum, lock) => sum + listedLockBytes(lock), 0),
};

function writeHolder(writer: Writer, { token, lease, label, ageMs, value }: ListedHolder): void {
  writeOptionalUint(writer.uint(token).uint(lease).text(label).bytes(value), ageMs);
}

function readHolder(reader: Reader): ListedHolder {
  return {
    token: reader.uint(),
    lease: reader.uint(),
    label: reader.text(LOCK_LABEL_BYTES_MAX),
    value: reader.bytes(anyBytes),
    ageMs: readOptionalUint(reader),
  };
}
