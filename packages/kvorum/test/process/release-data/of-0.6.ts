/** What release 0.6 stored. Most checks end by changing the data that they have read. */
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { connect } from '@kvorum/client';
import { LocalCluster } from '@kvorum/local';
import { expect } from 'vitest';
import { extract } from '@kvorum/test-support/fixture';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import type { Opened } from '../support/release-fixtures.ts';
import { range, start, unpackDirectories } from '../support/release-fixtures.ts';

const COMMIT = 'b1ecd312';
const MEMBERS = range(300, (i) => `member-${String(i).padStart(3, '0')}`.padEnd(30, '.'));
export const BETWEEN_BACKUPS = '2027-01-03T12:14:00Z';

/** Every 4 KiB differ, so chunks that change places are noticed. */
const longValue = (name: string): string => range(257, (i) => `${name} ${i} `.padEnd(4096, '.')).join('');
const visitors = (count: number): string[] => range(count, (i) => `visitor-${i}`);

/** Converts a reply of alternating names and values. */
function fieldsOf(reply: unknown): Record<string, unknown> {
  const words = reply as unknown[];
  return Object.fromEntries(range(words.length / 2, (i) => [String(words[2 * i]), words[2 * i + 1]]));
}

const listOf = (reply: unknown) => (reply as unknown[]).map(fieldsOf);

export async function expectSmallValues({ client, redis }: Opened): Promise<void> {
  const entries = await client.getMany(['left', 'right', 'edited', 'ttl']);
  expect(entries.map((entry) => entry?.text)).toEqual(['L', 'R', 'three', 'x']);
  expect(await redis.get('middle')).toBe('42');
  expect(await redis.hgetall('hash')).toEqual({ a: '1', b: '2' });
  expect((await redis.smembers('set')).sort()).toEqual(['x', 'y']);
  expect(await redis.call('zrange', 'zset', 0, -1)).toEqual(['a', 'b']);
  expect(await redis.zmscore('zset', 'a', 'b')).toEqual(['1', '2.5']);
  expect(await redis.lrange('list', 0, -1)).toEqual(['p', 'q', 'p']);
  for (const key of ['hash', 'ttl']) expect(await redis.ttl(key), key).toBeGreaterThan(0);
}

export async function expectHistoryAndCursor({ client }: Opened): Promise<void> {
  const past = await Readable.from(client.history({ key: 'edited' })).toArray();
  expect(past).toMatchObject([{ text: 'three' }, { text: 'two' }, { text: 'one' }]);
  const watch = client.watch({ key: 'edited', from: (await client.get('cursor'))?.text });
  expect(await Readable.from(watch).take(2).toArray()).toMatchObject([{ text: 'two' }, { text: 'three' }]);
}

async function expectStreams({ redis }: Opened): Promise<void> {
  const kept = MEMBERS.map((member, i) => [`${i + 1}-1`, ['m', member]]).filter((_, i) => i >= 5 && i !== 11);
  expect(await redis.xrange('groups/paged', '-', '+')).toEqual(kept);
  const infoOf = async (key: string) => fieldsOf(await redis.xinfo('STREAM', key));
  expect([await infoOf('groups/none'), await infoOf('groups/paged')]).toMatchObject([
    { length: 2, 'entries-added': 3, 'max-deleted-entry-id': '2-1' },
    { length: 294, 'entries-added': 300, 'max-deleted-entry-id': '12-1' },
  ]);
  expect(await redis.xadd('groups/none', '3-*', 'f', 'new')).toBe('3-2');
}

async function expectConsumerGroups({ redis }: Opened): Promise<void> {
  const groupsOf = async (key: string) =>
    listOf(await redis.xinfo('GROUPS', key)).map((group) =>
      ['name', 'consumers', 'pending', 'last-delivered-id'].map((name) => group[name]),
    );
  expect(await groupsOf('groups/empty')).toEqual([['g', 0, 0, '0-0']]);
  expect(await groupsOf('groups/small')).toEqual([['g', 1, 1, '2-1']]);
  expect(await groupsOf('groups/paged')).toEqual([
    ['late', 0, 0, '300-1'],
    ['workers', 3, 190, '200-1'],
  ]);
  expect(listOf(await redis.xinfo('CONSUMERS', 'groups/paged', 'workers'))).toMatchObject([
    { name: 'ann', pending: 89 },
    { name: 'bob', pending: 101 },
    { name: 'idle', pending: 0 },
  ]);
}

/** The entry 11-1 was claimed with a delivery time and a count, and 12-1 was deleted while it was pending. */
async function expectPendingEntries({ redis }: Opened): Promise<void> {
  const idleMs: unknown = expect.any(Number);
  expect(await redis.xpending('groups/small', 'g', '-', '+', 1000)).toEqual([['2-1', 'ann', idleMs, 1]]);
  expect(await redis.xpending('groups/paged', 'workers', '-', '+', 1000)).toEqual([
    ['11-1', 'bob', idleMs, 7],
    ...range(189, (i) => [`${i + 12}-1`, i < 89 ? 'ann' : 'bob', idleMs, 1]),
  ]);
  const [, workers] = listOf(fieldsOf(await redis.xinfo('STREAM', 'groups/paged', 'FULL'))['groups']);
  expect(workers['pending']).toContainEqual(['11-1', 'bob', 1_700_000_000_000, 7]);

  const next = await redis.xreadgroup('GROUP', 'workers', 'ann', 'COUNT', 1, 'STREAMS', 'groups/paged', '>');
  expect(next).toEqual([['groups/paged', [['201-1', ['m', MEMBERS[200]]]]]]);
  expect(await redis.xack('groups/paged', 'workers', '13-1', '1-1')).toBe(1);
  const claimed = await redis.xautoclaim('groups/paged', 'workers', 'idle', 0, 0, 'COUNT', 3, 'JUSTID');
  expect(claimed).toEqual(['15-1', ['11-1', '14-1'], ['12-1']]);
}

/** The counts are those of Redis 7.0. The fifth byte of a counter says whether it is sparse. */
async function expectHyperLogLogs({ redis }: Opened): Promise<void> {
  expect([await redis.pfcount('hll/sparse'), await redis.getrange('hll/sparse', 4, 4)]).toEqual([100, '\x01']);
  expect([await redis.pfcount('hll/dense'), await redis.getrange('hll/dense', 4, 4)]).toEqual([5017, '\x00']);
  expect(await redis.pfadd('hll/sparse', ...visitors(100))).toBe(0);
  expect(await redis.pfadd('hll/dense', ...visitors(5000))).toBe(0);
  expect(await redis.pfadd('hll/sparse', ...visitors(5000))).toBe(1);
  expect(await redis.pfcount('hll/sparse')).toBe(5017);
}

async function expectLongKeys({ redis }: Opened): Promise<void> {
  const [stringKey, listKey] = ['k'.repeat(1024), 'l'.repeat(1024)];
  await redis.select(1);
  expect((await redis.keys('*')).sort()).toEqual([stringKey, listKey]);
  expect([await redis.get(stringKey), await redis.lrange(listKey, 0, -1)]).toEqual(['under a long key', MEMBERS]);
  expect(await redis.rpush(listKey, 'new')).toBe(MEMBERS.length + 1);
  await redis.select(0);
}

/** The Redis data that the directories and both kinds of backup hold. */
export async function expectRedisData(opened: Opened): Promise<void> {
  await expectStreams(opened);
  await expectConsumerGroups(opened);
  await expectPendingEntries(opened);
  await expectHyperLogLogs(opened);
  await expectLongKeys(opened);
  expect(await opened.redis.exists('retained/left')).toBe(0);
}

export async function expectLongString({ redis }: Opened): Promise<void> {
  const value = longValue('string');
  expect(await redis.get('long/string')).toBe(value);
  expect(await redis.append('long/string', 'new')).toBe(value.length + 3);
  expect(await redis.getrange('long/string', -5, -1)).toBe('..new');
}

export async function expectLongField({ redis }: Opened): Promise<void> {
  expect(await redis.hgetall('long/hash')).toEqual({ before: 'b', other: 'o', long: longValue('field') });
  expect(await redis.hlen('long/hash')).toBe(3);
  expect(await redis.hdel('long/hash', 'long')).toBe(1);
}

export async function expectBackupRecord({ client, cluster }: Opened): Promise<void> {
  const status = await outputOf(Release.current.kvorum('cluster', 'status', '--json', '-s', cluster.addresses[0]));
  const takenMs = Number((await client.get('backup-taken'))?.text);
  expect(takenMs).toBeGreaterThan(0);
  expect(JSON.parse(status)).toMatchObject({ backup: { takenMs, everyMs: 86_400_000 } });
}

async function eventFlagsOf({ redis }: Opened): Promise<string[]> {
  const [, flags] = (await redis.config('GET', 'notify-keyspace-events')) as string[];
  return flags.split('').sort();
}

export async function expectExpiryEvents(opened: Opened): Promise<void> {
  expect(await eventFlagsOf(opened)).toEqual(['E', 'x']);
  const subscriber = opened.redis.duplicate();
  try {
    await subscriber.subscribe('__keyevent@0__:expired');
    const message = once(subscriber, 'message');
    await opened.redis.set('expiring', 'x', 'PX', 1);
    expect(await message).toEqual(['__keyevent@0__:expired', 'expiring']);
  } finally {
    subscriber.disconnect();
  }
}

/** Backups of 0.6 have neither the setting of keyspace events nor retained pages. */
export async function expectOmissions(opened: Opened): Promise<void> {
  expect(await eventFlagsOf(opened)).toEqual([]);
  expect(await opened.redis.exists('retained/reverted')).toBe(0);
}

/** These servers have no Redis port, because a node with one frees retained pages that are an hour old. */
async function revertDeletedList(bench: Bench): Promise<void> {
  const cluster = await LocalCluster.start(bench.directory('.'), { firstPort: 0 });
  try {
    await cluster.ready();
    await using client = await connect({ servers: cluster.addresses, timeoutMs: WAIT_MS_MAX });
    expect(await client.get('retained/reverted')).toBeUndefined();
    const version = Number((await client.get('retained-version'))?.text);
    expect(await client.revert('retained/reverted', version)).toMatchObject({ type: 'put' });
  } finally {
    await cluster.stop();
  }
}

export async function restoreFromSeries(...flags: string[]): Promise<Opened> {
  const bench = testBench();
  const opened = await start(bench);
  extract(`${COMMIT}-series`, bench.directory('.'));
  const source = [bench.directory('series'), '--identity', bench.directory('test-only-identity.txt'), ...flags];
  await outputOf(
    Release.current.kvorum('client', '-s', opened.cluster.addresses[0], 'restore', ...source, '--restart-ttls'),
  );
  return opened;
}

export async function openAfterRevert(): Promise<Opened> {
  const bench = unpackDirectories(COMMIT);
  await revertDeletedList(bench);
  return start(bench);
}

export async function expectRevertedList({ redis }: Opened): Promise<void> {
  expect(await redis.lrange('retained/reverted', 0, -1)).toEqual(MEMBERS);
  expect(await redis.rpush('retained/reverted', 'new')).toBe(MEMBERS.length + 1);
}
