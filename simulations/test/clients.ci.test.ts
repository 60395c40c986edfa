/**
 * Regression tests for clients whose nodes fall silent or move. Chaos runs first found these bugs, and each test's
 * comment describes its bug.
 */
import { encodeUtf8, KvorumError } from '@kvorum/common';
import type { ClientCore } from '@kvorum/client/core';
import { describe, expect, it } from 'vitest';
import type { ProcessId } from '../src/world/network.ts';
import { World } from '../src/world/world.ts';

const SEEDS = [1, 2, 3, 4, 5];
const key = encodeUtf8('key');

function formed(seed: number): World {
  const world = new World({ seed, nodes: 3, partitions: 1, replication: 3 });
  world.startAll();
  expect(world.runUntil(() => world.processes.every((p) => world.node(p)?.healthy === true), 3000)).toBe(true);
  return world;
}

function leaderOf(world: World): ProcessId {
  const find = (): ProcessId | undefined => world.up.find((process) => world.node(process)?.group(1)?.serves === true);
  expect(world.runUntil(() => find() !== undefined, 3000)).toBe(true);
  return find() as ProcessId;
}

/** Puts until one put succeeds; returns how long that took. */
function msUntilServed(world: World, core: ClientCore, timeoutMs: number, limitMs: number): number {
  const startMs = world.nowMs;
  let served = false;
  const put = (): void => {
    core.submit({ type: 'put', key, value: key }, timeoutMs, (outcome) => {
      if (outcome instanceof KvorumError) world.schedule.after(1000, put);
      else served = true;
    });
  };
  put();
  expect(world.runUntil(() => served, limitMs)).toBe(true);
  return world.nowMs - startMs;
}

describe('a client', () => {
  // The client's operations timed out before any of them had waited long enough to abandon the connection.
  it.each(SEEDS)('abandons a silent connection even if its operations have short timeouts (seed %i)', (seed) => {
    const world = formed(seed);
    const { core } = world.client();
    msUntilServed(world, core, 5000, 5000);
    world.pause(leaderOf(world));
    expect(msUntilServed(world, core, 200, 60_000)).toBeLessThan(2500);
  });

  // The client waited a second for its attempt to time out, although the other nodes had long elected a new leader.
  it.each(SEEDS)('reaches the new leader within 400 ms when the old one is paused (seed %i)', (seed) => {
    const world = formed(seed);
    const { core } = world.client();
    msUntilServed(world, core, 5000, 5000);
    world.pause(leaderOf(world));
    expect(msUntilServed(world, core, 5000, 5000)).toBeLessThan(400);
  });

  // Each operation retried separately, which took 13,000 frames in a second.
  it.each(['get', 'put'] as const)(
    'does not retry each of 500 waiting operations separately while there is no quorum (%s)',
    (type) => {
      const world = formed(1);
      const { core } = world.client();
      const waiting = 500;
      let [answered, failed] = [0, 0];
      const ask = (): void => {
        for (let i = 0; i < waiting; i += 1) {
          core.submit({ type, key, value: key }, 5000, (outcome) => {
            if (outcome instanceof KvorumError) failed += 1;
            else answered += 1;
          });
        }
      };
      ask();
      expect(world.runUntil(() => answered === waiting, 1000)).toBe(true);
      const [one, other] = world.processes.filter((process) => process !== leaderOf(world)) as [ProcessId, ProcessId];
      for (const process of [one, other]) world.crash(process);
      const { figures } = world.network;
      const before = figures.delivered;
      ask();
      world.runFor(1000);
      expect(figures.delivered - before).toBeLessThan(waiting);
      expect(failed).toBe(0);
      world.start(one);
      expect(world.runUntil(() => answered === 2 * waiting, 1000)).toBe(true);
    },
  );

  // Each node had been paused before and not been contacted since, so only the silent node seemed reachable.
  it.each(SEEDS)('finds the new leader among nodes that were unresponsive earlier (seed %i)', (seed) => {
    const world = formed(seed);
    const { core } = world.client();
    for (let turn = 0; turn < 6; turn += 1) {
      const leader = leaderOf(world);
      msUntilServed(world, core, 5000, 5000);
      world.pause(leader);
      expect(msUntilServed(world, core, 5000, 5000)).toBeLessThan(500);
      world.runFor(2000);
      world.resume(leader);
      world.runFor(1000);
    }
  });

  // A request for a session is not an operation, so its missing reply did not count as silence.
  it.each(SEEDS)('abandons a silent connection on which it is opening a session (seed %i)', (seed) => {
    const world = formed(seed);
    const { core, process } = world.client();
    const leader = leaderOf(world);
    let read = false;
    core.submit({ type: 'get', key }, 5000, () => (read = true));
    expect(world.runUntil(() => read, 5000)).toBe(true);
    world.network.cut(process, leader);
    expect(msUntilServed(world, core, 60_000, 60_000)).toBeLessThan(2500);
  });

  // The client retried the unreachable nodes every few requests, and each retry delayed a request.
  it.each(SEEDS)(
    'routes through the only reachable node, and reconnects to the others after healing (seed %i)',
    (seed) => {
      const world = formed(seed);
      const { core, process } = world.client();
      const leader = leaderOf(world);
      const [home] = world.processes.filter((other) => other !== leader) as [ProcessId];
      const cut = world.processes.filter((other) => other !== home);
      for (const other of cut) world.network.cut(process, other);
      msUntilServed(world, core, 5000, 5000);
      for (let second = 0; second < 8; second += 1) {
        expect(msUntilServed(world, core, 5000, 5000)).toBeLessThan(50);
        world.runFor(1000);
      }
      world.network.healAll();
      // The probe that is under way ends first.
      world.runFor(1500);
      msUntilServed(world, core, 5000, 5000);
      world.runFor(100);
      world.network.cut(process, home);
      expect(msUntilServed(world, core, 5000, 5000)).toBeLessThan(50);
    },
  );

  // The client used only one node, and never refreshed the addresses of the others.
  it.each(SEEDS)('learns the new address of a node to which it sends no operations (seed %i)', (seed) => {
    const world = formed(seed);
    const { core } = world.client();
    const leader = leaderOf(world);
    const [moved, down] = world.processes.filter((process) => process !== leader) as [ProcessId, ProcessId];
    msUntilServed(world, core, 5000, 5000);
    world.move(moved);
    world.start(moved);
    for (let second = 0; second < 8; second += 1) {
      msUntilServed(world, core, 5000, 5000);
      world.runFor(1000);
    }
    world.crash(down);
    world.move(leader);
    world.start(leader);
    expect(msUntilServed(world, core, 5000, 60_000)).toBeLessThan(2500);
  });
});
