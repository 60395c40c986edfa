/** The loss of nodes during and after a split. */
import type { GroupRequest, ReplyBody } from '@kvorum/common';
import { encodeCommands, encodeUtf8, groupOfKey } from '@kvorum/common';
import { splitsOf } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';

const KEYS = Array.from({ length: 16 }, (_, number) => encodeUtf8(`key-${number}`));

function askThird(cluster: MemoryCluster, request: GroupRequest): ReplyBody | undefined {
  return cluster.ask(3, { type: 'group', forward: true, request });
}

/** Three nodes with one partition, in which each key is its own value. */
function filled(): MemoryCluster {
  const cluster = MemoryCluster.form(3, { partitions: 1 });
  const opened = askThird(cluster, { type: 'open-session', group: 1 });
  const session = opened?.type === 'session' ? opened.session : 0;
  const commands = encodeCommands(
    KEYS.map((key, at) => ({ sequence: at + 1, command: { type: 'put', key, value: key } })),
  );
  askThird(cluster, { type: 'execute', group: 1, session, floor: 1, after: 0, commands });
  cluster.run(500);
  return cluster;
}

function expectThirdToRecover(cluster: MemoryCluster, partitions: number): void {
  cluster.kill(1, 2);
  cluster.run(3000);
  const { epoch, groups } = cluster.layout;
  const restarts = groups.map(({ id }) => ({ group: id, members: [3] }));
  cluster.change(3, { type: 'recover', epoch, lost: [1, 2], revision: 100, groups: restarts });
  const { layout } = cluster;
  expect(layout.groups).toHaveLength(1 + partitions);
  for (const key of KEYS) {
    const address = { group: groupOfKey(layout, key), splits: splitsOf(layout) };
    expect(askThird(cluster, { type: 'read', ...address, query: { type: 'get', key } })).toMatchObject({
      found: { value: key },
    });
  }
}

it('completes a split that the lost nodes have committed unseen', () => {
  const cluster = filled();
  cluster.request(3, { type: 'partitions', count: 4 });
  expectThirdToRecover(cluster, 4);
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
