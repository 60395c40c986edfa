/**
 * Keeps the Redis clients of a new store, which may clear their whole database, away from the application's keys. The
 * file NEW exists until the store has recorded that choice, so the next start completes one that was interrupted.
 */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { retryIfHeldSync } from '@kvorum/client/held-files/internal';
import { REDIS_DATABASE_1_KEY } from '@kvorum/common/internal';
import { hasNodeRecords } from '../adapters/storage/format-file.ts';
import { syncDirectory } from '../adapters/storage/sync-directory.ts';
import type { EmbeddedServer } from '../process/embedding.ts';

const MARKER = 'NEW';
const FIRST_WRITE_MS = 30_000;

/** Returns whether the store is new. */
export function markIfNew(directory: string): boolean {
  const marker = path.join(directory, MARKER);
  // Missing node records are not enough: an older store lacks them while their volume is not mounted.
  if (!existsSync(path.join(directory, 'FORMAT'))) writeFileSync(marker, '', { mode: 0o600 });
  return existsSync(marker) || !hasNodeRecords(directory);
}

export async function chooseDatabase1(server: EmbeddedServer, directory: string): Promise<void> {
  const client = await server.connect();
  await client.put(REDIS_DATABASE_1_KEY, '', { timeoutMs: FIRST_WRITE_MS }).finally(() => client.close());
  retryIfHeldSync(() => rmSync(path.join(directory, MARKER), { force: true }));
  syncDirectory(directory);
}
