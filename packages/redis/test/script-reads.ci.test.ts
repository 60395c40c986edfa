/** A script reads a TTL or a number of subscribers only if it can see the answer. */
import { afterEach, expect, it, vi } from 'vitest';
import { parseQuery } from '../src/data/names.ts';
import { BatchThread } from '../src/execution/threads/batch-thread.ts';
import { Reader } from '../src/execution/transaction/reader.ts';
import { SubscriberCounts } from '../src/services/pubsub/subscriber-counts.ts';
import { startSingleLeader } from './support/single-leader.ts';

const PUBLISH = "redis.call('publish', 'news', ARGV[1])";

afterEach(() => void vi.restoreAllMocks());

function start() {
  const { cluster, time, leader } = startSingleLeader(1);
  return { cluster, time, leader, redis: cluster.redisAt(leader) };
}

it('counts the subscribers only for a script that keeps the reply of PUBLISH', async () => {
  const { cluster, time, leader, redis } = start();
  const subscriber = cluster.redisAt((leader + 1) % 3);
  const messages: string[] = [];
  subscriber.on('message', (_, message) => messages.push(message));
  await time.until(subscriber.subscribe('news'));
  const dropping = [
    `${PUBLISH} return 1`,
    "redis.pcall('publish', 'news', ARGV[1]) return 1",
    `redis.call('spublish', 'news', 'other') ${PUBLISH} return 1`,
    `local function send() return ${PUBLISH} end send() return 1`,
    `return coroutine.wrap(function() ${PUBLISH} return 1 end)()`,
  ];
  const keeping = [
    `return ${PUBLISH}`,
    `local count = ${PUBLISH} return count`,
    `local count, nothing = ${PUBLISH} return count`,
    `return ({${PUBLISH}})[1]`,
    `if ${PUBLISH} == 1 then return 1 end`,
    `local function send() return ${PUBLISH} end return send() + 0`,
    "return select(2, pcall(redis.call, 'publish', 'news', ARGV[1]))",
    `return coroutine.wrap(function() return ${PUBLISH} end)()`,
    "return coroutine.wrap(redis.call)('publish', 'news', ARGV[1])",
    `local seen local function note(count) seen = count end note(${PUBLISH}) return seen`,
  ];
  const count = vi.spyOn(SubscriberCounts.prototype, 'receiversOf');
  const sent = [];
  for (const source of [...dropping, ...keeping]) {
    // The first run is in the thread, and the second tries the event loop.
    for (const place of ['thread', 'loop']) {
      count.mockClear();
      sent.push(`${place} ${source}`);
      expect(await time.until(redis.eval(source, 0, `${place} ${source}`)), source).toBe(1);
      expect(count, source).toHaveBeenCalledTimes(keeping.includes(source) ? 1 : 0);
    }
  }
  await time.pass(100);
  expect(messages).toEqual(sent);
});

it('raises the error of a PUBLISH whose reply is dropped', async () => {
  const { time, redis } = start();
  const publishing = redis.eval("redis.call('publish', ('c'):rep(5000), 'text') return 1", 0);
  await expect(time.until(publishing)).rejects.toThrow('a channel has at most');
});

it.each([
  { ttls: 1, rounds: 1 },
  { ttls: 6, rounds: 2 },
])('reads $ttls TTLs of six keys in $rounds rounds', async ({ ttls, rounds }) => {
  const { time, redis } = start();
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  await time.until(redis.mset(keys.flatMap((key) => [key, 0])));
  const load = vi.spyOn(Reader.prototype, 'load');
  const source = `for at = 1, ${ttls} do redis.call('pttl', KEYS[at]) end redis.call('incr', KEYS[1])`;
  await time.until(redis.eval(source, keys.length, ...keys));
  const isTtl = (need: string) => parseQuery(need)?.[0] === 'ttl';
  const [reader] = load.mock.contexts as Reader[];
  expect([...reader.values.keys()].filter(isTtl)).toHaveLength(ttls);
  expect(load.mock.calls.filter(([needs]) => needs.some(isTtl))).toHaveLength(rounds);
});

it('keeps a script that keeps asking for a TTL on the event loop, and shows it each new TTL', async () => {
  const { cluster, time, redis } = start();
  const source = "redis.call('incr', KEYS[1]) if ARGV[1] then return redis.call('ttl', KEYS[1] .. ':limit') end";
  const sha = await time.until(redis.script('LOAD', source));
  const run = (...args: string[]) => time.until(redis.evalsha(sha, 1, 'count', ...args));
  await time.until(redis.set('count:limit', 1));
  for (let runs = 0; runs < 4; runs += 1) expect(await run('ask')).toBe(-1);
  const inThread = vi.spyOn(BatchThread.prototype, 'run');
  for (const seconds of [100, 5000, 20]) {
    await time.until(redis.expire('count:limit', seconds));
    expect(await run('ask')).toBe(seconds);
  }
  await time.until(redis.del('count:limit'));
  expect(await run('ask')).toBe(-2);
  expect(inThread).not.toHaveBeenCalled();

  await time.until(redis.set('count:limit', 1));
  for (let runs = 0; runs < 4; runs += 1) await run('ask');
  await run();
  expect((await cluster.countDuring(() => run())).requests).toBe(1);
});
