/**
 * Reads a group's applied state from state/data.mdb of release ffc11a1. The keys, with big-endian numbers:
 *
 *     0 group:u32                            the current generation; 0 if absent
 *     1 group:u32 generation:u32 kind rest   a record of that generation
 *
 * A snapshot was received into the next generation, so a half-received one is never visible here.
 */
import type { BackupEntry } from '@kvorum/client/core';
import type { GroupId, Reader } from '@kvorum/common';
import { DecodeError, murmur3, Writer } from '@kvorum/common';
import { readFailure, reading } from '../errors.ts';
import type { LmdbFile } from '../lmdb/lmdb-file.ts';
import type { Applied, StoredSession, Versioned } from './records.ts';
import { readApplied, readSession, readVersioned, unseal } from './records.ts';

const GENERATION = 0;
const DATA = 1;
const KIND = { installed: 0x69, key: 0x6b, applied: 0x6d, session: 0x73 };

export interface StoredState {
  readonly applied: Applied;
  /** The state is a snapshot from another replica, which the local log may not reflect yet. */
  readonly isFreshSnapshot: boolean;
  readonly sessions: readonly StoredSession[];
  get(key: Uint8Array): Versioned | undefined;
  /** In key order. */
  entries(): Iterable<BackupEntry>;
}

export const EMPTY_STATE: StoredState = {
  applied: { index: 0, revision: 0, timeMs: 0 },
  isFreshSnapshot: false,
  sessions: [],
  get: () => undefined,
  entries: () => [],
};

export function readStoredState(file: LmdbFile, group: GroupId, partitions: number): StoredState {
  const read = <T>(key: Buffer, decode: (reader: Reader) => T): T | undefined => {
    const record = file.get(key);
    return record && reading(file.path, () => unseal(record, decode));
  };
  const generation = read(Buffer.from(new Writer().u8(GENERATION).u32(group).finish()), (r) => r.uint()) ?? 0;
  const prefix = Buffer.from(new Writer().u8(DATA).u32(group).u32(generation).finish());
  const keyOf = (kind: number): Buffer => Buffer.of(...prefix, kind);
  return {
    applied: read(keyOf(KIND.applied), readApplied) ?? EMPTY_STATE.applied,
    isFreshSnapshot: file.get(keyOf(KIND.installed)) !== undefined,
    sessions: reading(file.path, () =>
      Array.from(file.scan(keyOf(KIND.session)), ({ value }) => unseal(value, readSession)),
    ),
    get: (key) => read(Buffer.concat([keyOf(KIND.key), key]), readVersioned),
    entries: () => readEntries(file, prefix, (key) => groupOf(key, partitions) === group),
  };
}

/** Keys have no checksum, so each is checked for a known kind and for belonging to the group. */
function* readEntries(file: LmdbFile, prefix: Buffer, belongs: (key: Buffer) => boolean): Generator<BackupEntry> {
  try {
    for (const record of file.scan(prefix)) {
      const [kind, key] = [record.key[0], record.key.subarray(1)];
      if (kind === KIND.session || ((kind === KIND.applied || kind === KIND.installed) && key.length === 0)) continue;
      if (kind !== KIND.key || !belongs(key)) throw new DecodeError('a record has an invalid key');
      yield { key, ...unseal(record.value, readVersioned) };
    }
  } catch (error) {
    throw readFailure(file.path, error);
  }
}

/** The release hashed the whole key: it had no routing tags. */
function groupOf(key: Uint8Array, partitions: number): GroupId {
  return 1 + Math.floor((murmur3(key) / 2 ** 32) * partitions);
}
