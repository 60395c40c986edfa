import type { Limits, Settings } from '@kvorum/common';
import type { DiskSpace } from './storage-ports.ts';

/**
 * Lowers the limits on log entries and unflushed state, so that the WAL cannot fill a small volume: no delete would
 * free that space. The log limits follow the free space, because a follower that falls behind the log needs a replica
 * snapshot, which takes more space still. `shares` counts the multiples of `retainedBytesMax` that all groups keep.
 */
export function fitToVolume(settings: Settings, space: DiskSpace | undefined, shares: () => number): Settings {
  if (space === undefined) return settings;
  const { limits } = settings;
  const atMost = (bytes: number, shareOfVolume: number, shareOfHeadroom = 0): number => {
    const ofHeadroom = shareOfHeadroom > 0 ? shareOfHeadroom * (space.freeBytes - space.reserveBytes) : 0;
    return Math.min(bytes, Math.ceil(Math.max(shareOfVolume * space.totalBytes, ofHeadroom)));
  };
  const getters: Record<string, () => number> = {
    retainedBytesMax: () => atMost(limits.retainedBytesMax, 1 / 128 / shares(), 1 / 4 / shares()),
    retainedForSnapshotBytesMax: () => atMost(limits.retainedForSnapshotBytesMax, 1 / 16, 1 / 4),
  };
  const values = {
    ...limits,
    flushBytes: atMost(limits.flushBytes, 1 / 64),
    flushBytesPerNode: atMost(limits.flushBytesPerNode, 1 / 64),
  };
  // Every command reads these limits. A getter in an object literal would make V8 keep them in a hash table.
  const fitted = {} as Limits;
  for (const [name, value] of Object.entries(values)) {
    const get = getters[name];
    Object.defineProperty(fitted, name, { enumerable: true, ...(get ? { get } : { value, writable: true }) });
  }
  return { ...settings, limits: fitted };
}
