/** The numbered databases. */
import { mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, beforeEach, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { RespClient } from '@kvorum/test-support/redis/resp-client';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { KeyCounts } from '../src/services/key-counts.ts';
import { OwnCluster } from '../src/services/cluster/own-cluster.ts';
import { Revisions } from '../src/services/cluster/revisions.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
const { client } = cluster;
const gateway = await serveRedis(cluster);
const HIDDEN = mapKeyToBytes(hiddenKinds.named.slice(0, -1));
afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  await cluster.close();
});
beforeEach(() => Promise.all([client.deletePrefix('', { all: true }), client.deletePrefix(HIDDEN)]));

/** Pipelines the commands, and returns the last reply without its framing. */
async function last(redis: RespClient, lines: string): Promise<string> {
  const replies = await redis.pipeline(lines.split(', ').map((line) => line.split(' ')));
  return (replies.at(-1) ?? '')
    .replaceAll(/^[$*]\d+\r\n/gm, '')
    .replaceAll('\r\n', ' ')
    .trim();
}

it('isolates keys with the same name in different databases, and shows native clients only database 0', async () => {
  using redis = await gateway.open();
  await last(redis, 'set key zero, select 1, set key one, set only 1, select 15, set key fifteen');
  expect(await last(redis, 'get key')).toBe('fifteen');
  expect(await last(redis, 'select 1, keys *')).toBe('key only');
  expect([await last(redis, 'scan 0 match o*'), await last(redis, 'dbsize')]).toEqual(['0 only', ':2']);
  expect([await last(redis, 'reset, keys *'), await last(redis, 'get key')]).toEqual(['key', 'zero']);
  expect(await client.count()).toBe(1);
});

it('counts the keys of each database for INFO, and recounts only after an interval', async () => {
  using redis = await gateway.open();
  const own = new OwnCluster({ layout: () => client.layout, connect: () => client });
  const counts = new KeyCounts(own, new Revisions(own));
  expect(counts.read()).toEqual([]);
  await last(redis, `rpush paged ${'x'.repeat(5000)}, select 10, mset a 1 b 1, copy a a db 11, copy a a db 15`);
  await expect
    .poll(async () => (await client.inspect(client.layout!.nodes[0]!.address)).raw['caughtUpSinceStart'])
    .toBe(true);
  await counts.refresh(0, WAIT_MS_MAX);
  await last(redis, 'flushdb');
  await counts.refresh(1000, WAIT_MS_MAX);
  expect(counts.read().join('')).toBe('1000000000210001');
  await counts.refresh(performance.now() + 5000, WAIT_MS_MAX);
  expect(counts.read().join('')).toBe('1000000000010001');
});

it.each([
  ['select 0, flushdb', ':0 :1 :1'],
  ['select 1, flushdb', ':1 :0 :1'],
  ['select 1, flushall', ':0 :0 :0'],
])('"%s" leaves %s keys in the databases 0, 1 and 10', async (flush, sizes) => {
  using redis = await gateway.open();
  await last(redis, `set key 0, select 1, set 0key 1, select 10, set key 10, ${flush}`);
  const found = [];
  for (const database of [0, 1, 10]) found.push(await last(redis, `select ${database}, dbsize`));
  expect(found.join(' ')).toBe(sizes);
});

it.each([
  ['multi, select 1, get key, select 0, get key, exec', '+OK one +OK zero'],
  ['multi, select 1, exec, get key', 'one'],
  ['multi, select 1, discard, get key', 'zero'],
  ['watch key, set key zero, multi, select 1, exec, get key', 'zero'],
  ['watch key, select 1, set key one, multi, get key, exec', 'one'],
  ["eval redis.call('select',1)return(redis.call('get','key')) 0", 'one'],
  ["eval redis.call('select',1) 0, get key", 'zero'],
  ["multi, eval redis.call('select',1) 0, get key, exec", '$-1 zero'],
  ["select 1, eval return(redis.call('get',KEYS[1])) 1 key", 'one'],
])('"%s" replies %s', async (lines, reply) => {
  using redis = await gateway.open();
  await last(redis, 'select 1, set key one, select 0, set key zero');
  expect(await last(redis, lines)).toBe(reply);
});

it('reads a key of database 10 as release 0.4 stores it', async () => {
  using redis = await gateway.open();
  await client.put(mapKeyToBytes('\xff\0kvorum:nakey'), 'ten');
  expect(await last(redis, 'select 10, get key')).toBe('ten');
});

it('refuses commands on hidden keys in database 0, and omits those keys from KEYS and SCAN', async () => {
  using redis = await gateway.open();
  const name = `${hiddenKinds.named}1key`;
  await last(redis, 'select 1, set key one, select 0');
  for (const line of [`get ${name}`, `del ${name}`, `eval return(redis.call('get',ARGV[1])) 0 ${name}`])
    expect(await last(redis, line)).toMatch(/^-ERR the key begins with the prefix of hidden keys/);
  expect([await last(redis, `keys ${name}*`), await last(redis, `scan 0 match ${name}*`)]).toEqual(['', '0']);
});
