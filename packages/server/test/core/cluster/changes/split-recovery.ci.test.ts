/** The loss of nodes during and after a split. */
import { plannedCountsOf } from '@kvorum/common/internal';
import { expect, it, onTestFinished, vi } from 'vitest';
import { BackupRig, KEYS } from '@kvorum/test-support/core/backup-rig';
import type { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { Shadows } from '../../../../src/core/features/splits/shadows.ts';
import { expectKeys, filled, hideFromThird, markRestore, recoverWithout, splitWithoutThird } from './split-rig.ts';

function expectThirdToRecover(cluster: MemoryCluster, partitions: number): void {
  recoverWithout(cluster, [1, 2]);
  expect(cluster.layout.groups).toHaveLength(1 + partitions);
  expectKeys(cluster, 3);
}

it.each([
  { known: undefined, counts: [4] },
  { known: undefined, counts: [2, 6] },
  { known: 4, counts: [3] },
])('completes the splits into $counts from a log, if the surviving layout plans $known', ({ known, counts }) => {
  const cluster = filled();
  if (known !== undefined) cluster.request(3, { type: 'partitions', count: known });
  const reveal = hideFromThird(cluster);
  if (known !== undefined) cluster.request(1, { type: 'cancel' });
  cluster.run(2000);
  for (const count of counts) splitWithoutThird(cluster, count);
  cluster.isolate(3, false);
  const { node } = cluster.server(3);
  cluster.until(() => node.group(1)?.cuts?.isWaiting === true);
  cluster.kill(1, 2);
  // The frames in flight carry the layout, and the metadata group still applies its log.
  cluster.run(3000);
  reveal();
  cluster.run(1000);
  expect([node.layout?.groups.length, node.layout?.goal?.partitions]).toEqual([2, known]);
  expectThirdToRecover(cluster, counts.at(-1) ?? 0);
});

it('stops a lost node that returns with a split of which the survivor knew nothing', () => {
  const cluster = filled();
  const reveal = hideFromThird(cluster);
  cluster.run(2000);
  splitWithoutThird(cluster, 2);
  cluster.kill(1, 2);
  reveal();
  expectThirdToRecover(cluster, 1);
  const onRejected = vi.fn();
  for (const port of [1, 2]) cluster.start(port, { onRejected });
  cluster.until(() => onRejected.mock.calls.length === 2);
  expect(onRejected).toHaveBeenCalledWith(expect.stringContaining('start the server with an empty --data-dir'));
  expectKeys(cluster, 3);
});

it('serves the clients that knew a split which the recovery has undone', async () => {
  const rig = await BackupRig.start(1);
  const { cluster, client } = rig;
  cluster.run(500);
  const reveal = hideFromThird(cluster);
  cluster.run(2000);
  splitWithoutThird(cluster, 4);
  rig.isCut = (one) => one === 3;
  await rig.wait(Promise.all(KEYS.map((key) => client.put(key, 'lost'))));
  const watch = client.watch({ prefix: 'key/' });
  await rig.wait(watch.ready);
  for (const node of [1, 2]) rig.kill(node);
  reveal();
  rig.isCut = () => false;
  const pending = KEYS.map((key) =>
    client.get(key, { timeoutMs: 20_000 }).then(
      (found) => found?.text,
      ({ code }) => code,
    ),
  );
  recoverWithout(cluster, [1, 2]);
  for (const outcome of await rig.wait(Promise.all(pending)))
    expect(['old', 'timeout', 'unavailable']).toContain(outcome);
  await rig.wait(Promise.all(KEYS.map((key) => client.put(key, 'new'))));
  expect(await rig.wait(client.count())).toBe(KEYS.length);
  const types = [];
  while (types.at(-1) !== 'reset') types.push((await rig.wait(watch.next())).value?.type);
  await rig.wait(watch.close());
});

it('heals the other partitions while one has no quorum for its cut', () => {
  const cluster = filled(6, { partitions: 4 });
  const [metadata, ...parents] = cluster.layout.groups.map(({ members }) => members);
  const pairs = cluster.ids.flatMap((a) => cluster.ids.flatMap((b) => (a < b ? [[a, b]] : [])));
  const lostIn = (members: readonly number[] = [], pair: number[]) => pair.filter((id) => members.includes(id)).length;
  const lost =
    pairs.find(
      (pair) => lostIn(metadata, pair) < 2 && [1, 2].every((n) => parents.some((each) => lostIn(each, pair) === n)),
    ) ?? [];
  const holdCuts = vi.spyOn(Shadows.prototype, 'prepareCut').mockReturnValue(false);
  onTestFinished(() => holdCuts.mockRestore());
  cluster.request(1, { type: 'partitions', count: 8 });
  cluster.until(() => plannedCountsOf(cluster.layout) === undefined);
  const { groups } = cluster.layout;
  cluster.kill(...lost);
  holdCuts.mockRestore();

  const healable = groups.filter(({ members }) => lostIn(members, lost) === 1);
  cluster.until(() => healable.every(({ id }) => lostIn(cluster.layout.groups[id]?.members, lost) === 0));
  expect([healable.length > 1, cluster.layout.goal?.partitions]).toEqual([true, 8]);
  for (const port of lost) cluster.start(port);
  cluster.settle();
  expectKeys(cluster, cluster.ids[0] ?? 0);
});

it('cancels the preparation to heal, drops the shadows, and can split afterwards', () => {
  const cluster = filled();
  cluster.startSpare(4);
  cluster.request(1, { type: 'partitions', count: 4 });
  // The restore holds the commit back.
  const finishRestore = markRestore(cluster);
  const hasShadows = (port: number) => cluster.server(port).stateStorage.shadowNote(1) !== undefined;
  cluster.until(() => [2, 3].every(hasShadows));
  cluster.kill(1);
  cluster.until(() => cluster.layout.failure !== undefined);
  expect(cluster.layout.failure).toMatch(/the split was cancelled.*rebuild the replicas of n1; nothing was lost/);
  cluster.settle();
  cluster.until(() => ![2, 3, 4].some(hasShadows));
  expect([cluster.ids, cluster.layout.groups.length]).toEqual([[2, 3, 4], 2]);
  finishRestore();
  cluster.run(500);
  cluster.split(4);
  expectKeys(cluster, 4);
});

it('completes a split that the lost nodes have committed unseen', () => {
  const cluster = filled();
  cluster.request(3, { type: 'partitions', count: 4 });
  expectThirdToRecover(cluster, 4);
  expect(cluster.server(3).log).toContain('all 4 partitions serve');
});

it('does not report a finished split again', () => {
  const cluster = filled();
  cluster.split(2);
  expectThirdToRecover(cluster, 2);
  expect(cluster.server(3).log.match(/all 2 partitions serve/g)).toHaveLength(1);
});

it('heals onto a spare after a split', () => {
  const cluster = filled();
  cluster.split(2);
  cluster.startSpare(4);
  cluster.kill(1);
  cluster.until(() => !cluster.ids.includes(1));
  cluster.settle();
  const { groups } = cluster.server(4).node.report();
  expect(groups.filter(({ splits }) => splits === 1)).toHaveLength(2);
});

it('takes all partitions from a survivor that has missed two splits', () => {
  const cluster = filled();
  // The node still learns the layouts, because it polls the peers that it suspects.
  cluster.isolate(3);
  cluster.run(2000);
  cluster.split(2);
  cluster.split(6);
  expect(
    cluster
      .server(3)
      .node.report()
      .groups.map(({ splits }) => splits),
  ).toEqual([undefined, undefined]);
  expectThirdToRecover(cluster, 6);
});
