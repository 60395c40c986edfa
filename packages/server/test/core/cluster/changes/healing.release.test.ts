/** Self-healing of whole nodes amid repairs, broken links and returning nodes. */
import { defaultTimings } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { at, DEAD_AFTER_MS, MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { servingChecks } from '../../../../src/adapters/http/probes.ts';
import { protocols, recordsToRepair } from '../../../../src/core/index.ts';
import { isTombstone } from '../../../../src/core/storage/tombstone.ts';

const CHECK_INS_MS = 2 * defaultTimings.spareCheckInMs;

const statusOf = (cluster: MemoryCluster, port: number) => cluster.server(port).node.status();
const coordinatorOf = (cluster: MemoryCluster) =>
  cluster.ids.find((id) => cluster.server(id).running?.group(0)?.serves) ?? 0;
const zonesOf = ({ layout }: MemoryCluster) =>
  new Set(
    layout.groups.map(({ members }) =>
      members
        .map((id) => layout.nodes.find((node) => node.id === id)?.zone)
        .sort()
        .join(''),
    ),
  );

function holdsData(cluster: MemoryCluster, port: number) {
  const logs = cluster.layout.groups.map(({ id }) => cluster.server(port).logStorage.readLog(id));
  return logs.some((log) => log !== undefined && !isTombstone(log));
}

function healAway(cluster: MemoryCluster, ...ports: number[]) {
  cluster.kill(...ports);
  cluster.until(() => !ports.some((port) => cluster.ids.includes(port)));
  cluster.settle();
}

function recover(cluster: MemoryCluster, lost: number[], afterMs = CHECK_INS_MS) {
  cluster.kill(...lost.filter((port) => cluster.server(port).running));
  cluster.run(afterMs);
  const groups = cluster.layout.groups
    .map(({ id, members }) => ({ group: id, members: members.filter((node) => !lost.includes(node)) }))
    .filter(({ members }) => members.length === 1);
  const [survivor = 0] = cluster.ids.filter((id) => !lost.includes(id));
  cluster.change(survivor, { type: 'recover', epoch: cluster.layout.epoch, lost, revision: 10, groups });
}

it('healing finishes although the spare is repaired during its copy', () => {
  const cluster = MemoryCluster.form(3);
  const spare = cluster.startSpare(4);
  cluster.kill(3);
  cluster.until(() => spare.log.includes('is moving'));
  cluster.kill(4);
  cluster.erase(4);
  const repaired = cluster.server(4).nodeRecords;
  const kept = ['identity', 'layout'].map((name) => ({
    name,
    value: spare.nodeRecords.read(name) ?? new Uint8Array(),
  }));
  repaired.commits.later = (finish) => finish();
  repaired.write([...kept, ...recordsToRepair(spare.nodeRecords, protocols)], () => undefined);
  const { node } = cluster.start(4);
  cluster.until(() => !cluster.ids.includes(3) && node.healthy);
  expect(cluster.ids).toEqual([1, 2, 4]);
});

describe.each([
  ['shares groups with others', 3],
  ['shares no group with anybody', 1],
])('a node that %s, and has no link to the coordinator', (_, replication) => {
  function withBrokenLink() {
    const cluster = MemoryCluster.form(5, { replication, partitions: 2 });
    cluster.run(1000);
    const coordinator = coordinatorOf(cluster);
    const loadOf = (id: number) => cluster.layout.groups.filter(({ members }) => members.includes(id)).length;
    const others = cluster.ids.filter((id) => !cluster.layout.groups[0]?.members.includes(id));
    const [victim = 0] = others.sort((a, b) => loadOf(a) - loadOf(b));
    cluster.cut(coordinator, victim);
    cluster.run(2 * DEAD_AFTER_MS);
    return { cluster, victim };
  }

  it('stays a member', () => {
    expect(withBrokenLink().cluster.layout.epoch).toBe(1);
  });

  it('is declared dead only after the other nodes have also missed it for --dead-after', () => {
    const { cluster, victim } = withBrokenLink();
    cluster.kill(victim);
    cluster.run(DEAD_AFTER_MS - 500);
    expect(cluster.layout.epoch).toBe(1);
    cluster.run(3000);
    expect(cluster.layout.epoch).toBeGreaterThan(1);
  });
});

it('a member that keeps restarting does not postpone healing', () => {
  const cluster = MemoryCluster.form(5);
  const [dead = 0, restarting = 0] = cluster.ids.filter((id) => !cluster.layout.groups[0]?.members.includes(id));
  cluster.kill(dead);
  for (let ms = 0; ms < 1.5 * DEAD_AFTER_MS; ms += 3000) {
    cluster.kill(restarting);
    cluster.start(restarting);
    cluster.run(3000);
  }
  expect(cluster.server(coordinatorOf(cluster)).log).toContain(`n${dead} has been down for longer than --dead-after;`);
});

describe('a node that runs after its removal', () => {
  it.each([false, true])('erases its data and is listed as removed if it was drained (while down: %s)', (isDown) => {
    const cluster = MemoryCluster.form(4);
    if (isDown) cluster.kill(4);
    cluster.run(500);
    cluster.change(1, { type: 'drain', nodes: [4] });
    if (isDown) cluster.start(4);
    cluster.run(CHECK_INS_MS);
    expect(statusOf(cluster, 4)['state']).toBe('removed');
    expect(statusOf(cluster, 2)).toMatchObject({ spares: [], removed: [{ address: 'h:4' }] });
    expect([holdsData(cluster, 4), cluster.server(4).disposed]).toEqual([false, ['purge']]);
    cluster.kill(3);
    cluster.run(2 * DEAD_AFTER_MS);
    expect(cluster.ids).toEqual([1, 2, 3]);
  });

  it('erases its data and is a spare if self-healing removed it', () => {
    const cluster = MemoryCluster.form(4);
    healAway(cluster, 4);
    cluster.start(4);
    cluster.run(CHECK_INS_MS);
    expect(statusOf(cluster, 4)['state']).toBe('spare');
    expect(statusOf(cluster, 2)).toMatchObject({ spares: [{ address: 'h:4' }], removed: [] });
    expect([holdsData(cluster, 4), cluster.server(4).disposed]).toEqual([false, ['purge']]);
    expect(cluster.ids).toEqual([1, 2, 3]);
    healAway(cluster, 3);
    expect(cluster.ids).toEqual([1, 2, 5]);
    expect(cluster.layout.removed).toHaveLength(1);
  });

  it('sets its data aside if a recovery gave it up', () => {
    const cluster = MemoryCluster.form(3);
    recover(cluster, [2, 3]);
    cluster.start(3);
    cluster.run(CHECK_INS_MS);
    expect([statusOf(cluster, 3)['state'], cluster.server(3).disposed]).toEqual(['removed', ['set aside', 'purge']]);
  });

  it.each([false, true])('keeps its data until it can set it aside (added again meanwhile: %s)', (isAdded) => {
    const cluster = MemoryCluster.form(3);
    recover(cluster, [2, 3]);
    const server = cluster.server(3);
    server.canSetAside = false;
    cluster.start(3);
    cluster.run(CHECK_INS_MS);
    if (isAdded) cluster.request(1, { type: 'add', addresses: [at(3)] });
    cluster.run(CHECK_INS_MS);
    expect([holdsData(cluster, 3), server.log.includes('deleted the replica')]).toEqual([true, false]);
    server.canSetAside = true;
    cluster.until(() => (isAdded ? server.node.healthy : !holdsData(cluster, 3)));
    expect(server.disposed[0]).toBe('set aside');
  });

  it('sets its data aside if one of its groups was recovered after self-healing removed it', () => {
    const cluster = MemoryCluster.form(4);
    healAway(cluster, 4);
    recover(cluster, [2, 3]);
    cluster.start(4);
    cluster.run(CHECK_INS_MS);
    expect([statusOf(cluster, 4)['state'], cluster.server(4).disposed]).toEqual(['spare', ['set aside', 'purge']]);
  });
});

describe('after a zone outage', () => {
  it.each([
    ['abcab', [3]],
    ['abcabc', [3, 6]],
  ])('the nodes of the zone are taken back (zones %s)', (labels, ports) => {
    const cluster = MemoryCluster.form(labels.length, {}, [...labels]);
    healAway(cluster, ...ports);
    for (const port of ports) cluster.start(port, { zone: 'c' });
    cluster.until(() => cluster.ids.length === labels.length);
    cluster.settle();
    expect(zonesOf(cluster)).toEqual(new Set(['abc']));
  });

  it('a node that returns during the healing gets its replicas back', () => {
    const cluster = MemoryCluster.form(5, { partitions: 12 }, [...'abcab']);
    cluster.kill(3);
    cluster.until(() => cluster.layout.groups.some(({ configuration }) => configuration !== undefined));
    cluster.start(3, { zone: 'c' });
    cluster.settle();
    expect([cluster.ids, zonesOf(cluster)]).toEqual([[1, 2, 3, 4, 5], new Set(['abc'])]);
  });

  it('a spare that never was a member is not added automatically', () => {
    const cluster = MemoryCluster.form(5, {}, [...'abcab']);
    healAway(cluster, 3);
    cluster.startSpare(6, { zone: 'c' });
    cluster.run(DEAD_AFTER_MS);
    expect(cluster.ids).toEqual([1, 2, 4, 5]);
  });
});

it('a recovery adds only as many spares as the replication factor needs', () => {
  const cluster = MemoryCluster.form(4);
  for (const port of [5, 6]) cluster.startSpare(port);
  recover(cluster, [3, 4]);
  expect(cluster.ids).toEqual([1, 2, 5]);
  expect(cluster.layout.groups.map(({ members }) => members.length)).toEqual([3, 3, 3, 3]);
});

it('a recovery finds a spare that is still waiting for the lost nodes to answer', () => {
  const cluster = MemoryCluster.form(3);
  cluster.startSpare(4);
  // The spare has asked n3 last. It will ask n1, then n3 again, and only then n2.
  cluster.run(1.5 * CHECK_INS_MS + 500);
  for (const port of [1, 3]) cluster.server(port).isBlackHole = true;
  cluster.kill(1, 3);
  cluster.until(() => JSON.stringify(statusOf(cluster, 2)['spares']) === '[]');
  recover(cluster, [1, 3], 0);
  expect(cluster.ids).toEqual([2, 4]);
});

it('a recovery does not use a spare that was lost too', () => {
  const cluster = MemoryCluster.form(3);
  cluster.startSpare(4);
  cluster.run(CHECK_INS_MS + 500);
  cluster.kill(4);
  recover(cluster, [2, 3], 1000);
  expect(cluster.ids).toEqual([1]);
});

it('healing waits for a spare that is low on disk space, instead of using it up', () => {
  const cluster = MemoryCluster.form(3);
  const space = { totalBytes: 2 ** 40, freeBytes: 1, reserveBytes: 2, isLow: true };
  Object.assign(cluster.server(4).logStorage, { space });
  cluster.startSpare(4);
  cluster.kill(3);
  cluster.run(2 * DEAD_AFTER_MS);
  expect(cluster.layout.epoch).toBe(1);
  Object.assign(space, { freeBytes: 2 ** 39, isLow: false });
  cluster.until(() => cluster.ids.join() === '1,2,4');
});

it("the load balancer's probe of a member says why it reaches no quorum", () => {
  const cluster = MemoryCluster.form(3);
  cluster.kill(1, 2, 3);
  const { node } = cluster.start(2);
  cluster.run(CHECK_INS_MS);
  expect(servingChecks(node.report())[0]?.trouble).toMatch(/no quorum; cannot reach h:1: connection refused/);
});

it('a node reports why it cannot join, until it has joined', () => {
  const cluster = MemoryCluster.form(1);
  cluster.start(2, { join: at(3) });
  cluster.run(100);
  expect(statusOf(cluster, 2)['joinProblem']).toBe('cannot join through h:3: connection refused');
  cluster.startSpare(3);
  cluster.until(() => cluster.server(2).node.state === 'spare');
  expect(statusOf(cluster, 2)['joinProblem']).toBeUndefined();
});

it('a member reports for how long a change has made no progress', () => {
  const cluster = MemoryCluster.form(3);
  cluster.startSpare(4);
  cluster.request(1, { type: 'add', addresses: [at(4)] });
  cluster.kill(4);
  cluster.run(6000);
  expect(statusOf(cluster, 2)['changeIdleMs']).toBeGreaterThan(5000);
  const { epoch } = cluster.layout;
  cluster.start(4);
  cluster.until(() => statusOf(cluster, 2)['epoch'] !== epoch);
  expect(statusOf(cluster, 2)['changeIdleMs']).toBeLessThan(100);
  cluster.settle();
  cluster.run(200);
  expect(statusOf(cluster, 2)['changeIdleMs']).toBeUndefined();
});
