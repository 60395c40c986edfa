/** When whole nodes with damaged files rebuild, and what they say when they must not. */
import { scrubStatusOf } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { ANONYMOUS, Caller, execute, get, toGroup } from '@kvorum/test-support/core/secured-cluster';
import { put } from '@kvorum/test-support/core/values';
import { protocols } from '../../../../src/core/index.ts';
import { rebuildObstacle } from '../../../../src/core/cluster/membership/rebuild-obstacle.ts';
import type { Scrub } from '../../../../src/core/storage/scrub.ts';

const SEVERAL_REQUESTS_MS = 7000;

/** Its passes end when the test says so. */
class ManualScrub implements Scrub {
  isDamaged = false;
  readonly waiters: (() => void)[] = [];

  get status() {
    return scrubStatusOf({ damage: this.isDamaged ? [{ part: 'state', finding: 'table-1 is corrupt' }] : [] });
  }

  onDamage(): void {
    this.isDamaged = true;
  }

  request(done = () => undefined): void {
    this.waiters.push(done);
  }
}

/** The first server is damaged. */
function setUp(size = 3) {
  const cluster = MemoryCluster.form(size, { replication: size });
  const scrubs = Array.from({ length: size }, () => new ManualScrub());
  for (const [place, scrub] of scrubs.entries()) {
    cluster.kill(place + 1);
    cluster.server(place + 1).scrub = scrub;
    cluster.start(place + 1);
  }
  const server = cluster.server(1);
  const { erase } = server.rebuildStorage;
  server.rebuildStorage.erase = (records, done) => {
    scrubs[0].isDamaged = false;
    erase(records, done);
  };
  const leads = () => server.node.report().groups.some(({ leading }) => leading);
  cluster.until(() => server.node.healthy && leads());
  scrubs[0].onDamage();
  const endScrubs = () => {
    cluster.run(SEVERAL_REQUESTS_MS);
    for (const done of scrubs.flatMap(({ waiters }) => waiters.splice(0))) done();
    cluster.run(SEVERAL_REQUESTS_MS);
  };
  const expectObstacle = (text: string) => {
    endScrubs();
    expect(server.disposed).toEqual([]);
    expect(server.node.report().scrub?.obstacle).toContain(text);
    expect(server.log.split(text)).toHaveLength(2);
  };
  const expectRebuild = () => {
    endScrubs();
    expect(server.disposed).toEqual(['erase']);
    expect(server.log).toContain('voting resumed in all groups');
  };
  return { cluster, server, scrubs, leads, expectObstacle, expectRebuild };
}

it('a damaged node gives up leadership, and rebuilds only after one fresh scrub of each peer', () => {
  const { cluster, server, scrubs, leads, expectRebuild } = setUp();
  cluster.run(SEVERAL_REQUESTS_MS);
  expect([leads(), server.disposed]).toEqual([false, []]);
  expect(scrubs.map(({ waiters }) => waiters.length)).toEqual([0, 1, 1]);
  expectRebuild();
});

it(
  'a node that restarts damaged asks for no second scrub, and applies nothing until its groups need it',
  { tags: 'release' },
  () => {
    const { cluster, scrubs } = setUp();
    const applied = (port: number) =>
      cluster
        .server(port)
        .node.report()
        .groups.map(({ appliedIndex }) => appliedIndex)
        .join();
    cluster.run(SEVERAL_REQUESTS_MS);
    cluster.kill(1);
    cluster.start(1);
    const writer = new Caller(cluster, 2, ANONYMOUS);
    writer.ask(execute(writer.openSession(), [put('a', '1')]));
    cluster.run(SEVERAL_REQUESTS_MS);
    expect(applied(1)).not.toBe(applied(2));
    expect(scrubs.map(({ waiters }) => waiters.length)).toEqual([0, 1, 1]);
    cluster.kill(3);
    cluster.until(() => applied(1) === applied(2) && cluster.server(2).node.healthy);
  },
);

it('a damaged node that applies nothing passes stale reads to the leader', () => {
  const { cluster } = setUp();
  cluster.run(SEVERAL_REQUESTS_MS);
  cluster.kill(1);
  cluster.start(1);
  const writer = new Caller(cluster, 2, ANONYMOUS);
  writer.ask(execute(writer.openSession(), [put('a', '1')]));
  cluster.run(SEVERAL_REQUESTS_MS);
  const anyAge = { floor: undefined, ageMsMax: undefined, after: undefined };
  const read = toGroup({ type: 'local-read', group: 1, query: get('a'), ...anyAge });
  expect(new Caller(cluster, 1, ANONYMOUS).ask(read)).toHaveProperty('found.value');
});

it('a damaged sole replica keeps leading, and says that it has no peer', () => {
  const { leads, expectObstacle } = setUp(1);
  expectObstacle('has no other member');
  expect(leads()).toBe(true);
});

it('a damaged node does not rebuild until a member that is down returns', () => {
  const { cluster, server, expectObstacle, expectRebuild } = setUp();
  const { id } = cluster.server(2).node;
  cluster.kill(2);
  expectObstacle(`it does not reach n${id}`);
  expect(server.node.healthy).toBe(true);
  cluster.start(2);
  expectRebuild();
});

it("neither node rebuilds if a peer's scrub finds damage too, and both keep serving", () => {
  const { cluster, server, scrubs, expectObstacle } = setUp();
  cluster.run(SEVERAL_REQUESTS_MS);
  scrubs[1].onDamage();
  expectObstacle(`the scrub of n${cluster.server(2).node.id} is not clean either`);
  expect([cluster.server(2).disposed, server.node.healthy]).toEqual([[], true]);
});

it('a damaged node does not rebuild until the disk has space for a second copy', { tags: 'release' }, () => {
  const { server, expectObstacle, expectRebuild } = setUp();
  const space = { freeBytes: 1100, reserveBytes: 1000, totalBytes: 10_000, isLow: false, isBacklogged: false };
  Object.assign(server.logStorage, { space });
  expectObstacle('no space for a second copy');
  space.freeBytes = 2000;
  expectRebuild();
});

it('no node rebuilds before the raise, with damaged records, or twice in a day', () => {
  const { layout } = MemoryCluster.form(3).server(1).node;
  const obstacle = (status: object, clusterVersion = 8) => {
    const member = { self: 1, protocols, layout: () => ({ ...layout, clusterVersion }), isAlive: () => true };
    return rebuildObstacle(member, scrubStatusOf(status), 24 * 3_600_000);
  };
  expect(obstacle({}, 5)).toContain('not raised');
  expect(obstacle({ damage: [{ part: 'records' }] })).toContain('--replace n1');
  expect(obstacle({ lastRebuild: { atMs: 1 } })).toContain('less than a day ago');
  expect(obstacle({ lastRebuild: { atMs: 0 } })).toBeUndefined();
});
