/**
 * What a put costs a node with the history on, in counts that do not depend on the machine. benchmarks/micro.js counts
 * allocations.
 */
import { encodeCommands } from '@kvorum/common';
import { Noise } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { GROUP } from '@kvorum/test-support/core/rig';
import { toGroup } from '@kvorum/test-support/core/secured-cluster';
import { put } from '@kvorum/test-support/core/values';

/** One of twelve partitions of the benchmarks' 100,000 keys. */
const KEYS = 8333;
const VALUE = 'v'.repeat(100);
/** What the history stores to undo a put: the value that it replaced, with its version and length. */
const PREVIOUS_BYTES = VALUE.length + 8;

function start() {
  const cluster = MemoryCluster.form(3, { partitions: 1 });
  cluster.run(3000);
  const replicas = [1, 2, 3].map((port) => cluster.server(port).node.group(GROUP));
  const leader = 1 + replicas.findIndex(({ serves }) => serves);
  const { session } = cluster.ask(leader, toGroup({ type: 'open-session', group: GROUP }));
  const noise = new Noise(1);
  let sequence = 0;
  const write = (count) => {
    const floor = sequence + 1;
    const next = () => ({ sequence: (sequence += 1), command: put(`key-${noise.below(KEYS)}`, VALUE) });
    const commands = encodeCommands(Array.from({ length: count }, next));
    const reply = cluster.ask(leader, toGroup({ type: 'execute', group: GROUP, session, floor, after: 0, commands }));
    expect(reply.type).toBe('results');
  };
  return { server: cluster.server(leader), replicas, write };
}

it('a busy group hands the storage its history, and the last value of each key once per flush', () => {
  const { server, write } = start();
  const commit = server.stateStorage.commit.bind(server.stateStorage);
  let bytes = 0;
  let flushes = 0;
  vi.spyOn(server.stateStorage, 'commit').mockImplementation((mutations, done) => {
    for (const { group, records } of mutations) {
      if (group === GROUP) flushes += 1;
      for (const { start, end } of records) bytes += end - start;
    }
    commit(mutations, done);
  });
  // Until the first flush, many puts replace nothing.
  while (flushes === 0) write(250);
  [bytes, flushes] = [0, 0];
  let puts = 0;
  for (; flushes < 2; puts += 250) write(250);
  expect(puts / flushes).toBeGreaterThanOrEqual(29_000);
  expect(bytes / puts - PREVIOUS_BYTES).toBeGreaterThan(VALUE.length);
  expect(bytes / puts - PREVIOUS_BYTES).toBeLessThan(150);
});

it('a put takes fewer than 7.7 steps across the three replicas on average', () => {
  const { replicas, write } = start();
  const turns = replicas.map((replica) => vi.spyOn(replica, 'turn'));
  for (let puts = 0; puts < 100; puts += 1) write(1);
  // A replica takes a step for each message and for each end of a sync.
  expect(turns.reduce((sum, { mock }) => sum + mock.calls.length, 0) / 100).toBeLessThan(7.7);
});
