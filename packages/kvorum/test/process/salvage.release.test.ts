/** The program salvages directories of killed nodes, and real servers restore the result. */
import { createReadStream, readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { extract, fixturePath } from '@kvorum/test-support/fixture';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { Release } from '@kvorum/test-support/servers/release';
import { expect, it } from 'vitest';
import { expectCollections, expectKeys, start } from './support/release-fixtures.ts';

function salvagerOf(fixture: string) {
  const bench = testBench();
  extract(fixture, bench.directory('.'));
  const file = bench.directory('salvaged');
  const salvage = (nodes: string[], ...flags: string[]) =>
    Release.current.kvorum(
      'server',
      'salvage',
      ...nodes.map((node) => bench.directory(node)),
      '--output',
      file,
      ...flags,
    );
  return { file, salvage };
}

it('two directories of three restore with their TTLs, collections, databases, quotas and an unfinished write', async () => {
  const { file, salvage } = salvagerOf('61d75fd2-killed');
  expect(await salvage(['d25301', 'd25302'])).toMatchObject({ status: 0 });
  const opened = await start(testBench());
  await opened.client.restore(() => createReadStream(file), { restartTtls: true });
  await expectKeys(opened);
  await expectCollections(opened);
  expect(await opened.client.cluster.quotas()).toMatchObject([{ prefix: 'full/', keysMax: 2 }, { prefix: 'team/' }]);
  expect(await opened.client.count({ prefix: '{wide}/' })).toBe(16);
});

it('a salvage of an unfinished restore is marked as incomplete', async () => {
  const cluster = await Cluster.form(testBench(), 1, { partitions: 1 });
  const bytes = readFileSync(fixturePath('void-link.backup'));
  const passes = [bytes, bytes.subarray(0, 50)];
  await expect((await cluster.connect()).restore(() => Readable.from([passes.shift()]))).rejects.toThrow('again');
  await cluster.node(0).kill();
  const file = cluster.bench.directory('salvaged');
  const incomplete = { status: 3, output: expect.stringContaining('restore') };
  const kvorum = (...words: string[]) => Release.current.kvorum(...words);
  expect(await kvorum('server', 'salvage', cluster.node(0).directory, '--output', file)).toMatchObject(incomplete);
  expect(await kvorum('client', 'verify', file)).toMatchObject(incomplete);
});

it('lost groups give status 1, or with --allow-partial status 3, the writes in doubt and a file that warns', async () => {
  const { file, salvage } = salvagerOf('format-6-intents');
  expect(await salvage(['n2'])).toMatchObject({ status: 1, output: expect.stringContaining('nothing was written') });
  const { status, output } = await salvage(['n2'], '--allow-partial', '--json');
  const report = JSON.parse(output.split('\n')[0]);
  expect([status, report]).toMatchObject([3, { isComplete: false, lostGroups: [1, 2, 4, 5], inDoubt: { writes: 3 } }]);
  expect(readFileSync(report.inDoubt.file, 'utf8')).toContain('"operation":"delete","key":"committed-deleted-4"');
  expect((await Release.current.kvorum('client', 'verify', file)).output).toContain('partial salvage');
});
