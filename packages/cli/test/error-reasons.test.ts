/** The reasons of real refusals, in the library and with `--json`. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Client } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import { objectsOf, useCluster } from '@kvorum/test-support/cli/cluster-session';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';

const { cluster, run } = useCluster();
/** A key under the quota that imitates another refusal. */
const KEY = 'q/not enough disk space';
const OVER_QUOTA = 'v'.repeat(2000);
const OVERSIZED = 'v'.repeat(2 ** 20 + 1);
const LONG_KEY = 'quota exceeded'.repeat(1000);
let directory: string;

const fileOf = (name: string) => path.join(directory, name);

beforeAll(async () => {
  const { client } = cluster();
  directory = await mkdtemp(path.join(tmpdir(), 'kvorum-reasons-'));
  await client.put(KEY, OVER_QUOTA);
  await writeFile(fileOf('backup'), client.backup());
  await writeFile(fileOf('keys.jsonl'), `${JSON.stringify({ key: KEY, value: OVER_QUOTA })}\n`);
  await writeFile(fileOf('value'), OVERSIZED);
  await client.delete(KEY);
  await client.cluster.setQuota('q/', { bytes: 1000 });
});
afterAll(() => rm(directory, { recursive: true }));

function putAll(client: Client, count: number, value: string) {
  const batch = client.atomic();
  for (let index = 0; index < count; index++) batch.put(`q/${index}`, value);
  return batch.commit();
}

it.each<[string, string, (client: Client) => unknown]>([
  ['a put', 'quota', (client) => client.put(KEY, OVER_QUOTA)],
  ['a transaction', 'quota', (client) => client.transaction((tx) => tx.put(KEY, OVER_QUOTA))],
  ['a batch across partitions', 'quota', (client) => putAll(client, 10, OVER_QUOTA)],
  ["a bucket's put", 'quota', (client) => client.bucket('q').put('k', OVER_QUOTA)],
  ['a put', 'value-size', (client) => client.put('quota exceeded', OVERSIZED)],
  ['a cas', 'value-size', (client) => client.cas('k', { expected: OVERSIZED }, 'v')],
  ["a bucket's put", 'value-size', (client) => client.bucket('b').put('k', OVERSIZED)],
  ['a get', 'key-size', (client) => client.get(LONG_KEY)],
  ['a count', 'key-size', (client) => client.count({ prefix: LONG_KEY })],
  ['a batch of many keys', 'request-size', (client) => putAll(client, 1001, '')],
  ['a batch of many bytes', 'request-size', (client) => putAll(client, 5, OVERSIZED.slice(1))],
])('rejects %s with the reason %s', async (_, reason, call) => {
  await expect(async () => call(cluster().client)).rejects.toMatchObject({ code: 'too-large', reason });
});

it.each([
  ['put', 'quota', () => `"${KEY}" ${OVER_QUOTA}`],
  ['put', 'value-size', () => `k @${fileOf('value').replaceAll(path.sep, '/')}`],
  ['import', 'quota', () => JSON.stringify(fileOf('keys.jsonl'))],
])('prints a refused %s with the reason %s', async (command, reason, argumentsOf) => {
  const { out, err } = await run(`${command} ${argumentsOf()} --json`);
  expect(objectsOf(out), out + err).toMatchObject([{ error: { code: 'too-large', reason } }]);
});

it('keeps the reason when it rewords the error of a restore', async () => {
  const refusal = new KvorumError('too-large', 'the disk of n1 is full', { outcome: 'unknown', reason: 'disk' });
  vi.spyOn(cluster().client, 'restore').mockRejectedValueOnce(refusal);
  const { out } = await run(`restore ${JSON.stringify(fileOf('backup'))} --json`);
  expect(objectsOf(out)).toMatchObject([{ error: { code: 'too-large', reason: 'disk' } }]);
});
