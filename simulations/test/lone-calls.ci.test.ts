/**
 * The node turns and frames of calls that follow each other, counted in virtual time. A commit that changes a figure
 * here must say why.
 */
import type { ClientCore, Operation } from '@kvorum/client/core';
import { encodeUtf8, KvorumError } from '@kvorum/common';
import { decodePeerFrame } from '@kvorum/server/core';
import { expect, it } from 'vitest';
import { World } from '../src/world/world.ts';

/** So many that the turns of the heartbeat rounds disappear in the rounding. */
const CALLS = 40;
const KEY = encodeUtf8('key');
const PUT: Operation = { type: 'put', key: KEY, value: KEY };
const GET: Operation = { type: 'get', key: KEY };
/** The messages that nodes exchange even without calls. */
const regular = new Set(['heartbeat-request', 'heartbeat-reply', 'commits']);

function start() {
  const world = new World({ seed: 1, nodes: 3, partitions: 1, replication: 3, turnUsMax: 0, commitUs: [500, 500] });
  world.startAll();
  const { core } = world.client();
  const call = (operation: Operation): void => {
    let outcome: unknown;
    core.submit(operation, 5000, (result) => (outcome = result));
    expect(world.runUntil(() => outcome !== undefined, 5000)).toBe(true);
    expect(outcome).not.toBeInstanceOf(KvorumError);
  };
  const turns = (): number =>
    world.processes.reduce(
      (sum, process) => sum + (world.metrics(process).buckets('turn_duration_seconds').at(-1) ?? 0),
      0,
    );
  const costOf = (act: () => void) => {
    const before = turns();
    let [peerFrames, clientFrames] = [0, 0];
    world.onPoint = (_process, what, frame) => {
      if (what === 'reply: sent') clientFrames += 1;
      if (what !== 'frame: sent' || frame === undefined) return;
      if (decodePeerFrame(frame).some(({ type }) => !regular.has(type))) peerFrames += 1;
    };
    for (let made = 0; made < CALLS; made += 1) act();
    const each = (count: number): number => Math.round(count / CALLS);
    return { turns: each(turns() - before), peerFrames: each(peerFrames), clientFrames: each(clientFrames) };
  };
  call(PUT);
  // The requests for decisions from the time of the cluster's formation have lapsed then.
  world.runFor(3000);
  return { world, core, call, costOf };
}

/** Returns a function that makes a put, and returns the time in ms from its reply to its event. */
function watchPuts({ world, call }: ReturnType<typeof start>, core: ClientCore): () => number {
  let isReady = false;
  let hasEvent = false;
  const watcher = core.watches.watch(
    { keys: { type: 'key', bytes: KEY }, start: 'now' },
    {
      onReady: () => (isReady = true),
      onItems: () => (hasEvent = true),
      onError: (error) => expect.unreachable(error.message),
    },
  );
  expect(world.runUntil(() => isReady, 5000)).toBe(true);
  return () => {
    while (watcher.take() !== undefined);
    hasEvent = false;
    call(PUT);
    const repliedMs = world.nowMs;
    expect(world.runUntil(() => hasEvent, 5000)).toBe(true);
    return world.nowMs - repliedMs;
  };
}

it('a lone put takes four turns of the leader, two of each follower, and an accept and its answer per follower', () => {
  const { call, costOf } = start();
  expect(costOf(() => call(PUT))).toEqual({ turns: 8, peerFrames: 4, clientFrames: 1 });
});

it('a lone get takes two turns of the leader, and one of one follower', () => {
  const { call, costOf } = start();
  expect(costOf(() => call(GET))).toEqual({ turns: 3, peerFrames: 2, clientFrames: 1 });
});

it('a get asks one follower even if heartbeat rounds have passed since the last', () => {
  const { world, call, costOf } = start();
  const { peerFrames } = costOf(() => {
    call(GET);
    world.runFor(150);
  });
  expect(peerFrames).toBe(2);
});

it('an event from the leader adds a frame to its put, and no turn', () => {
  const cluster = start();
  const put = watchPuts(cluster, cluster.world.client().core);
  expect(cluster.costOf(put)).toEqual({ turns: 8, peerFrames: 4, clientFrames: 2 });
});

it('only a follower with a watch gets its decisions at once, also for the first put after a pause', () => {
  const cluster = start();
  const { world, core } = cluster;
  const follower = world.processes.find((process) => world.node(process)?.id !== core.leaderOf(1)) as number;
  const put = watchPuts(cluster, world.clients.add(undefined, world.address(follower)).core);
  expect(cluster.costOf(put)).toEqual({ turns: 9, peerFrames: 5, clientFrames: 2 });
  for (const pauseMs of [900, 1510, 2030]) {
    world.runFor(pauseMs);
    expect(put()).toBeLessThan(2);
  }
});

it('a follower without a reader has applied a put after two heartbeat rounds', () => {
  const { world, call } = start();
  const revisions = () => world.processes.map((process) => world.node(process)?.revisionOf(1, 'all') ?? NaN);
  const before = revisions();
  call(PUT);
  world.runFor(200);
  expect(revisions()).toEqual(before.map((revision) => revision + 1));
});

/** Makes the calls, and returns by how many revisions a follower was behind the leader at most. */
function greatestLag({ world, call }: ReturnType<typeof start>, operations: readonly Operation[]): number {
  const lags = operations.map((operation) => {
    call(operation);
    const revisions = world.processes.map((process) => world.node(process)?.revisionOf(1, 'all') ?? NaN);
    return Math.max(...revisions) - Math.min(...revisions);
  });
  return Math.max(...lags);
}

function putWithTtl(name: string, ttlMs: number): Operation {
  const key = encodeUtf8(name);
  return {
    type: 'atomic',
    key,
    checks: [],
    operations: [{ type: 'put', key, value: key, expiry: { type: 'ttl', ttlMs } }],
  };
}

it.each([
  { ttlMs: 30_000, lag: 32 },
  { ttlMs: 1500, lag: 1 },
])('beside a TTL of $ttlMs ms, a follower is up to $lag puts behind', ({ ttlMs, lag }) => {
  const cluster = start();
  cluster.call(putWithTtl('lock', ttlMs));
  cluster.world.runFor(200);
  expect(greatestLag(cluster, Array(100).fill(PUT))).toBe(lag);
});

it('a follower applies large puts after 64 KiB', () => {
  const put = { type: 'put', key: KEY, value: new Uint8Array(16 * 1024) };
  expect(greatestLag(start(), Array(40).fill(put))).toBeLessThanOrEqual(5);
});

it('a follower applies its deferred puts when it is asked for its status', () => {
  const cluster = start();
  expect(greatestLag(cluster, Array(20).fill(PUT))).toBe(20);
  const { world, core } = cluster;
  let answers = 0;
  for (const process of world.processes)
    core.ask(world.address(process), { type: 'status' }, 1000, () => (answers += 1));
  expect(world.runUntil(() => answers === 3, 50)).toBe(true);
  expect(greatestLag(cluster, [PUT])).toBeLessThanOrEqual(2);
});

it('a follower applies its batch only after it has acknowledged the put that fills it', () => {
  const { world, core, call } = start();
  const follower = world.processes.find((process) => world.node(process)?.id !== core.leaderOf(1)) as number;
  const revision = () => world.node(follower)?.revisionOf(1, 'all');
  const first = revision();
  const atAcknowledgements: unknown[] = [];
  world.onPoint = (process, what, frame) => {
    const isAnswer = process === follower && what === 'frame: sent';
    if (isAnswer && decodePeerFrame(frame).some(({ type }) => type === 'replica')) atAcknowledgements.push(revision());
  };
  while (revision() === first) call(PUT);
  expect(atAcknowledgements.slice(0, 33)).toEqual(Array(33).fill(first));
  expect(atAcknowledgements.length).toBeLessThanOrEqual(34);
});
