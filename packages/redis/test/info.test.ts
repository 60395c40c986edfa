/** The fields and sections of INFO. */
import os from 'node:os';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';

const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
const gateway = await serveRedis(cluster);
const redis = await gateway.open();
afterAll(() => gateway[Symbol.asyncDispose]().finally(() => cluster.close()));
afterEach(() => vi.restoreAllMocks());

const ALL = 'Server Clients Memory Persistence Stats Replication Cluster Keyspace';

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
  expect(await fieldsOf('stats')).toEqual({
    total_connections_received: `${Number(before.total_connections_received) + 1}`,
    total_commands_processed: `${Number(before.total_commands_processed) + 5}`,
  });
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
