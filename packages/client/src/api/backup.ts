/**
 * Backups: all groups one after the other, each as it was at one revision. A key is saved with its remaining TTL. Leased keys are left out.
 * The tokens are read last, so that a revocation during the backup counts.
 */
import type { GroupId, Version } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { TokenSet } from '@kvorum/common/internal';
import type { ClientCore } from '../core/index.ts';
import { backOff } from '../core/procedures/retry.ts';
import type { TokenReport } from './access/access.ts';
import type { BackupEntry, Block } from './backup-file.ts';
import { encodeBlock, readBlocks } from './backup-file.ts';
import { runProcedure, systemHost } from './bridge.ts';
import type { ExportSettings } from './export-group.ts';
import { exportGroup, exportRetries } from './export-group.ts';

/** Options of `backup`, `restore` and `verify`. */
export interface BackupOptions {
  /** Cancels the call, which rejects with the code `cancelled`. */
  readonly signal?: AbortSignal | undefined;
  /** The timeout of each reply, not of the whole call, in milliseconds. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /** Called with the number of keys processed so far. */
  readonly onProgress?: ((keys: number) => void) | undefined;
}

/** Options of `backup` and `restore`. */
export interface BackupTokenOptions extends BackupOptions {
  /** Whether to include the tokens and revocations, which needs the role `admin` or a node certificate. Default: true. */
  readonly tokens?: boolean | undefined;
  /**
   * Called once, near the end, unless neither the cluster nor the backup has tokens. Default: emits a process warning if tokens
   * were left out unasked.
   */
  readonly onTokens?: ((report: TokenReport) => void) | undefined;
}

/** The options, with their defaults filled in. */
interface Settings extends ExportSettings {
  readonly onProgress: (keys: number) => void;
}

/** Yields the encoded blocks of the file. */
export async function* backupOf(
  core: ClientCore,
  clusterId: string,
  groups: readonly GroupId[],
  settings: Settings,
  readTokens: () => Promise<TokenSet | undefined>,
): AsyncGenerator<Uint8Array, void, undefined> {
  yield encodeBlock({ type: 'begin', clusterId, madeMs: Date.now() });
  let keys = 0;
  for (const group of groups) {
    // `retry` cannot run an attempt that yields blocks, so this loop calls its `backOff`.
    for (let attempt = 1; ; attempt += 1) {
      let ofGroup = 0;
      try {
        yield encodeBlock({ type: 'group', group });
        for await (const part of exportGroup(core, group, settings)) {
          if (part.type === 'entries') {
            const entries = part.entries.filter(isWorthSaving);
            ofGroup += entries.length;
            yield encodeBlock({ type: 'entries', entries });
          } else yield encodeBlock({ ...part, keys: ofGroup });
          settings.onProgress(keys + ofGroup);
        }
        keys += ofGroup;
        break;
      } catch (error) {
        await runProcedure(backOff(systemHost, exportRetries(settings), attempt, error), settings.signal);
      }
    }
  }
  yield encodeBlock({ type: 'end', groups: groups.length, keys, tokens: await readTokens() });
}

/** No lease survives a restore, and a key whose TTL has run out is about to be removed. */
function isWorthSaving({ lease, expiresInMs }: BackupEntry): boolean {
  return lease === undefined && expiresInMs !== 0;
}

export interface BackupFacts {
  /** The cluster that was backed up. */
  readonly clusterId: string;
  readonly madeMs: number;
  readonly keys: number;
  /** Present if a key has a TTL. */
  readonly hasTtls?: true;
  readonly tokens?: TokenSet;
  /** The highest revision of all groups. Versions after a restore must be above it. */
  readonly revision: Version;
  /** The numbers, from 1, of the `group` blocks whose section is complete. The others belong to failed attempts. */
  readonly sections: ReadonlySet<number>;
}

/** Reads a backup to its end. Throws a KvorumError unless it is intact. */
export async function checkBackup(chunks: AsyncIterable<Uint8Array>): Promise<BackupFacts> {
  const refuse = (why: string): never => {
    throw new KvorumError('bad-request', `invalid or corrupt backup: ${why}; use another backup`);
  };
  const sections = new Set<number>();
  let begin: Extract<Block, { type: 'begin' }> | undefined;
  let end: Extract<Block, { type: 'end' }> | undefined;
  let section = 0;
  let keys = 0;
  let ofSection = 0;
  let revision = 0;
  let hasTtls = false;
  for await (const block of readBlocks(chunks)) {
    if (end !== undefined) refuse('data after the end marker');
    if (begin === undefined && block.type !== 'begin') refuse('missing header');
    switch (block.type) {
      case 'begin':
        begin = begin === undefined ? block : refuse('duplicate header');
        break;
      case 'group':
        section += 1;
        ofSection = 0;
        break;
      case 'entries':
        ofSection += block.entries.length;
        hasTtls ||= block.entries.some(({ expiresInMs }) => expiresInMs !== undefined);
        break;
      case 'group-end':
        if (ofSection !== block.keys) refuse(`a group has ${ofSection} keys, expected ${block.keys}`);
        sections.add(section);
        keys += ofSection;
        revision = Math.max(revision, block.revision);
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
  return {
    clusterId,
    madeMs,
    keys,
    revision,
    sections,
    ...(hasTtls && { hasTtls }),
    ...(end.tokens && { tokens: end.tokens }),
  };
}
