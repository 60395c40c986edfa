/** The syncs of a lone transaction and of idle partitions with TTLs, counted in virtual time. */
import { encodeUtf8, KvorumError, NO_EXPIRY } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import { World } from '../src/world/world.ts';

/** Enough keys to reach all 12 partitions. */
const KEYS = Array.from({ length: 60 }, (_, place) => encodeUtf8(`key-${place}`));

function start(seed, nodes = 3) {
  const world = new World({ seed, nodes, partitions: 12, replication: 3 });
  world.startAll();
  const { core } = world.client();
  const put = (keys, expiry = NO_EXPIRY) => {
    const operations = keys.map((key) => ({ type: 'put', key, value: key, expiry }));
    let outcome;
    const type = keys.length > 1 ? 'distributed' : 'atomic';
    core.submit({ type, key: keys[0], checks: [], operations }, 10_000, (result) => (outcome = result));
    expect(world.runUntil(() => outcome !== undefined, 10_000)).toBe(true);
    expect(outcome).not.toBeInstanceOf(KvorumError);
  };
  const countDuring = (act) => {
    const counts = { syncs: 0, flushes: 0 };
    world.onPoint = (_process, what) => {
      if (what === 'log commit: written') counts.syncs += 1;
      if (what === 'state commit: written') counts.flushes += 1;
    };
    act();
    return counts;
  };
  put(KEYS);
  world.runFor(12_000);
  return { world, put, countDuring };
}

describe.each(sampleOf([1, 2, 3], 3))('seed %i', (seed) => {
  it.each(sampleOf([3, 5], 2))(
    'a transaction over all partitions of %i nodes syncs at most once per node, leader and phase',
    (nodes) => {
      const { world, put, countDuring } = start(seed, nodes);
      const { syncs } = countDuring(() => {
        put(KEYS);
        world.runFor(300);
      });
      // Every node syncs the prepares and the finishes of each leader, and home's three members sync the decision.
      expect(syncs).toBeLessThanOrEqual(2 * nodes * nodes + 3);
    },
  );

  it('the idle partitions of each leader share their ticks, and seldom flush', { tags: 'release' }, () => {
    const { world, put, countDuring } = start(seed);
    for (const key of KEYS) {
      put([key], { type: 'ttl', ttlMs: 50_000 });
      world.runFor(37);
    }
    world.runFor(3000);
    const { syncs, flushes } = countDuring(() => world.runFor(10_000));
    expect(syncs).toBeGreaterThanOrEqual(3 * 2);
    // Three nodes sync up to three ticks of each of the three leaders.
    expect(syncs).toBeLessThanOrEqual(3 * 3 * 3);
    expect(flushes).toBeGreaterThan(0);
    expect(flushes).toBeLessThanOrEqual(3 * 4);
  });
});
