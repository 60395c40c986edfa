import { encodeUtf8, groupOfKey } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import { objectsOf, start } from '@kvorum/test-support/cli/cluster-session';

it('revert names a partition whose history another key has filled, and --partial skips it', async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 2 });
  const { client } = cluster;
  const run = async (line: string) => start(line, { client: await cluster.connect() }).done;
  const layout = await client.ready();
  const groupOf = (key: string) => groupOfKey(layout, encodeUtf8(key));
  const keys = Array.from({ length: 10 }, (_, at) => `app/${at}`);
  const neighbour = 'big\u009b';
  const full = groupOf(neighbour);
  await client.cluster.setHistory({ bytes: '1MiB' });
  await Promise.all(keys.map((key) => client.put(key, 'old')));
  const to = new Date();
  await vi.waitUntil(() => Date.now() > to.getTime(), { interval: 1 });
  await client.deletePrefix('app/');
  for (let save = 0; save < 15; save += 1) await client.put(neighbour, 'x'.repeat(50_000));

  const revert = `revert --prefix app/ --to ${to.toISOString()}`;
  const { status, err } = await run(revert);
  expect([status, await client.count({ prefix: 'app/' })]).toEqual([3, 0]);
  for (const part of [
    `in partition ${full};`,
    '"big\\u{9b}" (100%)',
    '--partial',
    'restore BACKUP --prefix PREFIX --overwrite',
    'To preview',
  ])
    expect(err).toContain(part);

  const preview = objectsOf((await run(`${revert} --partial --dry-run --json`)).out).at(-1);
  expect(preview).toMatchObject({ skippedPartitions: [full] });
  expect(await run(`revert --prefix app/ --plan ${preview.plan}`)).toMatchObject({
    status: 3,
    out: expect.stringContaining(`The keys of partition ${full} stay as they are`),
  });
  const texts = (await client.getMany(keys)).map((entry) => entry?.text);
  expect(texts).toEqual(keys.map((key) => (groupOf(key) === full ? undefined : 'old')));
  expect(texts).toContain('old');
});
