/**
 * The bytes of a backup: blocks, each with its length and checksum, between a header and a trailer with the totals. The
 * keys come in sections. A section is one instant of one group, or of the whole cluster, and counts only if it is
 * complete. So a backup is a cluster snapshot exactly if it has one complete section, and every release can restore it.
 *
 * Format 2 adds blocks of entries with TTLs. Such a block starts like a header of format 2, while the file's header
 * stays at format 1. So a backup without TTLs is a backup of format 1, and an older client refuses any other by its
 * format, before it restores anything.
 *
 * Format 3 adds an end block with the tokens and revocations, marked in the same way. A backup cannot lose them and
 * still look complete. Format 4 adds one with the quotas, which the tokens may follow.
 * Format 5 adds one with the groups that a salvage has lost, so that no older client takes the file for a whole backup.
 *
 * Format 6 adds blocks with the marks of an index, which name its unsettled records. An older client would restore an
 * index that misses those records. A backup without a mark has no such block. The blocks belong to no section, and
 * all of them count. They follow the keys, except in a per-partition backup and after an abandoned attempt.
 *
 * The later formats have these fields:
 * - Format 2: each key ends with its remaining milliseconds, or 0 for none.
 * - Format 3: the tokens and the two lists of fingerprints follow the totals, as in the server's token table.
 * - Format 4: the quotas follow the totals, as in the layout.
 * - Format 5: the ids of the lost groups follow the totals. Then come a flag for quotas, and any quotas and tokens.
 * - Format 6: the index's marker key, and a list of the records' keys.
 *
 * Sections without an end, which older readers skip, carry further facts. Their group ids are:
 * - 65535, empty and before the trailer: the backup has the attachments of every link that had any. A link without a
 *   head was then void in the cluster too, and is restored unchanged.
 * - 65534, empty: the backup is a salvage.
 * - 65533, empty: the backup was taken during an unfinished restore, as the nodes' status showed just before or just
 *   after a section's instant.
 * - 65532: the settings that differ from their defaults (backup-settings.ts). Its one page has the key `history`, with
 *   the history's policy as on the wire, and `keyspace-events`, with the flags. Readers ignore other keys.
 * - 65531, empty: the store's `redisUrl` named database 1.
 */
import type { GroupId, PageEntry, Reader, Version } from '@kvorum/common';
import {
  crc32,
  DecodeError,
  FRAME_BYTES_MAX,
  KvorumError,
  PAGE_KEYS_MAX,
  PARTITIONS_MAX,
  readKind,
  Writer,
} from '@kvorum/common';
import type { Quota, TokenSet } from '@kvorum/common/internal';
import { readQuotas, readTokenSet, writeQuotas, writeTokenSet } from '@kvorum/common/internal';

export type Block =
  | { readonly type: 'begin'; readonly clusterId: string; readonly madeMs: number }
  /** Starts a section, of one group or of `ALL_GROUPS`. */
  | { readonly type: 'group'; readonly group: GroupId }
  | { readonly type: 'entries'; readonly entries: readonly BackupEntry[] }
  | MarksBlock
  /** Completes the section. The revision is the highest of its groups. */
  | { readonly type: 'group-end'; readonly revision: Version; readonly keys: number }
  | {
      readonly type: 'end';
      readonly groups: number;
      readonly keys: number;
      readonly tokens?: TokenSet | undefined;
      readonly quotas?: readonly Quota[] | undefined;
      /** The data groups whose keys are all missing. */
      readonly lostGroups?: readonly GroupId[] | undefined;
    };

export type BackupEntry = PageEntry & { readonly value: Uint8Array };

/** Some of the unsettled records of one index. */
export interface SavedMarks {
  readonly marker: Uint8Array;
  /** The stored keys of the records, at most `PAGE_KEYS_MAX`. A key may be repeated, or name no saved record. */
  readonly records: readonly Uint8Array[];
}

export interface MarksBlock extends SavedMarks {
  readonly type: 'marks';
}

/** Marks a section that covers all groups. No data group has this id. */
export const ALL_GROUPS: GroupId = 0;

/**
 * The id of an empty section without an end, which older readers skip as a failed attempt. It states that the backup
 * has the attachments of every link that had any, so a link without them was void in the cluster too.
 */
export const ALL_ATTACHMENTS_SAVED: GroupId = 0xffff;

/** The id of another such section. It marks a salvage, in which the absence of a key proves nothing. */
export const SALVAGED: GroupId = 0xfffe;

/** The id of a third such section. The cluster had an unfinished restore, so an absent key proves nothing either. */
export const DURING_RESTORE: GroupId = 0xfffd;
/** The id of an empty section, which says that the store's `redisUrl` named database 1. */
export const REDIS_DATABASE_1: GroupId = 0xfffb;

const MAGIC = 'kvorum backup';
const HEADER_FORMAT = 1;
const TTL_FORMAT = 2;
const TOKENS_FORMAT = 3;
const QUOTAS_FORMAT = 4;
const LOST_GROUPS_FORMAT = 5;
const MARKS_FORMAT = 6;
const kinds = ['begin', 'group', 'entries', 'group-end', 'end'] as const;
export const HEAD_BYTES = 8;

export function encodeBlock(block: Block): Uint8Array {
  const writer = new Writer();
  if (block.type === 'marks') writeMarks(writeSignature(writer, MARKS_FORMAT), block);
  else if (block.type === 'entries' && block.entries.some(({ expiresInMs }) => expiresInMs !== undefined))
    writeEntriesWithTtls(writer, block.entries);
  else if (block.type === 'end' && block.lostGroups !== undefined) {
    writeSignature(writer, LOST_GROUPS_FORMAT).uint(block.groups).uint(block.keys);
    writer.list(block.lostGroups, (w, group) => w.uint(group)).bool(block.quotas !== undefined);
    if (block.quotas !== undefined) writeQuotas(writer, block.quotas);
    if (block.tokens !== undefined) writeTokenSet(writer, block.tokens);
  } else if (block.type === 'end' && block.quotas !== undefined) {
    writeQuotas(writeSignature(writer, QUOTAS_FORMAT).uint(block.groups).uint(block.keys), block.quotas);
    if (block.tokens !== undefined) writeTokenSet(writer, block.tokens);
  } else if (block.type === 'end' && block.tokens !== undefined)
    writeTokenSet(writeSignature(writer, TOKENS_FORMAT).uint(block.groups).uint(block.keys), block.tokens);
  else writeBlock(writer, block);
  const body = writer.finish();
  return new Writer().u32(body.length).u32(crc32(body)).raw(body).finish();
}

function writeBlock(writer: Writer, block: Exclude<Block, MarksBlock>): void {
  writer.u8(kinds.indexOf(block.type));
  switch (block.type) {
    case 'begin':
      writer.text(MAGIC).uint(HEADER_FORMAT).text(block.clusterId).uint(block.madeMs);
      break;
    case 'group':
      writer.uint(block.group);
      break;
    case 'entries':
      writer.list(block.entries, writeEntry);
      break;
    case 'group-end':
      writer.uint(block.revision).uint(block.keys);
      break;
    case 'end':
      writer.uint(block.groups).uint(block.keys);
      break;
  }
}

function writeSignature(writer: Writer, format: number): Writer {
  return writer.u8(kinds.indexOf('begin')).text(MAGIC).uint(format);
}

function writeEntry(writer: Writer, { key, version, value }: BackupEntry): void {
  writer.bytes(key).uint(version).bytes(value);
}

/** A TTL of 0 stands for none: a backup leaves out the keys that are due. */
function writeEntriesWithTtls(writer: Writer, entries: readonly BackupEntry[]): void {
  writeSignature(writer, TTL_FORMAT).list(entries, (w, entry) => {
    writeEntry(w, entry);
    w.uint(entry.expiresInMs ?? 0);
  });
}

function readEntry(reader: Reader): BackupEntry {
  return { key: reader.bytes(FRAME_BYTES_MAX), version: reader.uint(), value: reader.bytes(FRAME_BYTES_MAX) };
}

function readEntryWithTtl(reader: Reader): BackupEntry {
  const entry = readEntry(reader);
  const expiresInMs = reader.uint();
  return expiresInMs === 0 ? entry : { ...entry, expiresInMs };
}

function writeMarks(writer: Writer, { marker, records }: SavedMarks): void {
  writer.bytes(marker).list(records, (w, key) => w.bytes(key));
}

function readMarks(reader: Reader): Block {
  const readKey = (): Uint8Array => reader.bytes(FRAME_BYTES_MAX);
  return { type: 'marks', marker: readKey(), records: reader.list(PAGE_KEYS_MAX, readKey) };
}

function readPartialEnd(reader: Reader): Block {
  return {
    type: 'end',
    groups: reader.uint(),
    keys: reader.uint(),
    lostGroups: reader.list(PARTITIONS_MAX, (r) => r.uint()),
    quotas: reader.bool() ? readQuotas(reader) : undefined,
    tokens: reader.remaining > 0 ? readTokenSet(reader) : undefined,
  };
}

export function readBlock(reader: Reader): Block {
  const type = readKind(reader, kinds);
  switch (type) {
    case 'begin': {
      if (reader.text(MAGIC.length) !== MAGIC) throw new DecodeError('missing backup signature');
      const format = reader.uint();
      if (format === TTL_FORMAT) return { type: 'entries', entries: reader.list(PAGE_KEYS_MAX, readEntryWithTtl) };
      if (format === TOKENS_FORMAT)
        return { type: 'end', groups: reader.uint(), keys: reader.uint(), tokens: readTokenSet(reader) };
      if (format === QUOTAS_FORMAT) {
        const end = { type: 'end', groups: reader.uint(), keys: reader.uint(), quotas: readQuotas(reader) } as const;
        return reader.remaining === 0 ? end : { ...end, tokens: readTokenSet(reader) };
      }
      if (format === LOST_GROUPS_FORMAT) return readPartialEnd(reader);
      if (format === MARKS_FORMAT) return readMarks(reader);
      if (format !== HEADER_FORMAT) {
        const message = `the backup has format ${format}; this version of Kvorum reads formats ${HEADER_FORMAT} to ${MARKS_FORMAT}`;
        throw new KvorumError('unsupported-version', message);
      }
      return { type, clusterId: reader.text(64), madeMs: reader.uint() };
    }
    case 'group':
      return { type, group: reader.uint() };
    case 'entries':
      return { type, entries: reader.list(PAGE_KEYS_MAX, readEntry) };
    case 'group-end':
      return { type, revision: reader.uint(), keys: reader.uint() };
    case 'end':
      return { type, groups: reader.uint(), keys: reader.uint() };
  }
}
