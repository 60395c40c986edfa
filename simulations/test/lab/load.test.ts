/** Leaderless protocols when all clients use the same key. */
import { expect, it } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import { measureLoad } from '../../src/lab/load.ts';

// A regression test: competing proposers delayed some operations until their outcome was unknown.
it.each(sampleOf(['paxos-register', 'paxos-register-two-phase', 'fast-paxos'], 3))(
  '%s answers every client, though all use one key',
  (protocol) => {
    const load = { nodes: 5, clients: 16, conflicts: 1, reads: 0.5, delay: 10, seconds: 3, seed: 1 };
    const { operations, maxMs, level } = measureLoad(protocol, load);
    expect(level).toBe('linearizable');
    expect(maxMs).toBeLessThan(1000);
    expect(operations).toBeGreaterThan(150);
  },
);
