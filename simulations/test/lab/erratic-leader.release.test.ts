import { expect, it } from 'vitest';
import { World } from '../../src/world/world.ts';

it.each(['raft', 'multi-paxos'])(
  '%s replaces a leader whose messages are gradually delayed by up to 300 ms',
  (protocol) => {
    const world = new World({ seed: 1, nodes: 3, partitions: 1, replication: 3, protocol });
    world.startAll();
    world.runFor(5000);
    const leaders = () => world.processes.filter((process) => world.node(process).group(1).serves);
    const [victim] = leaders();
    // The heartbeat rounds keep up with this delay, so the leader is never suspected.
    for (let delayMs = 20; delayMs <= 300; delayMs += 20) {
      for (const peer of world.processes) world.network.slowDown(victim, peer, 1000 * delayMs);
      world.runFor(500);
    }
    world.runFor(15_000);
    expect(leaders()).toHaveLength(1);
    expect(leaders()).not.toContain(victim);
  },
);
