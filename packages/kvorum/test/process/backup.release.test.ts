/** A backup of a cluster that is written to meanwhile, restored into one of another size. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { fixturePath } from '@kvorum/test-support/fixture';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { keyInGroup } from '@kvorum/test-support/servers/test-client';

const kvorum = fileURLToPath(new URL('../../bin/kvorum.js', import.meta.url));
const KEYS = 3000;

it('a backup under write load restores every earlier write, as a consistent snapshot', async () => {
  const bench = testBench();
  const from = await Cluster.form(bench, 3, { partitions: 4 });
  const to = await Cluster.form(bench, 1, { partitions: 3 });
  const run = async (cluster: Cluster, ...words: string[]): Promise<string> => {
    const args = [kvorum, 'client', '-s', cluster.node(0).endpoint, ...words];
    return (await promisify(execFile)(process.execPath, args)).stdout;
  };
  const client = from.client();
  const pairs = Array.from({ length: KEYS }, (_, n) => n);
  await Promise.all(pairs.map((n) => client.put(`key-${n}`, `${n}`)));
  // Always written in this order, the first in the group that is read first: a backup has it at least as new as the
  // second.
  const layout = await client.layout();
  const ordered = [keyInGroup(layout, 1, 'first'), keyInGroup(layout, 4, 'second')];
  let rounds = 0;
  let stopping = false;
  const writing = (async () => {
    for (; !stopping; rounds += 1) for (const key of ordered) await client.put(key, `${rounds}`);
  })();
  const file = bench.directory('backup');
  const beforeRounds = rounds;
  const saved = await run(from, 'backup', file);
  stopping = true;
  await writing;
  expect(saved).toMatch(/^OK 300[0-2] keys/);
  expect(rounds).toBeGreaterThan(beforeRounds);

  expect(await run(to, 'restore', file)).toBe(saved.replace(/,.*/, ', from a snapshot'));
  const restored = to.client();
  const values = await Promise.all(pairs.map((n) => restored.get(`key-${n}`)));
  expect(values.map((found) => found?.value)).toEqual(pairs.map(String));
  const before = await Promise.all(pairs.map((n) => client.get(`key-${n}`)));
  for (const n of pairs) expect(values[n]?.version).toBeGreaterThan(before[n]?.version ?? Infinity);
  const [first, second] = await Promise.all(ordered.map((key) => restored.get(key)));
  if (first !== undefined) expect([0, 1]).toContain(Number(first.value) - Number(second?.value ?? first.value));
  await expect(run(to, 'restore', file)).rejects.toThrow(/has 300\d keys already/);
});

it('verify tells a snapshot from a per-partition backup, without a server', async () => {
  const verify = (name: string, ...flags: string[]) =>
    Release.current.kvorum('client', 'verify', fixturePath(name), ...flags);
  expect(await outputOf(verify('backup-3.kvorum'))).toMatch(/^OK 3 keys in a snapshot of cluster \w+, taken \S+\n$/);
  expect(await outputOf(verify('bef07cfe.backup'))).toMatch(
    /^OK 2705 keys in a per-partition backup .*\n.*not a snapshot/,
  );
  expect(JSON.parse(await outputOf(verify('backup-3.kvorum', '--json')))).toMatchObject({ keys: 3, kind: 'snapshot' });
  for (const [name, why] of [
    ['export-1.jsonl', 'invalid or corrupt backup'],
    ['missing', 'cannot read'],
  ] as const)
    expect(await verify(name)).toEqual({ status: 1, output: expect.stringContaining(why) as string });
});
