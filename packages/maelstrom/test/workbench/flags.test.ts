import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { parseFlags } from '../../src/workbench/flags.ts';

let told = '';
beforeEach(() => {
  told = '';
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    told += String(text);
    return true;
  });
});
afterEach(() => vi.restoreAllMocks());

it("Maelstrom's flags are parsed with Maelstrom's meanings and units", () => {
  const text =
    '-w broadcast --node-count 25 --time-limit 20 --rate 100 --latency 100 --nemesis partition --concurrency 2n --availability total';
  const { run, availability, args } = parseFlags([...text.split(' '), '--', '--within', '300']);
  expect(run).toMatchObject({
    timeLimitMs: 20_000,
    rate: 100,
    workers: 50,
    latency: { ms: 100, distribution: 'constant' },
  });
  expect(run.nodes).toHaveLength(25);
  expect(run.partitions.length).toBeGreaterThan(0);
  expect({ availability, args }).toEqual({ availability: 1, args: ['--within', '300'] });
});

it('node names come from --nodes or --node-count, and default to n1 to n5', () => {
  expect(parseFlags(['-w', 'echo']).run.nodes).toEqual(['n1', 'n2', 'n3', 'n4', 'n5']);
  expect(parseFlags(['-w', 'echo', '--node-count', '2']).run.nodes).toEqual(['n0', 'n1']);
  expect(parseFlags(['-w', 'echo', '--nodes', 'a, b']).run).toMatchObject({ nodes: ['a', 'b'], workers: 2 });
});

it.each([
  ['-w echo --nodes a,c1', '"c1" can be no node'],
  ['-w echo --nodes a,lin-kv', '"lin-kv" can be no node'],
  ['-w echo --nodes a,a', 'Two nodes have one name'],
  ['-w echo --nodes a --node-count 1', 'cannot be used with'],
  ['-w echo --log-net-send', 'there is no --log-net-send here: --report draws every message'],
  ['-w echo --test-count 3', 'there is no --test-count here: --seeds makes many runs'],
  ['-w zork', 'Allowed choices are'],
  ['-w echo --rate fast', 'It must be a number'],
  ['-w echo --rate 1e300', 'It must be a number from 0 to 100000'],
  ['-w echo --time-limit 3e6', 'It must be a number from 0 to 1000000'],
  ['-w echo --nemesis-interval 0', 'It must be a number from 0.01'],
  ['-w echo --node-count 0', 'It must be a whole number from 1'],
  ['-w lin-kv --concurrency 3', 'needs --concurrency 2n or a multiple'],
  ['-w echo --concurrency many', 'takes a number such as 10 or 2n, not "many"'],
  ['-w txn-list-append --consistency-models best', 'There is no model "best"'],
  ['-w echo --availability most', 'It must be "total" or a number from 0 to 1'],
  ['-w echo --bin x --program echo', '--bin and --program exclude each other'],
  ['-w echo --bin x --seeds 3', 'processes know no virtual time'],
  ['-w echo --report x --report-window 3..2', 'It must be two numbers of seconds'],
  ['-w echo --report-window 2..3', '--report-window needs --report'],
])('invalid flags are refused with a reason: %s', (text, reason) => {
  expect(() => parseFlags(text.split(' ').filter((word) => word !== ''))).toThrow();
  expect(told).toContain(reason);
});
