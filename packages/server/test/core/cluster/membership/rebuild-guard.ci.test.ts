/** When whole nodes with full disks erase their replicas, and when they must not. */
import { decodeReplies } from '@kvorum/common';
import { expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { ANONYMOUS, Caller, execute } from '@kvorum/test-support/core/secured-cluster';
import { put } from '@kvorum/test-support/core/values';
import { sampleOf } from '@kvorum/test-support/sample';

const AMPLE_BYTES = 1000;
const SEVERAL_REQUESTS_MS = 8000;

function withFullDisks(size: number, full: number[], capacityBytes = AMPLE_BYTES) {
  const cluster = MemoryCluster.form(size, { replication: size });
  for (const server of full.map((port) => cluster.server(port))) {
    server.isFull = true;
    server.rebuildStorage.capacityBytes = capacityBytes;
  }
  const erased = () => full.filter((port) => cluster.server(port).disposed.includes('erase'));
  return { cluster, erased };
}

it('a full node waits until the data fits, then rebuilds as a learner and votes again', () => {
  const { cluster, erased } = withFullDisks(3, [3], 400);
  const server = cluster.server(3);
  cluster.run(SEVERAL_REQUESTS_MS);
  expect(erased()).toEqual([]);
  expect(server.log.match(/the replicas of this node need about/g)).toHaveLength(1);
  server.rebuildStorage.capacityBytes = AMPLE_BYTES;
  cluster.until(() => server.log.includes('voting resumed in all groups'));
  cluster.kill(1);
  cluster.run(SEVERAL_REQUESTS_MS);
  expect([server.disposed, server.node.healthy]).toEqual([['erase'], true]);
  expect(server.log).not.toContain('stale');
});

it.for([
  { size: 1, full: [1], rebuilt: [] },
  { size: 2, full: [2], rebuilt: [] },
  { size: 3, full: [2, 3], rebuilt: [] },
  { size: 5, full: [3, 4, 5], rebuilt: [] },
  { size: 5, full: [4, 5], rebuilt: [4, 5] },
])('nodes with full disks rebuild only if a majority keeps its data: %j', ({ size, full, rebuilt }) => {
  const { cluster, erased } = withFullDisks(size, full);
  cluster.run(SEVERAL_REQUESTS_MS);
  expect(erased()).toEqual(rebuilt);
});

it.for(sampleOf([3, 5], 2))(
  'no node of %i rebuilds while a member is down, because a learner needs them all',
  (size) => {
    const { cluster, erased } = withFullDisks(size, [3]);
    cluster.kill(2);
    cluster.run(SEVERAL_REQUESTS_MS);
    expect(erased()).toEqual([]);
    cluster.start(2);
    cluster.until(() => erased().length > 0);
  },
);

function writeKey(cluster: MemoryCluster): void {
  const writer = new Caller(cluster, 1, ANONYMOUS);
  writer.ask(execute(writer.openSession(), [put('a', '1')]));
}

it('a rebuild fetches a snapshot, because a complete log may be larger than the disk', { tags: 'release' }, () => {
  const { cluster, erased } = withFullDisks(3, [3]);
  writeKey(cluster);
  const { node } = cluster.server(3);
  cluster.until(() => erased().length > 0);
  cluster.run(SEVERAL_REQUESTS_MS);
  expect(node.healthy).toBe(true);
  expect(node.group(1)?.log?.compactedIndex).toBeGreaterThan(0);
});

it('a node that keeps filling its disk rebuilds less and less often', { tags: 'release' }, () => {
  const { cluster } = withFullDisks(3, [3]);
  const server = cluster.server(3);
  for (let second = 0; second < 60; second += 1) {
    server.isFull = true;
    cluster.run(1000);
  }
  expect(server.disposed).toHaveLength(4);
});

it('a rebuild ends the exports of the node with a retryable refusal', () => {
  const cluster = MemoryCluster.form(3);
  writeKey(cluster);
  const caller = new Caller(cluster, 3, ANONYMOUS);
  expect(caller.send({ type: 'export', group: 1 }, 1)().type).toBe('page');
  const server = cluster.server(3);
  server.isFull = true;
  server.rebuildStorage.capacityBytes = AMPLE_BYTES;
  cluster.until(() => server.disposed.length > 0);
  expect(caller.connection.sent.flatMap(decodeReplies)).toMatchObject([{ body: { code: 'unavailable' } }]);
});

it('a disk that is full for only 2 s causes no rebuild', () => {
  const { cluster, erased } = withFullDisks(3, [3]);
  cluster.run(2000);
  cluster.server(3).isFull = false;
  cluster.run(SEVERAL_REQUESTS_MS);
  expect(erased()).toEqual([]);
});

it("no node rebuilds if a peer's disk fills while that peer handles the rebuild request", () => {
  const { cluster, erased } = withFullDisks(3, [3]);
  const { rebuildStorage } = cluster.server(2);
  const { estimateSizes } = rebuildStorage;
  rebuildStorage.estimateSizes = (done) => {
    cluster.server(2).isFull = true;
    estimateSizes(done);
  };
  cluster.run(SEVERAL_REQUESTS_MS);
  expect(erased()).toEqual([]);
});
