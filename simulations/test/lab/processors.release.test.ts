import { expect, it } from 'vitest';
import { freshnessOf } from '../../src/workload/level-load.ts';
import { readsPerSecond } from '../../src/lab/processors.ts';

it('bounded and sequential reads on three nodes reach 2.5 times the leader-only throughput', () => {
  const reading = { nodes: 3, outstanding: 1800 };
  const ofLeader = readsPerSecond(reading);
  for (const level of ['bounded', 'sequential'] as const)
    expect(readsPerSecond({ ...reading, freshness: freshnessOf(level, 1000) }) / ofLeader, level).toBeGreaterThan(2.5);
});
