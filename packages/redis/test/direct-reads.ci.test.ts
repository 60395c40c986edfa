/** A gateway reads the partitions that its node leads by a function call, and lets no reply rest on a stale read. */
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, expect, it, vi } from 'vitest';
import { RepeatedQueries } from '../src/execution/transaction/repeated-queries.ts';
import { Reader } from '../src/execution/transaction/reader.ts';
import { Residents } from '../src/execution/transaction/residents.ts';
import { ScriptLock } from '../src/execution/transaction/script-lock.ts';
import { checkResultBytes } from '../src/resp/encode-reply.ts';
import { startSingleLeader } from './support/single-leader.ts';

const COUNT = "local n for _, key in ipairs(KEYS) do n = redis.call('incr', key) end return n";

afterEach(() => void vi.restoreAllMocks());

async function start() {
  // Resident values would hide the reads.
  vi.spyOn(Residents.prototype, 'get').mockReturnValue(undefined);
  const started = startSingleLeader(4);
  const { cluster, time, leader, keys } = started;
  const redis = cluster.redisAt(leader);
  const count = (at = redis) => at.eval(COUNT, keys.length, ...keys);
  await time.until(count());
  await time.pass(100);
  /** Returns the reply, and the number of requests that the gateways have sent for it. */
  async function ask(command: () => Promise<unknown>) {
    let reply: unknown;
    const { requests } = await cluster.countDuring(async () => (reply = await time.until(command())));
    return { reply, requests };
  }
  return { ...started, redis, count, ask };
}

it('sends only the commit of a write, and no request for an outcome that writes nothing', async () => {
  const { redis, keys, count, ask, time } = await start();
  expect(await ask(count)).toEqual({ reply: 2, requests: 1 });
  // The intents of that commit are still open.
  expect(await ask(count)).toEqual({ reply: 3, requests: 1 });
  expect(await ask(() => redis.mget(...keys, 'absent'))).toEqual({ reply: ['3', '3', '3', '3', null], requests: 0 });
  await time.until(redis.hset('hash', 'field', 0));
  expect(await ask(() => redis.hset('hash', 'field', 1))).toEqual({ reply: 0, requests: 1 });
  expect(await ask(() => redis.hget('hash', 'field'))).toEqual({ reply: '1', requests: 0 });

  const fields = Array.from({ length: 1000 }, (_, place) => [`field-${place}`, place]);
  await time.until(redis.hset('paged', ...fields.flat()));
  expect(await ask(() => redis.hget('paged', 'field-7'))).toEqual({ reply: '7', requests: 0 });
});

it('keeps resident values only where a read is not direct', async () => {
  const { cluster, leader, count, time } = await start();
  const keep = vi.spyOn(Residents.prototype, 'keep');
  await time.until(count());
  expect(keep).not.toHaveBeenCalled();
  await time.until(count(cluster.redisAt((leader + 1) % 3)));
  expect(keep).toHaveBeenCalledOnce();
});

it('takes the ordinary path for a TTL, and while the disk reads slowly', async () => {
  const { run, redis, leader, ask, time } = await start();
  await time.until(redis.hset('hash', 'field', 1));
  expect(await ask(() => redis.pttl('hash'))).toEqual({ reply: -1, requests: 1 });
  run.nemesis.slowReads([leader], { loadUs: [1000, 2000], cachedRecordsMax: 0, heldRecordsMax: 100 });
  expect(await ask(() => redis.hget('hash', 'field'))).toEqual({ reply: '1', requests: 1 });
});

it('answers nothing from the state of a deposed leader, and takes no script lock because of it', async () => {
  const { run, cluster, redis, leader, keys, count, time } = await start();
  const lock = vi.spyOn(ScriptLock.prototype, 'want');
  const [reader, other] = [cluster.redisAt(leader), cluster.redisAt((leader + 1) % 3)];
  await time.until(reader.ping());
  run.nemesis.isolate(leader);
  run.world.pause(leader);
  expect(await time.until(count(other))).toBe(2);
  const pending = Promise.all([reader.mget(...keys), count(redis)]);
  run.world.resume(leader);
  await time.pass(50);
  run.nemesis.heal();
  const [values, counted] = await time.until(pending);
  expect([Array(4).fill('2'), Array(4).fill('3')]).toContainEqual(values);
  expect(counted).toBe(3);
  expect(lock).not.toHaveBeenCalled();
});

it('does not refuse a request for the size of what a deposed leader has read', async () => {
  const { run, cluster, redis, leader, keys, count, time } = await start();
  run.nemesis.isolate(leader);
  run.world.pause(leader);
  await time.until(count(cluster.redisAt((leader + 1) % 3)));
  const { load } = Reader.prototype;
  vi.spyOn(Reader.prototype, 'load').mockImplementation(async function (...needs) {
    await load.apply(this, needs);
    // As if the old values exceeded the budget for reads.
    if (this.values.get(keys[0])?.value === '1') checkResultBytes(Infinity);
  });
  const pending = redis.mget(...keys);
  run.world.resume(leader);
  await time.pass(50);
  run.nemesis.heal();
  expect(await time.until(pending)).toEqual(Array(4).fill('2'));
});

it('gives a write a higher version than everything that its caller has read directly', async () => {
  const { cluster, redis, leader, keys, time } = await start();
  const [busy, quiet] = keys;
  const native = cluster.clientAt(leader);
  await time.until(Promise.all(Array.from({ length: 100 }, () => native.put(busy, 'text'))));
  await time.until(redis.strlen(busy));
  await time.until(redis.set(quiet, 'later'));
  const [read, written] = await time.until(native.getMany([busy, quiet]));
  expect(written.version).toBeGreaterThan(read.version);
});

it('reads a key that keeps changing in at most two attempts', async () => {
  const { cluster, redis, leader, time } = await start();
  const native = cluster.clientAt(leader);
  let isReading = true;
  const keepWriting = async () => {
    while (isReading) await native.put('hot', 'text');
  };
  const writers = Array.from({ length: 8 }, (_, place) => delay(place).then(keepWriting));
  await time.pass(20);
  // Each attempt asks for guesses once.
  const run = vi.spyOn(RepeatedQueries.prototype, 'takeGuesses');
  const attempts = [];
  for (let reads = 0; reads < 50; reads += 1) {
    run.mockClear();
    expect(await time.until(redis.eval("return redis.call('strlen', KEYS[1])", 1, 'hot'))).toBe(4);
    attempts.push(run.mock.calls.length);
  }
  isReading = false;
  await time.until(Promise.all(writers));
  expect(Math.max(...attempts)).toBe(2);
});
