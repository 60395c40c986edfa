/** The fields and sections of INFO. */
import os from 'node:os';
import { transactionPartsOf } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Totals } from '../src/totals.ts';
import { KeyCounts } from '../src/services/key-counts.ts';
import { OwnCluster } from '../src/services/cluster/own-cluster.ts';
import { Revisions } from '../src/services/cluster/revisions.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
const gateway = await serveRedis(cluster);
const redis = await gateway.open();
afterAll(() => gateway[Symbol.asyncDispose]().finally(() => cluster.close()));
afterEach(() => vi.restoreAllMocks());

const ALL = 'Server Clients Memory Persistence Stats Replication CPU Cluster Keyspace';

async function fieldsOf(section: string): Promise<Record<string, string>> {
  const text = await redis.call('info', section);
  return Object.fromEntries(Array.from(text.matchAll(/^(\w+):(.*)/gm), (match) => match.slice(1)));
}

it.each([
  [[], ALL],
  [['default'], ALL],
  [['memory', 'ALL'], ALL],
  [['everything'], ALL],
  [['STATS', 'unknown', 'server', 'stats'], 'Server Stats'],
  [['unknown'], ''],
])('INFO with the arguments %j has the sections "%s"', async (names, titles) => {
  const text = await redis.call('info', ...names);
  expect((text.match(/(?<=^# )\w+/gm) ?? []).join(' ')).toBe(titles);
});

it('the totals include a closed connection and its commands', async () => {
  const before = await fieldsOf('stats');
  using other = await gateway.open();
  await other.pipeline([['multi'], ['set', 'a', 1], ['exec'], ['quit']]);
  await other.closed;
  expect(await fieldsOf('stats')).toMatchObject({
    total_connections_received: `${Number(before.total_connections_received) + 1}`,
    total_commands_processed: `${Number(before.total_commands_processed) + 5}`,
  });
});

it('counts the bytes in each direction, and the errors', async () => {
  const report = await redis.call('info', 'stats');
  const error = await redis.call('get');
  const after = await fieldsOf('stats');
  const growthOf = (name: string) => Number(after[name]) - Number(new RegExp(`${name}:(\\d+)`).exec(report)![1]);
  expect(['total_net_input_bytes', 'total_net_output_bytes', 'total_error_replies'].map(growthOf)).toEqual([
    '*1\r\n$3\r\nget\r\n*2\r\n$4\r\ninfo\r\n$5\r\nstats\r\n'.length,
    report.length + error.length,
    1,
  ]);
});

it('a rate covers the time between the last two samples', () => {
  const totals = Object.assign(new Totals(0), { commands: 500, inputBytes: 500 });
  totals.sample(1000);
  Object.assign(totals, { commands: 520, outputBytes: 600 }).sample(3000);
  expect(totals.perSecond).toEqual({ commands: 10, inputBytes: 0, outputBytes: 300 });
});

it('counts the channels and patterns that have a subscriber', async () => {
  using subscriber = await gateway.open();
  await subscriber.pipeline([
    ['subscribe', 'a'],
    ['subscribe', 'b'],
    ['psubscribe', 'c*'],
  ]);
  expect(await fieldsOf('stats')).toMatchObject({
    pubsub_channels: '2',
    pubsub_patterns: '1',
    pubsubshard_channels: '0',
  });
});

it('gives the CPU time in seconds', async () => {
  vi.spyOn(process, 'cpuUsage').mockReturnValue({ system: 1500, user: 2_000_000 });
  expect(await fieldsOf('cpu')).toEqual({ used_cpu_sys: '0.001500', used_cpu_user: '2.000000' });
});

it('a blocked client counts once, until it is served or leaves', async () => {
  const blocked = () => expect.poll(async () => (await fieldsOf('clients')).blocked_clients, { timeout: WAIT_MS_MAX });
  using popper = await gateway.open();
  using reader = await gateway.open();
  void popper.call('blpop', 'high', 'normal', 'low', 0);
  void reader.call('xread', 'block', 0, 'streams', 'events', '$');
  await blocked().toBe('2');
  await redis.call('rpush', 'low', 'job');
  await blocked().toBe('1');
  reader.socket.destroy();
  await blocked().toBe('0');
});

it("used_memory_peak stays high when the process's memory use drops", async () => {
  const earlierBytes = process.memoryUsage.rss();
  vi.spyOn(process.memoryUsage, 'rss').mockReturnValue(1_572_864);
  const fields = await fieldsOf('memory');
  expect(fields).toMatchObject({
    used_memory: '1572864',
    used_memory_human: '1.50M',
    total_system_memory: `${os.totalmem()}`,
    maxmemory_human: '0B',
  });
  expect(Number(fields.used_memory_peak)).toBeGreaterThan(earlierBytes / 2);
});

it("the server section has the connection's port, the system and whole days of uptime", async () => {
  vi.spyOn(process, 'uptime').mockReturnValue(250_000.5);
  expect(await fieldsOf('server')).toMatchObject({
    tcp_port: /laddr=\S+:(\d+)/.exec(await redis.call('client', 'info'))![1],
    os: expect.stringContaining(os.release()),
    uptime_in_seconds: '250000',
    uptime_in_days: '2',
  });
});

it('the server section identifies the process', async () => {
  const { run_id } = await fieldsOf('server');
  expect(run_id).toMatch(/^[\da-f]{40}$/);
  expect(await fieldsOf('server')).toMatchObject({
    run_id,
    arch_bits: '64',
    process_id: `${process.pid}`,
    config_file: '',
  });
});

/** Returns the gateway's key counts, which INFO reads. */
async function keyCounts(): Promise<KeyCounts> {
  const read = vi.spyOn(KeyCounts.prototype, 'read');
  await redis.call('info', 'keyspace');
  return read.mock.contexts[0] as KeyCounts;
}

/** Polls a database's line, without the pause between counts. */
function pollLine(counts: KeyCounts, name: string) {
  const line = async () => {
    await counts.refresh(Number.MAX_VALUE, WAIT_MS_MAX);
    return (await fieldsOf('keyspace'))[name];
  };
  return expect.poll(line, { timeout: WAIT_MS_MAX });
}

it('`expires` counts each key with a TTL once across pages, and `avg_ttl` falls without a new count', async () => {
  using writer = await gateway.open();
  // A page ends once it has read 1 MiB.
  const value = 'x'.repeat(360_000);
  const sets = [0, 1, 2, 3].map((at) => ['set', at, value, 'ex', at % 2 === 0 ? 4000 : 8000]);
  await writer.pipeline([['select', 3], ...sets, ['set', 'lasting', 1]]);
  const counts = await keyCounts();
  await pollLine(counts, 'db3').toMatch(/^keys=5,expires=4,avg_ttl=(59|60)\d{5}$/);
  expect(counts.ttlsOf(3, 0).meanMs - counts.ttlsOf(3, 60_000).meanMs).toBe(60_000);
  await writer.call('persist', 0);
  await pollLine(counts, 'db3').toContain('keys=5,expires=3,');
});

it('shares one count among callers, and reports no outdated counts while a count is slow', async () => {
  const { client } = cluster;
  const own = new OwnCluster({ layout: () => client.layout, connect: () => client });
  const revisions = new Revisions(own);
  const counts = new KeyCounts(own, revisions);
  let release = (): void => undefined;
  const slow = vi.spyOn(revisions, 'refresh').mockImplementation(() => new Promise((resolve) => (release = resolve)));
  const isRecentAfter = (ms: number) => counts.refresh(performance.now() + ms, 0);
  expect([await isRecentAfter(0), await isRecentAfter(0)]).toEqual([false, false]);
  const patient = counts.refresh(performance.now(), WAIT_MS_MAX);
  release();
  expect([await patient, await isRecentAfter(0)]).toEqual([true, true]);
  expect(slow).toHaveBeenCalledTimes(1);
  expect([await isRecentAfter(30_000), await isRecentAfter(60_000)]).toEqual([true, false]);
  expect(slow).toHaveBeenCalledTimes(2);
});

it('keeps the counts current after a late count, until no INFO has come for two hours', async () => {
  const { client } = cluster;
  const own = new OwnCluster({ layout: () => client.layout, connect: () => client });
  const revisions = new Revisions(own);
  const counts = new KeyCounts(own, revisions);
  const begun = vi.spyOn(revisions, 'refresh');
  const at = (minutes: number) => performance.now() + minutes * 60_000;
  const countsAt = async (minutes: number) => {
    begun.mockClear();
    await counts.tick(at(minutes));
    return begun.mock.calls.length > 0;
  };
  counts.recordCall(at(0), true);
  expect(await countsAt(0)).toBe(false);
  counts.recordCall(at(0), false);
  expect([await countsAt(0), await countsAt(0), await countsAt(119)]).toEqual([true, false, true]);
  counts.recordCall(at(119), true);
  expect([await countsAt(238), await countsAt(240)]).toEqual([true, false]);
});

it("a late count is recorded for a program's INFO, but not for the ready check of ioredis", async () => {
  vi.spyOn(KeyCounts.prototype, 'refresh').mockResolvedValue(false);
  const recorded = vi.spyOn(KeyCounts.prototype, 'recordCall').mockReturnValue();
  using other = await gateway.open();
  await other.call('client', 'setinfo', 'lib-name', 'ioredis');
  await other.call('info');
  expect(recorded).not.toHaveBeenCalled();
  expect(await other.call('info')).not.toContain('# Keyspace');
  expect(recorded).toHaveBeenCalledExactlyOnceWith(expect.any(Number), false);
});

it('the first INFO of ioredis has the key counts, because it may be a call of the program', async () => {
  using other = await gateway.open();
  await other.call('client', 'setinfo', 'lib-name', 'ioredis');
  await redis.call('info', 'keyspace');
  expect(await other.call('info')).toContain('# Keyspace');
});

it("a first count trusts no revision of the node's own replicas, and is reported only once it is complete", async () => {
  const fresh = await startTestCluster({ nodes: 1, partitions: 4 });
  onTestFinished(() => fresh.close());
  const client = await fresh.connect();
  await Promise.all([...'abcdefgh'].map((key) => client.put(key, 'value')));
  const own = new OwnCluster({ layout: () => client.layout, revisionOf: () => 0, connect: () => client });
  const counts = new KeyCounts(own, new Revisions(own));
  const parts = Object.getPrototypeOf(transactionPartsOf(client));
  vi.spyOn(parts, 'countWithTtlsIn').mockImplementationOnce(() => {
    throw new KvorumError('unavailable', 'the partition has no quorum');
  });
  expect(await counts.refresh(performance.now(), WAIT_MS_MAX)).toBe(false);
  expect(await counts.refresh(performance.now() + 5000, WAIT_MS_MAX)).toBe(true);
  expect(counts.read()[0]).toBe(8);
});
