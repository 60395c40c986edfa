/** Reads a backup to its end, checks that it is intact, and says what it holds. Stateless. */
import type { GroupId, Version } from '@kvorum/common';
import type { Quota, TokenSet } from '@kvorum/common/internal';
import { bucketPrefixOf, isHidden, isRecordOf } from '@kvorum/common/internal';
import type { SavedMarks } from '../core/backup-blocks.ts';
import { DURING_RESTORE, REDIS_DATABASE_1, SALVAGED } from '../core/backup-blocks.ts';
import type { SavedSettings } from '../core/backup-settings.ts';
import { badRequest } from '../calls/options/arguments.ts';
import type { BackupEntry, Block } from './backup-file.ts';
import { ALL_ATTACHMENTS_SAVED, readBlocks } from './backup-file.ts';
import { MissingPages } from '../attachments/missing-pages.ts';
import { countUserKeys } from './key-counts.ts';

/**
 * A `snapshot` is one instant of the whole cluster, and never holds part of a transaction. A `per-partition` backup
 * holds each partition as it was at a different moment.
 */
export type BackupKind = 'snapshot' | 'per-partition';

export interface BackupFacts {
  /** The cluster that was backed up. */
  readonly clusterId: string;
  readonly madeMs: number;
  readonly kind: BackupKind;
  /** The number of entries, with the pages of large values. */
  readonly keys: number;
  /** The number of keys, as `du` counts them. */
  readonly userKeys: number;
  /** Present if a key has a TTL. */
  readonly hasTtls?: true;
  /** Whether the backup has a hidden key. */
  readonly hasHiddenKeys?: true;
  /** Present if the backup has the marks of an index. */
  readonly hasMarks?: true;
  /** Present if the backup has the section `ALL_ATTACHMENTS_SAVED`. */
  readonly hasAllAttachments?: true;
  /** The keys whose pages the backup may have left out. Present if there is one. */
  readonly missing?: readonly Uint8Array[];
  /** Present if `kvorum server salvage` wrote the backup, which may then lack acknowledged writes. */
  readonly isSalvaged?: true;
  /** Present if the cluster had an unfinished restore. */
  readonly isDuringRestore?: true;
  /** Present if the store's `redisUrl` named database 1. */
  readonly usesDatabase1?: true;
  /** The data groups of which a salvage found no replica. Present if there is one. */
  readonly lostGroups?: readonly GroupId[];
  readonly tokens?: TokenSet;
  readonly quotas?: readonly Quota[];
  /** Present if one of them differs from its default. */
  readonly settings?: SavedSettings;
  /** The highest revision of all groups. Versions after a restore must be above it. */
  readonly revision: Version;
  /** The numbers, from 1, of the `group` blocks whose section is complete. The others belong to failed attempts. */
  readonly sections: ReadonlySet<number>;
}

export interface CheckOptions {
  /** Gets the entries of each block, also those of abandoned attempts. */
  readonly onEntries?: (entries: readonly BackupEntry[]) => void;
  /** Called at each section's first data. In a backup that is being taken, that section holds no later write. */
  readonly onInstant?: () => void;
  /** Omits the search for `missing` pages, which keeps every link in memory. */
  readonly skipsMissing?: boolean;
}

/** Reads a backup to its end. Throws a KvorumError unless it is intact. */
export async function checkBackup(
  chunks: AsyncIterable<Uint8Array>,
  { onEntries, onInstant, skipsMissing = false }: CheckOptions = {},
): Promise<BackupFacts> {
  const refuse = (why: string): never => {
    throw badRequest(`invalid or corrupt backup: ${why}; use another backup`);
  };
  const sections = new Set<number>();
  let begin: Extract<Block, { type: 'begin' }> | undefined;
  let end: Extract<Block, { type: 'end' }> | undefined;
  let section = 0;
  let keys = 0;
  let userKeys = 0;
  let ofSection = 0;
  let userKeysOfSection = 0;
  let settings: SavedSettings | undefined;
  let revision = 0;
  let isSalvaged = false;
  let isDuringRestore = false;
  let usesDatabase1 = false;
  let isSectionNew = false;
  let hasTtls = false;
  let hasHiddenKeys = false;
  let hasMarks = false;
  let hasAllAttachments = false;
  const pages = new MissingPages();
  let ofAttempt = new MissingPages();
  for await (const block of readBlocks(chunks)) {
    if (end !== undefined) refuse('data after the end marker');
    if (begin === undefined && block.type !== 'begin') refuse('missing header');
    if (isSectionNew && (block.type === 'entries' || block.type === 'group-end')) onInstant?.();
    isSectionNew = block.type === 'group';
    switch (block.type) {
      case 'begin':
        begin = begin === undefined ? block : refuse('duplicate header');
        break;
      case 'group':
        hasAllAttachments ||= block.group === ALL_ATTACHMENTS_SAVED;
        isSalvaged ||= block.group === SALVAGED;
        isDuringRestore ||= block.group === DURING_RESTORE;
        usesDatabase1 ||= block.group === REDIS_DATABASE_1;
        section += 1;
        ofSection = 0;
        userKeysOfSection = 0;
        ofAttempt = new MissingPages();
        break;
      case 'entries':
        ofSection += block.entries.length;
        userKeysOfSection += countUserKeys(block.entries);
        hasTtls ||= block.entries.some(({ expiresInMs }) => expiresInMs !== undefined);
        hasHiddenKeys ||= block.entries.some(({ key }) => isHidden(key));
        onEntries?.(block.entries);
        if (!skipsMissing) for (const { key, value } of block.entries) ofAttempt.add(key, value);
        break;
      case 'marks':
        if (!namesRecordsOfIndex(block)) refuse('a mark names no record of its index');
        hasMarks = true;
        break;
      case 'group-end':
        if (ofSection !== block.keys) refuse(`a group has ${ofSection} keys, expected ${block.keys}`);
        sections.add(section);
        pages.addAll(ofAttempt);
        keys += ofSection;
        userKeys += userKeysOfSection;
        revision = Math.max(revision, block.revision);
        break;
      case 'settings':
        settings = block.settings;
        break;
      case 'end':
        end = block;
        break;
    }
  }
  if (begin === undefined || end === undefined)
    return refuse(begin === undefined ? 'the file is empty' : 'the file is truncated');
  if (end.keys !== keys || end.groups !== sections.size)
    refuse(`found ${keys} keys in ${sections.size} groups, expected ${end.keys} in ${end.groups}`);
  const { clusterId, madeMs } = begin;
  const missing = hasAllAttachments ? [] : pages.keys;
  return {
    clusterId,
    madeMs,
    kind: sections.size > 1 || end.lostGroups !== undefined ? 'per-partition' : 'snapshot',
    keys,
    userKeys,
    revision,
    sections,
    ...(hasTtls && { hasTtls }),
    ...(hasHiddenKeys && { hasHiddenKeys }),
    ...(hasMarks && { hasMarks }),
    ...(hasAllAttachments && { hasAllAttachments }),
    ...(missing.length > 0 && { missing }),
    ...(isSalvaged && { isSalvaged }),
    ...(isDuringRestore && { isDuringRestore }),
    ...(usesDatabase1 && { usesDatabase1 }),
    ...(end.lostGroups && { lostGroups: end.lostGroups }),
    ...(end.tokens && { tokens: end.tokens }),
    ...(end.quotas && { quotas: end.quotas }),
    ...(settings && { settings }),
  };
}

function namesRecordsOfIndex({ marker, records }: SavedMarks): boolean {
  const prefix = bucketPrefixOf(marker);
  return prefix !== undefined && records.every((key) => isRecordOf(prefix, key));
}
