/** The two ways to count the keys of a backup. Stateless. */
import { nameStartOf } from '@kvorum/common/internal';
import type { BackupEntry } from './backup-file.ts';

/** The fields of a result. `keys` counts each page of a large value; `userKeys` is present if it differs from that. */
export function keyCounts(keys: number, userKeys: number): { readonly keys: number; readonly userKeys?: number } {
  return userKeys === keys ? { keys } : { keys, userKeys };
}

/** Counts the keys of all Redis databases, but no pages, chunks, owner records or staged imports. */
export function countUserKeys(entries: readonly Pick<BackupEntry, 'key'>[]): number {
  return entries.filter(({ key }) => {
    const start = nameStartOf(key);
    return start === 0 || (start !== undefined && /[1-9a-f]/.test(String.fromCharCode(key[start - 1] ?? 0)));
  }).length;
}
