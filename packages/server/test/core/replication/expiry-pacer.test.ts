import { defaultSettings } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { execute, names, putAll, ttl } from '@kvorum/test-support/core/rig';
import { put } from '@kvorum/test-support/core/values';
import { ExpiryPacer } from '../../../src/core/replication/ticks/expiry-pacer.ts';
import type { LogSeat } from '../../../src/core/replication/replication-protocol.ts';
import type { LoggedCommand } from '../../../src/core/state/batch.ts';
import type { GroupState } from '../../../src/core/state/group-state.ts';
import { FEW_TOMBSTONE_BYTES } from '../../../src/core/state/tombstone-limit.ts';

function rig({ overdueGroups = 1, costMs = 0.5, isIdle = false } = {}) {
  const group = { dueInMs: 0, needsPause: false, logLength: 5, applied: { index: 5, logMs: 0, leaseMs: 0 } };
  const seat = {
    settings: defaultSettings,
    workBudget: { costMs, isIdle },
    overdueGroups: () => overdueGroups,
    shouldPaceExpiry: () => group.needsPause,
  };
  const state = { applied: group.applied, machine: { dueInMs: () => group.dueInMs } };
  const pacer = new ExpiryPacer(seat as unknown as LogSeat, group, state as unknown as GroupState);
  const limitsOf = (dueInMs: number, elapsedMs: number, commands: LoggedCommand[], earlier = 0, nowMs = 0) => {
    group.dueInMs = dueInMs;
    return pacer.limitsOf({ elapsedMs, outageMs: 0 }, commands, earlier, nowMs);
  };
  return {
    group,
    pacer,
    keysMax: (dueInMs: number, elapsedMs: number, commands: LoggedCommand[] = []) =>
      limitsOf(dueInMs, elapsedMs, commands).expiredKeysMax,
    /** Appends the entries of one step, and returns their tombstone limits. */
    append: (nowMs: number, dueInMs = 0, entries = 1) => {
      pacer.bytesMax = 50_000;
      const limits = names(entries).map((_, earlier) => limitsOf(dueInMs, 0, [], earlier, nowMs).tombstoneBytesMax);
      group.logLength += entries;
      return limits;
    },
  };
}

describe('the limit on expired keys', () => {
  it('is absent without deadlines', () => {
    expect(rig().keysMax(Infinity, 0)).toBeUndefined();
  });

  it('refills faster while the node has no requests', () => {
    expect([false, true].map((isIdle) => rig({ costMs: 1.5, isIdle }).pacer.intervalMs())).toEqual([12, 2]);
  });

  it('grows with the deadlines that the commands can set', () => {
    const commands = [execute([put('k', 'v'), putAll(names(100), ttl(500))])];
    expect([rig().keysMax(0, 4), rig().keysMax(0, 4, commands)]).toEqual([64, 64 + 101]);
  });

  it('refills with elapsed time, and more slowly when many groups are overdue', () => {
    const many = rig({ overdueGroups: 12 });
    const intervals = [rig(), many].map(({ pacer }) => pacer.intervalMs());
    expect(intervals).toEqual([4, 48]);
    expect([0, 12, 48, 96].map((elapsedMs) => many.keysMax(0, elapsedMs))).toEqual([0, 16, 64, 64]);
  });

  it('is smaller and refills more slowly if keys are slow to apply', () => {
    const slow = rig({ costMs: 6 });
    expect([slow.keysMax(60, 0), slow.pacer.intervalMs(), slow.keysMax(0, 12)]).toEqual([16, 12, 16]);
  });

  it('grows after a long round trip, unless many groups are overdue or no key is due yet', () => {
    const limits = [rig().keysMax(0, 128), rig({ overdueGroups: 12 }).keysMax(0, 128), rig().keysMax(60, 128)];
    expect(limits).toEqual([256, 64, 64]);
  });
});

describe('the limit on tombstones', () => {
  it('is granted in full to one unapplied entry at a time, and only if keys are due', () => {
    const { group, append } = rig();
    expect([append(0, 60), append(1), append(2)].flat()).toEqual([0, 50_000, 0]);
    group.applied.index = 6;
    expect(append(3)).toEqual([0]);
    group.applied.index = 7;
    expect(append(4, 0, 2)).toEqual([50_000, 0]);
  });

  it('is small, and given once a second, during a pause, however many entries there are', () => {
    const { group, append } = rig();
    group.needsPause = true;
    expect([0, 1, 999, 1000].flatMap((nowMs) => append(nowMs))).toEqual([
      FEW_TOMBSTONE_BYTES,
      0,
      0,
      FEW_TOMBSTONE_BYTES,
    ]);
  });
});
