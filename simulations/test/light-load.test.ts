/** The syncs of a lone transaction and of idle partitions with TTLs, counted in virtual time. */
import { encodeUtf8, KvorumError, NO_EXPIRY } from '@kvorum/common';
import { decodePeerFrame } from '@kvorum/server/core';
import { describe, expect, it } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import { World } from '../src/world/world.ts';

/** Enough keys to reach all 12 partitions. */
const KEYS = Array.from({ length: 60 }, (_, place) => encodeUtf8(`key-${place}`));

function start(seed, nodes = 3, options = {}) {
  const world = new World({ seed, nodes, partitions: 12, replication: 3, ...options });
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
    'a transaction over all partitions of %i nodes syncs once per node and phase',
    (nodes) => {
      const { world, put, countDuring } = start(seed, nodes);
      const { syncs } = countDuring(() => {
        put(KEYS);
        world.runFor(300);
      });
      // Every node syncs its prepares, a majority syncs the coordinator's decision, and every node syncs its finishes.
      expect(syncs).toBe(nodes + 2 + nodes);
    },
  );

  it('idle partitions with TTLs share their ticks, and seldom flush', { tags: 'release' }, () => {
    const { world, put, countDuring } = start(seed);
    for (const key of KEYS) {
      put([key], { type: 'ttl', ttlMs: 50_000 });
      world.runFor(37);
    }
    world.runFor(3000);
    const { syncs, flushes } = countDuring(() => world.runFor(10_000));
    expect(syncs).toBeGreaterThanOrEqual(3 * 2);
    expect(syncs).toBeLessThanOrEqual(3 * 3);
    expect(flushes).toBeGreaterThan(0);
    expect(flushes).toBeLessThanOrEqual(3 * 4);
  });
});

it('a transaction starts no sync wave if the network delay exceeds the hold time', { tags: 'release' }, () => {
  const { world, put } = start(1);
  world.network.faults = { ...world.network.faults, delayUs: [15_000, 16_000] };
  world.runFor(6000);
  const types = new Set();
  world.onPoint = (_process, what, frame) => {
    if (what === 'frame: sent') for (const { type } of decodePeerFrame(frame)) types.add(type);
  };
  put(KEYS);
  expect(types).toContain('forward');
  expect(types).not.toContain('sync-wave');
});

/** Calls `act` when the next notice is sent. */
function onNotice(world, act) {
  world.onPoint = (process, what, frame) => {
    if (what !== 'frame: sent') return;
    if (decodePeerFrame(frame).some(({ type, groups }) => type === 'sync-wave' && groups.length === 0)) act(process);
  };
}

it.each(sampleOf([1, 2], 2))('a decision does not wait for the slow disk of follower %i', (place) => {
  const { world, put } = start(1, 3, { commitUs: [1000, 1000], turnUsMax: 0 });
  let coordinator;
  let noticeMs;
  onNotice(world, (process) => {
    coordinator = process;
    noticeMs = world.nowMs;
  });
  put(KEYS);
  world.runFor(300);
  world.disk((coordinator + place) % 3).slowness = 15;
  put(KEYS);
  expect(world.nowMs - noticeMs).toBeLessThan(10);
});

it.each(sampleOf([1, 2], 2))(
  'a decision is committed after one hold if the disk of follower %i hangs at the notice',
  (place) => {
    const { world, put } = start(1);
    let noticeMs;
    onNotice(world, (coordinator) => {
      noticeMs = world.nowMs;
      world.disk((coordinator + place) % 3).slowness = 100_000;
    });
    put(KEYS);
    expect(world.nowMs - noticeMs).toBeLessThan(40);
  },
);
