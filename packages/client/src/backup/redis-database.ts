/**
 * Carries the database of `redisUrl` through a backup. It tells where the store's Redis data is, so unlike a setting it
 * needs no admin, and cannot be left out. Stateless.
 */
import { REDIS_DATABASE_1_KEY } from '@kvorum/common/internal';
import { resultIn } from '../calls/boundary/results.ts';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { hasLog } from '../core/data-path/admission.ts';
import { PageStore } from '../attachments/page-store.ts';
import type { RestoreNotes } from '../history/restore-notes.ts';

/** The note of a restore that has taken a store from database 1 to database 0. */
export const LEFT_DATABASE_1 = 'left database 1';

export async function usesDatabase1(context: ClientContext, options: CallOptions): Promise<boolean> {
  if (!hasLog(context.core.layout ?? (await context.ready(options)))) return false;
  return (await new PageStore(context, options).get(REDIS_DATABASE_1_KEY)) !== undefined;
}

export async function restoreRedisDatabase(
  context: ClientContext,
  isDatabase1: boolean,
  notes: RestoreNotes,
  options: CallOptions,
): Promise<void> {
  if (!hasLog(context.core.layout ?? (await context.ready(options)))) return;
  if ((await usesDatabase1(context, options)) !== isDatabase1) {
    if (!isDatabase1) await notes.set(LEFT_DATABASE_1, '');
    const key = REDIS_DATABASE_1_KEY;
    const command = isDatabase1
      ? { type: 'put' as const, key, value: new Uint8Array() }
      : { type: 'delete' as const, key };
    resultIn((await context.submit(command, options)).reply);
  }
  if (isDatabase1) await notes.delete([LEFT_DATABASE_1]);
  context.connections.transport.onRedisDatabase?.(isDatabase1);
}
