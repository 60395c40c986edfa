import type { NodeStatus } from '@kvorum/client';
import { KvorumError, parseNodeStatus } from '@kvorum/client';
import type { Address, Layout } from '@kvorum/common';
import { describe, expect, test } from 'vitest';
import type { ClusterView } from '../src/index.ts';
import { ClusterObserver } from '../src/index.ts';

/**
 * Nodes with scripted statuses, seen from n1. Node N listens on port N, and the first live member of a group leads it.
 */
class Rig {
  readonly down = new Set<number>();
  readonly hanging = new Set<number>();
  /** Override fields of a node's status, and of each of its groups. */
  readonly fields = new Map<number, object>();
  readonly groupFields = new Map<number, object>();
  knownLayout: Layout | undefined;
  asked: number[] = [];
  nowMs = 100_000;
  readonly #observer = new ClusterObserver(() => this.nowMs);

  constructor(size = 3, partitions = 3) {
    const nodes = Array.from({ length: size }, (_, at) => {
      return { id: at + 1, address: { host: 'db', port: at + 1 }, instance: `${at}` };
    });
    const groups = Array.from({ length: partitions + 1 }, (_, id) => {
      const members = nodes.slice(0, 3).map((_node, place) => ((id + place) % size) + 1);
      return { id, members, protocol: 'sequence-paxos' };
    });
    this.knownLayout = { clusterId: 'c', epoch: 1, routing: 'tag', nodes, groups };
  }

  status(node = 1): Record<string, unknown> {
    const { nodes = [], groups = [] } = this.knownLayout ?? {};
    const hosted = groups.filter(({ members }) => members.includes(node));
    return {
      ...{ node, clusterId: 'c', address: `db:${node}`, state: 'member' },
      nodes: nodes.map(({ id }) => ({ id, suspected: this.down.has(id) })),
      groups: hosted.map(({ id: group, members }) => {
        const leader = members.find((member) => !this.down.has(member));
        const indexes = { decidedIndex: 10, appliedIndex: 10 };
        return { group, members, leader, leading: leader === node, ...indexes, ...this.groupFields.get(node) };
      }),
      ...this.fields.get(node),
    };
  }

  inspect({ port }: Address): Promise<NodeStatus> {
    this.asked.push(port);
    if (this.hanging.has(port)) return new Promise(() => undefined);
    if (this.down.has(port)) return Promise.reject(new KvorumError('unavailable', `db:${port}: connection refused`));
    return Promise.resolve(parseNodeStatus(JSON.stringify(this.status(port))) as NodeStatus);
  }

  async findings(): Promise<string> {
    return (await this.view()).findings.map(({ text }) => text).join('\n');
  }

  async view(afterMs = 1000, seesQuota = (_prefix: string) => true): Promise<ClusterView> {
    this.nowMs += afterMs;
    return JSON.parse(await this.#observer.view(this, this, seesQuota)) as ClusterView;
  }
}

test.each<[string, (rig: Rig) => unknown, number[]]>([
  ['omits caughtUp', () => undefined, [3, 3, 3, 3]],
  ['is down', (rig) => rig.down.add(2), [2, 2, 3, 3]],
  ['has a full disk', (rig) => rig.fields.set(2, { diskFull: true }), [2, 2, 3, 3]],
  ['has no replicas yet', (rig) => rig.fields.set(2, { groups: [] }), [2, 2, 3, 3]],
  ['is recovering', (rig) => rig.groupFields.set(2, { learner: true }), [2, 2, 3, 3]],
  ['is catching up', (rig) => rig.groupFields.set(2, { caughtUp: false }), [2, 2, 3, 3]],
  ['knows no leader', (rig) => rig.groupFields.set(2, { caughtUp: false, leader: 0 }), [3, 3, 3, 3]],
])("counts each group's in-sync replicas if n2 %s", async (_, change, inSync) => {
  const rig = new Rig(6);
  change(rig);
  expect((await rig.view()).groups.map((group) => group.inSync)).toEqual(inSync);
});

test('places each child beside its parent on the ring', async () => {
  const rig = new Rig(3, 6);
  rig.knownLayout = { ...rig.knownLayout, formerCounts: [2] };
  expect((await rig.view()).groups.map(({ id, place = id }) => place)).toEqual([0, 1, 4, 2, 5, 3, 6]);
});

test('shows the setting of the leaders, and the node that leads all its partitions', async () => {
  const rig = new Rig();
  expect((await rig.view()).leaders).toEqual({ mode: 'even' });
  rig.knownLayout = { ...rig.knownLayout, singleLeader: { preferred: 2 } };
  expect((await rig.view()).leaders).toEqual({ mode: 'single', preferred: 2 });
  rig.knownLayout.groups = rig.knownLayout.groups.map((group) => ({ ...group, members: [3, 1, 2] }));
  expect((await rig.view()).leaders).toEqual({ mode: 'single', preferred: 2, node: 3 });
});

test("shows the indexes' backlog of each group once, and only while there is one", async () => {
  const rig = new Rig();
  expect((await rig.view()).indexBacklog).toBeUndefined();
  for (const node of [1, 2, 3]) rig.groupFields.set(node, { unsettledRecords: 5, orphanedEntries: 2 });
  expect(await rig.view()).toMatchObject({
    health: { level: 'healthy' },
    indexBacklog: { unsettledRecords: 4 * 5, orphanedEntries: 4 * 2 },
  });
});

describe('quotas', () => {
  const quota = (prefix: string, keys: number, isEstimate = false) => ({
    prefix,
    keys,
    keysMax: 100,
    bytes: keys,
    isEstimate,
  });

  test('are listed fullest first, and warn from 80 % on', async () => {
    const rig = new Rig(1);
    rig.fields.set(1, { quotas: [quota('a', 79), quota('b', 80), quota('c', 120), null, { prefix: 1 }] });
    expect(await rig.view()).toMatchObject({
      health: { level: 'degraded' },
      findings: [
        { text: expect.stringMatching(/"b" is 80 % full/) },
        { text: expect.stringMatching(/"c" is reached/) },
      ],
      quotas: [
        { prefix: 'c', share: 1.2, isNearlyFull: true },
        { prefix: 'b', isNearlyFull: true },
        { prefix: 'a', isNearlyFull: false },
      ],
    });
  });

  test('that a viewer may not see leave no trace in its view, although viewers share the answers', async () => {
    const rig = new Rig();
    rig.fields.set(1, { quotas: [quota('mine/', 1), quota('theirs/', 90)] });
    const [all, mine] = await Promise.all([rig.view(), rig.view(0, (prefix) => prefix === 'mine/')]);
    expect(all).toMatchObject({
      health: { level: 'degraded' },
      findings: [{ text: expect.stringContaining('theirs/') }],
    });
    expect(mine).toMatchObject({ health: { level: 'healthy' }, findings: [], quotas: [{ prefix: 'mine/' }] });
    expect(rig.asked).toEqual([2, 3]);
  });

  test('come from a node with the latest layout and complete figures', async () => {
    const rig = new Rig(4);
    rig.fields.set(1, { epoch: 1, quotas: [quota('removed', 90)] });
    rig.fields.set(2, { epoch: 2, quotas: [quota('a', 90, true)] });
    rig.fields.set(3, { epoch: 2, quotas: [quota('a', 5)] });
    rig.down.add(4);
    expect((await rig.view()).quotas).toMatchObject([quota('a', 5)]);
  });
});

describe('health', () => {
  test.each([
    [3, [], 'healthy', 'All 3 nodes are up and all 3 partitions are available.'],
    [1, [], 'healthy', 'The node is up and all 3 partitions are available.'],
    [3, [2], 'degraded', 'n2 does not answer, but all 3 partitions are available.'],
    [3, [2, 3], 'unavailable', 'The cluster has no quorum: n2 and n3 do not answer.'],
    [5, [4, 5], 'unavailable', '2 of 3 partitions have no quorum: n4 and n5 do not answer.'],
    [9, [6, 7, 8, 9], 'degraded', '4 of 9 nodes do not answer, but all 3 partitions are available.'],
  ])('reports the availability of %i nodes, of which %j are down', async (size, down, level, sentence) => {
    const rig = new Rig(size);
    for (const node of down) rig.down.add(node);
    expect((await rig.view()).health).toEqual({ level, sentence });
  });

  test('a full disk and a learner are faults', async () => {
    const rig = new Rig(9);
    rig.fields.set(7, { diskFull: true, diskStalled: true });
    rig.groupFields.set(5, { learner: true });
    expect((await rig.view()).health.sentence).toBe('n5 and n7 have faults, but all 3 partitions are available.');
    expect(await rig.findings()).toMatch(/n5 at db:5 is recovering lost data.*\nn7 at db:7 has a full disk/);
  });

  test('low disk space is a fault, and stops growing writes on a majority', async () => {
    const [one, two] = [new Rig(3), new Rig(3)];
    one.fields.set(2, { diskLow: true });
    expect((await one.view()).health.sentence).toMatch(/^n2 has a fault, but/);
    expect(await one.findings()).toContain('n2 is low on disk space');
    for (const node of [2, 3]) two.fields.set(node, { diskLow: true });
    expect((await two.view()).health.sentence).toBe(
      'n2 and n3 have faults, so the cluster refuses writes that add data.',
    );
  });

  test('is degraded once an intent is 5 s old', async () => {
    const rig = new Rig();
    const report = (oldestIntentAgeMs: number): void => {
      for (const node of [1, 2, 3]) rig.groupFields.set(node, { intents: 1, oldestIntentAgeMs, oldestIntentHome: 2 });
    };
    report(4999);
    expect((await rig.view()).health.level).toBe('healthy');
    report(5000);
    const { level, sentence } = (await rig.view()).health;
    expect(level).toBe('degraded');
    expect(sentence).toBe('All 3 nodes are up and all 3 partitions are available, with 1 warning.');
    expect(await rig.findings()).toMatch(/^a transaction has locked keys .* for 5 s: it waits for its home, group 2$/);
  });

  test('reports an election as "no leader", not as a lost quorum', async () => {
    const rig = new Rig();
    rig.groupFields.set(2, { leading: false });
    expect((await rig.view()).health).toEqual({ level: 'unavailable', sentence: '1 of 3 partitions has no leader.' });
  });

  test('shows why a node cannot join', async () => {
    const rig = new Rig();
    rig.knownLayout = undefined;
    rig.fields.set(1, { state: 'forming', joinProblem: 'cannot join through a:1: it does not speak TLS' });
    expect((await rig.view()).health.sentence).toBe('Cannot join through a:1: it does not speak TLS.');
  });

  test('shows how many nodes are present while the cluster is forming', async () => {
    const rig = new Rig();
    rig.knownLayout = undefined;
    rig.fields.set(1, { state: 'forming', present: 2, wanted: 3 });
    expect(await rig.view()).toMatchObject({
      seenFrom: { id: 0, state: 'forming' },
      health: { level: 'forming', sentence: 'The cluster is forming, with 2 of 3 nodes present.' },
      nodes: [],
    });
  });
});

test('lag is measured against the leaders', async () => {
  const rig = new Rig(3, 1);
  rig.groupFields.set(3, { decidedIndex: 7, appliedIndex: 6 });
  expect((await rig.view()).nodes.map(({ report }) => report?.lag)).toEqual([0, 0, 8]);
});

test('concurrent or closely spaced views share one round of status requests', async () => {
  const rig = new Rig();
  await Promise.all([rig.view(), rig.view()]);
  await rig.view(500);
  await rig.view(100);
  expect(rig.asked).toEqual([2, 3, 2, 3]);
});

test('a silent node has one request in flight, and no view waits for it', async () => {
  const rig = new Rig();
  rig.down.add(3);
  await rig.view();
  rig.hanging.add(3);
  rig.asked = [];
  await rig.view();
  expect((await rig.view()).nodes[2]?.silence).toEqual({ reason: 'connection refused', forMs: 2000 });
  expect(rig.asked).toEqual([2, 3, 2]);
});

test('a slow disk degrades the health, which names its node', async () => {
  const rig = new Rig();
  rig.fields.set(2, { slowDisk: { syncMs: 600, peerSyncMs: 2 } });
  expect((await rig.view()).health).toEqual({
    level: 'degraded',
    sentence: expect.stringMatching(/^n2 has a fault, but/),
  });
  expect(await rig.findings()).toContain('n2 at db:2 has a slow disk');
});

test('a damaged file degrades the health, and the findings name the node and the file', async () => {
  const rig = new Rig();
  const finding = '/data/state/table-1 is missing';
  rig.fields.set(2, { scrub: { damage: [{ part: 'state', finding }] }, warnings: [`a file is damaged: ${finding}`] });
  expect((await rig.view()).health.level).toBe('degraded');
  expect(await rig.findings()).toMatch(
    /^n2 at db:2 has a damaged file.*\nn2: a file is damaged: .*table-1 is missing$/,
  );
});

test('events are merged, newest first, and outlive the node that reported them', async () => {
  const rig = new Rig();
  const move = { type: 'move', id: '1-1', group: 1, from: [1], to: [2], ageMs: 900 };
  rig.fields.set(1, { events: [move] });
  rig.fields.set(2, { events: [move, { type: 'election', id: '7', group: 2, ballot: 4, reason: 'why', ageMs: 50 }] });
  const { events, takenAtMs } = await rig.view();
  expect(events).toMatchObject([
    { type: 'election', leader: 2, ballot: 4, atMs: takenAtMs - 50 },
    { type: 'move', to: [2], atMs: takenAtMs - 900 },
  ]);
  rig.down.add(2);
  expect((await rig.view()).events).toEqual(events);
});

test.each([undefined, null, 'text', [null, 1, { type: 'move', id: '1', group: 1, ageMs: 1 }], { reads: 1 }])(
  'vitals and events of the shape %j are left out',
  async (value) => {
    const rig = new Rig();
    rig.fields.set(2, { vitals: value, events: value });
    const { nodes, events } = await rig.view();
    expect(nodes[1]?.report).toEqual({ ageMs: 0, lag: 0, recovering: false, diskState: 'ok' });
    expect(events).toEqual([]);
  },
);

test('the view of a large cluster is small, and is collected less often', async () => {
  const rig = new Rig(50, 256);
  expect(JSON.stringify(await rig.view()).length).toBeLessThan(32_000);
  await rig.view(500);
  expect(rig.asked).toHaveLength(49);
});

test('after a recent rebuild, a finding still names the node and the file', async () => {
  const rig = new Rig();
  const lastRebuild = { atMs: Date.now(), damage: [{ part: 'state', finding: 'table-1 is missing' }] };
  rig.fields.set(2, { scrub: { lastRebuild } });
  expect(await rig.findings()).toMatch(/n2 at db:2 had a damaged file.*table-1/);
});
