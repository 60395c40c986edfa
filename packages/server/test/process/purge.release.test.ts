/** Purges on real servers, judged by searching every file of their data directories. */
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { createIdempotencyKey } from '@kvorum/client';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import type { ClusterNode } from '@kvorum/test-support/servers/cluster-node';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { split } from '@kvorum/test-support/split';

/** It has only letters, which the key of an index entry does not escape. */
const SECRET = 'correctHorseBattery';

/** A running node renames and deletes files. The search then starts over, so that it misses no renamed one. */
function filesWithSecret(node: ClusterNode): string[] {
  try {
    return readdirSync(node.directory, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => path.join(parentPath, name))
      .filter((file) => readFileSync(file).includes(SECRET));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || !existsSync(node.directory)) throw error;
    return filesWithSecret(node);
  }
}

async function listed<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

it('erases a prefix on every node, and names a node that is down until it has erased too', async () => {
  const cluster = await Cluster.form(testBench(), 3, { partitions: 3 });
  const client = await cluster.connect({ timeoutMs: WAIT_MS_MAX / 2 });
  await client.put('other', '1');
  await client.put('other', '2');
  await client.put('secret/small', SECRET);
  await client.put('secret/large', SECRET.repeat(20_000));
  await client.cas('secret/small', { expected: 'wrong' }, 'next');
  await client.cas('secret/large', { expected: 'wrong' }, 'next', { idempotencyKey: createIdempotencyKey() });
  await client.put('secret/small', 'redacted');
  await client.delete('secret/large');
  await cluster.caughtUp();
  const [first, second, down] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  await down.server.end('SIGTERM');
  expect(filesWithSecret(down).join()).toMatch(/segment-.*values-/);

  const purged = await first.kvorum('cluster', 'purge', 'history', 'secret/', '--prefix', '--yes');
  expect(purged).toMatchObject({
    status: 3,
    output: expect.stringContaining(`(${down.endpoint}): it does not answer`),
  });
  expect([first, second].flatMap(filesWithSecret)).toEqual([]);

  down.start();
  await until('erasure', WAIT_MS_MAX, () => filesWithSecret(down).length === 0);
  expect(await listed(client.history({ prefix: 'secret/' }))).toEqual([]);
  expect((await listed(client.history({ key: 'other' }))).map(({ text }) => text)).toEqual(['2', '1']);
  expect((await client.get('secret/small'))?.text).toBe('redacted');
});

it.each([1, 4])('erases the name and the index entries of a deleted record in %i partitions', async (partitions) => {
  const cluster = await Cluster.form(testBench(), 1, { partitions, formation: ['--replication', '1'] });
  const client = await cluster.connect({ timeoutMs: WAIT_MS_MAX / 2 });
  const key = (user: { email: string }) => user.email;
  const users = client.bucket('users', { indexes: { unique: { unique: true, key }, shared: { key } } });
  await users.reindex();
  for (const number of [1, 2, 3]) await users.put(SECRET, { email: `${SECRET}${number}` });
  await users.delete(SECRET);
  expect((await client.cluster.purgeHistory({ key: `users/${SECRET}` })).holders).toEqual([]);
  expect(filesWithSecret(cluster.node(0))).toEqual([]);
});

it('erases the names of deleted keys from the changes before a split', async () => {
  const cluster = await Cluster.form(testBench(), 1, { partitions: 1, formation: ['--replication', '1'] });
  const client = await cluster.connect({ timeoutMs: WAIT_MS_MAX / 2 });
  const keys = Array.from({ length: 300 }, (_, at) => `users/${at}/${SECRET}`);
  await Promise.all([...keys, 'users/kept'].map((key) => client.put(key, 'value')));
  await Promise.all(keys.slice(0, 100).map((key) => client.delete(key)));
  await split(client, 4);
  await Promise.all(keys.slice(100).map((key) => client.delete(key)));
  expect((await client.cluster.purgeHistory({ prefix: 'users/' })).holders).toEqual([]);
  expect(filesWithSecret(cluster.node(0))).toEqual([]);
});

it('a purge resumes after a crash, and reports an open snapshot and a set-aside folder as holders', async () => {
  const cluster = await Cluster.form(testBench(), 1, { partitions: 2, formation: ['--replication', '1'] });
  const node = cluster.node(0);
  const client = await cluster.connect({ timeoutMs: WAIT_MS_MAX / 2 });
  await client.put('key', SECRET);
  await client.put('key', 'redacted');
  await client.cluster.purgeHistory({ wait: false });
  await node.kill();
  node.start();
  await until('erasure', WAIT_MS_MAX, () => filesWithSecret(node).length === 0);

  await client.put('key', SECRET);
  for (let page = 0; page < 12; page += 1) await client.put(`pad/${page}`, 'x'.repeat(1_000_000));
  const scan = client.scan({ snapshot: true });
  await scan.next();
  await client.delete('key');
  mkdirSync(path.join(node.directory, 'damaged-1'));
  const { holders } = await client.cluster.purgeHistory({ key: 'key', wait: true });
  expect(holders).toMatchObject([
    { kind: 'snapshot' },
    { kind: 'set-aside', reason: expect.stringContaining('damaged-1') },
  ]);
  expect(filesWithSecret(node)).toEqual([]);
  await scan.return?.();
  expect(await node.kvorum('cluster', 'purge', 'history', '--yes')).toMatchObject({
    status: 3,
    output: expect.stringContaining('damaged-1'),
  });
});

it('erases the values from before two splits, also if a purge overlaps a split', async () => {
  const cluster = await Cluster.form(testBench(), 3, { partitions: 1 });
  const client = await cluster.connect({ timeoutMs: WAIT_MS_MAX / 2 });
  const keys = Array.from({ length: 16 }, (_, at) => `secret/${at}`);
  const leak = async (): Promise<void> => {
    for (const key of keys) await client.put(key, SECRET);
    for (const key of keys)
      await client.cas(key, { expected: 'wrong' }, 'next', { idempotencyKey: createIdempotencyKey() });
    for (const key of keys) await client.put(key, 'redacted');
  };
  const purge = async (): Promise<void> => {
    expect((await client.cluster.purgeHistory({ prefix: 'secret/' })).holders).toEqual([]);
  };
  await client.put('other', 'kept');
  await leak();
  await split(client, 2);
  await leak();
  await split(client, 4);
  await purge();
  expect(cluster.nodes.flatMap(filesWithSecret)).toEqual([]);

  await leak();
  await Promise.all([split(client, 8), purge()]);
  expect(cluster.nodes.flatMap(filesWithSecret)).toEqual([]);
  expect((await listed(client.history({ prefix: '' }))).map(({ text }) => text)).toEqual(['kept']);
});
