/**
 * Real clients that fail over between real servers, with settings like those of docs/guide/redis-failover.md. The
 * programs take PORTS, and on a secured cluster CA_FILE and TOKEN. They print `added N` and `ran N` for each job.
 *
 * The file runs alone because each program has a session of its own, and Linux shares the processors out by session.
 * Beside other tests, the servers would starve while the programs start, and the primary would move without a fault.
 */
import { Redis } from 'ioredis';
import { createSentinel } from 'redis';
import { expect, it } from 'vitest';
import type { RedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { formRedisCluster, planRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { frame, RespClient } from '@kvorum/test-support/redis/resp-client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { behindLinks, Links } from '@kvorum/test-support/servers/links';
import { HOST, isLinux } from '@kvorum/test-support/servers/platform';
import { print } from '@kvorum/test-support/servers/print';
import { redisConfig, startProxy } from '@kvorum/test-support/servers/proxies';
import { isEnabled, PYTHON } from '../process/support/installed-clients.ts';
import { startApp } from '../process/support/queue-app.ts';

const APPS = {
  BullMQ: [[process.execPath, 'node-jobs.js', 'bullmq']],
  'node-redis': [[process.execPath, 'node-jobs.js', 'node-redis']],
  'redis-py': [[PYTHON, 'redis_jobs.py']],
  Sidekiq: [
    ['sidekiq', '-r', './sidekiq_jobs.rb'],
    ['ruby', './sidekiq_jobs.rb'],
  ],
};
const hasLibraries = isLinux && isEnabled(PYTHON, '-c', 'import redis') && isEnabled('sidekiq', '--version');

/** The place of the node that all nodes name. */
function primaryOf({ cluster, ports }: RedisCluster): Promise<number> {
  return until('one primary', WAIT_MS_MAX, async () => {
    const named = (await cluster.statuses()).map(({ redisPrimary }) => redisPrimary);
    return ports.find((port) => named.every((address) => address === `${HOST}:${port}`)) ?? false;
  }).then((port) => ports.indexOf(port));
}

/** Returns a function that waits until every application runs new jobs. */
function startApps({ cluster, ports }: RedisCluster, variablesOf = (_name: string) => ({})) {
  const apps = Object.entries(APPS).map(([name, commands]) =>
    startApp(cluster.bench, name, 'sentinel', commands, { PORTS: ports.join(), ...variablesOf(name) }),
  );
  return async (event: string) => {
    const startMs = performance.now();
    const times = apps.map(async (app) => {
      await app.runsNewJobs();
      return `${app.name} ${Math.round(performance.now() - startMs)} ms`;
    });
    print(`ten jobs after ${event}: ${(await Promise.all(times)).join(', ')}`);
  };
}

async function formBehindLinks(flags: string[]) {
  const servers = await planRedisCluster(testBench(), 3, { partitions: 2, flags: [...behindLinks, ...flags] });
  const links = await Links.between(servers.cluster);
  [0, 1, 2].forEach(servers.start);
  await servers.cluster.healthy();
  return { ...servers, links };
}

it.runIf(hasLibraries)('libraries with TLS and tokens fail over from a paused, killed or stopped node', async () => {
  const servers = await formRedisCluster(testBench(), 3, {
    partitions: 2,
    mode: 'secured',
    flags: ['--redis-failover'],
  });
  const { cluster } = servers;
  const { tokens } = await cluster.connectWith(cluster.security.adminToken);
  const limited = await tokens.create({ name: 'app', role: 'writer', prefixes: ['app:'] });
  // Sidekiq's keys have no common prefix.
  const whole = await tokens.create({ name: 'sidekiq', role: 'writer' });
  const CA_FILE = cluster.security.file('ca.crt');
  const allRunAfter = startApps(servers, (name) => ({ CA_FILE, TOKEN: (name === 'Sidekiq' ? whole : limited).token }));
  await allRunAfter('the start');

  const { pid } = cluster.server(await primaryOf(servers));
  process.kill(pid, 'SIGSTOP');
  await allRunAfter('SIGSTOP').finally(() => process.kill(pid, 'SIGCONT'));
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    await cluster.healthy();
    const place = await primaryOf(servers);
    await cluster.server(place).end(signal);
    await allRunAfter(signal);
    servers.start(place);
    expect(await primaryOf(servers)).not.toBe(place);
  }
});

it.runIf(hasLibraries)('a node with --redis-failover has no Redis connections while it is cut off', async () => {
  const servers = await formBehindLinks(['--redis-failover', '--redis-advertise', HOST]);
  const allRunAfter = startApps(servers);
  await allRunAfter('the start');
  const place = await primaryOf(servers);
  const open = () => RespClient.open(servers.ports[place]);
  using subscriber = await open();
  using blocked = await open();
  await subscriber.call('subscribe', 'news');
  const popped = blocked.call('blpop', 'empty', 0);

  servers.links.isolate(place);
  expect([await popped, await subscriber.next()]).toEqual(['closed', 'closed']);
  await expect(open()).rejects.toThrow('ECONNREFUSED');
  await allRunAfter('the port closed');

  servers.links.heal();
  using redis = await until('open port', WAIT_MS_MAX, open);
  expect(await redis.call('set', 'key', 'value')).toBe('+OK\r\n');
  expect(await primaryOf(servers)).not.toBe(place);
});

it('node-redis and ioredis read from replicas, also after one is paused or killed, or becomes the primary', async () => {
  const servers = await formRedisCluster(testBench(), 3, { partitions: 'default' });
  const { cluster, ports } = servers;
  const sentinels = ports.map((port) => ({ host: HOST, port }));
  const pooled = createSentinel({
    name: 'kvorum',
    sentinelRootNodes: sentinels,
    replicaPoolSize: 1,
    sentinelClientOptions: { pingInterval: 1000, socket: { connectTimeout: 2000, socketTimeout: 3000 } },
  }).on('error', () => undefined);
  cluster.bench.atEnd(() => pooled.destroy());
  await pooled.connect();
  await pooled.set('key', 'value');
  const others = (['slave', 'slave-master'] as const).map((role) => {
    const redis = new Redis({ name: 'kvorum', sentinels, role, sentinelCommandTimeout: 1000, socketTimeout: 3000 });
    cluster.bench.atEnd(() => redis.disconnect());
    return redis.on('error', () => undefined);
  });
  // node-redis takes turns among its replicas.
  const read = () => Promise.all([pooled, pooled, ...others].map((redis) => redis.get('key')));
  const allRead = () => expect.poll(read, { timeout: WAIT_MS_MAX }).toEqual(Array(4).fill('value'));
  await allRead();

  const replica = cluster.server(((await primaryOf(servers)) + 1) % 3);
  process.kill(replica.pid, 'SIGSTOP');
  await allRead().finally(() => process.kill(replica.pid, 'SIGCONT'));
  for (const offset of [2, 0]) {
    await cluster.healthy();
    const place = ((await primaryOf(servers)) + offset) % 3;
    await cluster.server(place).end('SIGKILL');
    await allRead();
    servers.start(place);
    await cluster.healthy();
    await expect.poll(() => pooled.getReplicaNodes().size, { timeout: WAIT_MS_MAX }).toBe(2);
  }
});

it('a single node answers with its advertised address, for the name that it was given', async () => {
  const flags = ['--redis-advertise', 'db.example:7000', '--redis-sentinel-name', 'mymaster'];
  const { ports } = await formRedisCluster(testBench(), 1, { partitions: 1, flags });
  using redis = await RespClient.open(ports[0]);
  expect(await redis.call('sentinel', 'get-master-addr-by-name', 'mymaster')).toBe(frame(['db.example', 7000]));
  expect(await redis.call('sentinel', 'get-master-addr-by-name', 'kvorum')).toBe('*-1\r\n');
  expect(await redis.call('role')).toBe('*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n');
  await redis.call('hello', 3);
  expect(await redis.call('sentinel', 'masters')).toMatch(/^\*1\r\n%/);
});

it("a token with prefixes may subscribe to Sentinel's channels, but gets no client's message there", async () => {
  const flags = ['--redis-advertise', 'db.example'];
  const { cluster, ports } = await formRedisCluster(testBench(), 1, { partitions: 1, mode: 'secured', flags });
  const { tokens } = await cluster.connectWith(cluster.security.adminToken);
  const { token } = await tokens.create({ name: 'app', role: 'reader', prefixes: ['app:'] });
  const [admin, limited] = [cluster.security.adminToken, token].map((password) => {
    const redis = new Redis({ host: HOST, port: ports[0], password, tls: { ca: cluster.security.read('ca.crt') } });
    cluster.bench.atEnd(() => redis.disconnect());
    return redis;
  });
  const first = new Promise((resolve) => limited.once('message', resolve));
  for (const channel of ['+switch-master', 'app:news']) {
    await limited.subscribe(channel);
    await admin.publish(channel, 'text');
  }
  expect(await first).toBe('app:news');
  expect((await cluster.server(0).status()).warnings.join()).toContain('does not cover db.example');
});

it('a drained node names another primary, and is no longer listed as a Sentinel', async () => {
  const servers = await formRedisCluster(testBench(), 4, { partitions: 2 });
  const place = await primaryOf(servers);
  const other = (place + 1) % 4;
  await servers.cluster.node(other).change('drain', servers.cluster.node(place).endpoint);
  using member = await RespClient.open(servers.ports[other]);
  using removed = await RespClient.open(servers.ports[place]);
  await until('new answers', WAIT_MS_MAX, async () => {
    const named = await removed.call('sentinel', 'get-master-addr-by-name', 'kvorum');
    const listed = await member.call('sentinel', 'sentinels', 'kvorum');
    return named.includes(HOST) && !(named + listed).includes(`${servers.ports[place]}`);
  });
});

it.runIf(isEnabled('/usr/sbin/haproxy', '-v')).each(['cut off', 'secured and paused'])(
  'HAProxy moves a client off a node that is %s',
  async (fault) => {
    const isSecured = fault !== 'cut off';
    const servers = await (isSecured
      ? formRedisCluster(testBench(), 3, { partitions: 2, mode: 'secured' })
      : formBehindLinks([]));
    const { cluster, ports } = servers;
    const { security, bench } = cluster;
    const config = redisConfig(ports, cluster.ports, isSecured ? security.file('ca.crt') : undefined);
    const address = await startProxy(bench, 'haproxy', config, []);
    const login = isSecured && { tls: { ca: security.read('ca.crt') }, password: security.adminToken };
    const redis = new Redis({ ...address, ...login }).on('error', () => undefined);
    bench.atEnd(() => redis.disconnect());
    const portInUse = async () => Number(/laddr=\S+:(\d+)/.exec(await redis.client('INFO'))?.[1]);
    await redis.set('key', 'value');
    const place = ports.indexOf(await portInUse());
    if (isSecured) process.kill(cluster.server(place).pid, 'SIGSTOP');
    else servers.links.isolate(place);
    await expect.poll(portInUse, { timeout: WAIT_MS_MAX }).not.toBe(ports[place]);
    expect(await redis.getset('key', 'next')).toBe('value');
  },
);
