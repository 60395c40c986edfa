/** Opens the fixtures of a release with real servers, and checks the data that they have in common. */
import { createReadStream, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import { gunzipSync } from 'node:zlib';
import { connect, richJson } from '@kvorum/client';
import { LocalCluster } from '@kvorum/local';
import { Redis } from 'ioredis';
import { open, redisOptions } from 'kvorum/local';
import { expect } from 'vitest';
import { extract, fixturePath } from '@kvorum/test-support/fixture';
import { ioredisAt } from '@kvorum/test-support/redis/library';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { outputOf, Release } from '@kvorum/test-support/servers/release';

const MEMBERS = Array.from({ length: 3000 }, (_, i) => `member-${String(i).padStart(4, '0')}`.padEnd(50, '.'));
const NUMBERED = MEMBERS.flatMap((member, i) => [member, `${i / 2}`]);
const FEW = MEMBERS.slice(0, 300);

export const range = <T>(length: number, itemAt: (i: number) => T): T[] => Array.from({ length }, (_, i) => itemAt(i));

export async function keysOf(entries): Promise<string[]> {
  return Readable.from(await entries)
    .map(({ key }) => key)
    .toArray();
}

export async function start(bench: Bench) {
  const cluster = await LocalCluster.start(bench.directory('.'), { firstPort: 0, redisPort: 0 });
  bench.atEnd(() => cluster.stop());
  await cluster.ready();
  const client = await connect({ servers: cluster.addresses, timeoutMs: WAIT_MS_MAX });
  bench.atEnd(() => client.close());
  return { bench, cluster, client, redis: ioredisAt({ bench, port: Number(new URL(cluster.redisUrl).port) }) };
}

export type Opened = Awaited<ReturnType<typeof start>> & { readonly restoredKeys?: number };

/** The archive names each directory after its node's port. */
export function unpackDirectories(commit: string): Bench {
  const bench = testBench();
  const directory = bench.directory('.');
  extract(`${commit}-killed`, directory);
  const names = readdirSync(directory).filter((name) => /^d\d+$/.test(name));
  for (const [place, name] of names.sort().entries())
    renameSync(path.join(directory, name), bench.directory(`n${place + 1}`));
  return bench;
}

export function openDirectories(commit: string): Promise<Opened> {
  return start(unpackDirectories(commit));
}

/** Opens the directory of `open`. */
export async function openFolder(commit: string, options = {}): Promise<Omit<Opened, 'cluster'>> {
  const bench = testBench();
  extract(`${commit}-folder`, bench.directory('.'));
  const client = await open(bench.directory('folder'), { timeoutMs: WAIT_MS_MAX, ...options });
  bench.atEnd(() => client.close());
  const redis = new Redis(client.redisUrl ?? (await redisOptions(client)), { retryStrategy: () => null });
  bench.atEnd(() => redis.disconnect());
  return { bench, client, redis };
}

export async function restoreBackup(commit: string, options = { restartTtls: true }): Promise<Opened> {
  const opened = await start(testBench());
  const keys = await opened.client.restore(() => createReadStream(fixturePath(`${commit}.backup`)), options);
  return { ...opened, restoredKeys: keys };
}

export async function importExport(commit: string): Promise<Opened> {
  const bench = testBench();
  const opened = await start(bench);
  const file = bench.directory('export.jsonl');
  writeFileSync(file, gunzipSync(readFileSync(fixturePath(`${commit}.jsonl.gz`))));
  await outputOf(Release.current.kvorum('client', '-s', opened.cluster.addresses[0], 'import', file));
  return opened;
}

export async function expectSmallKeys({ client }: Pick<Opened, 'client'>): Promise<void> {
  const keys = Array.from({ length: 3000 }, (_, i) =>
    i % 3 === 2 ? Uint8Array.of(255, 0, i >> 8, i & 255) : [`k${i}`, `{u${i % 7}}/${i}`][i % 3],
  );
  const found = await Promise.all(keys.map((key) => client.get(key)));
  expect(found.map((each) => each && [...each.value])).toEqual(
    keys.map((_, i) => (i % 10 === 0 ? undefined : [0, 254, i >> 8, i & 255])),
  );
}

export async function expectKeys(opened: Opened): Promise<void> {
  await expectSmallKeys(opened);
  for (let i = 0; i < 40; i += 1)
    expect((await opened.client.get(`large/${i}`))?.text).toBe(Buffer.alloc(3000 + i * 1000, `${i},`).toString());
}

export async function expectCollections({ client, redis }: Opened): Promise<void> {
  const rich = await client.bucket('rich', { codec: richJson() }).get('value');
  expect(rich?.value).toEqual({ at: new Date(86_400_000), big: 2n ** 70n, list: [1] });
  expect(await redis.lrange('paged/list', 0, -1)).toEqual([...MEMBERS.slice(100), 'w'.repeat(20_000)]);
  expect(
    Object.entries(await redis.hgetall('paged/hash'))
      .sort()
      .flat(),
  ).toEqual(NUMBERED);
  expect(await redis.call('zrange', 'paged/zset', 0, -1)).toEqual(MEMBERS);
  expect(await redis.zscore('paged/zset', MEMBERS[2001])).toBe('1000.5');
  expect((await redis.smembers('paged/set')).sort()).toEqual(MEMBERS);
  expect(await redis.xrange('paged/stream', '-', '+')).toEqual(FEW.map((member, i) => [`${i + 1}-1`, ['m', member]]));
  expect(await redis.exists('paged/before', 'paged/deleted')).toBe(0);
  expect([(await redis.ttl('paged/hash')) > 0, await redis.ttl('paged/set')]).toEqual([true, -1]);
  await redis.select(1);
  expect([await redis.get('left'), await redis.lrange('paged/list', 0, -1)]).toEqual(['of database 1', FEW]);
  expect(await redis.rpush('paged/list', 'new')).toBe(FEW.length + 1);
}

export async function expectHistory({ client }: Opened): Promise<void> {
  expect(await client.history({ key: 'secret' }).next()).toMatchObject({ done: true });
  expect(await client.cluster.setHistory({})).toMatchObject({ exclude: ['cache/'], keepPrevious: ['config/'] });
}
