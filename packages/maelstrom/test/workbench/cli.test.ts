/** The workbench's command line, in virtual time. */
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { test } from '../../src/workbench/cli.ts';

let output = '';
let errors = '';
beforeEach(() => {
  output = errors = '';
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => {
    output += String(text);
    return true;
  });
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    errors += String(text);
    return true;
  });
});
afterEach(() => vi.restoreAllMocks());

const run = (flags: string): Promise<number> => test(flags.split(' '));
const echo = '-w echo --node-count 1 --time-limit 2';

it('the first command of the README cuts the network, and the result says how often', async () => {
  const readme = readFileSync(new URL('../../README.md', import.meta.url), 'utf8');
  const [, flags = ''] = /kvorum-maelstrom test (.*)/.exec(readme) ?? [];
  expect(await run(`${flags} --seeds 1`)).toBe(0);
  expect(output).toMatch(/ partitions +[2-9]\n/);
});

it('a run in which no partition happened suggests a shorter --nemesis-interval', async () => {
  await run('-w echo --node-count 3 --time-limit 2 --nemesis partition --nemesis-interval 1000 --seeds 1');
  expect(output).toContain('none: try a shorter --nemesis-interval');
});

it('lin-kv accepts --partitions, and --log-stderr shows the logs of simulated nodes', { tags: 'release' }, async () => {
  const flags = '-w lin-kv --node-count 3 --time-limit 5 --rate 40 --nemesis partition --nemesis-interval 1';
  expect(await run(`${flags} --seeds 2 --log-stderr -- --partitions 4`)).toBe(0);
  expect(errors).toContain('n1: cluster maelstrom is formed: 3 nodes, 4 partitions; this is n1\n');
  expect(errors).toContain('leads groups 1, 3');
});

it('a long series of runs reports its progress on stderr', async () => {
  let nowMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 2000));
  expect(await run(`${echo} --seeds 10`)).toBe(0);
  expect(errors).toMatch(/^\d of 10 runs are valid\n/);
});

it('a run without operations is not valid', async () => {
  expect(await run(`${echo} --rate 0 --seeds 1`)).toBe(2);
});

it('--json fails before the run if the directory is missing, and reports a failed write after it', async () => {
  expect(await run(`${echo} --seeds 1 --json ${tmpdir()}/not/there.json`)).toBe(254);
  expect({ output, errors }).toEqual({ output: '', errors: expect.stringContaining('ENOENT') as string });
  expect(await run(`${echo} --seeds 1 --json ${tmpdir()}`)).toBe(0);
  expect(output).toContain('Valid');
  expect(errors).toContain('EISDIR');
});

it('a run whose operations all fail prints the reason', async () => {
  expect(await run('-w broadcast --program echo --node-count 1 --time-limit 2 --seeds 1')).not.toBe(0);
  expect(output + errors).toContain('does not know');
});

it(
  'traffic is shown, and a link that exceeds --max-link-traffic makes the run invalid',
  { tags: 'release' },
  async () => {
    const flags = '-w kafka --node-count 2 --time-limit 2 --rate 50 --seeds 1';
    expect(await run(flags)).toBe(0);
    expect(output).toMatch(/ traffic +[1-9]\d* bytes between nodes per operation, at most [1-9]\d* per second/);
    expect(await run(`${flags} --max-link-traffic 0.001`)).toBe(1);
    expect(output).toMatch(/- flood: n\d sent .* raise --max-link-traffic\n/);
    expect(await run(`${flags} --max-link-traffic none`)).toBe(254);
  },
);
