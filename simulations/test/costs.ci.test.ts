/**
 * Counts the frames and commits of operations. They must be the protocol's minimum, and a batch of 100 must cost the
 * same as one. A commit that changes a figure here must say why. Tests with real servers check that a commit is synced
 * once.
 */
import type { Operation } from '@kvorum/client/core';
import { encodeUtf8, KvorumError } from '@kvorum/common';
import { decodePeerFrame } from '@kvorum/server/core';
import { describe, expect, it } from 'vitest';
import { World } from '../src/world/world.ts';

const SEEDS = [1, 2, 3];
/** The messages that nodes exchange even without operations. */
const regular = new Set(['heartbeat-request', 'heartbeat-reply', 'commits']);
const isOfOperations = (frame: Uint8Array): boolean => decodePeerFrame(frame).some(({ type }) => !regular.has(type));

/**
 * Measures `count` concurrent operations of a client that knows the leader, including the messages after their replies.
 */
function cost(seed: number, count: number, operation: (place: number) => Operation): unknown {
  const world = new World({ seed, nodes: 3, partitions: 1, replication: 3 });
  world.startAll();
  const { core, process } = world.client();
  let done = 0;
  const run = (operations: readonly Operation[]): void => {
    done = 0;
    for (const each of operations) {
      core.submit(each, 5000, (outcome) => {
        if (!(outcome instanceof KvorumError)) done += 1;
      });
    }
    expect(world.runUntil(() => done === operations.length, 5000)).toBe(true);
    world.runFor(200);
  };
  run([{ type: 'put', key: encodeUtf8('key-0'), value: encodeUtf8('first') }]);
  world.runFor(1000);
  const counts = { frames: 0, commits: 0, replies: 0 };
  const sent = world.clients.sent(process);
  world.onPoint = (_process, what, frame) => {
    if (what === 'frame: sent' && frame !== undefined && isOfOperations(frame)) counts.frames += 1;
    if (what === 'log commit: written') counts.commits += 1;
    if (what === 'reply: sent') counts.replies += 1;
  };
  run(Array.from({ length: count }, (_, place) => operation(place)));
  return { requests: world.clients.sent(process) - sent, ...counts };
}

const put = (place: number): Operation => ({ type: 'put', key: encodeUtf8(`key-${place}`), value: encodeUtf8('v') });
const get = (place: number): Operation => ({ type: 'get', key: encodeUtf8(`key-${place}`) });

describe.each([1, 100])('a batch of %i', (count) => {
  it.each(SEEDS)('puts costs one request, six peer frames, three commits and one reply (seed %i)', (seed) => {
    // Each follower takes an accept, its reply and, with the heartbeat round, a decide. All three disks commit.
    expect(cost(seed, count, put)).toEqual({ requests: 1, frames: 6, commits: 3, replies: 1 });
  });

  it.each(SEEDS)('gets costs one request, four peer frames, no commit and one reply (seed %i)', (seed) => {
    // In its first read round, the leader asks both followers to confirm its leadership.
    expect(cost(seed, count, get)).toEqual({ requests: 1, frames: 4, commits: 0, replies: 1 });
  });
});
