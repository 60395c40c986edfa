import { defaultTimings } from '@kvorum/common';
import { expect, it } from 'vitest';
import { LateReplies } from '../../../src/core/peers/late-replies.ts';

/** When a peer's reply arrives to the request that was sent at this time. */
type Link = (sentMs: number) => number;

const after =
  (ms: number): Link =>
  (sentMs) =>
    sentMs + ms;
/** Stalls for 300 ms of every second. */
const lossy =
  (phaseMs = 0): Link =>
  (sentMs) =>
    sentMs + Math.max(1, 300 - ((sentMs + phaseMs) % 1000));
const prompt = after(1);

/** Runs 30 s of rounds with peers 1, 2 and so on. `hasProgress` says when bulk data moves over the link of peer 1. */
function verdictOf(links: readonly Link[], hasProgress?: (nowMs: number) => boolean) {
  const late = new LateReplies(defaultTimings);
  const nextRounds = new Map(links.map((_, place) => [place + 1, 0]));
  let erratic: readonly number[] = [];
  for (let nowMs = 0; nowMs < 30_000; nowMs += 10) {
    if (nowMs % 100 === 0) late.startRound(nowMs / 100, [...nextRounds.keys()], nowMs);
    if (hasProgress?.(nowMs) === true) late.onProgress(1, nowMs);
    for (const [peer, first] of nextRounds) {
      for (let round = first; (links[peer - 1] as Link)(round * 100) <= nowMs; round += 1) {
        late.onReply(peer, round, peer === 1 && hasProgress !== undefined, nowMs);
        nextRounds.set(peer, round + 1);
      }
    }
    erratic = late.erratic(nextRounds, erratic);
  }
  return { erratic, doubtful: late.doubtful(nextRounds, erratic) };
}

it.each<[string, Link[], number[]]>([
  ['one loses packets', [lossy(), prompt], [1]],
  ['two of four lose packets', [lossy(), lossy(), prompt, prompt], [1, 2]],
  ['one is far slower', [after(300), prompt], [1]],
  ['all lose packets', [lossy(), lossy(500)], []],
  ['all are far away', [after(450), after(200)], []],
  ['a majority needs the lossy one', [lossy()], []],
  ['one was paused once', [(ms) => (ms < 20_000 ? ms + 1 : Math.max(ms + 1, 25_000)), prompt], []],
  ['few late replies are left', [(ms) => (ms < 12_000 ? lossy()(ms) : ms + 1), prompt], [1]],
  ['the loss has ended', [(ms) => (ms < 10_000 ? lossy()(ms) : ms + 1), prompt], []],
])('finds the erratic peers where %s', (_what, links, erratic) => {
  expect(verdictOf(links).erratic).toEqual(erratic);
});

it.each<[string, (nowMs: number) => boolean, number[]]>([
  ['flows', () => true, []],
  ['comes in regular bursts', (ms) => ms % 500 === 0, []],
  ['keeps stalling', (ms) => ms % 1000 < 500, [1]],
])('judges a link by its bulk data, which %s', (_what, hasProgress, erratic) => {
  const behindBulk: Link = (ms) => ms - (ms % 1000) + 1000;
  expect(verdictOf([behindBulk, prompt], hasProgress).erratic).toEqual(erratic);
});

it.each([
  [1, 800, [], []],
  [2, 800, [1], []],
  [3, 200, [1], []],
  [3, 800, [1], [1]],
])('after %d stalls of %d ms, doubts %j and finds %j erratic', (stalls, stallMs, doubtful, erratic) => {
  const link: Link = (ms) => ms + (ms < 30_000 - 1000 * stalls ? 1 : Math.max(1, stallMs - (ms % 1000)));
  expect(verdictOf([link, prompt])).toEqual({ doubtful, erratic });
});
