/**
 * Reads a backup in two passes: one checks it, and the next yields its keys.
 *
 * Invariant: a later pass fails at its end unless it has read the same bytes as the first.
 */
import { createHash } from 'node:crypto';
import { throwIfAborted } from '../calls/boundary/bridge.ts';
import { badRequest } from '../calls/options/arguments.ts';
import type { Block } from './backup-file.ts';
import { readBlocks } from './backup-file.ts';
import type { BackupFacts, CheckOptions } from './check-backup.ts';
import { checkBackup } from './check-backup.ts';

export interface VerifiedBackup extends BackupFacts {
  readonly digest: string;
  read(): AsyncIterable<Uint8Array>;
}

/** Reads the backup to its end. Rejects unless it is intact. */
export async function openBackup(
  open: () => AsyncIterable<Uint8Array>,
  signal: AbortSignal | undefined,
  options?: CheckOptions,
): Promise<VerifiedBackup> {
  let digest: string | undefined;
  async function* read(): AsyncGenerator<Uint8Array, void, undefined> {
    const hash = createHash('sha256');
    for await (const chunk of open()) {
      throwIfAborted(signal, 'the restore');
      hash.update(chunk);
      yield chunk;
    }
    const found = hash.digest('hex');
    digest ??= found;
    if (found !== digest) throw badRequest('the backup changed between verification and restore');
  }
  const facts = await checkBackup(read(), options);
  return { ...facts, digest: digest as string, read };
}

/** Reads the backup again, and yields the entries of its complete sections and its marks, a block at a time. */
export async function* savedBlocksOf(
  backup: VerifiedBackup,
): AsyncGenerator<Extract<Block, { type: 'entries' | 'marks' }>, void, undefined> {
  let section = 0;
  for await (const block of readBlocks(backup.read())) {
    if (block.type === 'group') section += 1;
    if (block.type === 'marks' || (block.type === 'entries' && backup.sections.has(section))) yield block;
  }
}
