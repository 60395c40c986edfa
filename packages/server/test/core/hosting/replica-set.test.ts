import { ListLogger, ManualClock, MemoryLogStorage, MemoryStateStorage } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { layoutOf, scriptedReplica } from '@kvorum/test-support/core/values';
import { ReplicaSet } from '../../../src/core/hosting/replica-set.ts';

it('removes a replica before it refuses its requests, so that none can be submitted to it again', () => {
  const storages = { logStorage: new MemoryLogStorage(), stateStorage: new MemoryStateStorage() };
  const set = new ReplicaSet(
    { ...storages, clock: new ManualClock(), logger: new ListLogger() },
    {
      self: 1,
      instance: 'i1',
      create: ({ id }) => scriptedReplica(id).replica,
      onClosed: () => undefined,
      whenCommitted: (done) => done(),
    },
    layoutOf(1),
  );
  set.start();
  const wasListed: boolean[] = [];
  set.replicas.get(1)?.submit({ type: 'open-session', group: 1 }, { reply: () => wasListed.push(set.replicas.has(1)) });
  set.closeAll();
  expect(wasListed).toEqual([false]);
});
