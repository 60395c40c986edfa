/** Which node the Redis ports name as Sentinels, and who gets their events, in virtual time. */
import { Redis } from 'ioredis';
import { expect, it } from 'vitest';
import { sampleOf, seedsUpTo } from '@kvorum/test-support/sample';
import type { World } from '../../../simulations/src/world/world.ts';
import type { ClusterShape } from './support/simulated-gateways.ts';
import { SimulatedGateways } from './support/simulated-gateways.ts';

async function start(shape: ClusterShape = {}) {
  const cluster = new SimulatedGateways({ partitions: 2, ...shape });
  const { world, time } = cluster;
  const pass = (seconds: number) => time.pass(seconds * 1000);
  const ask = (process: number, ...words: string[]) => time.until(cluster.redisAt(process).call('sentinel', ...words));
  /** The distinct answers of the processes. */
  const namedBy = async (...processes: number[]) => {
    const answers = new Set<string>();
    for (const each of processes)
      answers.add((await ask(each, 'get-master-addr-by-name', 'kvorum'))?.join(':') ?? 'nobody');
    return [...answers].join();
  };
  const listen = async (process: number, verb: 'subscribe' | 'psubscribe', ...names: string[]) => {
    const messages: string[] = [];
    const redis = cluster.redisAt(process);
    for (const event of ['message', 'pmessage'])
      redis.on(event, (...words) => messages.push(words.slice(-2).join(' ')));
    await time.until(redis[verb](...names));
    return { redis, messages };
  };
  await pass(1);
  const first = Number((await namedBy(cluster.ports[0]))[2]);
  const others = cluster.ports.filter((each) => each !== first);
  return { cluster, world, time, pass, ask, namedBy, listen, first, others };
}

const FAULTS: Record<string, (world: World, node: number, others: number[]) => unknown> = {
  'is paused': (world, node) => world.pause(node),
  'is cut off': (world, node, others) => others.forEach((other) => world.network.cut(node, other)),
  'loses one link': (world, node, others) => world.network.cut(node, others[1]),
  'loses packets': (world, node, others) => others.forEach((other) => world.network.losePackets(node, other, 0.2)),
  'has a slow disk': (world, node) => (world.disk(node).slowness = 500),
  'has a full disk': (world, node) => (world.disk(node).full = true),
  'begins to stop': (world, node) => world.node(node)!.announceStop(),
};

it.each(sampleOf(Object.keys(FAULTS), 7))('fails over once when the primary %s, and never back', async (fault) => {
  const { cluster, world, pass, namedBy, listen, first, others } = await start();
  const { messages } = await listen(others[1], 'subscribe', '+switch-master');
  FAULTS[fault](world, first, others);
  const writer = cluster.redisAt(others[0]);
  for (let second = 0; second < 15; second += 1) {
    void Promise.allSettled([writer.set('key', second)]);
    await pass(1);
  }
  expect(await namedBy(...others)).toBe(`db${others[0]}:6379`);
  world.network.healAll();
  world.resume(first);
  world.disk(first).full = false;
  world.disk(first).slowness = 1;
  await pass(10);
  expect(await namedBy(0, 1, 2)).toBe(`db${others[0]}:6379`);
  expect(messages).toEqual([`+switch-master kvorum db${first} 6379 db${others[0]} 6379`]);
});

it.each(seedsUpTo(16))(
  'a node that loses packets does not move the clients among the healthy nodes, seed %i',
  { tags: 'release' },
  async (seed) => {
    const { world, pass, listen, first, others } = await start({ seed });
    const { messages } = await listen(others[1], 'subscribe', '+switch-master');
    FAULTS['loses packets'](world, first, others);
    await pass(40);
    expect(messages).toEqual([`+switch-master kvorum db${first} 6379 db${others[0]} 6379`]);
  },
);

it.each([
  ['loses packets', 'dismisses its clients once', 1],
  ['loses one link', 'keeps its clients', 0],
])('a primary that %s %s', { tags: 'release' }, async (fault, _, count) => {
  const { cluster, world, pass, first, others } = await start();
  FAULTS[fault](world, first, others);
  await pass(30);
  expect(cluster.dismissals).toEqual(Array(count).fill(first));
});

it.each([
  ['its own load', 'keeps its role and its clients', true],
  ['its machine', 'loses its role and dismisses its clients', false],
])('a primary that stalls because of %s %s', { tags: 'release' }, async (_cause, _result, isSaturated) => {
  const { cluster, world, pass, namedBy, first, others } = await start();
  if (isSaturated) cluster.saturated.add(first);
  for (let stall = 0; stall < 10; stall += 1) {
    world.pause(first);
    await pass(0.7);
    world.resume(first);
    await pass(0.3);
  }
  cluster.saturated.clear();
  await pass(40);
  expect(await namedBy(0, 1, 2)).toBe(`db${isSaturated ? first : others[0]}:6379`);
  expect(cluster.dismissals).toEqual(isSaturated ? [] : [first]);
});

it(
  'does not fail over when the primary pauses for a second, or when another node dies',
  { tags: 'release' },
  async () => {
    const { world, pass, listen, first, others } = await start();
    const { messages } = await listen(others[0], 'subscribe', '+switch-master', '+sdown');
    world.pause(first);
    await pass(1);
    world.resume(first);
    await pass(5);
    expect(messages).toEqual([]);
    world.kill(others[1]);
    await pass(8);
    expect(messages).toEqual([`+sdown slave db${others[1]}:6379 db${others[1]} 6379 @ kvorum db${first} 6379`]);
  },
);

it(
  'lists the other serving nodes as replicas, and announces those that leave and return',
  { tags: 'release' },
  async () => {
    const { world, pass, ask, listen, first, others } = await start();
    const [staying, leaving] = others;
    const { messages } = await listen(staying, 'subscribe', '+sdown', '+slave', '+reboot');
    const replicasAt = async (process: number, subcommand = 'replicas') =>
      (await ask(process, subcommand, 'kvorum')).map((entry) => `${entry[3]} ${entry[7]}`).sort();
    const listed = (...processes: number[]) => processes.map((each) => `db${each} slave`).sort();
    for (const process of [first, staying])
      for (const subcommand of ['replicas', 'slaves'])
        expect(await replicasAt(process, subcommand)).toEqual(listed(...others));
    expect((await ask(first, 'master', 'kvorum')).join()).toContain('num-slaves,2');
    // Predis takes this item for the flags.
    expect((await ask(first, 'slaves', 'kvorum'))[0][9]).toBe('disconnected');

    world.pause(leaving);
    expect(await replicasAt(staying)).toEqual(listed(staying));
    world.resume(leaving);
    await pass(5);
    expect(await replicasAt(staying)).toEqual(listed(...others));
    world.kill(first);
    await pass(3);
    expect(await replicasAt(staying)).toEqual(listed(leaving));
    const replica = `slave db${leaving}:6379 db${leaving} 6379 @ kvorum db${first} 6379`;
    // A node that resumes can lack a quorum for a moment, and so leave once more.
    expect([...new Set(messages)]).toEqual([
      `+sdown ${replica}`,
      `+slave ${replica}`,
      `+sdown master kvorum db${first} 6379`,
    ]);
  },
);

it("states no role in a replica's reply to the ready check of ioredis, and `master` in every other", async () => {
  const { cluster, time, first, others } = await start();
  const rolesAt = async (process: number, disableClientInfo = false) => {
    const redis = new Redis({ ...cluster.connectionTo(process), enableReadyCheck: false, disableClientInfo });
    const replies = await time.until(Promise.all([redis.info(), redis.info()]));
    return replies.map((text) => /^role:(\w+)/m.exec(text)?.[1]);
  };
  expect(await rolesAt(others[0])).toEqual([undefined, 'master']);
  expect(await rolesAt(others[0], true)).toEqual(['master', 'master']);
  expect(await rolesAt(first)).toEqual(['master', 'master']);

  const unchecked = cluster.redisAt(others[0], { enableReadyCheck: false });
  await time.until(unchecked.get('key'));
  expect(await time.until(unchecked.info())).toContain('role:master');
});

it.each(sampleOf([7000, undefined], 2))(
  'lists the new port (%s) of a restarted primary, and does not fail back',
  async (port) => {
    const { cluster, world, pass, ask, namedBy, first, others } = await start();
    world.kill(first);
    expect((await ask(others[1], 'master', 'kvorum')).join()).toMatch(new RegExp(`s_down|db${others[0]}`));
    await pass(1);
    cluster.restart(first, port);
    await pass(8);
    expect(await namedBy(...(port ? cluster.ports : others))).toBe(`db${others[0]}:6379`);
    const listed = await ask(others[0], 'sentinels', 'kvorum');
    expect(listed.map((entry) => entry[5]).sort()).toEqual(port ? ['6379', '7000'] : ['6379']);
  },
);

it('reports no primary without a quorum, and publishes +sdown and then -sdown', async () => {
  const { world, pass, ask, namedBy, listen, first, others } = await start();
  const { messages } = await listen(others[0], 'psubscribe', '[-+]sdown', '+switch-master');
  for (const other of [first, others[1]]) world.network.cut(others[0], other);
  await pass(4);
  expect(await namedBy(others[0])).toBe('nobody');
  expect(await ask(others[0], 'masters')).toEqual([]);
  await expect(ask(others[0], 'master', 'kvorum')).rejects.toThrow('ask another Sentinel');
  world.network.healAll();
  await pass(8);
  expect(messages).toEqual(['+', '-'].map((sign) => `${sign}sdown master kvorum db${first} 6379`));
});

it('members and spares report the only member with a Redis port as primary, for the name kvorum only', async () => {
  const { world, ask, namedBy } = await start({ spares: 1, ports: [2, 3] });
  expect(await namedBy(2, 3)).toBe('db2:6379');
  expect(world.node(3)!.reachesCluster).toBe(true);
  expect(await ask(2, 'get-master-addr-by-name', 'other')).toBeNull();
  await expect(ask(2, 'sentinels', 'other')).rejects.toThrow("use 'kvorum'");
});

it('a spare lists itself as the replica while a member names a primary', async () => {
  const { cluster, world, time, pass, ask } = await start({ spares: 1 });
  for (const subcommand of ['replicas', 'slaves'])
    expect((await ask(3, subcommand, 'kvorum')).map(([, name]) => name)).toEqual(['db3:6379']);
  const redis = new Redis({ ...cluster.connectionTo(3), enableReadyCheck: false });
  expect(await time.until(redis.info())).not.toContain('role:');
  for (const member of [0, 1, 2]) world.kill(member);
  await pass(1);
  expect(await ask(3, 'replicas', 'kvorum')).toEqual([]);
});

it(
  'live nodes agree on a live primary while one group of a seven-node cluster has no quorum',
  { tags: 'release' },
  async () => {
    const { cluster, world, pass, namedBy } = await start({ nodes: 7, partitions: 7 });
    const dead = world
      .node(0)!
      .layout!.groups[1].members.slice(0, 2)
      .map((id) => world.processOf(id)!);
    for (const process of dead) world.kill(process);
    await pass(5);
    const live = cluster.ports.filter((process) => !dead.includes(process));
    expect(live.map((process) => `db${process}:6379`)).toContain(await namedBy(...live));
    expect(live.filter((process) => world.node(process)!.reachesCluster)).toEqual(live);
  },
);

it("keeps events and clients' messages apart on the same channel", async () => {
  const { cluster, world, time, pass, listen, first, others } = await start();
  const named = await listen(others[0], 'subscribe', '+switch-master');
  const ordinary = await listen(others[0], 'psubscribe', '*');
  const publish = (message: string) => time.until(cluster.redisAt(others[1]).publish('+switch-master', message));
  expect(await publish('hello')).toBe(2);
  await publish('kvorum a 1 b 2');
  await pass(1);
  world.kill(first);
  await pass(3);
  await time.until(named.redis.unsubscribe());
  // The count of Sentinel clients reaches the other node in a message, which races with the next command.
  await pass(0.01);
  expect(await publish('late')).toBe(1);
  await pass(1);
  const onChannel = (...texts: string[]) => texts.map((text) => `+switch-master ${text}`);
  expect(named.messages).toEqual(onChannel('hello', `kvorum db${first} 6379 db${others[0]} 6379`));
  expect(ordinary.messages).toEqual(onChannel('hello', 'kvorum a 1 b 2', 'late'));
});

it('gives every message and no event to a subscriber that also has an ordinary channel', async () => {
  const { cluster, world, time, pass, listen, first, others } = await start();
  const mixed = await listen(others[0], 'subscribe', '+switch-master', '+sdown', 'news');
  const sentinel = await listen(others[0], 'subscribe', '+sdown');
  for (const text of ['master kvorum a 1', 'kvorum is down'])
    await time.until(cluster.redisAt(others[1]).publish('+sdown', text));
  await pass(1);
  world.kill(first);
  await pass(3);
  expect(mixed.messages).toEqual(['+sdown master kvorum a 1', '+sdown kvorum is down']);
  expect(sentinel.messages).toEqual(['+sdown kvorum is down', `+sdown master kvorum db${first} 6379`]);
});

it("notifies a spare's Redis gateway when the members stop answering, and when they answer again", async () => {
  const { world, pass } = await start({ spares: 1, ports: [0] });
  const spare = world.node(3)!;
  let reachesCluster: boolean | undefined;
  spare.openRedisDirectory({ onUpdate: () => (reachesCluster = spare.reachesCluster) });
  for (const member of [0, 1, 2]) world.pause(member);
  await pass(7);
  expect(reachesCluster).toBe(false);
  for (const member of [0, 1, 2]) world.resume(member);
  await pass(3);
  expect(reachesCluster).toBe(true);
});

it('makes no request and no sync for idle Sentinel clients', { tags: 'release' }, async () => {
  const { cluster, pass, namedBy, listen } = await start();
  for (const process of cluster.ports) await listen(process, 'subscribe', '+switch-master');
  // The page collectors make their first passes meanwhile.
  await pass(130);
  expect(await cluster.countDuring(() => namedBy(0, 1, 2).then(() => pass(20)))).toEqual({ syncs: 0, requests: 0 });
});
