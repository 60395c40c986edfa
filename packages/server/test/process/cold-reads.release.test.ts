import { mkdirSync, rmdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { isPosix } from '@kvorum/test-support/servers/platform';

const SLOW_READS = ['--import', new URL('../../../../test-support/servers/slow-reads.js', import.meta.url).href];

it('a server on a slow disk reads in the background, and serves and stops as usual', async () => {
  const cluster = await Cluster.form(testBench(), 1, { partitions: 2 });
  const keys = Array.from({ length: 3000 }, (_, number) => `key-${`${number}`.padStart(4, '0')}`);
  // Every tenth value is in a value file.
  const valueOf = (key) => key.padEnd(key.endsWith('0') ? 5000 : 500, '.');
  const writer = await cluster.connect({ timeoutMs: WAIT_MS_MAX });
  await Promise.all(keys.flatMap((key) => [writer.put(key, valueOf(key)), writer.add(`${key}/count`, 1)]));
  await writer.close();
  const coldStart = async () => {
    await cluster.server(0).end('SIGTERM');
    cluster.start(0, { nodeOptions: SLOW_READS });
    await cluster.healthy();
    return cluster.connect({ timeoutMs: WAIT_MS_MAX });
  };
  const backgroundReads = async () =>
    Number(
      /^kvorum_disk_background_reads_total (\d+)$/m.exec(await (await cluster.server(0).http('/metrics')).text())[1],
    );

  let client = await coldStart();
  expect((await client.getMany(keys)).map((entry) => entry?.text)).toEqual(keys.map(valueOf));
  expect(await backgroundReads()).toBeGreaterThan(0);

  client = await coldStart();
  const counts = await Promise.all(keys.map((key) => client.add(`${key}/count`, 1)));
  expect(new Set(counts.map(({ value }) => Number(value)))).toEqual(new Set([2]));
  expect(await backgroundReads()).toBeGreaterThan(0);

  client = await coldStart();
  for (const snapshot of [false, true]) {
    const scanned = [];
    for await (const { text } of client.scan({ prefix: 'key-', snapshot })) scanned.push(text);
    expect(scanned.filter((_, place) => place % 2 === 0)).toEqual(keys.map(valueOf));
  }
  expect(await backgroundReads()).toBeGreaterThan(0);
  expect(await cluster.server(0).end('SIGTERM')).toMatchObject({ code: 0 });
});

it.runIf(isPosix)('a server whose working directory was removed still starts reader threads', async () => {
  const cluster = await Cluster.form(testBench(), 1, { partitions: 1 });
  const keys = Array.from({ length: 200 }, (_, number) => `key-${number}`);
  const client = await cluster.connect({ timeoutMs: WAIT_MS_MAX });
  await Promise.all(keys.map((key) => client.put(key, key.padEnd(5000))));
  const release = cluster.bench.directory('release');
  mkdirSync(release);
  await cluster.restart(0, { nodeOptions: SLOW_READS, wrapper: ['sh', '-c', 'cd "$0" && exec "$@"', release] });
  rmdirSync(release);

  expect((await client.getMany(keys)).map((entry) => entry?.text.trim())).toEqual(keys);
  expect(await (await cluster.server(0).http('/metrics')).text()).toMatch(/^kvorum_disk_background_reads_total [1-9]/m);
  expect(cluster.server(0).output).not.toContain('thread');
});
