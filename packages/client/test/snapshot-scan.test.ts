/** `scan`, `keys` and `count` with `snapshot`. */
import { expect, test } from 'vitest';
import type { ScanOptions } from '../src/index.ts';
import { collect, refusal, sharedCluster } from './shared-cluster.ts';

const { client } = await sharedCluster();
const numbered = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, n) => prefix + String(n).padStart(4, '0'));

test('later pages of a snapshot scan still have keys that were deleted meanwhile', async () => {
  const keys = numbered('page/', 1000);
  await Promise.all(keys.map((key) => client.put(key, 'old')));
  const found: string[] = [];
  for await (const { keyText, text } of client.scan({ prefix: 'page/', snapshot: true })) {
    if (found.length === 0) await client.deletePrefix('page/');
    found.push(`${keyText}=${text}`);
  }
  expect(found).toEqual(keys.map((key) => `${key}=old`));
  expect(await client.count({ prefix: 'page/', snapshot: true })).toBe(0);
});

test('range, order, cursor and limit select the same keys with and without a snapshot', async () => {
  await Promise.all(numbered('k/', 30).map((key) => client.put(key, key)));
  const names = async (options: ScanOptions) =>
    (await collect(client.keys({ prefix: 'k/', ...options }))).map(({ keyText, version }) => [keyText, version]);
  const range = { from: 'k/0005', to: 'k/0020' };
  for (const options of [range, { ...range, reverse: true, cursor: 'k/0010', limit: 3 }, { limit: 0 }])
    expect(await names({ ...options, snapshot: true })).toEqual(await names(options));
  expect(await client.count({ ...range, snapshot: true })).toBe(15);
});

test('a scan that is left early releases its snapshot', { tags: 'release' }, async () => {
  await Promise.all([client.put('left/1', ''), client.put('left/2', '')]);
  // More than a node holds at a time.
  for (let scans = 0; scans < 40; scans += 1) {
    const scan = client.scan({ prefix: 'left/', snapshot: true });
    expect((await scan.next()).done).toBe(false);
    await scan.return?.();
  }
});

test('a bucket that skips invalid values reads one snapshot up to its limit', async () => {
  const bucket = client.bucket('b', { onInvalid: 'skip' });
  await Promise.all([client.put('b/1', '{'), bucket.put('2', 2), bucket.put('3', 3), bucket.put('4', 4)]);
  const values: unknown[] = [];
  for await (const { value } of bucket.scan({ snapshot: true, limit: 2 })) {
    values.push(value);
    await bucket.put('3', 'changed');
  }
  expect(values).toEqual([2, 3]);
});

test('bad options are refused', async () => {
  await expect(client.count({ snapshot: 'yes' as never })).rejects.toMatchObject(
    refusal('bad-request', /true or false/),
  );
  await expect(client.count({ snapshot: true, level: 'eventual' })).rejects.toMatchObject(
    refusal('bad-request', /linearizable/),
  );
  await expect(client.count({ snapshot: true, signal: AbortSignal.abort() })).rejects.toMatchObject(
    refusal('cancelled'),
  );
});
