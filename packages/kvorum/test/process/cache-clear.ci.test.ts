/** Clearing a cache through the Redis port leaves the keys of Kvorum's own clients. */
import { createReadStream, existsSync, readdirSync, readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { createKeyv } from '@keyv/redis';
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { extract, fixturePath } from '@kvorum/test-support/fixture';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';
import type { OpenedClient } from '../../src/local.ts';
import { open, redisOptions } from '../../src/local.ts';
import { openIn } from './support/openers.ts';

const REFUSAL = /^NOPERM .*--redis-allow-flush.*redisAllowFlush/;

function redisAt(bench: Bench, target: string | object | undefined): Redis {
  const redis = new Redis(target as string).on('error', () => undefined);
  bench.atEnd(() => redis.disconnect());
  return redis;
}

const databaseOf = ({ redisUrl }: OpenedClient): string => new URL(redisUrl as string).pathname;

test("Keyv's clear leaves the records of a new store, also after a restart", async () => {
  const bench = testBench();
  const directory = bench.directory('data');
  const first = await openIn(bench, directory);
  await first.bucket('users').put('ada', { name: 'Ada' });
  await first.close();

  const db = await openIn(bench, directory, { redis: true });
  const cache = createKeyv(db.redisUrl);
  bench.atEnd(() => cache.disconnect());
  await cache.set('page', 'html');
  expect(await cache.get('page')).toBe('html');
  await cache.clear();
  expect([await cache.get('page'), await db.count(), databaseOf(db)]).toEqual([undefined, 1, '/1']);
  expect(await redisAt(bench, await redisOptions(db)).dbsize()).toBe(1);
});

test('a store whose first start was killed gets database 1', async () => {
  const bench = testBench();
  const directory = bench.directory('data');
  const opening = openIn(bench, directory).catch(() => undefined);
  const records = `${directory}/records`;
  const hasJournal = () => existsSync(records) && readdirSync(records).some((name) => name.startsWith('journal-'));
  await expect.poll(hasJournal, { interval: 1, timeout: WAIT_MS_MAX }).toBe(true);
  process.kill(JSON.parse(readFileSync(`${directory}/LOCK`, 'utf8')).pid, 'SIGKILL');
  await opening;
  expect(databaseOf(await openIn(bench, directory, { redis: true }))).toBe('/1');
  expect(existsSync(`${directory}/NEW`)).toBe(false);
});

test('a store of an earlier release keeps database 0', async () => {
  const bench = testBench();
  extract('f463d76b-folder', bench.directory('.'));
  expect(databaseOf(await openIn(bench, bench.directory('folder'), { redis: true }))).toBe('');
});

test("a restore takes the database from the backup's store, even without settings", async () => {
  const bench = testBench();
  const directory = bench.directory('data');
  const db = await openIn(bench, directory, { redis: true, redisAllowFlush: true });
  const redis = redisAt(bench, await redisOptions(db));
  const own = await Readable.from(db.backup()).toArray();
  const backups = [
    ['', () => createReadStream(fixturePath('settings.backup'))],
    ['/1', () => Readable.from(own)],
    ['', () => createReadStream(fixturePath('settings.backup'))],
    ['/1', () => createReadStream(fixturePath('redis-database-1.backup'))],
  ] as const;
  for (const [database, read] of backups) {
    await redis.flushall();
    await db.restore(read, { settings: false });
    expect([db, await openIn(bench, directory, { redis: true })].map(databaseOf)).toEqual([database, database]);
  }
  expect(await redisAt(bench, db.redisUrl).get('page')).toBe('html');
});

test('a directory refuses to flush database 0, except while an opener allows it', async () => {
  const bench = testBench();
  const directory = bench.directory('data');
  const db = await openIn(bench, directory);
  const redis = redisAt(bench, await redisOptions(db));
  const other = redisAt(bench, { ...(await redisOptions(db)), db: 2 });
  await Promise.all([db.put('city', 'Lund'), other.set('page', 'html')]);
  for (const command of ['flushdb', 'flushall']) {
    await expect(redis.call(command, 'async')).rejects.toThrow(REFUSAL);
    await expect(redis.multi([['call', command]]).exec()).rejects.toThrow('EXECABORT');
    await expect(redis.eval(`return redis.call('${command}')`, 0)).rejects.toThrow("unsupported in Kvorum's scripts");
  }
  await expect(other.flushall()).rejects.toThrow(REFUSAL);
  expect([await db.count(), await other.dbsize()]).toEqual([1, 1]);
  await other.flushdb();
  expect([await db.count(), await other.dbsize()]).toEqual([1, 0]);

  const operator = await openIn(bench, directory, { redisAllowFlush: true });
  await redis.flushall();
  expect(await db.count()).toBe(0);
  await operator.close();
  await expect(redis.flushall()).rejects.toThrow(REFUSAL);
});

test('a temporary directory allows FLUSHALL', async () => {
  await using db = await open({ redis: true, timeoutMs: WAIT_MS_MAX });
  await db.put('city', 'Lund');
  await redisAt(testBench(), db.redisUrl).flushall();
  expect(await db.count()).toBe(0);
});

test('a server refuses FLUSHALL without --redis-allow-flush', async () => {
  const bench = testBench();
  const port = await freePort();
  await Cluster.form(bench, 1, { partitions: 1, flags: ['--redis-port', `${port}`] });
  await expect(redisAt(bench, { host: HOST, port }).flushall()).rejects.toThrow(REFUSAL);
});
