import type { GroupId, Limits } from '@kvorum/common';
import { defaultTimings, MetricsRegistry, settingsWith } from '@kvorum/common';
import { ManualClock, MemoryStateStorage } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import type { ScriptedReplica } from '@kvorum/test-support/core/values';
import { b, scriptedReplica, text } from '@kvorum/test-support/core/values';
import type { AppliedState } from '../../../src/core/index.ts';
import { spansOf } from '../../../src/core/index.ts';
import { Flusher } from '../../../src/core/hosting/flusher.ts';
import type { GroupReplica } from '../../../src/core/replication/group-replica.ts';

const INTERVAL_MS = 200;

/** The applied state of a group as the flusher sees it: values that were not flushed, one record each. */
class Values implements Pick<AppliedState, 'hasUnflushed' | 'unflushedBytes' | 'startFlush'> {
  readonly unflushed: string[] = [];
  durable = 0;

  get hasUnflushed(): boolean {
    return this.unflushed.length > 0;
  }

  get unflushedBytes(): number {
    return this.unflushed.length;
  }

  startFlush(): ReturnType<AppliedState['startFlush']> {
    if (!this.hasUnflushed) return undefined;
    const records = this.unflushed.splice(0).map((value) => ({ key: b(value), value: b(value) }));
    return { records: spansOf(records), flushed: () => (this.durable += records.length) };
  }
}

class Rig {
  readonly clock = new ManualClock();
  readonly storage = new MemoryStateStorage();
  readonly groups = new Map<GroupId, { replica: GroupReplica; script: ScriptedReplica; values: Values }>();
  readonly replicas = new Map<GroupId, GroupReplica>();
  readonly flusher: Flusher;

  constructor(limits: Partial<Limits> = { flushBytes: 2 }, self = 0) {
    this.flusher = new Flusher(
      this.clock,
      this.storage,
      { self, replicas: this.replicas, retainFrom: (group) => 100 + group, onWritten: () => undefined },
      settingsWith({ limits, timings: { flushIntervalMs: INTERVAL_MS } }),
      new MetricsRegistry().histogram('checkpoint_duration_seconds'),
    );
    for (const group of [1, 2]) {
      const values = new Values();
      const { replica, script } = scriptedReplica(group);
      Object.assign(script, { applied: values });
      this.groups.set(group, { replica, script, values });
      this.replicas.set(group, replica);
    }
  }

  apply(group: GroupId, value: string): void {
    const values = this.groups.get(group)?.values;
    values?.unflushed.push(value);
    this.flusher.onApplied(group);
  }

  stored(group: GroupId): string {
    return this.storage
      .dump(group)
      .map(({ key }) => text(key))
      .join(' ');
  }

  durable(group: GroupId): number | undefined {
    return this.groups.get(group)?.values.durable;
  }
}

describe('applied state', () => {
  it('is written once nothing was applied for an interval, all such groups in one transaction', () => {
    const rig = new Rig();
    rig.apply(1, 'a');
    rig.apply(2, 'b');
    rig.clock.advance(INTERVAL_MS);
    rig.apply(1, 'c');
    expect(rig.storage.commits.waiting).toHaveLength(0);
    rig.clock.advance(INTERVAL_MS);
    expect(rig.storage.commits.waiting).toHaveLength(1);
    expect([rig.stored(2), rig.durable(2)]).toEqual(['', 0]);
    rig.storage.commits.finish();
    expect([rig.stored(1), rig.stored(2), rig.durable(1), rig.durable(2)]).toEqual(['', 'b', 0, 1]);
    rig.clock.advance(INTERVAL_MS);
    rig.storage.commits.finish();
    expect([rig.stored(1), rig.durable(1)]).toEqual(['a c', 2]);
  });

  it('is written after flushAgeMsMax in a group that is never idle', () => {
    const rig = new Rig({ flushBytes: 1000 });
    const trickle = (ms: number): void => {
      for (let passedMs = 0; passedMs < ms; passedMs += INTERVAL_MS) {
        rig.apply(1, 'a');
        rig.clock.advance(INTERVAL_MS);
      }
    };
    for (let round = 0; round < 2; round += 1) {
      trickle(defaultTimings.flushAgeMsMax);
      expect(rig.storage.commits.waiting).toHaveLength(0);
      trickle(INTERVAL_MS);
      expect(rig.storage.commits.waiting).toHaveLength(1);
      rig.storage.commits.finish();
    }
  });

  it('is written at different times by busy groups, and by the members of a group', () => {
    const firstFlushesMs = (self) => {
      const rig = new Rig({ flushBytes: 100 }, self);
      const times = new Map();
      for (let nowMs = 0; times.size < 2; nowMs += INTERVAL_MS) {
        for (const group of [1, 2]) rig.apply(group, 'a');
        rig.clock.advance(INTERVAL_MS);
        if (rig.storage.commits.waiting.length > 0) rig.storage.commits.finish();
        for (const group of [1, 2]) if (rig.durable(group) > 0 && !times.has(group)) times.set(group, nowMs);
      }
      return [...times.values()];
    };
    expect([1, 2, 3].flatMap(firstFlushesMs)).toEqual([8000, 8200, 6000, 6200, 10_000, 10_200]);
  });

  it('is reported to its replica as flushed, with the log index that transfers still need', () => {
    const rig = new Rig();
    rig.apply(2, 'b');
    rig.clock.advance(2 * INTERVAL_MS);
    rig.storage.commits.finish();
    for (const { replica } of rig.groups.values()) replica.turn(0);
    expect(rig.groups.get(1)?.script.steps).toEqual([[]]);
    expect(rig.groups.get(2)?.script.steps).toEqual([[{ type: 'flushed', retainFrom: 102 }]]);
  });

  it('that arrives during a flush is written by the next flush', () => {
    const rig = new Rig();
    rig.apply(1, 'a');
    rig.clock.advance(2 * INTERVAL_MS);
    rig.apply(1, 'b');
    rig.clock.advance(10 * INTERVAL_MS);
    expect(rig.storage.commits.waiting).toHaveLength(1);
    rig.storage.commits.finish();
    expect(rig.stored(1)).toBe('a');
    rig.clock.advance(INTERVAL_MS);
    rig.storage.commits.finish();
    expect(rig.stored(1)).toBe('a b');
    rig.clock.advance(10 * INTERVAL_MS);
    expect(rig.storage.commits.waiting).toHaveLength(0);
  });

  it('is written at once for a group that exceeds flushBytes, without the other groups', () => {
    const rig = new Rig();
    rig.apply(2, 'x');
    for (const value of ['a', 'b', 'c']) rig.apply(1, value);
    rig.clock.advance(0);
    expect(rig.storage.commits.waiting).toHaveLength(1);
    for (const value of ['d', 'e', 'f']) rig.apply(1, value);
    rig.storage.commits.finish();
    expect([rig.stored(1), rig.stored(2)]).toEqual(['a b c', '']);
    rig.clock.advance(0);
    rig.storage.commits.finish();
    expect(rig.stored(1)).toBe('a b c d e f');
    rig.clock.advance(2 * INTERVAL_MS);
    rig.storage.commits.finish();
    expect(rig.stored(2)).toBe('x');
    rig.clock.advance(10 * INTERVAL_MS);
    expect(rig.storage.commits.waiting).toHaveLength(0);
  });

  it('that is waiting for its interval is written at once by flushAll, and not again', () => {
    const rig = new Rig();
    rig.apply(1, 'a');
    let told = 0;
    rig.flusher.flushAll(() => (told += 1));
    rig.clock.advance(0);
    rig.storage.commits.finish();
    expect([told, rig.stored(1)]).toEqual([1, 'a']);
    rig.clock.advance(10 * INTERVAL_MS);
    expect(rig.storage.commits.waiting).toHaveLength(0);
  });

  it('is on disk when flushAll calls back, which it does at once if nothing is unflushed', () => {
    const rig = new Rig();
    let told = 0;
    rig.flusher.flushAll(() => (told += 1));
    expect(told).toBe(1);
    rig.groups.get(1)?.values.unflushed.push('a');
    rig.flusher.flushAll(() => (told += 1));
    expect(told).toBe(1);
    rig.clock.advance(0);
    rig.storage.commits.finish();
    expect([told, rig.stored(1)]).toEqual([2, 'a']);
  });

  it('is not written early because a pause of the process made its group look idle', () => {
    const rig = new Rig();
    rig.apply(1, 'a');
    rig.clock.advance(INTERVAL_MS);
    rig.clock.standStill(3 * INTERVAL_MS);
    expect(rig.storage.commits.waiting).toHaveLength(0);
    rig.clock.advance(INTERVAL_MS);
    expect(rig.storage.commits.waiting).toHaveLength(1);
  });

  it('that arrives during a flush is also written before flushAll calls back', () => {
    const rig = new Rig();
    rig.apply(1, 'a');
    rig.clock.advance(2 * INTERVAL_MS);
    rig.groups.get(1)?.values.unflushed.push('b');
    let stored = '';
    rig.flusher.flushAll(() => (stored = rig.stored(1)));
    rig.storage.commits.finish();
    expect(stored).toBe('');
    rig.clock.advance(0);
    rig.storage.commits.finish();
    expect(stored).toBe('a b');
  });

  it('is not written after the flusher has stopped', () => {
    const rig = new Rig();
    rig.apply(1, 'a');
    rig.flusher.stop();
    rig.clock.advance(10 * INTERVAL_MS);
    expect(rig.storage.commits.waiting).toHaveLength(0);
  });

  it('whose flush completes after a stop is stored, but runs no callback', () => {
    const rig = new Rig();
    rig.apply(1, 'a');
    let told = false;
    rig.flusher.flushAll(() => (told = true));
    rig.clock.advance(1);
    rig.flusher.stop();
    rig.storage.commits.finish();
    expect(rig.stored(1)).toBe('a');
    expect([told, rig.groups.get(1)?.script.steps]).toEqual([false, []]);
  });
});

it('flushes only the group with the most unflushed bytes when the node exceeds its total limit', () => {
  const rig = new Rig({ flushBytes: 4, flushBytesPerNode: 4 });
  rig.storage.commits.immediate = true;
  for (const value of ['a', 'b', 'c']) rig.apply(2, value);
  rig.apply(1, 'd');
  rig.clock.advance(1);
  expect([rig.stored(1), rig.stored(2)]).toEqual(['', '']);
  rig.apply(1, 'e');
  rig.clock.advance(1);
  expect([rig.stored(1), rig.stored(2)]).toEqual(['', 'a b c']);
});
