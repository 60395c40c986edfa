/** Backups and exports of Redis databases and large collections, between clusters in this process. */
import { Readable } from 'node:stream';
import type { Client } from '@kvorum/client';
import { mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { start } from '@kvorum/test-support/cli/cluster-session';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { asStored } from '@kvorum/client/internal';

const items = (count: number, bytes: number, fill = '.'): string[] =>
  Array.from({ length: count }, (_, at) => String(at).padEnd(bytes, fill));
const words = (lines: string): string[][] => lines.split(', ').map((line) => line.split(' '));
const APP = words('lrange app/list 0 -1, lrange app/huge 0 -1, get app/text, persist app/list');
const OTHERS = words('smembers set, select 3, hgetall app/hash, get text, persist text, select 0');

async function startRedis(partitions: number) {
  const cluster = await startTestCluster({ nodes: 1, partitions });
  const gateway = await serveRedis(cluster);
  const redis = await gateway.open();
  onTestFinished(async () => {
    await gateway[Symbol.asyncDispose]();
    await cluster.close();
  });
  const { client } = cluster;
  const run = (command: string[], input = '', options: { namespace?: string } = {}) =>
    start(command, { ...options, client, input: Readable.from([Buffer.from(input)]) }).done;
  const countOf = (kind: keyof typeof hiddenKinds) => client.count({ prefix: mapKeyToBytes(hiddenKinds[kind]) });
  return { client, redis, run, countOf, open: gateway.open };
}

/** The pages of `app/huge` exceed one page of a scan. */
async function startFilled(partitions = 3) {
  const source = await startRedis(partitions);
  const replies = await source.redis.pipeline([
    ['rpush', 'app/list', ...items(100, 100)],
    ['rpush', 'app/huge', ...items(700, 1000)],
    ['rpush', 'app/huge', ...items(700, 1000)],
    ['sadd', 'set', ...items(100, 100)],
    ...words('expire app/list 1000, set app/text zero, select 3, set text three ex 1000'),
    ['hset', 'app/hash', ...items(100, 100)],
    ...words('select 0, scan 0 count 1'),
  ]);
  expect(replies.filter((reply) => reply.startsWith('-'))).toEqual([]);
  await source.redis.call('script', 'load', 'return 1');
  await (await source.open()).call('subscribe', 'news');
  expect(await source.countOf('temporary')).toBe(3);
  return source;
}

async function backUp(client: Client): Promise<() => Readable> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of client.backup()) chunks.push(chunk);
  return () => Readable.from(chunks);
}

it.each([3, 1])(
  'restores the databases and collections of %i partitions, and no temporary keys',
  async (partitions) => {
    const [source, target] = await Promise.all([startFilled(partitions), startRedis(2)]);
    await target.client.restore(await backUp(source.client));
    expect(await target.countOf('temporary')).toBe(0);
    expect(await target.redis.pipeline([...APP, ...OTHERS])).toEqual(await source.redis.pipeline([...APP, ...OTHERS]));
  },
);

it('refuses to restore into a cluster that has only another database, and names the remedy', async () => {
  const { client, redis } = await startRedis(2);
  await redis.pipeline(words('select 1, set key value'));
  const backup = await backUp(client);
  await expect(client.restore(backup)).rejects.toThrow(/has 1 keys already.*FLUSHALL/);
  await redis.call('flushall');
  expect(await client.restore(backup)).toBe(1);
});

it('moves large collections to another namespace or prefix, but no other database', async () => {
  const { client, redis, run, countOf } = await startFilled();
  const whole = await run(['export']);
  const refused = await run(['import', '-', '--prefix', 'new/'], whole.out);
  expect(refused).toMatchObject({ status: 1, err: expect.stringContaining('cannot get a prefix') as string });
  expect(await client.count({ prefix: 'new/' })).toBe(0);

  const { out } = await run(['export'], '', { namespace: 'app/' });
  expect(await run(['import', '-'], out, { namespace: 'shop/' })).toMatchObject({ status: 0 });
  expect(await run(['import', '-'], out, { namespace: 'shop/' })).toMatchObject({
    status: 0,
    out: expect.stringContaining('OK 0 keys'),
  });
  expect(await run(['import', '-', '--prefix', 'new/'], out)).toMatchObject({ status: 0 });
  expect(await run(['import', '-'], out)).toMatchObject({ status: 0 });
  expect(await countOf('owner')).toBe(10);
  const expected = await redis.pipeline(APP);
  await redis.call('del', 'app/list', 'app/huge');
  for (const prefix of ['shop/', 'new/', '']) {
    const reads = APP.map((command) => command.map((word) => word.replace('app/', prefix)));
    expect(await redis.pipeline(reads)).toEqual(expected);
  }
});

it.each(['export', 'export --no-snapshot', 'export app/', 'export app/ --no-snapshot'])(
  'imports the Redis data that `%s` writes',
  async (line) => {
    const [source, target] = await Promise.all([startFilled(), startRedis(2)]);
    const { out } = await source.run(line.split(' '));
    expect(await target.run(['import', '-'], out)).toMatchObject({ status: 0 });
    const isWhole = !line.includes('app/');
    const reads = isWhole ? [...APP, ...OTHERS] : APP;
    expect(await target.redis.pipeline(reads)).toEqual(await source.redis.pipeline(reads));
    const counts = await Promise.all((['owner', 'named', 'temporary'] as const).map(target.countOf));
    expect(counts).toEqual(isWhole ? [4, 2, 0] : [2, 0, 0]);
  },
);

it.each([
  ['changes', 100],
  ['outgrows its key', 1],
])('exports the earlier state of a collection that %s during the export', async (_, count) => {
  const [source, target] = await Promise.all([startRedis(2), startRedis(2)]);
  await source.redis.call('rpush', 'list', ...items(count, 100));
  const before = await source.redis.call('lrange', 'list', 0, -1);
  const ttl = source.client.ttl.bind(source.client);
  let change: Promise<string> | undefined;
  vi.spyOn(source.client, 'ttl').mockImplementation(async (...args) => {
    await (change ??= source.redis.call('rpush', 'list', ...items(100, 100, '+')));
    return ttl(...args);
  });
  await target.run(['import', '-'], (await source.run(['export', '--no-snapshot'])).out);
  expect([await change, await target.redis.call('lrange', 'list', 0, -1)]).toEqual([`:${count + 100}\r\n`, before]);
});

it('imports a collection twice without changing the original, which was renamed after the export', async () => {
  const { redis, run } = await startRedis(2);
  await redis.call('rpush', 'list', ...items(100, 100));
  const { out } = await run(['export']);
  await redis.pipeline(words('rename list renamed, rpop renamed'));
  for (const flags of [['--overwrite'], []])
    expect(await run(['import', '-', ...flags], out)).toMatchObject({ status: 0 });
  expect(await redis.pipeline(words('llen list, llen renamed'))).toEqual([':100\r\n', ':99\r\n']);
});

it('imports no pages for a key that it skips, so a full quota does not stop it', async () => {
  const { client, redis, run } = await startRedis(2);
  await redis.call('rpush', 'list', ...items(100, 100));
  const { out } = await run(['export']);
  await redis.call('rpop', 'list');
  await client.cluster.setQuota('list', { bytes: 1 });
  const { err } = await run(['import', '-'], out);
  expect(err).toContain('1 key exists with another value');
});

it('exports the pages once if a native client has copied the link', async () => {
  const [source, target] = await Promise.all([startRedis(2), startRedis(2)]);
  await source.redis.call('rpush', 'list', ...items(100, 100));
  await source.client.put('copy', (await source.client.get('list', asStored({})))?.value ?? '');
  expect(await target.run(['import', '-'], (await source.run(['export'])).out)).toMatchObject({ status: 0 });
  expect(await target.redis.call('llen', 'list')).toBe(':100\r\n');
});

it('keeps the old value, names the key and exits with 3 if any line of its pages is missing or stale', async () => {
  const { redis, run } = await startRedis(2);
  const linesOf = async (...command) => (await run(command)).out.trim().split('\n');
  await redis.call('rpush', 'list', ...items(60, 100));
  const earlier = await linesOf('export');
  await redis.call('lset', 'list', 0, 'changed');
  const lines = await linesOf('export');
  const withoutOnePage = lines.slice(1, -1).map((page) => lines.filter((line) => line !== page));
  const files = [lines.slice(0, 1), [...lines.slice(0, 2), ...earlier.slice(2)], ...withoutOnePage];
  await redis.call('set', 'list', 'old');
  for (const file of files) {
    const { status, err } = await run(
      ['import', '-', '--overwrite'],
      [...file, '{"key":"other","value":"v"}'].join('\n'),
    );
    expect([status, err]).toEqual([3, expect.stringContaining('large Redis collection "list"')]);
    expect(await redis.pipeline(words('get list, del other'))).toEqual(['$3\r\nold\r\n', ':1\r\n']);
  }
  const renamed = lines.join('\n').replace('"list"', '"renamed"');
  expect(await run(['import', '-'], renamed)).toMatchObject({ status: 3 });
  expect(await run(['import', '-', '--overwrite'], lines.toReversed().join('\n'))).toMatchObject({ status: 0 });
  expect(await redis.pipeline(words('llen list, exists renamed'))).toEqual([':60\r\n', ':0\r\n']);
});

it('imports a large collection until its deadline, and none of its pages afterwards', async () => {
  const [source, target] = await Promise.all([startRedis(2), startRedis(2)]);
  await source.redis.pipeline([
    ['rpush', 'list', ...items(100, 100)],
    ['expire', 'list', 7200],
  ]);
  const { out } = await source.run(['export']);
  const endingIn = (ms: number) => out.replace(/(?<="expiresAtMs":)\d+/, String(Date.now() + ms));
  expect(await target.run(['import', '-'], endingIn(-1000))).toMatchObject({ status: 0 });
  expect([await target.client.count(), await target.countOf('attachment')]).toEqual([0, 0]);
  await target.run(['import', '-'], endingIn(3_600_000));
  expect((await target.client.ttl('list')).expiresInMs).toBeCloseTo(3_600_000, -6);
});

it('keeps the old value if a quota stops the import among the pages of a collection', async () => {
  const { client, redis, run } = await startRedis(2);
  await redis.pipeline([1, 2].map(() => ['rpush', 'list', ...items(700, 1000)]));
  const { out } = await run(['export']);
  await redis.call('set', 'list', 'old');
  await client.cluster.setQuota('list', { bytes: 100_000 });
  expect(await run(['import', '-', '--overwrite'], out)).toMatchObject({ status: 1 });
  expect(await redis.call('get', 'list')).toBe('$3\r\nold\r\n');
});

it('imports an exported void link with status 0, unless it would replace a value', async () => {
  const { client, redis, run } = await startRedis(2);
  await redis.call('rpush', 'list', ...items(100, 100));
  const { value } = await client.get('list', asStored({}));
  await client.put('copy', value);
  const { out } = await run(['export', 'copy']);
  await client.put('copy', 'old');
  expect(await run(['import', '-', '--overwrite'], out)).toMatchObject({ status: 3 });
  expect(await redis.call('getdel', 'copy')).toBe('$3\r\nold\r\n');
  expect(await run(['import', '-'], out)).toMatchObject({ status: 0, err: '' });
  expect((await client.get('copy', asStored({}))).value).toEqual(value);
});
