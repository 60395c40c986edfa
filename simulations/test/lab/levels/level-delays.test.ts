/**
 * The sequential message delays of a read at each consistency level. Each takes 100 ms, so the latency gives their
 * number.
 */
import { encodeUtf8 } from '@kvorum/common';
import type { Freshness } from '@kvorum/client/core';
import { expect, it } from 'vitest';
import { labWorld } from '../../../src/lab/lab-world.ts';
import type { SimulatedClient } from '../../../src/world/clients.ts';
import type { World } from '../../../src/world/world.ts';

const HOP_MS = 100;
const GROUP = 1;
const key = encodeUtf8('k');
const eventual: Freshness = { level: 'eventual' };

interface Read {
  readonly tookMs: number;
  readonly node: number;
}

function read(world: World, { core }: SimulatedClient, freshness?: Freshness): Read {
  const startMs = world.nowMs;
  let done: Read | undefined;
  const note = (outcome: Parameters<Parameters<typeof core.submit>[2]>[0]): void => {
    if (outcome instanceof Error) throw outcome;
    done = { tookMs: world.nowMs - startMs, node: outcome.served.node };
  };
  core.submit({ type: 'get', key }, 5000, note, freshness);
  world.runUntil(() => done !== undefined, 5000);
  if (done === undefined) throw new Error('the read was not answered');
  return done;
}

/**
 * A connected client that has measured its latencies, and reads from the leader if `leads`, or else from a follower.
 */
function reader(world: World, leads: boolean): SimulatedClient {
  for (;;) {
    const client = world.client();
    for (let i = 0; i < 3; i += 1) read(world, client);
    // Wait, because the client may still ask who leads, which costs the leader an extra round.
    world.runFor(1000);
    const { node } = read(world, client, eventual);
    if ((node === client.core.leaderOf(GROUP)) === leads) return client;
  }
}

const world = labWorld({ protocol: 'sequence-paxos', nodes: 3, seed: 1, hopMs: HOP_MS, syncMs: 1, roundMs: 1000 });
const [atLeader, atFollower] = [reader(world, true), reader(world, false)];

it.each([
  ['linearizable, from the leader', 4, atLeader, undefined],
  ['linearizable, from a follower', 6, atFollower, { level: 'linearizable', ageMsMax: 0 }],
  ['session', 2, atFollower, { level: 'session' }],
  ['bounded, within the age of what the follower knows', 2, atFollower, { level: 'bounded', ageMsMax: 60_000 }],
  ['causal', 2, atFollower, { level: 'causal' }],
  ['sequential', 2, atFollower, { level: 'sequential' }],
  ['eventual', 2, atFollower, eventual],
] as const)('%s: %i delays', (_, delays, client, freshness) => {
  const { tookMs } = read(world, client, freshness);
  expect(Math.round(tookMs)).toBe(delays * HOP_MS);
});
