/** Requests beyond the ordinary limits. The release check has them at full size, through the queue libraries. */
import { transactionPartsOf } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { ClientContext } from '../../client/src/calls/context.ts';
import { Reader } from '../src/execution/transaction/reader.ts';
import { LargeRequests } from '../src/execution/transaction/large-requests.ts';
import { Store } from '../src/execution/transaction/store.ts';
import { OutageWait } from '../src/session/outage-wait.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 3 });
const [gateway, other] = [await serveRedis(cluster), await serveRedis(cluster, { redisResultBytesMax: 4 * 2 ** 20 })];
const redis = await gateway.open();

afterAll(async () => {
  await Promise.all([gateway[Symbol.asyncDispose](), other[Symbol.asyncDispose]()]);
  await cluster.close();
});

const KEYS = 17_000;
const SET_ALL = "for i = 1, ARGV[2] do redis.call('set', ARGV[1] .. i, i) end";
const times = (count, make) => Array.from({ length: count }, (_, at) => make(at));
const count = (prefix) => cluster.client.count({ prefix });

it.each(['a', '{b}'])('writes and deletes many keys with the prefix %s atomically', async (name) => {
  const keys = times(KEYS, (at) => name + at);
  const counts = new Set();
  let isDone = false;
  const counting = (async () => {
    while (!isDone)
      counts.add(
        (
          await cluster.client.getMany([keys[0], keys[8000], keys.at(-1)], { snapshot: true, timeoutMs: 60_000 })
        ).filter(Boolean).length,
      );
  })();
  const replies = await redis.pipeline([['multi'], ...keys.map((key) => ['incr', key]), ['exec']]);
  expect(replies.at(-1)).toBe(`*${KEYS}\r\n${':1\r\n'.repeat(KEYS)}`);
  expect(await redis.call('del', ...keys, keys[0], 'absent')).toBe(`:${KEYS}\r\n`);
  isDone = true;
  await counting;
  expect([...counts].filter((each) => each % 3 !== 0)).toEqual([]);
  expect(await count(name)).toBe(0);
});

it('shows a mirror all keys of a large MSET in one change', async () => {
  await using mirror = await cluster.client.mirror('{w}');
  const size = new Promise((resolve) => mirror.onChange(() => resolve(mirror.size)));
  expect(await redis.call('mset', ...times(KEYS, (at) => [`{w}${at}`, 'v'.repeat(940)]).flat())).toBe('+OK\r\n');
  expect(await size).toBe(KEYS);
});

const multi = (commands) => [['multi'], ...commands, ['exec']];

it.each([
  ['16,000 writes', '{u}', 16_000, (keys) => [['mset', ...keys.flatMap((key) => [key, 1])]]],
  ['more than 16,000 commands', '{v}', 900, (keys) => multi(times(KEYS, (at) => ['incr', keys[at % 900]]))],
  [
    'more than 16,000 keys',
    '{x}',
    9000,
    (keys) =>
      multi(
        keys.flatMap((key) => [
          ['get', `${key}r`],
          ['set', key, 1],
        ]),
      ),
  ],
  ['a DEL of long keys', '{y}'.padEnd(1020), 1000, (keys) => [['del', ...keys]]],
])('gives one revision to %s, as the watches of 0.4 need', async (_, prefix, length, commandsOf) => {
  const keys = times(length, (at) => prefix + at);
  const ends = [keys[0], keys.at(-1)];
  for (const key of ends) await cluster.client.put(key, '0');
  await using first = cluster.client.watch({ key: ends[0] });
  await using last = cluster.client.watch({ key: ends[1] });
  await Promise.all([first.ready, last.ready]);
  await redis.pipeline(commandsOf(keys));
  const revisionOf = async (watch) => {
    for await (const event of watch) if ('revision' in event) return event.revision;
  };
  expect(await revisionOf(last)).toBe(await revisionOf(first));
});

it('does not retry a commit as one log entry after the cluster refused it as too large', async () => {
  const undivided = vi.spyOn(Store.prototype, 'commit');
  vi.spyOn(Store.prototype, 'commitLarge').mockResolvedValueOnce(['z0']);
  onTestFinished(() => vi.restoreAllMocks());
  undivided.mockRejectedValueOnce(new KvorumError('too-large', 'the transaction looks at too many bytes'));
  expect(await redis.call('mset', ...times(2100, (at) => [`z${at}`, 'v'.repeat(1000)]).flat())).toBe('+OK\r\n');
  expect([undivided.mock.calls.length, await count('z')]).toEqual([1, 2100]);
});

it('commits concurrent MSETs whose combined size exceeds the buffer limit', async () => {
  await using small = await serveRedis(cluster, { redisBufferedBytesMax: 12 * 2 ** 20 });
  const set = async (at) =>
    (await small.open()).call('mset', ...times(6, (n) => [`c${at}${n}`, 'v'.repeat(1e6)]).flat());
  expect(await Promise.all(times(3, set))).toEqual(times(3, () => '+OK\r\n'));
  expect(await count('c')).toBe(18);
});

it('commits a long script while another node keeps writing its key', async () => {
  const commit = vi.spyOn(Store.prototype, 'commitLarge');
  onTestFinished(() => commit.mockRestore());
  const writer = await other.open();
  let [added, isDone] = [0, false];
  const writing = (async () => {
    while (!isDone) if ((await writer.call('incr', 'hot')).startsWith(':')) added += 1;
  })();
  expect(await redis.call('eval', `${SET_ALL} redis.call('incr', KEYS[1]) return 1`, 1, 'hot', 'd', KEYS)).toBe(
    ':1\r\n',
  );
  isDone = true;
  await writing;
  expect([(await cluster.client.get('hot'))?.text, await count('d')]).toEqual([`${added + 1}`, KEYS]);
  expect(commit).toHaveBeenCalled();
});

it.each([
  [KEYS, 'commitLarge'],
  [6000, 'commit'],
])('commits a MULTI while another node keeps writing any of its %i keys', async (keys, method) => {
  const writer = await other.open();
  const commit = vi.spyOn(Store.prototype, method);
  onTestFinished(() => commit.mockRestore());
  let isDone = false;
  const writing = (async () => {
    for (let at = 0; !isDone; at += 7919) await writer.call('incr', `any${at % keys}`);
  })();
  const replies = await redis.pipeline([['multi'], ...times(KEYS, (at) => ['incr', `any${at % keys}`]), ['exec']]);
  isDone = true;
  await writing;
  expect(replies.at(-1)).toMatch(`*${KEYS}\r\n`);
  expect(commit.mock.calls.length).toBeLessThan(6);
});

it('runs a DEL as a large request if its values exceed what one log entry may read', async () => {
  const commit = vi.spyOn(LargeRequests.prototype, 'run');
  onTestFinished(() => commit.mockRestore());
  const keys = times(1001, (at) => `{heavy}${at}`);
  for (const key of keys.slice(0, 34)) await cluster.client.put(key, new Uint8Array(1e6));
  expect(await redis.call('del', ...keys)).toBe(':34\r\n');
  expect(commit).toHaveResolvedWith(34);
});

it('refuses a request beyond the limits of its budget, and writes nothing', async () => {
  const small = await other.open();
  expect(await small.call('eval', SET_ALL, 0, 'e', 1e9)).toContain('more than 32000 keys');
  expect(await small.call('mset', ...times(10, (n) => [`e${n}`, 'v'.repeat(1e6)]).flat())).toContain(
    'exceeds 9437184 bytes',
  );
  expect(await small.call('mset', ...times(700, (n) => [`e${n}`, 'v'.repeat(10_000)]).flat())).toContain(
    'exceeds 6291456 bytes',
  );
  expect(await count('e')).toBe(0);
});

it('refuses a request that names too many keys before it reads one', async () => {
  const load = vi.spyOn(Reader.prototype, 'load');
  onTestFinished(() => load.mockRestore());
  const small = await other.open();
  expect(await small.call('mget', ...times(32_001, (at) => `f${at}`))).toContain('more than 32000 keys');
  expect(load).not.toHaveBeenCalled();
});

it('commits a script whose 1,500 writes exceed the limits of an ordinary request', async () => {
  const script = "for _, key in ipairs(KEYS) do redis.call('set', key, string.rep('v', 3000)) end return 1";
  const small = await other.open();
  expect(await small.call('eval', script, 1500, ...times(1500, (at) => `g${at}`))).toBe(':1\r\n');
  expect(await count('g')).toBe(1500);
});

it("lets commands wait for reserved keys for longer than the client's timeout", async () => {
  const retry = vi.spyOn(OutageWait.prototype, 'retry');
  const parts = transactionPartsOf(cluster.client);
  const reservation = parts.newReservation();
  reservation.want(
    [],
    times(3, (at) => Buffer.from(`held:${at}`)),
  );
  await parts.reserve(reservation, 10_000, () => undefined);
  reservation.prolong();
  const prolonging = setInterval(() => reservation.prolong(), 200);
  const timeout = vi.spyOn(ClientContext.prototype, 'timeoutOf').mockReturnValue(300);
  onTestFinished(() => {
    clearInterval(prolonging);
    vi.restoreAllMocks();
  });
  const commands = ['incr held:0', 'rpush held:1 a', 'msetnx held:2 1 x 1 y 1 z 1'];
  // If this process is paused for long, the reservation lapses, and a command needs no retry.
  let answered = 0;
  const replies = commands.map(async (command) =>
    (await gateway.open()).call(...command.split(' ')).finally(() => (answered += 1)),
  );
  await expect.poll(() => retry.mock.calls.length + answered).toBeGreaterThanOrEqual(commands.length);
  timeout.mockRestore();
  reservation.release();
  expect(await Promise.all(replies)).toEqual(commands.map(() => ':1\r\n'));
});

it('passes 36 MB of arguments to a script', async () => {
  const values = times(36, (at) => `${at}`.padEnd(1e6));
  const script = 'return {#KEYS, KEYS[2], #ARGV, tonumber(ARGV[1]), tonumber(ARGV[36])}';
  expect(await redis.call('eval', script, 2, 'h', 'i', ...values)).toBe('*5\r\n:2\r\n$1\r\ni\r\n:36\r\n:0\r\n:35\r\n');
});

it('reads only what a large script still needs after a conflict', async () => {
  await redis.call('set', 'guard', 1);
  const load = vi.spyOn(Reader.prototype, 'load');
  const commit = vi.spyOn(Store.prototype, 'commit').mockImplementationOnce(async () => {
    await cluster.client.delete('guard');
    load.mockClear();
    return ['guard'];
  });
  onTestFinished(() => [load, commit].forEach((spy) => spy.mockRestore()));
  const script = "return redis.call('get', 'guard') and redis.call('incr', 'guarded')";
  expect(await redis.call('eval', script, 0, ...times(3, () => 'v'.repeat(1e6)))).toBe('$-1\r\n');
  expect(load.mock.calls.flat(2)).not.toContain('guarded');
});

it('announces a large request while it arrives and while it runs, and a long commit', async () => {
  await using node = await serveRedis(cluster);
  const sender = await node.open();
  const announces = async (...commands) => {
    node.announcements.count = 0;
    await sender.pipeline(commands);
    return node.announcements.count > 0;
  };
  expect(await announces(['eval', SET_ALL, '0', 'few', '100'])).toBe(false);
  expect(await announces(['eval', SET_ALL, '0', 'one-entry', '4100'])).toBe(true);
  expect(await announces(['del', ...times(4100, (at) => `one-entry${at + 1}`)])).toBe(true);
  expect(await announces(['multi'], ...times(8, () => ['set', 'k', 'v'.repeat(500_000)]))).toBe(true);
  expect(await announces(['get', 'k'], ['discard'])).toBe(false);
  expect(await announces(['eval', `for i = 1, ${KEYS} do redis.call('get', 'none' .. i) end`, '0'])).toBe(true);
});
