/**
 * What the kafka workload needs under Maelstrom besides correct logs: bounded traffic, and no key that is only ever
 * empty.
 */
import { afterEach, expect, it, vi } from 'vitest';
import { loadProgram } from '../../src/programs/index.ts';
import { ReplicatedMachine } from '../../src/replicated/index.ts';
import { checkLogs } from '../../src/workbench/checkers/logs.ts';
import { parseFlags } from '../../src/workbench/flags.ts';
import type { Operation } from '../../src/workbench/history.ts';
import type { NetworkWatcher } from '../../src/workbench/network.ts';
import type { Summary } from '../../src/workbench/summary.ts';
import { summarise } from '../../src/workbench/summary.ts';
import type { Load, Workload } from '../../src/workbench/workload.ts';
import { kafka } from '../../src/workbench/workloads/kafka.ts';
import type { SetUp } from './broken-nodes.ts';
import * as broken from './broken-nodes.ts';
import { simulate } from './simulate.ts';

afterEach(() => vi.restoreAllMocks());

/** With one write per key, a second touches as many keys as 16 seconds do by default. */
async function runManyKeys(setUp: SetUp, watcher?: NetworkWatcher): Promise<Summary> {
  const flags = '-w kafka --node-count 2 --rate 1000 --concurrency 2n --time-limit 1 --max-writes-per-key 1';
  const { run, availability, linkBytesMax } = parseFlags(flags.split(' '));
  return summarise(kafka, await simulate(kafka, setUp, run, watcher), availability, linkBytesMax);
}

/** A workload whose clients all follow one script. */
function scripted(run: ReturnType<Load['next']>['run']): Workload {
  const load: Load = { next: () => ({ f: 'script', value: undefined, run }), check: () => checkLogs([]) };
  return { program: 'kafka', start: () => load };
}

const once = { timeLimitMs: 1, rate: 1, partitions: [] };

it.each(['kafka', 'kafka-lin-kv'])('%s is valid where one commit names hundreds of keys', async (program) => {
  let keysMax = 0;
  const summary = await runManyKeys(await loadProgram(program, []), {
    onCut: () => undefined,
    onPassage: ({ message: { body } }) => {
      if (body.type === 'commit_offsets') keysMax = Math.max(keysMax, Object.keys(body['offsets'] as object).length);
    },
  });
  expect(summary).toMatchObject({ valid: true, problems: [] });
  expect(keysMax).toBeGreaterThan(200);
});

it('the node that the broken variants derive from passes the workload', async () => {
  expect(await runManyKeys(broken.soundKafka)).toMatchObject({ valid: true, problems: [] });
});

it('a node that sends each committed key separately and repeats the others is a flood', async () => {
  const summary = await runManyKeys(broken.floodingKafka);
  expect(summary).toMatchObject({ valid: false, problems: [expect.stringMatching(/^flood: n\d sent/)] });
});

it('a node that answers [] for a key that was never written is told to omit the key', async () => {
  const { valid, problems } = await runManyKeys(broken.kafka['answers [] for a key that was never written'] as SetUp);
  expect(valid).toBe(false);
  expect(problems).not.toEqual([]);
  for (const problem of problems) expect(problem).toMatch(/^empty-poll: .* omit keys without messages/);
});

it('[] is accepted for a key from which some poll returns a message, as Maelstrom accepts it', () => {
  const operation = (f: string, value: unknown, result: unknown, atMs: number): Operation => {
    const times = { invokedMs: atMs, endedMs: atMs };
    return { process: 0, node: 'n0', f, value, outcome: 'ok', result, error: undefined, isFinal: false, ...times };
  };
  const history = [
    operation('poll', undefined, { k: [] }, 1),
    operation('send', ['k', 7], 0, 2),
    operation('poll', undefined, { k: [[0, 7]] }, 3),
  ];
  expect(checkLogs(history).problems).toEqual([]);
});

it('a commit takes one command per group, and listing the offsets takes none', async () => {
  const execute = vi.spyOn(ReplicatedMachine.prototype, 'execute');
  const offsets = Object.fromEntries(Array.from({ length: 300 }, (_, key) => [key, key]));
  const workload = scripted(async (ask) => {
    await ask({ type: 'commit_offsets', offsets });
    return (await ask({ type: 'list_committed_offsets', keys: [...Object.keys(offsets), 'unwritten'] }))['offsets'];
  });
  const { operations } = await simulate(workload, await loadProgram('kafka', []), once);
  expect(operations.map(({ result }) => result)).toEqual([offsets]);
  expect(execute).toHaveBeenCalledTimes(3);
});

it('kafka-lin-kv refuses a send that loses every compare-and-swap', async () => {
  const setUp = await loadProgram('kafka-lin-kv', []);
  const contended: SetUp = (node) => {
    setUp(node);
    const rpc = node.rpc.bind(node);
    let writes = 0;
    vi.spyOn(node, 'rpc').mockImplementation(async (dest, body) => {
      if (body.type === 'cas') await rpc(dest, { type: 'write', key: body['key'], value: [(writes += 1)] });
      return rpc(dest, body);
    });
  };
  const workload = scripted((ask) => ask({ type: 'send', key: 'k', msg: 0 }));
  const { operations } = await simulate(workload, contended, { ...once, latency: { ms: 0, distribution: 'constant' } });
  expect(operations).toMatchObject([{ outcome: 'fail', error: expect.stringContaining('retry later') as string }]);
});
