/** A single leader batches its entries for one follower. Frames and latencies are counted in virtual time. */
import type { Operation } from '@kvorum/client/core';
import { defaultSettings, encodeUtf8, groupOfKey, KvorumError } from '@kvorum/common';
import { decodePeerFrame } from '@kvorum/server/core';
import { expect, it } from 'vitest';
import { Run } from '../src/run/run.ts';

const BATCH_MS = 10;
const CALLS = 200;
/** The longest that a put takes with two sound followers. */
const USUAL_MS = 3;

function start({ nodes = 3, hasSingleLeader = true } = {}) {
  const scenario = {
    name: 'batches',
    summary: '',
    seconds: 0,
    nodes,
    replication: nodes,
    partitions: 4,
    hasSingleLeader,
  };
  const pace = { turnUsMax: 0, commitUs: [500, 500], limits: () => defaultSettings.limits } as const;
  const run = new Run({ ...scenario, ...pace, run: () => undefined }, { seed: 1, seconds: 0 });
  run.form();
  const { world } = run;
  const leader = run.leaderOf(1);
  const followers = world.processes.filter((process) => process !== leader);
  const { core } = world.client();
  const frames = new Map<number, number>();
  world.onPoint = (process, what, frame) => {
    const isAnswer = what === 'frame: sent' && decodePeerFrame(frame).some(({ type }) => type === 'replica');
    if (isAnswer) frames.set(process, (frames.get(process) ?? 0) + 1);
  };
  let puts = 0;
  /** Returns the latency in ms. */
  function put(value = new Uint8Array(8), key = encodeUtf8(`key ${puts}`)): number {
    puts += 1;
    const operation: Operation = { type: 'put', key, value };
    const startMs = world.nowMs;
    let outcome: unknown;
    core.submit(operation, 5000, (result) => (outcome = result));
    expect(world.runUntil(() => outcome !== undefined, 5000, 0.1)).toBe(true);
    expect(outcome).not.toBeInstanceOf(KvorumError);
    return world.nowMs - startMs;
  }
  /** Makes the puts. Returns their latencies, and the followers with their frames, the most frames first. */
  function measure(act = put) {
    frames.clear();
    const latencies = Array.from({ length: CALLS }, () => act());
    const senders = followers.map((process) => ({ process, frames: frames.get(process) ?? 0 }));
    return { latencies, senders: senders.sort((a, b) => b.frames - a.frames) };
  }
  // The requests for decisions from the time of the cluster's formation have lapsed then.
  world.runFor(3000);
  measure();
  const batchedNow = () => measure().senders.at(-1).process;
  const allFrames = (act = put) => measure(act).senders.reduce((sum, sender) => sum + sender.frames, 0);
  return { world, core, leader, followers, put, measure, batchedNow, allFrames };
}

it.each([3, 5])('one follower of %i nodes answers only once per batch', (nodes) => {
  const { latencies, senders } = start({ nodes }).measure();
  const batches = latencies.reduce((sum, ms) => sum + ms) / BATCH_MS;
  const frames = senders.reduce((sum, sender) => sum + sender.frames, 0);
  expect(frames).toBeLessThanOrEqual((nodes - 2) * CALLS + 1.5 * batches);
  expect(Math.max(...latencies)).toBeLessThan(USUAL_MS);
});

it('even leaders send every put to both followers at once', () => {
  const { world, measure } = start({ hasSingleLeader: false });
  let frames = 0;
  world.onPoint = (_process, what) => (frames += what === 'frame: sent' ? 1 : 0);
  measure();
  expect(frames).toBeGreaterThanOrEqual(4 * CALLS);
});

it('a put after a pause goes to both followers at once', () => {
  const { world, leader, followers, put } = start();
  for (const follower of followers) {
    world.runFor(2 * BATCH_MS);
    world.network.slowDown(leader, follower, 5000);
    expect(put()).toBeLessThan(USUAL_MS);
    world.network.healAll();
  }
});

it('large puts go to both followers at once', () => {
  const { put, allFrames } = start();
  expect(allFrames(() => put(new Uint8Array(65 * 1024)))).toBeGreaterThanOrEqual(2 * CALLS - 1);
});

it.each([0, 1])('a pause of follower %i delays at most one put, by at most one batch', (place) => {
  const { world, followers, measure } = start();
  world.pause(followers[place]);
  const delayed = measure().latencies.filter((ms) => ms >= USUAL_MS);
  expect(delayed.length).toBeLessThanOrEqual(1);
  expect(Math.max(...delayed)).toBeLessThan(BATCH_MS + USUAL_MS);
});

it('the slower follower gets the batches', () => {
  const { world, leader, followers, measure } = start();
  for (const follower of [...followers, ...followers]) {
    world.network.healAll();
    world.network.slowDown(leader, follower, 3000);
    measure();
    const [needed, batched] = measure().senders;
    expect(batched.process).toBe(follower);
    expect(batched.frames).toBeLessThan(needed.frames / 2);
    expect(Math.max(...measure().latencies)).toBeLessThan(USUAL_MS);
  }
});

it('the batched follower has the last put after one batch', () => {
  const { world, leader, followers, measure } = start();
  measure();
  world.runFor(BATCH_MS + USUAL_MS);
  const lengthsAt = (process: number) => [1, 2, 3, 4].map((group) => world.node(process).group(group).log.logLength);
  for (const follower of followers) expect(lengthsAt(follower)).toEqual(lengthsAt(leader));
});

it('followers with watches get every put at once', () => {
  const { world, followers, measure, allFrames } = start();
  for (const follower of followers) {
    const watcher = world.clients.add(undefined, world.address(follower)).core.watches.watch(
      { keys: { type: 'prefix', bytes: encodeUtf8('key') }, start: 'now' },
      {
        onReady: () => undefined,
        onItems: () => {
          while (watcher.take() !== undefined);
        },
        onError: (error) => expect.unreachable(error.message),
      },
    );
  }
  measure();
  expect(allFrames()).toBeGreaterThanOrEqual(2 * CALLS - 1);
});

it('a read that waits at the batched follower gets its entries at once', () => {
  const { world, core, leader, followers, batchedNow, put } = start();
  const [follower] = followers;
  world.network.slowDown(leader, follower, 300);
  expect(batchedNow()).toBe(follower);
  const keys = Array.from({ length: 40 }, (_, number) => encodeUtf8(`key ${number}`));
  const keyIn = (group: number) => keys.find((key) => groupOfKey(world.node(leader).layout, key) === group);
  for (let round = 0; round < 5; round += 1) {
    world.runFor(2537);
    // The first put starts a batch, and the follower learns nothing about the second.
    for (const group of [1, 2]) put(undefined, keyIn(group));
    const floor = world.node(leader).revisionOf(2, 'all');
    const request = { type: 'local-read', group: 2, query: { type: 'get', key: keyIn(2) }, floor };
    let reply: unknown;
    core.ask(world.address(follower), { type: 'group', forward: false, request }, 1000, (answer) => (reply = answer));
    world.runFor(USUAL_MS + 1);
    expect(reply).toMatchObject({ type: 'value' });
  }
});
