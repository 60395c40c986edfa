import type { Settings } from '@kvorum/common';
import type { DiskSpace } from './storage-ports.ts';

/**
 * Lowers the limits on log entries and unflushed state, so that the WAL cannot fill a small volume: no delete would free that space. The
 * log limits follow the free space, because a follower that falls behind the log needs a replica snapshot, which takes more space still.
 */
export function fitToVolume(settings: Settings, space: DiskSpace | undefined, groups: number): Settings {
  if (space === undefined) return settings;
  const { limits } = settings;
  const atMost = (bytes: number, shareOfVolume: number, shareOfHeadroom = 0): number => {
    const ofHeadroom = shareOfHeadroom > 0 ? shareOfHeadroom * (space.freeBytes - space.reserveBytes) : 0;
    return Math.min(bytes, Math.ceil(Math.max(shareOfVolume * space.totalBytes, ofHeadroom)));
  };
  return {
    ...settings,
    limits: {
      ...limits,
      get retainedBytesMax() {
        return atMost(limits.retainedBytesMax, 1 / 128 / groups, 1 / 4 / groups);
      },
      get retainedForSnapshotBytesMax() {
        return atMost(limits.retainedForSnapshotBytesMax, 1 / 16, 1 / 4);
      },
      flushBytes: atMost(limits.flushBytes, 1 / 64),
      flushBytesPerNode: atMost(limits.flushBytesPerNode, 1 / 64),
    },
  };
}
