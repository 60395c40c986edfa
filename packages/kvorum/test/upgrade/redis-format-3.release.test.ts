/** Consumer groups, long values and long keys in backups, exports and reverts, also with released programs. */
import { readFileSync, writeFileSync } from 'node:fs';
import { mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { expect, it, vi } from 'vitest';
import { editFormat3, expectFormat3, writeFormat3 } from '@kvorum/test-support/redis/format-3';
import { ioredisAt } from '@kvorum/test-support/redis/library';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { outputOf, Release } from '@kvorum/test-support/servers/release';

async function startNode(release = Release.current, clusterSize = 1) {
  const bench = testBench();
  const { cluster, ports } = await formRedisCluster(bench, clusterSize, { partitions: 2, program: release.server });
  const runAs = (program: Release, ...words: string[]) =>
    program.kvorum('client', '-s', cluster.endpoints[0], ...words);
  return {
    client: await cluster.connect({}, release),
    redis: ioredisAt({ bench, port: ports[0] }),
    runAs,
    run: (...words: string[]) => runAs(Release.current, ...words),
    async backUp(program = Release.current) {
      const file = bench.directory('backup');
      await outputOf(runAs(program, 'backup', file));
      return file;
    },
    async export(program = Release.current, ...words: string[]) {
      const file = bench.directory('export.jsonl');
      writeFileSync(file, await outputOf(runAs(program, 'export', '--json', ...words)));
      return file;
    },
  };
}

async function startFilled(release = Release.current) {
  const node = await startNode(release);
  await writeFormat3(node.redis, '');
  return node;
}

// These clients reach a server of 0.7 at most. Their exports hold long keys under aliases.
it.each(['0.4', '0.5'] as const)(
  'a client of %s backs up and exports all Redis values of format 3, and its files restore whole',
  async (name) => {
    const release = await Release.of(name);
    const source = await startFilled(await Release.of('0.7'));
    const backup = await source.backUp(release);
    const target = await startNode();
    await outputOf(target.run('restore', backup));
    await expectFormat3(target.redis, '');
    await target.redis.flushall();
    await outputOf(target.run('import', await source.export(release, '--snapshot')));
    await expectFormat3(target.redis, '');
    await target.redis.flushall();
    await outputOf(target.run('import', await source.export(release)));
    await expectFormat3(target.redis, '');
  },
);

it.each(['0.4', '0.5'] as const)(
  'a client of %s copies many pages of long keys that differ only in their last bytes, with their TTLs',
  async (name) => {
    const release = await Release.of(name);
    const source = await startNode(await Release.of('0.7'), 3);
    const longKey = (end: string, length = 1024) => end.padStart(length, 'k');
    const strings = Array.from({ length: 600 }, (_, at) => longKey(`${at}`, at < 300 ? 1024 : 1010 + (at % 15)));
    // The attachments of the last list exceed one page of a scan, so a plain export rereads its key in a snapshot.
    const lists = [2, 300, 5000].map((length) => ({ key: longKey(`list-${length}`), length }));
    const keys = [...strings, ...lists.map(({ key }) => key), longKey('long')];
    const writes = source.redis.pipeline().select(15).set(longKey('long'), 'v'.repeat(1_500_000));
    for (const key of strings) writes.set(key, key.slice(-4));
    for (const { key, length } of lists) writes.rpush(key, ...Array.from({ length }, (_, at) => `${at}`.padEnd(40)));
    for (const [at, key] of keys.entries()) if (at % 4 > 0) writes.expire(key, at * 3600);
    await writes.exec();
    const contentOf = async ({ redis }: typeof source) => ({
      count: await redis.dbsize(),
      strings: await Promise.all([...strings, longKey('long')].map((key) => redis.get(key))),
      lists: await Promise.all(lists.map(({ key }) => redis.lrange(key, 0, -1))),
      hours: await Promise.all(keys.map(async (key) => Math.round((await redis.ttl(key)) / 3600))),
    });
    const expected = await contentOf(source);
    expect([expected.count, expected.hours.at(-1)]).toEqual([604, 603]);

    await outputOf(source.runAs(release, 'verify'));
    const target = await startNode();
    await target.redis.select(15);
    await outputOf(target.run('restore', await source.backUp(release)));
    expect(await contentOf(target)).toEqual(expected);
    for (const file of [
      await source.export(release),
      await source.export(release, '--snapshot'),
      await target.export(),
    ]) {
      await target.redis.flushall();
      await outputOf(target.run('import', file));
      expect(await contentOf(target)).toEqual(expected);
    }
  },
);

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
    const file = await node.export(Release.current, key);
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
