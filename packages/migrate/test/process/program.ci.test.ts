/** `kvorum migrate` on the data of release 0.0. migrate.release.test.ts has damaged and incomplete directories. */
import { createReadStream } from 'node:fs';
import path from 'node:path';
import { startTestCluster } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { hex, unpack } from '@kvorum/test-support/fixture';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';

it('writes a backup that restores every key', async () => {
  const directory = temporaryDirectory();
  const expected = unpack('lmdb', directory);
  const [n1, n2, backup] = ['n1', 'n2', 'backup'].map((name) => path.join(directory, name));
  await outputOf(Release.current.kvorum('migrate', n1, n2, '--out', backup));

  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  await cluster.client.restore(() => createReadStream(backup));
  const found = new Map<string, string>();
  for await (const { key, value } of cluster.client.scan()) found.set(hex(key), hex(value));
  expect(found).toEqual(new Map(Object.entries(expected).map(([key, { value }]) => [key, value])));
});
