/** For each Node.js library, a program that uses it for what it is for. */
import KeyvRedis from '@keyv/redis';
import { RedisStore } from 'connect-redis';
import Keyv from 'keyv';
import type { RedisReply } from 'rate-limit-redis';
import { RedisStore as HitStore } from 'rate-limit-redis';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import { WatchError } from 'redis';
import { Mutex, Semaphore } from 'redis-semaphore';
import Redlock from 'redlock';
import { expect } from 'vitest';
import type { Place, Program, Round } from '@kvorum/test-support/redis/library';
import { ioredisAt, nodeRedisAt, TTL_MS, TTL_S, urlOf } from '@kvorum/test-support/redis/library';

export const BINARY = Buffer.from([0, 13, 10, 255]);

/** Also tells a TTL from the one of half its length that it replaced. */
export function expectFresh(leftMs: number | undefined, ttlMs = TTL_MS): void {
  expect(leftMs).toBeGreaterThan(ttlMs / 2);
  expect(leftMs).toBeLessThanOrEqual(ttlMs);
}

const ioredis: Program = (place) => {
  const redis = ioredisAt(place);
  const key = (name: string): string => place.prefix + name;
  return async (n) => {
    expect(await redis.incr(key('count'))).toBe(n);
    const pipeline = redis.pipeline().set(key('bytes'), BINARY, 'PX', TTL_MS).getBuffer(key('bytes'));
    expect(await pipeline.exec()).toEqual([
      [null, 'OK'],
      [null, BINARY],
    ]);
    expectFresh(await redis.pttl(key('bytes')));
    const multi = redis.multi().decrby(key('from'), 5).hincrby(key('to'), 'sum', 5).hgetall(key('to'));
    expect(await multi.exec()).toEqual([
      [null, -5 * n],
      [null, 5 * n],
      [null, { sum: `${5 * n}` }],
    ]);
    expect(await redis.eval("return redis.call('RPUSH', KEYS[1], ARGV[1])", 1, key('list'), n)).toBe(n);
    await expect(redis.get(key('list'))).rejects.toThrow(/^WRONGTYPE /);
  };
};

const nodeRedis: Program = async (place) => {
  const [redis, rival] = [await nodeRedisAt(place), await nodeRedisAt(place)];
  const key = (name: string): string => place.prefix + name;
  const transfer = () => redis.multi().decr(key('from')).hIncrBy(key('to'), 'sum', 1).exec();
  return async (n) => {
    await redis.watch(key('guard'));
    expect(await rival.incr(key('guard'))).toBe(n);
    await expect(transfer()).rejects.toThrow(WatchError);
    await redis.watch(key('guard'));
    expect(await transfer()).toEqual([-n, n]);
    // Calls of one tick are a pipeline.
    const replies = await Promise.all([
      redis.zIncrBy(key('scores'), 0.5, 'ada'),
      redis.zRangeWithScores(key('scores'), 0, -1),
      redis.hGetAll(key('to')),
      redis.mGet([key('from'), key('absent')]),
    ]);
    expect(replies).toEqual([n / 2, [{ value: 'ada', score: n / 2 }], { sum: `${n}` }, [`${-n}`, null]]);
  };
};

/** Takes the classes of any major version. */
export function useKeyv(place: Place, Cache: typeof Keyv, Adapter: typeof KeyvRedis): Round {
  const open = (name: string) => {
    const cache = new Cache(new Adapter(urlOf(place), { throwOnErrors: true }), {
      namespace: place.prefix + name,
      useKeyPrefix: false,
      throwOnErrors: true,
    });
    place.bench.atEnd(() => cache.disconnect());
    return cache;
  };
  const [kept, cleared] = [open('kept'), open('cleared')];
  const redis = ioredisAt(place);
  return async (n) => {
    expect(await kept.get('last')).toEqual(n === 1 ? undefined : { n: n - 1, bytes: BINARY });
    expect(await kept.set('last', { n, bytes: BINARY }, TTL_MS)).toBe(true);
    expectFresh(await redis.pttl(`${place.prefix}kept::last`));
    await cleared.setMany(['a', 'b', 'c'].map((key) => ({ key, value: n })));
    expect(await cleared.delete('b')).toBe(true);
    expect(await cleared.getMany(['a', 'b', 'c'])).toEqual([n, undefined, n]);
    const entries: unknown[] = [];
    for await (const entry of cleared.iterator?.(cleared.namespace) ?? []) entries.push(entry);
    expect(entries.sort()).toEqual([
      ['a', n],
      ['c', n],
    ]);
    await cleared.clear();
    expect(await cleared.hasMany(['a', 'c'])).toEqual([false, false]);
  };
}

/** Takes the class of any major version. */
export async function useConnectRedis(place: Place, SessionStore: typeof RedisStore): Promise<Round> {
  const { prefix } = place;
  const client = await nodeRedisAt(place);
  const store = new SessionStore({ client, prefix });
  const DAY_MS = 86_400_000;
  const session = (n: number, days: number) => ({
    n,
    cookie: { originalMaxAge: days * DAY_MS, expires: new Date(Date.now() + days * DAY_MS) },
  });
  return async (n) => {
    expect(await store.get('ada')).toEqual(n === 1 ? null : expect.objectContaining({ n: n - 1 }));
    for (const id of ['ada', 'bob']) await store.set(id, session(n, 200));
    expectFresh(await client.pTTL(`${prefix}ada`), 200 * DAY_MS);
    // The longest life that browsers give a cookie.
    await store.touch('ada', session(n, 400));
    expectFresh(await client.pTTL(`${prefix}ada`), 400 * DAY_MS);
    expect(await store.length()).toBe(2);
    await store.destroy('bob');
    expect(await store.all()).toMatchObject([{ id: 'ada', n }]);
  };
}

const rateLimiterFlexible: Program = (place) => {
  const POINTS = 3;
  const options = { storeClient: ioredisAt(place), keyPrefix: place.prefix, duration: TTL_S };
  const [strict, generous] = [POINTS, 1e9].map((points) => new RateLimiterRedis({ ...options, points })) as [
    RateLimiterRedis,
    RateLimiterRedis,
  ];
  return async (n) => {
    const { consumedPoints, msBeforeNext } = await generous.consume('total');
    expect(consumedPoints).toBe(n);
    expectFresh(msBeforeNext);
    const burst = await Promise.allSettled(Array.from({ length: POINTS + 2 }, () => strict.consume('ada')));
    expect(burst).toMatchObject([
      ...[2, 1, 0].map((remainingPoints) => ({ status: 'fulfilled', value: { remainingPoints } })),
      ...[4, 5].map((points) => ({ status: 'rejected', reason: { consumedPoints: points } })),
    ]);
    await strict.block('ada', 2 * TTL_S);
    expectFresh((await strict.get('ada'))?.msBeforeNext, 2 * TTL_MS);
    expect(await strict.delete('ada')).toBe(true);
  };
};

const rateLimitRedis: Program = async (place) => {
  const redis = await nodeRedisAt(place);
  const store = new HitStore({ prefix: place.prefix, sendCommand: (...words) => redis.sendCommand<RedisReply>(words) });
  await store.init({ windowMs: TTL_MS } as Parameters<HitStore['init']>[0]);
  return async (n) => {
    const hits = await Promise.all([store.increment('ada'), store.increment('ada')]);
    expect(hits).toMatchObject([{ totalHits: n }, { totalHits: n + 1 }]);
    expectFresh(Number(hits[1].resetTime) - Date.now());
    await store.decrement('ada');
    expect(await store.get('ada')).toMatchObject({ totalHits: n });
    expect(await store.increment('bob')).toMatchObject({ totalHits: 1 });
    await store.resetKey('bob');
  };
};

const redlock: Program = async (place) => {
  const [a, b, c] = ['a', 'b', 'c'].map((name) => place.prefix + name) as [string, string, string];
  const redis = ioredisAt(place);
  const errors: unknown[] = [];
  const open = () => new Redlock([ioredisAt(place)], { retryCount: 0 }).on('clientError', (e) => errors.push(e));
  let [holder, rival] = [open(), open()];
  let lock = await holder.lock([a, b], TTL_MS / 2);
  return async () => {
    await expect(rival.lock([b, c], TTL_MS)).rejects.toThrow(Redlock.LockError);
    expect(await redis.mget(a, b, c)).toEqual([lock.value, lock.value, null]);
    await lock.extend(TTL_MS);
    expectFresh(await redis.pttl(b));
    await lock.unlock();
    [holder, rival] = [rival, holder];
    lock = await holder.lock([a, b], TTL_MS / 2);
    // Redlock takes an error of the server for a refusal.
    expect(errors).toEqual([]);
  };
};

const redisSemaphore: Program = async (place) => {
  const redis = ioredisAt(place);
  const options = { lockTimeout: TTL_MS, acquireTimeout: TTL_MS, acquireAttemptsLimit: 1, refreshInterval: 0 };
  const kinds = [
    { permits: 1, create: (more = {}) => new Mutex(redis, place.prefix, { ...options, ...more }) },
    { permits: 2, create: (more = {}) => new Semaphore(redis, place.prefix, 2, { ...options, ...more }) },
  ].map((kind) => ({ ...kind, holders: Array.from({ length: kind.permits }, () => kind.create()) }));
  for (const holder of kinds.flatMap(({ holders }) => holders)) await holder.acquire();
  return async () => {
    for (const { create, holders } of kinds) {
      const rival = create();
      expect(await rival.tryAcquire()).toBe(false);
      const oldest = holders.shift();
      // To adopt a lock is to refresh it.
      expect(await create({ identifier: oldest?.identifier, acquiredExternally: true }).tryAcquire()).toBe(true);
      await oldest?.release();
      expect(await rival.tryAcquire()).toBe(true);
      holders.push(rival);
    }
  };
};

export const nodeLibraries: Readonly<Record<string, Program>> = {
  ioredis,
  'node-redis': nodeRedis,
  '@keyv/redis': (place) => useKeyv(place, Keyv, KeyvRedis),
  'connect-redis': (place) => useConnectRedis(place, RedisStore),
  'rate-limiter-flexible': rateLimiterFlexible,
  'rate-limit-redis': rateLimitRedis,
  redlock,
  'redis-semaphore': redisSemaphore,
};
