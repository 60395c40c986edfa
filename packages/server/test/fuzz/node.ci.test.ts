/**
 * Structural fuzzing of the client and peer protocols through whole nodes. `FUZZ_SEEDS=1000 npx vitest run fuzz/node`
 * runs more seeds.
 */
import { describe, expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { FuzzedCluster } from './fuzzed-cluster.ts';

const seeds = Array.from({ length: Number(process.env['FUZZ_SEEDS'] ?? runsOf(4)) }, (_, place) => place + 1);

describe.each(['clients', 'peers'] as const)('hostile %s', (attacker) => {
  it.each(seeds)('crash no node and leave nothing unreadable, seed %i', (seed) => {
    const fuzzed = new FuzzedCluster(seed);
    fuzzed.run(attacker);
    fuzzed.readBack();
    // A peer's lie can make logs diverge. The node then stops itself, and names the remedy.
    const isExcused = (reason: string) => attacker === 'peers' && reason.includes('diverges from that of the leader');
    expect(fuzzed.failStops.filter((reason) => !isExcused(reason))).toEqual([]);
  });
});
