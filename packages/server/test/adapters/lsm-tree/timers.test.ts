/** The timer index and delete-range on a real tree, which keeps tombstones. */
import { NO_EXPIRY } from '@kvorum/common';
import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { deleteRange, names, putAll, Replica } from '@kvorum/test-support/core/rig';
import { b, put } from '@kvorum/test-support/core/values';
import { sampleOf } from '@kvorum/test-support/sample';
import type { LsmTree } from '../../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import type { AppliedStateStorage, Flush } from '../../../src/core/index.ts';
import { QUEUED_TIMERS_MAX, TimerIndex } from '../../../src/core/state/expiry/timer-index.ts';
import { CountedFiles, openTree } from './counted-tree.ts';

function storageOf(tree: LsmTree): AppliedStateStorage {
  const unused = (): never => {
    throw new Error('the tests write to the tree');
  };
  return {
    get: (_, key) => tree.get(key),
    snapshot: (_, range = { start: new Uint8Array(), end: undefined }, reverse = false) =>
      tree.snapshot(range, reverse),
    install: unused,
    commit: unused,
  };
}

async function write(tree: LsmTree, flush: Flush | undefined): Promise<void> {
  await tree.commitInOrder(flush?.records ?? []);
  flush?.flushed();
}

it.each(sampleOf([1, 2, 3], 3))('timers fire in order, with few of them in memory (seed %i)', async (seed) => {
  const noise = new Noise(seed);
  const tree = await openTree(new CountedFiles());
  const place = { group: 1, storage: storageOf(tree) };
  const model = new Map<string, number>();
  let timers = new TimerIndex(place, () => 0);
  let nowMs = 0;
  let sizeMax = 0;

  const change = (count: number): void => {
    for (let left = count; left > 0; left -= 1) {
      const id = `key ${noise.below(3000)}`;
      const atMs = nowMs + 500 * (1 + noise.below(100));
      if (noise.below(4) === 0) {
        timers.cancel(id);
        model.delete(id);
      } else {
        timers.set(id, atMs);
        model.set(id, atMs);
      }
    }
  };
  const fire = (): void => {
    nowMs += noise.below(4) === 0 ? noise.below(25_000) : 500;
    const all = [...model]
      .map(([id, atMs]) => ({ id, atMs }))
      .sort((x, y) => x.atMs - y.atMs || (x.id < y.id ? -1 : 1));
    if (noise.below(2) === 0)
      expect(timers.dueInMs({ logMs: 0, leaseMs: 0 })).toBeLessThanOrEqual(all[0]?.atMs ?? Infinity);
    const due = all.filter(({ atMs }) => atMs <= nowMs).map(({ id }) => id);
    expect([...due, 'none'].map(() => timers.takeDue(nowMs)?.id)).toEqual([...due, undefined]);
    for (const id of due) model.delete(id);
    expect(timers.size).toBe(model.size);
  };

  for (let round = 0; round < 15; round += 1) {
    change(noise.below(1500));
    sizeMax = Math.max(sizeMax, timers.size);
    const flush = timers.startFlush();
    change(noise.below(100));
    fire();
    await write(tree, flush);
    expect(timers.queued).toBeLessThanOrEqual(2 * QUEUED_TIMERS_MAX);
    fire();
    if (noise.below(3) > 0) continue;
    await write(tree, timers.startFlush());
    timers = new TimerIndex(place, () => 0);
  }
  expect(sizeMax).toBeGreaterThan(4 * QUEUED_TIMERS_MAX);
});

it('delete-range passes 6000 tombstones in one step, whereas a scan stops early', async () => {
  const tree = await openTree(new CountedFiles());
  const replica = new Replica(storageOf(tree));
  const prefixes = ['a', 'b', 'c', 'd', 'e', 'f'];
  replica.runAll([...prefixes.map((prefix) => putAll(names(1000, prefix), NO_EXPIRY)), put('z', '')]);
  await write(tree, replica.state.startFlush());
  replica.runAll(prefixes.map((prefix) => deleteRange(prefix)));
  await write(tree, replica.state.startFlush());
  replica.restart();
  const scan = { type: 'scan', key: b(''), end: undefined, reverse: false, detail: 'count', keysMax: 1 } as const;
  expect(replica.state.query(scan)).toMatchObject({ count: 0 });
  replica.restart();
  expect(replica.run(deleteRange(''))).toEqual({ type: 'range-deleted', count: 1, next: undefined });
});
