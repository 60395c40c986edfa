/** A large Redis value as Kvorum's own client meets it. No call hands out its link. */
import { Readable } from 'node:stream';
import { inspect } from 'node:util';
import { bytes, InvalidValueError } from '@kvorum/client';
import { hiddenKinds } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { frame } from '@kvorum/test-support/redis/resp-client';

const cluster = await startTestCluster({ nodes: 1, partitions: 2 });
const gateway = await serveRedis(cluster);
const redis = await gateway.open();
const { client } = cluster;
afterAll(async () => {
  redis.socket.destroy();
  await gateway[Symbol.asyncDispose]();
  await cluster[Symbol.asyncDispose]();
});

const REFUSAL = { code: 'unsupported', reason: 'large-redis-value', message: expect.stringContaining('Redis port') };
const collect = (entries: AsyncIterable<unknown>) => Readable.from(entries).toArray();

/** Writes the large list `NAME/large` and the string `NAME/small`. */
async function fill(name: string): Promise<string> {
  await redis.call('rpush', `${name}/large`, 'x'.repeat(5000));
  await redis.call('set', `${name}/small`, 'plain');
  return `${name}/large`;
}

function expectConcealed(entry): void {
  expect(entry.isLargeRedisValue).toBe(true);
  for (const field of ['value', 'text']) expect(() => entry[field]).toThrow(expect.objectContaining(REFUSAL));
  for (const copy of [{ ...entry }, structuredClone(entry), JSON.parse(JSON.stringify(entry))])
    expect(Object.keys(copy)).not.toContain('value');
  expect(inspect(entry)).not.toContain('kvorum:');
}

it('refuses every read of the value', async () => {
  const key = await fill('reads');
  const bucket = client.bucket('reads', { codec: bytes() });
  for (const read of [
    () => client.get(key),
    () => client.get(key, { level: 'eventual' }),
    () => client.namespace('reads/').get('large'),
    () => client.getMany(['reads/small', key]),
    () => client.transaction(async (tx) => tx.put('reads/copy', (await tx.get(key)).value)),
    () => client.transaction((tx) => tx.in(bucket).get('large')),
    () => bucket.get('large'),
    () => bucket.update('large', (value) => value),
  ])
    await expect(read(), String(read)).rejects.toMatchObject(REFUSAL);
  expect(await client.get('reads/copy')).toBeUndefined();
});

it('lists the key without its link, and goes on', async () => {
  const key = await fill('lists');
  const scanned = await collect(client.scan({ prefix: 'lists/' }));
  expect([scanned.map(({ keyText }) => keyText), scanned[1].text]).toEqual([[key, 'lists/small'], 'plain']);
  expectConcealed(scanned[0]);
  expectConcealed((await collect(client.scan({ prefix: key, snapshot: true })))[0]);
  expectConcealed(await client.cas(key, { expectedVersion: 0 }, 'other'));
  expectConcealed((await client.atomic().get(key).commit()).results[0]);
  expectConcealed((await client.atomic().check(key, { absent: true }).commit()).failed[0]);
  expectConcealed(await client.waitFor(key, (entry) => entry !== undefined));
  await using mirror = await client.mirror('lists/');
  expectConcealed(mirror.get(key));
  await using watch = client.watch({ key, start: 'state' });
  for await (const event of watch) {
    if (event.type !== 'put') continue;
    expectConcealed(event);
    break;
  }
});

it('is an invalid value in the listings of a bucket', async () => {
  await fill('bucket');
  const errors: unknown[] = [];
  const bucket = client.bucket('bucket', { codec: bytes(), onInvalid: (error) => void errors.push(error) });
  expect(await collect(bucket.scan())).toMatchObject([{ key: 'small' }]);
  expect(await collect(bucket.history({ key: 'large' }))).toMatchObject([{ type: 'invalid' }]);
  await using mirror = await bucket.mirror();
  expect(mirror.get('large')).toBeUndefined();
  expect(errors).toEqual(Array(3).fill(expect.any(InvalidValueError)));
  expect(errors[0]).toMatchObject({ message: expect.stringContaining('Redis port'), raw: undefined });
});

it('can be deleted and reverted', async () => {
  const key = await fill('undo');
  await client.delete(key);
  const [deletion, put] = await collect(client.history({ key }));
  expectConcealed(deletion.previous);
  expectConcealed(put);
  await client.revert(key, put.version);
  expect(await redis.call('llen', key)).toBe(':1\r\n');
});

it('delivers a published message that looks like a link', async () => {
  const message = `${hiddenKinds.attachment}{0123456789abcdef}redis-2:list`;
  using subscriber = await gateway.open();
  await subscriber.call('subscribe', 'news');
  await redis.call('publish', 'news', message);
  expect(await subscriber.next()).toBe(frame(['message', 'news', message]));
});
