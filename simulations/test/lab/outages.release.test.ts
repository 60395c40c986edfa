/** What a fault costs each protocol: see docs/lab/comparison.md. */
import { expect, it } from 'vitest';
import { electionTimeoutMs, measureOutage } from '../../src/lab/outages.ts';
import { ELECTION_TIMEOUT_MS } from '../../src/run/run.ts';

const options = { nodes: 5, clients: 4, seed: 1 };

it('a constrained election stalls Raft throughout, and Sequence Paxos for under four timeouts', () => {
  // This fault needs four nodes, so the lab adds one.
  expect(measureOutage('raft', 'constrained election', { ...options, nodes: 3 }).standsStill).toBe(true);
  const outage = measureOutage('sequence-paxos', 'constrained election', options);
  expect(outage).toMatchObject({ standsStill: false, elections: 1, level: 'linearizable' });
  expect(outage.longestMs).toBeLessThan(4 * ELECTION_TIMEOUT_MS);
});

it('ABD needs no election and stalls for less than one timeout under leader faults', () => {
  for (const fault of ['leader killed', 'constrained election']) {
    const outage = measureOutage('abd', fault, options);
    expect(outage).toMatchObject({ fault, standsStill: false, elections: 0, level: 'linearizable' });
    expect(outage.longestMs).toBeLessThan(ELECTION_TIMEOUT_MS);
  }
});

it('failover at a link delay of 100 ms takes between four hops and six election timeouts', () => {
  const far = { ...options, delay: 100 };
  const outage = measureOutage('sequence-paxos', 'leader killed', far);
  expect(outage).toMatchObject({ standsStill: false, elections: 1, level: 'linearizable' });
  // Every write takes at least four hops: a round trip to the leader, and one to a majority.
  expect(outage.longestMs).toBeGreaterThan(4 * far.delay);
  expect(outage.longestMs).toBeLessThan(6 * electionTimeoutMs(far.delay));
});
