import { expect, it } from 'vitest';
import { freshnessOf } from '../../src/workload/level-load.ts';
import { readsPerSecond } from '../../src/lab/processors.ts';

it('three members with a processor each answer 2.5 times the reads of their leader alone, where any of them serves', () => {
  const reading = { nodes: 3, outstanding: 1800 };
  const ofLeader = readsPerSecond(reading);
  for (const level of ['bounded', 'sequential'] as const)
    expect(readsPerSecond({ ...reading, freshness: freshnessOf(level, 1000) }) / ofLeader, level).toBeGreaterThan(2.5);
});
