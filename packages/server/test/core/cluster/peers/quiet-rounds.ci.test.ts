/** The heartbeat rounds of idle nodes, on whole nodes in memory. */
import { defaultTimings } from '@kvorum/common';
import { afterEach, expect, it, vi } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { sampleOf } from '@kvorum/test-support/sample';
import { QuietRounds } from '../../../../src/core/cluster/peers/quiet-rounds.ts';
import { GroupReplica } from '../../../../src/core/replication/group-replica.ts';

const ROUND_MS = defaultTimings.heartbeatRoundMs;
const PARTITIONS = 6;
const REPLICAS = 3 * (PARTITIONS + 1);

afterEach(() => vi.restoreAllMocks());

/** Three nodes whose groups have each become idle in a different round. */
function idleCluster(): MemoryCluster {
  const cluster = MemoryCluster.form(3, { partitions: PARTITIONS });
  for (let group = 1; group <= PARTITIONS; group += 1) {
    cluster.ask(1, { type: 'group', forward: true, request: { type: 'revision', group, atLeast: 5 } });
    cluster.run(ROUND_MS);
  }
  cluster.run(30 * ROUND_MS);
  return cluster;
}

it('an idle node delivers one round in nine to its groups, and repeats its heartbeats meanwhile', () => {
  const cluster = idleCluster();
  const delivered = vi.spyOn(GroupReplica.prototype, 'onHeartbeatRound');
  const collected = vi.spyOn(GroupReplica.prototype, 'heartbeat');
  cluster.run(45 * ROUND_MS);
  expect(delivered.mock.calls.length / REPLICAS).toBe(5);
  expect(collected.mock.calls.length / REPLICAS).toBeLessThan(15);
});

it('reads, such as those that prove a watch fresh, leave the rounds quiet', () => {
  const cluster = idleCluster();
  const delivered = vi.spyOn(GroupReplica.prototype, 'onHeartbeatRound');
  for (let reads = 0; reads < 9; reads += 1) {
    const request = { type: 'revision', group: 1, atLeast: 0 } as const;
    expect(cluster.ask(1, { type: 'group', forward: true, request })).toMatchObject({ type: 'revision' });
    cluster.run(5 * ROUND_MS);
  }
  expect(delivered.mock.calls.length / REPLICAS).toBeLessThan(9);
});

const faults = [
  { fault: 'a peer is cut off', isolated: 2, afterRounds: 0 },
  { fault: 'the node itself is cut off', isolated: 1, afterRounds: 4 },
];

it.each(sampleOf(faults, 2))(
  'when $fault, leaders and probes change in the same rounds as without quiet ones',
  ({ isolated, afterRounds }) => {
    const observe = (): string[] => {
      const cluster = idleCluster();
      return Array.from({ length: 150 }, (_, round) => {
        if (round === afterRounds) cluster.isolate(isolated);
        if (round === 40) cluster.isolate(isolated, false);
        cluster.run(ROUND_MS);
        const { groups } = cluster.server(1).node.report();
        return JSON.stringify(groups.map(({ leader, caughtUp }) => ({ leader, caughtUp })));
      });
    };
    const withQuietRounds = observe();
    vi.spyOn(QuietRounds.prototype, 'isQuiet', 'get').mockReturnValue(false);
    expect(withQuietRounds).toEqual(observe());
    expect(new Set(withQuietRounds).size).toBeGreaterThan(1);
  },
);
