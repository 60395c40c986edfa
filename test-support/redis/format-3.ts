/** Checks the data of fixtures/redis-format-3.js. */
import type { Redis } from 'ioredis';
import { expect } from 'vitest';
import { IDS, LONG_TEXT, longName } from '../../fixtures/redis-format-3.js';

export { writeFormat3 } from '../../fixtures/redis-format-3.js';

/** Keeps a failure's message short. */
const abridged = (text: string | null) => (text === LONG_TEXT ? 'the long text' : text?.slice(0, 20));

function fieldsOf(reply: unknown): Record<string, unknown> {
  const items = reply as unknown[];
  return Object.fromEntries(items.flatMap((item, at) => (at % 2 === 0 ? [[item, items[at + 1]]] : [])));
}

export async function expectFormat3(redis: Redis, prefix: string): Promise<void> {
  await expectStreams(redis, `${prefix}small`, IDS.slice(0, 6));
  await expectStreams(redis, `${prefix}paged`, IDS);
  const long = abridged(LONG_TEXT);
  expect(abridged(await redis.get(`${prefix}string`))).toBe(long);
  expect(await redis.ttl(`${prefix}string`)).toBeGreaterThan(0);
  expect((await redis.hmget(`${prefix}hash`, 'a', 'long', 'z')).map(abridged)).toEqual(['1', long, '2']);
  expect((await redis.lrange(`${prefix}list`, 0, -1)).map(abridged)).toEqual(['first', long, 'last']);
  const entries = await redis.xrange(`${prefix}stream`, '-', '+');
  expect(entries.flat(2).map(abridged)).toEqual(['1-1', 'long', long, 'short', '1']);
  expect(await redis.xpending(`${prefix}stream`, 'workers')).toEqual([0, null, null, null]);
  expect([await redis.pfcount(`${prefix}sparse`), await redis.pfcount(`${prefix}dense`)]).toEqual([3, 4985]);
  await redis.select(3);
  expect(await redis.mget(longName(prefix, 'string'), longName(prefix, 'ttl'))).toEqual(['value', 'value']);
  expect(await redis.ttl(longName(prefix, 'ttl'))).toBeGreaterThan(0);
  expect((await redis.hkeys(longName(prefix, 'hash'))).sort()).toEqual(IDS.toSorted());
  await redis.select(0);
}

async function expectStreams(redis: Redis, prefix: string, ids: readonly string[]): Promise<void> {
  expect(fieldsOf(await redis.xinfo('STREAM', `${prefix}-trimmed`))).toMatchObject({
    length: ids.length - 2,
    'entries-added': ids.length,
    'max-deleted-entry-id': ids[2],
  });
  const key = `${prefix}-groups`;
  expect(await redis.xrange(key, '-', '+')).toEqual(ids.toSpliced(2, 1).map((id) => [id, ['field', id]]));
  expect(((await redis.xinfo('GROUPS', key)) as unknown[]).map(fieldsOf)).toMatchObject([
    { name: 'late', consumers: 1, pending: 0, 'last-delivered-id': ids.at(-1) },
    { name: 'workers', consumers: 2, 'last-delivered-id': ids.at(-2), 'entries-read': ids.length - 1 },
  ]);
  const ofA = [ids[1], 'a', expect.toSatisfy((idleMs) => Math.abs(Date.now() - idleMs) < 60_000), 7];
  const ofB = ids.slice(2, -1).map((id) => [id, 'b', expect.any(Number), 1]);
  expect(await redis.xpending(key, 'workers', '-', '+', ids.length)).toEqual([ofA, ...ofB]);
  expect(await redis.xpending(key, 'workers', '-', '+', ids.length, 'b')).toEqual(ofB);
}

/** Changes each key of database 0 that has a new form, and checks the replies. Returns the number of those keys. */
export async function editFormat3(redis: Redis, prefix: string): Promise<number> {
  const replies = [
    await redis.xack(`${prefix}small-groups`, 'workers', IDS[2]),
    await redis.xclaim(`${prefix}paged-groups`, 'workers', 'a', 0, IDS[1], 'JUSTID'),
    await redis.call('xsetid', `${prefix}small-trimmed`, IDS[5], 'ENTRIESADDED', 999),
    await redis.call('xsetid', `${prefix}paged-trimmed`, IDS[199], 'ENTRIESADDED', 999),
    await redis.setrange(`${prefix}string`, 1_000_000, '!'),
    await redis.hset(`${prefix}hash`, 'long', `${LONG_TEXT.slice(0, -1)}!`),
    await redis.lrem(`${prefix}list`, 0, LONG_TEXT),
    (await redis.xreadgroup('GROUP', 'workers', 'new', 'STREAMS', `${prefix}stream`, '>')).length,
  ];
  expect(replies).toEqual([1, [IDS[1]], 'OK', 'OK', Buffer.byteLength(LONG_TEXT), 0, 1, 1]);
  return replies.length;
}
