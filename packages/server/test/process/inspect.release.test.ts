/**
 * `kvorum server inspect`: what a data directory has and whether it is whole, without a change to it.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { flipBitAt, flipByte, StateRecord } from '@kvorum/test-support/servers/damage';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Release } from '@kvorum/test-support/servers/release';
import { SMALL, stoppedCluster, valueOf, VALUES } from '@kvorum/test-support/servers/stopped-cluster';
import type { Inspection } from '../../src/adapters/storage/inspection.ts';

let template: Cluster;
const templateBench = sharedBench();

beforeAll(async () => {
  template = await stoppedCluster(templateBench, 'SIGTERM');
}, WAIT_MS_MAX);

function inspect(...args: readonly string[]): { status: number | null; stdout: string; stderr: string } {
  return spawnSync(process.execPath, [...Release.current.server, 'inspect', ...args], { encoding: 'utf8' });
}

function keysIn({ groups }: Inspection): number {
  return groups.reduce((sum, { group, keys = 0 }) => (group === 0 ? sum : sum + keys), 0);
}

function contentsOf(directory: string): Map<string, string> {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const files = names.filter((name) => statSync(path.join(directory, name)).isFile());
  return new Map(files.map((name) => [name, readFileSync(path.join(directory, name), 'latin1')]));
}

it('shows the node, its groups and what they have, and leaves every file as it is', () => {
  const { directory } = template.copyTo(testBench()).node(0);
  const before = contentsOf(directory);
  const { status, stdout } = inspect(directory, '--json');
  expect(status).toBe(0);
  const found = JSON.parse(stdout) as Inspection;
  expect(found).toMatchObject({ node: 1, starts: 1, damage: [] });
  expect(found.usedBy).toBeUndefined();
  expect(keysIn(found)).toBe(VALUES);
  for (const { log, appliedIndex } of found.groups) expect(log?.end).toBe(appliedIndex);
  const text = inspect(directory).stdout;
  expect(text).toMatch(/^node +n1 of cluster [0-9a-f]{16}$/m);
  expect(text).toContain('No corruption found.');
  expect(contentsOf(directory)).toEqual(before);
});

it('names the largest routing tags, whose keys stay together', async () => {
  const cluster = await Cluster.form(testBench(), 1, SMALL);
  const client = cluster.client();
  for (let n = 0; n < 5; n += 1) await client.put(`{large}/${n}`, 'v'.repeat(100));
  await client.put('{small}', 'v');
  await cluster.server(0).end('SIGTERM');
  const [, ...rows] = (/LARGEST TAGS[^]*?\n\n/.exec(inspect(cluster.node(0).directory).stdout)?.[0] ?? '')
    .trim()
    .split('\n');
  expect(rows.map((row) => row.split(/ +/).slice(0, 3))).toEqual([
    ['{large}', expect.any(String), '5'],
    ['{small}', expect.any(String), '1'],
  ]);
});

it('finds no damage in the directory of a running server, and names its process', async () => {
  const cluster = await Cluster.form(testBench(), 1, SMALL);
  const client = cluster.client();
  let isDone = false;
  const load = (async () => {
    for (let n = 0; !isDone; n += 1) await client.put(`busy-${n % 100}`, 'v'.repeat(100_000));
  })();
  for (let round = 0; round < 3; round += 1) {
    const { status, stdout, stderr } = inspect(cluster.node(0).directory, '--json');
    expect([status, stderr]).toEqual([0, '']);
    expect(JSON.parse(stdout)).toMatchObject({ usedBy: cluster.server(0).pid, damage: [] });
  }
  isDone = true;
  await load;
  expect(cluster.server(0).alive).toBe(true);
});

it('names what is damaged, and still shows the rest', async () => {
  const { directory } = template.copyTo(testBench()).node(0);
  await flipByte(path.join(directory, 'state'), StateRecord.value);
  flipBitAt(path.join(directory, 'log/segment-000000000001'), valueOf(3));
  const { status, stdout } = inspect(directory, '--json');
  expect(status).toBe(1);
  const { damage, groups } = JSON.parse(stdout) as Inspection;
  expect(damage).toEqual([
    expect.stringMatching(/segment-0+1 is corrupt at offset \d+/),
    expect.stringMatching(/^a record in the state of group \d is corrupt$/),
  ]);
  expect(groups.filter(({ keys }) => keys !== undefined)).toHaveLength(2);
});

it('exits with status 1 if the argument is missing or is not a data directory', () => {
  const empty = testBench().directory('.');
  expect(inspect(empty)).toMatchObject({
    status: 1,
    stdout: '',
    stderr: `kvorum server inspect: ${path.resolve(empty)} is not a Kvorum data directory\n`,
  });
  expect(inspect()).toMatchObject({ status: 1, stderr: "error: missing required argument 'dir'\n" });
});
