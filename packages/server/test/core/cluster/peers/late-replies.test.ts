import { defaultTimings } from '@kvorum/common';
import { expect, it } from 'vitest';
import { LateReplies } from '../../../../src/core/cluster/peers/late-replies.ts';
import { PeerHealth } from '../../../../src/core/cluster/peers/peer-health.ts';

/** When a peer's reply arrives to the request that was sent at this time. */
type Link = (sentMs: number) => number;

function delayedBy(ms: number): Link {
  return (sentMs) => sentMs + ms;
}

/** Returns a link that stalls for 300 ms of every second. */
function lossy(phaseMs = 0): Link {
  return (sentMs) => sentMs + Math.max(1, 300 - ((sentMs + phaseMs) % 1000));
}

const prompt = delayedBy(1);

/** Runs 30 s of rounds with peers 1, 2 and so on. `hasProgress` says when bulk data moves over the link of peer 1. */
function verdictOf(links: readonly Link[], hasProgress?: (nowMs: number) => boolean) {
  const lateReplies = new LateReplies(defaultTimings);
  const peers = links.map(() => new PeerHealth(defaultTimings));
  const nextRounds = links.map(() => 0);
  for (let nowMs = 0; nowMs < 30_000; nowMs += 10) {
    if (nowMs % 100 === 0) lateReplies.startRound(nowMs / 100, peers, nowMs);
    for (const [place, peer] of peers.entries()) {
      if (place === 0 && hasProgress?.(nowMs) === true) {
        peer.backlog.onProgress('inbound', nowMs);
        lateReplies.onProgress(peer, nowMs);
        peer.heardMs = nowMs;
      }
      const arrivalMsOf = links[place];
      while (arrivalMsOf(nextRounds[place] * 100) <= nowMs) {
        lateReplies.onReply(peer, nextRounds[place], nowMs);
        peer.heardMs = nowMs;
        nextRounds[place] += 1;
      }
    }
    for (const peer of peers) lateReplies.compare(peer, peers, nowMs);
  }
  const idsOf = (has: (peer: PeerHealth) => boolean) => peers.flatMap((peer, place) => (has(peer) ? place + 1 : []));
  return { erratic: idsOf((peer) => peer.isErratic), onProbation: idsOf((peer) => peer.probation.isActive(30_000)) };
}

it.each<[string, Link[], number[]]>([
  ['one loses packets', [lossy(), prompt], [1]],
  ['two of four lose packets', [lossy(), lossy(), prompt, prompt], [1, 2]],
  ['one is far slower', [delayedBy(300), prompt], [1]],
  ['all lose packets', [lossy(), lossy(500)], []],
  ['all are far away', [delayedBy(450), delayedBy(200)], []],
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
])('finds a busy link erratic only if its bulk data stalls: the data %s', (_what, hasProgress, erratic) => {
  const behindBulk: Link = (ms) => ms - (ms % 1000) + 1000;
  expect(verdictOf([behindBulk, prompt], hasProgress).erratic).toEqual(erratic);
});

it.each([
  [1, 800, [], []],
  [2, 800, [1], []],
  [3, 200, [1], []],
  [3, 800, [1], [1]],
])('after %d stalls of %d ms, puts %j on probation and finds %j erratic', (stalls, stallMs, onProbation, erratic) => {
  const firstStallMs = 30_000 - 1000 * stalls;
  const link: Link = (sentMs) => {
    if (sentMs < firstStallMs) return sentMs + 1;
    return sentMs + Math.max(1, stallMs - (sentMs % 1000));
  };
  expect(verdictOf([link, prompt])).toEqual({ onProbation, erratic });
});
