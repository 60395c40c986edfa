/** A cache of the pages that one thread has recently read or written. Their stamps tell whether they are current. */
import { LRUCache } from 'lru-cache';
import type { DraftHost } from '../../data/draft-host.ts';

const ENTRY_BYTES = 256;
/** The cache's fraction of `redisResultBytesMax`, for each of the three threads. */
const CACHE_SHARE = 1 / 8;

export function createPageCache(resultBytesMax: number): DraftHost['pageCache'] {
  const maxSize = Math.ceil(resultBytesMax * CACHE_SHARE);
  const sizeCalculation = (text: string): number => ENTRY_BYTES + text.length;
  return new LRUCache<string, string>({ maxSize, maxEntrySize: Math.ceil(maxSize / 16), sizeCalculation });
}
