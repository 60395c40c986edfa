import { WATCH_PROGRESS_MS } from '@kvorum/common';
import { expect, it } from 'vitest';
import { HubRig } from './hub-rig.ts';
import type { Stream } from './wire-client.ts';
import { prefix } from './wire-client.ts';

const COUNT = 3000;

/** Many idle watches of group 1, and one of group 2. */
function crowded() {
  const rig = new HubRig({}, 2);
  const client = rig.connect();
  const streams = Array.from({ length: COUNT }, (_, at) => client.watch(prefix(`${at}/`), { 1: 0 }));
  const lone = client.watch(prefix(''), { 2: 0 });
  rig.clock.advance(4 * WATCH_PROGRESS_MS);
  /** How many of these streams get a reply in so many rounds. */
  const reached = (some: readonly Stream[], rounds: number): number => {
    const before = some.map(({ bytes }) => bytes);
    rig.clock.advance(rounds * WATCH_PROGRESS_MS);
    return some.filter(({ bytes }, at) => bytes > (before[at] as number)).length;
  };
  return { rig, streams, lone, reached };
}

it('idle watches on a crowded connection get progress reports in turn, all within four rounds', () => {
  const { streams, lone, reached } = crowded();
  const counts = [1, 2, 3, 4].map(() => reached(streams, 1));
  expect(Math.min(...counts)).toBeGreaterThan(0);
  expect(counts.reduce((sum, count) => sum + count)).toBeLessThan(COUNT + 10);
  expect(reached(streams, 4)).toBe(COUNT);
  expect([1, 2, 3, 4].map(() => reached([lone], 1))).toEqual([1, 1, 1, 1]);
});

it('every watch gets every progress report while its member cannot reach the leader', { tags: 'release' }, () => {
  const { rig, streams, reached } = crowded();
  rig.replica().leader = 'unreachable';
  rig.clock.advance(3 * WATCH_PROGRESS_MS);
  expect([1, 2].map(() => reached(streams, 1))).toEqual([COUNT, COUNT]);
});
