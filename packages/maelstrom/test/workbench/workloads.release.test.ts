/** Each workload's own program must pass it under partitions, and every broken node must fail it. */
import { describe, expect, it } from 'vitest';
import { completeOr } from '@kvorum/test-support/sample';
import { loadProgram } from '../../src/programs/index.ts';
import { workloads } from '../../src/workbench/workloads/index.ts';
import type { Workload } from '../../src/workbench/workload.ts';
import type { BrokenNodes } from './broken-nodes.ts';
import * as broken from './broken-nodes.ts';
import { simulate } from './simulate.ts';

const SEEDS = completeOr([1, 2], [1]);
/** One of this many seeds must catch a broken node. */
const SEEDS_MAX = 5;

const brokenBy: Readonly<Record<string, BrokenNodes>> = {
  echo: broken.echo,
  'unique-ids': broken.uniqueIds,
  broadcast: broken.broadcast,
  'g-set': broken.gSet,
  'g-counter': broken.counters,
  'pn-counter': broken.counters,
  kafka: broken.kafka,
  'lin-kv': broken.linKv,
  'txn-list-append': broken.txnListAppend,
  'txn-rw-register': broken.txnRwRegister,
};

describe.each(Object.entries(workloads))('%s', (name, workload) => {
  it('is passed by its program', async () => {
    const setUp = await loadProgram(workload.program, []);
    for (const seed of SEEDS) {
      const { verdict, operations } = await simulate(workload, setUp, { seed });
      expect(verdict.problems).toEqual([]);
      expect(verdict.valid).toBe(true);
      expect(operations.length).toBeGreaterThan(200);
    }
  });

  it.each(Object.entries(brokenBy[name] ?? {}))('is not passed by a node that %s', async (_, setUp) => {
    expect(Object.keys(brokenBy[name] ?? {}).length).toBeGreaterThanOrEqual(3);
    let valid: unknown;
    for (let seed = 1; seed <= SEEDS_MAX && valid !== false; seed += 1)
      valid = (await simulate(workload, setUp, { seed })).verdict.valid;
    expect(valid).toBe(false);
  });
});

it.each(['kafka', 'txn-list-append'])(
  '%s completes over 90 percent of its operations at a latency of 300 ms',
  async (name) => {
    const workload = workloads[name] as Workload;
    const slow = { latency: { ms: 300, distribution: 'constant' }, partitions: [] } as const;
    const { operations, verdict } = await simulate(workload, await loadProgram(workload.program, []), slow);
    expect(verdict.valid).toBe(true);
    expect(operations.filter(({ outcome }) => outcome === 'ok').length).toBeGreaterThan(0.9 * operations.length);
  },
);

it('txn-rw-register, kafka-lin-kv and kafka-single pass their workloads', async () => {
  const run = async (name: string, program: string, changes = {}) =>
    (await simulate(workloads[name] as Workload, await loadProgram(program, []), changes)).verdict;
  const readCommitted = { consistencyModels: ['read-committed'] };
  expect(await run('txn-rw-register', 'txn-rw-register', readCommitted)).toMatchObject({ valid: true });
  expect(await run('kafka', 'kafka-lin-kv')).toMatchObject({ valid: true });
  expect(await run('kafka', 'kafka-single', { nodes: ['n0'] })).toMatchObject({ valid: true });
});
