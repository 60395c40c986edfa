/** A gateway reads the partitions that its node leads by a function call, and lets no reply rest on a stale read. */
import { afterEach, expect, it, vi } from 'vitest';
import { Residents } from '../src/execution/transaction/residents.ts';
import { ScriptLock } from '../src/execution/transaction/script-lock.ts';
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
