/**
 * What a backup is as bytes: blocks, each with its length and checksum, which begin with what it is of and end with how much it has. A
 * group whose pages broke off begins again: only what follows its last beginning counts.
 */
import type { GroupId, PageEntry, Reader, Version } from '@kvorum/common';
import { crc32, DecodeError, FRAME_BYTES_MAX, KvorumError, PAGE_KEYS_MAX, readKind, Writer } from '@kvorum/common';

export type Block =
  | { readonly type: 'begin'; readonly clusterId: string; readonly madeMs: number }
  /** What follows is of this group, and nothing that came of it before counts. */
  | { readonly type: 'group'; readonly group: GroupId }
  | { readonly type: 'entries'; readonly entries: readonly BackupEntry[] }
  /** The group is complete, as it was at this revision. */
  | { readonly type: 'group-end'; readonly revision: Version; readonly keys: number }
  | { readonly type: 'end'; readonly groups: number; readonly keys: number };

export type BackupEntry = PageEntry & { readonly value: Uint8Array };

const MAGIC = 'kvorum backup';
const FORMAT = 1;
const kinds = ['begin', 'group', 'entries', 'group-end', 'end'] as const;
export const HEAD_BYTES = 8;

export function encodeBlock(block: Block): Uint8Array {
  const writer = new Writer();
  writer.u8(kinds.indexOf(block.type));
  switch (block.type) {
    case 'begin':
      writer.text(MAGIC).uint(FORMAT).text(block.clusterId).uint(block.madeMs);
      break;
    case 'group':
      writer.uint(block.group);
      break;
    case 'entries':
      writer.list(block.entries, (w, { key, version, value }) => w.bytes(key).uint(version).bytes(value));
      break;
    case 'group-end':
      writer.uint(block.revision).uint(block.keys);
      break;
    case 'end':
      writer.uint(block.groups).uint(block.keys);
      break;
  }
  const body = writer.finish();
  return new Writer().u32(body.length).u32(crc32(body)).raw(body).finish();
}

export function readBlock(reader: Reader): Block {
  const type = readKind(reader, kinds);
  switch (type) {
    case 'begin': {
      if (reader.text(MAGIC.length) !== MAGIC) throw new DecodeError('missing backup signature');
      const format = reader.uint();
      if (format !== FORMAT) {
        const message = `the backup has format ${format}; this version of Kvorum reads format ${FORMAT}`;
        throw new KvorumError('unsupported-version', message);
      }
      return { type, clusterId: reader.text(64), madeMs: reader.uint() };
    }
    case 'group':
      return { type, group: reader.uint() };
    case 'entries': {
      const entries = reader.list(PAGE_KEYS_MAX, (r) => ({
        key: r.bytes(FRAME_BYTES_MAX),
        version: r.uint(),
        value: r.bytes(FRAME_BYTES_MAX),
      }));
      return { type, entries };
    }
    case 'group-end':
      return { type, revision: reader.uint(), keys: reader.uint() };
    case 'end':
      return { type, groups: reader.uint(), keys: reader.uint() };
  }
}
