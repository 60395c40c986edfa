/** A single node whose WAL waits for disk space. */
import { expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { ANONYMOUS, Caller, OPEN, read, toGroup } from '@kvorum/test-support/core/secured-cluster';

it('a sole member with a full disk serves reads, refuses writes and is unhealthy until it has space', () => {
  const cluster = MemoryCluster.form(1, OPEN);
  const { node, logStorage } = cluster.server(1);
  const caller = new Caller(cluster, 1, ANONYMOUS);
  const outcomesWith = (isFull: boolean) => {
    Object.assign(logStorage, { isFull });
    cluster.run(1000);
    return [caller.outcome(read), caller.outcome(toGroup({ type: 'open-session', group: 1 })), node.healthy];
  };
  expect(outcomesWith(false)).toEqual(['value', 'session', true]);
  expect(outcomesWith(true)).toEqual(['value', 'unavailable', false]);
  expect(outcomesWith(false)).toEqual(['value', 'session', true]);
});
