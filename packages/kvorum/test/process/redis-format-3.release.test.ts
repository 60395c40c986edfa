/** Consumer groups, long values and long keys in backups, exports and reverts, also in the files of old clients. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import type { Redis } from 'ioredis';
import { expect, it, vi } from 'vitest';
import { extract } from '@kvorum/test-support/fixture';
import { editFormat3, expectFormat3, writeFormat3 } from '@kvorum/test-support/redis/format-3';
import { ioredisAt } from '@kvorum/test-support/redis/library';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { DATABASE, LISTS, STRINGS, TTLS } from '../../../../fixtures/redis-long-keys.js';

async function startNode() {
  const bench = testBench();
  const { cluster, ports } = await formRedisCluster(bench, 1, { partitions: 2 });
  const run = (...words: string[]) => Release.current.kvorum('client', '-s', cluster.endpoints[0], ...words);
  return {
    client: await cluster.connect(),
    redis: ioredisAt({ bench, port: ports[0] }),
    run,
    async backUp() {
      const file = bench.directory('backup');
      await outputOf(run('backup', file));
      return file;
    },
    async export(...words: string[]) {
      const file = bench.directory('export.jsonl');
      writeFileSync(file, await outputOf(run('export', '--json', ...words)));
      return file;
    },
  };
}

async function startFilled() {
  const node = await startNode();
  await writeFormat3(node.redis, '');
  return node;
}

function fileOfOldClient(name: string): string {
  const directory = temporaryDirectory();
  extract('old-clients', directory);
  return path.join(directory, name);
}

async function expectLongKeys(redis: Redis): Promise<void> {
  await redis.select(DATABASE);
  expect(await redis.dbsize()).toBe(604);
  expect(await Promise.all(STRINGS.map(({ key }) => redis.get(key)))).toEqual(STRINGS.map(({ value }) => value));
  for (const { key, items } of LISTS) expect(await redis.lrange(key, 0, -1)).toEqual(items);
  const ttls = await Promise.all(TTLS.map(({ key }) => redis.ttl(key)));
  expect(ttls.map((ttl) => (ttl === -1 ? undefined : Math.round(ttl / 3600)))).toEqual(TTLS.map(({ hours }) => hours));
  await redis.select(0);
}

// The old export holds long keys under aliases.
it('loads all Redis values of format 3 and many pages of long keys from the files of a client of 0.4', async () => {
  const node = await startNode();
  const expectData = async () => {
    await expectFormat3(node.redis, '');
    await expectLongKeys(node.redis);
  };
  await outputOf(node.run('restore', fileOfOldClient('backup'), '--restart-ttls'));
  await expectData();
  for (const file of [fileOfOldClient('export.jsonl'), await node.export()]) {
    await node.redis.flushall();
    await outputOf(node.run('import', file));
    await expectData();
  }
});

it('verify and restore name the collection that a client of 0.3 omitted from a backup', async () => {
  const { redis, run } = await startNode();
  const file = fileOfOldClient('incomplete.backup');
  const named = { status: 3, output: expect.stringContaining('large Redis collection "orders"') };
  expect(await run('verify', file)).toMatchObject(named);
  expect(await run('restore', file)).toMatchObject(named);
  expect([await redis.llen('orders'), await redis.exists('small')]).toEqual([0, 1]);
  await redis.select(2);
  expect(await redis.exists('other')).toBe(0);
});

it('a partial restore and an import find each edit, even of a delivery time, and undo it', async () => {
  const node = await startFilled();
  const { redis, run } = node;
  const backup = await node.backUp();
  const exported = await node.export();
  const restore = (database: string) => outputOf(run('restore', backup, '--database', database, '--overwrite'));
  const edited = await editFormat3(redis, '');
  await redis.pipeline().select(3).flushdb().select(0).exec();
  expect(await restore('0')).toContain(`OK 0 keys created, ${edited} overwritten`);
  expect(await restore('3')).toContain('OK 3 keys created');
  expect(await restore('0')).toContain('OK 0 keys created, 0 overwritten');
  expect(await outputOf(run('import', exported))).toContain('OK 0 keys imported');
  await expectFormat3(redis, '');

  await editFormat3(redis, '');
  expect((await run('import', exported)).output).toContain(`${edited} keys exist with another value`);
  await outputOf(run('import', exported, '--overwrite'));
  await expectFormat3(redis, '');
});

it('an import leaves a key as it is if the file lacks one of its chunks', async () => {
  const node = await startFilled();
  for (const key of ['string', 'hash']) {
    const file = await node.export(key);
    // The last chunk precedes the owner record.
    writeFileSync(file, readFileSync(file, 'utf8').trimEnd().split('\n').toSpliced(-2, 1).join('\n'));
    await node.redis.set(key, 'present');
    expect(await node.run('import', file, '--overwrite')).toEqual({
      status: 3,
      output: expect.stringContaining(`"${key}"`),
    });
    expect(await node.redis.get(key)).toBe('present');
  }
});

it('a revert after FLUSHDB restores all Redis values of format 3 from their retained pages', async () => {
  const { client, redis } = await startFilled();
  const to = new Date();
  await vi.waitUntil(() => Date.now() > to.getTime());
  await redis.flushdb();
  const owners = () => client.count({ prefix: mapKeyToBytes(hiddenKinds.owner) });
  await expect.poll(owners, { timeout: WAIT_MS_MAX }).toBe(1);
  expect(await client.revertPrefix('', { to, all: true, restoreTtl: true })).toMatchObject({
    restored: 10,
    skipped: 0,
  });
  await expectFormat3(redis, '');
  await editFormat3(redis, '');
});
