import { encodeUtf8, groupOfKey } from '@kvorum/common';
import { expect, it } from 'vitest';
import { KEYS, SlowDiskRig } from './slow-disk-rig.ts';

it(
  'after one write to an idle cluster, a slow disk leads nothing until it recovers, and then all syncs end',
  { tags: 'release' },
  () => {
    const rig = new SlowDiskRig();
    rig.setSyncMs([600]);
    rig.put();
    rig.world.runFor(7000);
    expect(rig.slow).toEqual([0]);
    expect(rig.world.runUntil(() => rig.leads(0), 30_000, 100)).toBe(false);
    rig.setSyncMs([]);
    expect(rig.world.runUntil(() => rig.leads(0), 30_000, 100)).toBe(true);
    rig.world.runFor(2000);
    expect([rig.slow, rig.syncsWithin(3000)]).toEqual([[], 0]);
  },
);

it('after a stalled read, a node is slow by status and metric, and leads nothing until it reads fast again', () => {
  const rig = new SlowDiskRig();
  rig.readSlowly(0, 1500);
  rig.world.runFor(3000);
  const seemsWell = (): boolean => rig.leads(0) || rig.slow.length === 0 || rig.slowByMetric.length === 0;
  expect(rig.world.runUntil(seemsWell, 15_000, 500)).toBe(false);
  expect([rig.slow, rig.slowByMetric, rig.world.node(0).report().slowDisk.readMs]).toEqual([[0], [0], 1500]);
  rig.world.disk(0).readFault = undefined;
  expect(rig.world.runUntil(() => rig.leads(0), 10_000, 100)).toBe(true);
  expect([rig.slow, rig.slowByMetric]).toEqual([[], []]);
});

it('transactions, watches and session reads do not wait for a slow disk', { tags: 'release' }, () => {
  const rig = new SlowDiskRig();
  let changes = 0;
  const onItems = (): void => {
    for (let item = watcher.take(); item !== undefined; item = watcher.take()) if (item.type === 'change') changes += 1;
  };
  const keys = { type: 'prefix', bytes: encodeUtf8('key') };
  const watcher = rig.core.watches.watch(
    { keys, start: 'now' },
    { onReady: onItems, onItems, onError: expect.unreachable },
  );
  rig.setSyncMs([600]);
  rig.writeFor(12_000);
  for (const key of KEYS) {
    changes = 0;
    expect(rig.put(key)).toBeLessThan(50);
    expect(rig.time({ type: 'get', key }, { level: 'session' })).toBeLessThan(50);
    expect(rig.world.runUntil(() => changes === 1, 50)).toBe(true);
  }
  expect(rig.transact()).toBeLessThan(50);
});

it('a node whose slow disk keeps it behind refuses an export until it has every acknowledged write', () => {
  const rig = new SlowDiskRig();
  const { world, core } = rig;
  const key = encodeUtf8('acknowledged');
  const exportFromFirstNode = () => {
    const keys: Uint8Array[] = [];
    let last;
    const onPage = ({ entries }) => keys.push(...entries.map((entry) => entry.key));
    core.export({ group: groupOfKey(core.layout, key), splits: 0 }, 1e6, onPage, ({ body }) => (last = body), 1);
    world.runUntil(() => last !== undefined, 10_000);
    return last.code ?? keys;
  };
  rig.setSyncMs([600]);
  rig.writeFor(7000);
  expect(rig.slow).toEqual([0]);
  rig.put(key);
  expect(exportFromFirstNode()).toBe('behind');
  world.runFor(2000);
  expect(exportFromFirstNode()).toContainEqual(key);
  expect(rig.slow).toEqual([0]);
});
