import { expect, it } from 'vitest';
import { SlowDiskRig } from './slow-disk-rig.ts';

it.each([
  [3, [150]],
  [3, [2000]],
  [3, [600, 40, 40]],
  [5, [600]],
  [5, [600, 600]],
])('of %i nodes with syncs of %j ms, the slow ones lead nothing until they recover', (nodes, syncMs) => {
  const rig = new SlowDiskRig(nodes);
  const slow = syncMs.flatMap((ms, process) => (ms > 100 ? process : []));
  rig.setSyncMs(syncMs);
  rig.writeFor(15_000);
  const { ballots } = rig;
  const longestMs = rig.writeFor(30_000);
  expect([rig.slow, slow.filter((process) => rig.leads(process)), rig.ballots]).toEqual([slow, [], ballots]);
  // Two slow nodes are the majority of some groups.
  if (slow.length === 1) expect(longestMs).toBeLessThan(140);
  rig.setSyncMs([]);
  rig.writeFor(30_000);
  expect([rig.slow, slow.filter((process) => rig.leads(process))]).toEqual([[], slow]);
});

it.each([[[600, 600, 600]], [[600, 600]], [[300, 150, 150]], [[90]]])(
  'syncs of %j ms move no leader, and end once the cluster is idle',
  (syncMs) => {
    const rig = new SlowDiskRig();
    const { ballots } = rig;
    rig.setSyncMs(syncMs);
    rig.put();
    rig.world.runFor(25_000);
    rig.writeFor(20_000);
    rig.world.runFor(15_000);
    expect([rig.slow, rig.ballots, rig.syncsWithin(10_000)]).toEqual([[], ballots, 0]);
  },
);

it.each([[[2000, 2000, 2000]], [[2000, 2000]]])(
  'with syncs of %j ms, the stalls soon cause no more elections',
  (syncMs) => {
    const rig = new SlowDiskRig();
    rig.setSyncMs(syncMs);
    const keepSyncing = (): void => {
      for (let second = 0; second < 40; second += 1) {
        rig.startPut();
        rig.world.runFor(1000);
      }
    };
    keepSyncing();
    const { ballots } = rig;
    keepSyncing();
    expect([rig.slow, rig.ballots]).toEqual([[], ballots]);
  },
);

it('a node whose disk is slow from the start leads no group', () => {
  const rig = new SlowDiskRig(3, [600]);
  rig.world.runFor(10_000);
  expect([rig.slow, rig.leads(0)]).toEqual([[0], false]);
});

it('a node with a slow disk still leads no group after another node crashes', () => {
  const rig = new SlowDiskRig();
  rig.setSyncMs([600]);
  rig.writeFor(10_000);
  rig.world.crash(1);
  rig.writeFor(20_000);
  expect([rig.slow, rig.leads(0)]).toEqual([[0], false]);
});

it('a node that hears no peer for a while does not take its slow disk for recovered', () => {
  const rig = new SlowDiskRig();
  rig.setSyncMs([600]);
  rig.writeFor(10_000);
  for (const peer of [1, 2]) rig.world.pause(peer);
  expect(rig.world.runUntil(() => rig.slow.length === 0, 5000, 100)).toBe(false);
});

it.each([
  ['stalled', [0], { slowness: 60_000 }],
  ['full', [], { full: true }],
])('with a %s disk, the metric of a slow disk names %j', (_, named, fault) => {
  const rig = new SlowDiskRig();
  Object.assign(rig.world.disk(0), fault);
  rig.startPut();
  rig.world.runFor(2000);
  expect([rig.world.node(0).report().diskStalled, rig.slowByMetric]).toEqual([true, named]);
});

it.each([1, 3])('if the reads of all %i nodes stall, they still serve, and their leaders stay', (nodes) => {
  const rig = new SlowDiskRig(nodes);
  for (const process of rig.world.processes) rig.readSlowly(process, 1500);
  rig.world.runFor(10_000);
  const { ballots } = rig;
  rig.world.runFor(30_000);
  expect([rig.slow, rig.ballots, rig.syncsWithin(3000)]).toEqual([rig.world.processes, ballots, 0]);
  expect(rig.world.processes.filter((process) => !rig.world.node(process).healthy)).toEqual([]);
});

it('one long read on the event loop makes a disk slow only until its probes are fast', () => {
  const rig = new SlowDiskRig();
  const disk = rig.world.disk(0);
  const openState = disk.stateStorage.bind(disk);
  const longestReadsMs = [];
  disk.stateStorage = (user) => Object.assign(openState(user), { takeLongestReadMs: () => longestReadsMs.pop() });
  rig.world.crash(0);
  rig.world.start(0);
  rig.world.runFor(1000);
  longestReadsMs.push(1500);
  rig.world.runFor(1000);
  expect(rig.slow).toEqual([0]);
  rig.world.runFor(4000);
  expect(rig.slow).toEqual([]);
});

it('a disk that stalls every few seconds loses its leaders at the fourth stall, and does not flap', () => {
  const rig = new SlowDiskRig();
  const leadsAfter = Array.from({ length: 12 }, () => {
    rig.setSyncMs([800]);
    rig.startPut();
    rig.world.runFor(800);
    rig.setSyncMs([]);
    rig.writeFor(3000);
    return rig.leads(0);
  });
  expect(leadsAfter[0]).toBe(true);
  expect(leadsAfter.slice(3)).not.toContain(true);
});

it('pauses of the process during its syncs do not count against the disk', () => {
  const rig = new SlowDiskRig();
  rig.setSyncMs([20]);
  for (let pause = 0; pause < 6; pause += 1) {
    rig.startPut();
    rig.world.runFor(10);
    rig.world.pause(0);
    rig.world.runFor(700);
    rig.world.resume(0);
    rig.world.runFor(2500);
    expect(rig.slow).toEqual([]);
  }
});
