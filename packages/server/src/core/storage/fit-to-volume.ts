import type { Settings } from '@kvorum/common';

/** Lowers the limits on log entries and unflushed state, so that the WAL cannot fill a small volume: no delete would free that space. */
export function fitToVolume(settings: Settings, volumeBytes: number | undefined, groups: number): Settings {
  if (volumeBytes === undefined) return settings;
  const { limits } = settings;
  const atMost = (bytes: number, share: number): number => Math.min(bytes, Math.ceil(share * volumeBytes));
  return {
    ...settings,
    limits: {
      ...limits,
      retainedBytesMax: atMost(limits.retainedBytesMax, 1 / 128 / groups),
      retainedForSnapshotBytesMax: atMost(limits.retainedForSnapshotBytesMax, 1 / 16),
      flushBytes: atMost(limits.flushBytes, 1 / 64),
      flushBytesPerNode: atMost(limits.flushBytesPerNode, 1 / 64),
    },
  };
}
