/** The finishes of a transaction whose partitions one node leads wait briefly for that node's next request. */
import type { GroupReply } from '@kvorum/common';
import { encodeCommands } from '@kvorum/common';
import { expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { step } from '@kvorum/test-support/core/rig';
import { ANONYMOUS, Caller, get, toGroup } from '@kvorum/test-support/core/secured-cluster';
import { b } from '@kvorum/test-support/core/values';
import { distributed, tagsOf } from './commands.ts';

const TAGS = tagsOf(3);

function start() {
  const cluster = MemoryCluster.form(1);
  cluster.run(1000);
  const { node, logStorage } = cluster.server(1);
  const caller = new Caller(cluster, 1, ANONYMOUS);
  const session = caller.openSession();
  let sequence = 0;
  /** No time passes. Returns the number of WAL commits. */
  function transact(): number {
    const before = logStorage.commitCount;
    const command = distributed(TAGS.map((key) => step.add(key, 1n)));
    const commands = encodeCommands([{ sequence: (sequence += 1), command }]);
    caller.ask(toGroup({ type: 'execute', group: 1, session, floor: 0, after: 0, commands }));
    return logStorage.commitCount - before;
  }
  const intents = () => [2, 3].map((group) => node.group(group).applied.coordination.intents.size);
  return { cluster, caller, transact, intents };
}

it('shares their sync with the next transaction, and sends them after 10 ms without one', () => {
  const { cluster, transact, intents } = start();
  expect([transact(), transact(), transact()]).toEqual([2, 2, 2]);
  expect(intents()).toEqual([1, 1]);
  cluster.run(10);
  expect(intents()).toEqual([0, 0]);
});

it('delays no read', () => {
  const { cluster, caller, transact } = start();
  transact();
  const startMs = cluster.clock.monotonicMs();
  const reply = caller.ask(toGroup({ type: 'read', group: 2, query: get(TAGS[1]) })) as GroupReply;
  expect(reply).toMatchObject({ found: { value: b('1') } });
  expect(cluster.clock.monotonicMs()).toBe(startMs);
});

it('delays no finish while a participant has readers of a weaker level', () => {
  const { caller, transact, intents } = start();
  const level = { floor: undefined, ageMsMax: undefined, after: undefined };
  caller.ask(toGroup({ type: 'local-read', group: 3, query: get(TAGS[2]), ...level }));
  expect(transact()).toBe(3);
  expect(intents()).toEqual([0, 0]);
});
