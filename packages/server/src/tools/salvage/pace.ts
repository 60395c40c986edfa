/** Divides the synchronous reads of a salvage into steps, between which it shows progress and notices signals. */
import { setImmediate } from 'node:timers/promises';
import type { BackupEntry } from '@kvorum/client/core';
import { PAGE_KEYS_MAX } from '@kvorum/common';

const PAGE_BYTES = 256 * 1024;

/** Reports progress and yields to the event loop. Rejects once the salvage is cancelled. */
export type Pace = (progress: string) => Promise<void>;

export function paceOf(onProgress?: (progress: string) => void, signal?: AbortSignal): Pace {
  return async (progress) => {
    onProgress?.(progress);
    await setImmediate();
    signal?.throwIfAborted();
  };
}

/** Each page fits one block of a backup. */
export function* inPages(entries: Iterable<BackupEntry>): Iterable<BackupEntry[]> {
  let page: BackupEntry[] = [];
  let bytes = 0;
  for (const entry of entries) {
    page.push(entry);
    bytes += entry.key.length + entry.value.length;
    if (page.length < PAGE_KEYS_MAX && bytes < PAGE_BYTES) continue;
    yield page;
    page = [];
    bytes = 0;
  }
  if (page.length > 0) yield page;
}
