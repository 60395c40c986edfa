/**
 * Reads log/data.mdb of release ffc11a1. The keys, with big-endian numbers:
 *
 *     0 name                 a record of the node: identity, layout or roster
 *     1 group:u32            the group's hard state
 *     2 group:u32 from:u56   a segment: the log is truncated at `from` and continues with these entries
 */
import type { GroupId } from '@kvorum/common';
import { DecodeError, Writer } from '@kvorum/common';
import type { Ballot } from '@kvorum/consensus';
import { ZERO_BALLOT } from '@kvorum/consensus';
import type { LmdbFile } from '../lmdb/lmdb-file.ts';
import type { Identity, Layout } from './records.ts';
import { readHardState, readIdentity, readLayout, readSegment, unseal } from './records.ts';

const NODE_KEYS = {
  identity: Buffer.from('\0identity'),
  layout: Buffer.from('\0layout'),
  roster: Buffer.from('\0roster'),
};
const HARD_STATE = { tag: 1, keyBytes: 5 };
const SEGMENT = { tag: 2, keyBytes: 12 };

export interface NodeRecords {
  /** Undefined if the node stopped before its first write. */
  readonly identity: Identity | undefined;
  /** Undefined if the node stopped before it joined a cluster. */
  readonly layout: Layout | undefined;
}

/** Also validates every key of the file, because keys have no checksum. Throws DecodeError. */
export function readNodeRecords(file: LmdbFile): NodeRecords {
  const [identityRecord, layoutRecord] = [file.get(NODE_KEYS.identity), file.get(NODE_KEYS.layout)];
  const identity = identityRecord && unseal(identityRecord, readIdentity);
  const layout = layoutRecord && unseal(layoutRecord, readLayout);
  for (const key of file.keys()) {
    const isValid = [HARD_STATE, SEGMENT].some(({ tag, keyBytes }) => key[0] === tag && key.length === keyBytes)
      ? layout?.groups[key.readUInt32BE(1)]?.members.includes(identity?.node ?? 0)
      : Object.values(NODE_KEYS).some((known) => known.equals(key));
    if (isValid !== true) throw new DecodeError('a record has an invalid key');
  }
  return { identity, layout };
}

export interface StoredLog {
  readonly acceptedBallot: Ballot;
  /** The index of `entries[0]`. */
  readonly compactedIndex: number;
  /** Counts compacted entries too. */
  readonly length: number;
  readonly entries: readonly Uint8Array[];
}

/** Throws DecodeError. */
export function readStoredLog(file: LmdbFile, group: GroupId): StoredLog {
  const keyOf = (tag: number): Buffer => Buffer.from(new Writer().u8(tag).u32(group).finish());
  const record = file.get(keyOf(HARD_STATE.tag));
  const hardState = record && unseal(record, readHardState);
  const { acceptedBallot = ZERO_BALLOT, compactedIndex = 0, decidedIndex = 0 } = hardState ?? {};
  const entries: Uint8Array[] = [];
  const lacks = (what: string): DecodeError => new DecodeError(`the log of group ${group} lacks ${what}`);
  for (const { key, value } of file.scan(keyOf(SEGMENT.tag))) {
    if (hardState === undefined) throw lacks('its hard state');
    const offset = key.readUIntBE(0, 6) * 256 + key.readUInt8(6) - compactedIndex;
    if (offset > entries.length) throw lacks(`entry ${compactedIndex + entries.length}`);
    entries.length = Math.max(0, offset);
    for (const entry of unseal(value, readSegment).slice(Math.max(0, -offset))) entries.push(entry);
  }
  const length = compactedIndex + entries.length;
  if (decidedIndex > length) throw lacks(`entry ${length}`);
  return { acceptedBallot, compactedIndex, length, entries };
}
