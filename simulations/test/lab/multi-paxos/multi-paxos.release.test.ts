/** Whole nodes whose partitions run Multi-Paxos, with the same faults and checks as Sequence Paxos. */
import { protocols } from '@kvorum/server/core';
import { describe, expect, it } from 'vitest';
import { completeOr, seedsUpTo } from '@kvorum/test-support/sample';
import type { Scenario } from '../../../src/run/run.ts';
import { runScenario } from '../../../src/run/run.ts';
import { scenarios } from '../../../src/scenarios/index.ts';

function onMultiPaxos(name: string): Scenario {
  const found = scenarios.find((candidate) => candidate.name === name);
  if (found === undefined) throw new Error(`no scenario ${name}`);
  return { ...found, protocol: 'multi-paxos', protocols };
}

const SEEDS = seedsUpTo(completeOr(2, 1));

describe.each(['chaos-3', 'chaos-5'])('%s on Multi-Paxos', (name) => {
  it.each(SEEDS)('passes all checks with seed %i', (seed) => {
    const { complaints, figures } = runScenario(onMultiPaxos(name), { seed, seconds: 5 });
    expect(complaints).toEqual([]);
    expect(figures?.ok).toBeGreaterThan(20);
  });
});
