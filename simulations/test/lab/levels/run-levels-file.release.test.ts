/** Every example runs and satisfies its level, and a protocol that violates the level is caught. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';
import { completeOr } from '@kvorum/test-support/sample';
import type { Delay } from '../../../src/lab/lab-world.ts';
import { labTimes } from '../../../src/lab/lab-world.ts';
import { example, exampleText } from '../../../src/lab/levels/example.ts';
import { readLevelsFile } from '../../../src/lab/levels/levels-file.ts';
import { levelsText } from '../../../src/lab/levels/levels-text.ts';
import type { LevelsRun } from '../../../src/lab/levels/run-levels-file.ts';
import { runLevelsFile } from '../../../src/lab/levels/run-levels-file.ts';

const examples = fileURLToPath(new URL('../../../examples/levels', import.meta.url));
const folder = mkdtempSync(path.join(tmpdir(), 'kvorum-levels-'));
afterAll(() => rmSync(folder, { recursive: true }));

const textOf = (name: string): string => readFileSync(path.join(examples, name), 'utf8');

interface Options {
  readonly protocol?: string;
  readonly seed?: number;
  readonly delay?: Delay;
}

function run(name: string, { protocol, seed = 1, delay = 10 }: Options = {}): LevelsRun {
  return runLevelsFile(readLevelsFile(path.join(examples, name), { protocol }), seed, labTimes(delay));
}

/** Servers 0 and 1 are far from each other, and near to the third one. */
const apart: Delay = [[0, 95, 5], [95, 0, 5], [5, 5, 0]]; // oxfmt-ignore

it.each(readdirSync(examples))('%s satisfies its consistency level', (name) => {
  const { clients, complaints } = run(name);
  expect(complaints).toEqual([]);
  expect(clients.flatMap(({ requests }) => requests).length).toBeGreaterThan(3);
});

it.each([
  ['t1-1.json', 'broadcast'],
  ['t1-2.json', 'broadcast-local-reads'],
  ['t1-3.json', 'last-writer-wins'],
  ['t2.json', 'broadcast'],
  ['t3.json', 'broadcast-local-reads'],
  ['t4.json', 'last-writer-wins'],
  ['iriw.json', 'broadcast-local-reads'],
  ['store-buffering.json', 'broadcast-local-reads'],
])('%s satisfies its consistency level with %s', (name, protocol) => {
  for (let seed = 1; seed <= completeOr(5, 1); seed += 1) expect(run(name, { protocol, seed }).complaints).toEqual([]);
});

it('request times repeat for the same seed and differ for another', () => {
  const times = (seed: number): unknown =>
    run('t2.json', { seed }).clients.map(({ requests }) => requests.at(-1)?.atMs);
  expect(times(1)).toEqual(times(1));
  expect(times(1)).not.toEqual(times(2));
});

it('a request to a follower takes one more round trip than a request to the leader', () => {
  const { clients } = run('t1-1.json');
  const tookMs = clients.map(({ requests }) => Math.round(requests.at(-1)?.tookMs ?? 0));
  expect(tookMs.sort((a, b) => a - b)).toEqual([40, 60, 60]);
});

it('last-writer-wins is reported as violating linearizability', () => {
  const broken = run('t1-1.json', { protocol: 'last-writer-wins', delay: apart });
  expect(broken.complaints.join()).toContain('linearizab');
  const lines = levelsText(broken);
  expect(lines).toContain('The history violates the level "linearizable" (protocol: last-writer-wins).');
  expect(lines).toContain('  key "a": not linearizable');
  expect(lines.at(-1)).toContain('in microseconds');
});

it('store buffering occurs and is accepted at the session level', () => {
  const file = path.join(folder, 'session.json');
  writeFileSync(file, textOf('store-buffering.json').replace('sequential', 'session'));
  const { clients, complaints } = runLevelsFile(readLevelsFile(file), 1, labTimes(apart));
  // Each client wrote one key, and did not see the other client's write.
  expect(clients.map(({ requests }) => requests.map(({ value }) => value))).toEqual([['1', null], ['1', null]]); // oxfmt-ignore
  expect(complaints).toEqual([]);
});

it('the printed built-in example parses back to the same file', () => {
  const file = path.join(folder, 'example.json');
  writeFileSync(file, exampleText());
  expect(readLevelsFile(file)).toEqual(example);
});

it("the text output lists each client's requests in order, then latencies and the verdict", () => {
  const lines = levelsText(run('t1-3.json'));
  expect(lines[0]).toMatch(/^client +server +start +request +result +version +latency$/);
  expect(lines[1]).toMatch(/^ +0 +0 +0 ms +set a 100 +ok +\d+ +\d+ ms$/);
  expect(lines[2]).toMatch(/^ +0 +0 +\d+ ms +get a +[123]00 +\d+ +20 ms$/);
  expect(lines.slice(7)).toEqual([
    '',
    expect.stringMatching(/^set latency: mean \d+ ms, max \d+ ms$/),
    'get latency: mean 20 ms, max 20 ms',
    expect.stringMatching(/^final value of a: [123]00, on all servers$/),
    '',
    'The history satisfies the level "eventual" (protocol: sequence-paxos).',
  ]);
});
