/** The eventually perfect failure detector: Cachin, Guerraoui and Rodrigues, section 2.6.4, "increasing timeout". */
import { describe, expect, it } from 'vitest';
import type { RoundEnd } from '../src/failure-detector.ts';
import { FailureDetector } from '../src/failure-detector.ts';

const options = { delayMs: 100, delayStepMs: 50, delayMsMax: 220, calmRounds: 3, timeoutMs: 100 };
const peers = [4, 40, 7];

function detector(): FailureDetector {
  return new FailureDetector(peers, options);
}

/** Runs one round in which these peers answer instantly. Returns the newly suspected peers. */
function round(fd: FailureDetector, ...answering: number[]): readonly number[] {
  const { round: number } = fd.startRound(0);
  for (const peer of answering) fd.onReply(peer, number, 0);
  return fd.endRound().suspected;
}

/**
 * Runs a round in which peer 7 alone is silent, then a round in which its late answer arrives. Returns the result of
 * the second round.
 */
function lateRound(fd: FailureDetector): RoundEnd {
  const { round: number } = fd.startRound(0);
  for (const peer of [4, 40]) fd.onReply(peer, number, 0);
  fd.endRound();
  const { round: next } = fd.startRound(0);
  fd.onReply(7, number, 0);
  for (const peer of [4, 40]) fd.onReply(peer, next, 0);
  return fd.endRound();
}

function delayAfterLateRound(fd: FailureDetector): number {
  lateRound(fd);
  return fd.delayMs;
}

describe('the failure detector', () => {
  it('asks every peer once a round, with the number of the round', () => {
    const fd = detector();
    expect(fd.startRound(0)).toEqual({ round: 1, ask: peers });
    fd.endRound();
    expect(fd.startRound(0)).toEqual({ round: 2, ask: peers });
  });

  it('suspects a peer that misses a round, and reports it once', () => {
    const fd = detector();
    expect(round(fd, 4, 40)).toEqual([7]);
    expect([...fd.suspects]).toEqual([7]);
    expect(round(fd, 4, 40)).toEqual([]);
    expect(round(fd, 4)).toEqual([40]);
    expect([...fd.suspects]).toEqual([7, 40]);
  });

  it('reports as alive only the peers that answered in the current round', () => {
    const fd = detector();
    const { round: number } = fd.startRound(0);
    expect(fd.onReply(40, number, 0)).toBe(false);
    expect([...fd.endRound().alive]).toEqual([40]);
    fd.startRound(0);
    expect([...fd.endRound().alive]).toEqual([]);
  });

  it('suspects a peer after three silent rounds if the timeout is three rounds long', () => {
    const fd = new FailureDetector(peers, { ...options, timeoutMs: 300 });
    expect(round(fd, 4, 40, 7)).toEqual([]);
    expect(round(fd, 4, 40)).toEqual([]);
    expect(round(fd, 4, 40)).toEqual([]);
    expect(round(fd, 4)).toEqual([7]);
    expect(round(fd, 4, 40)).toEqual([]);
  });

  it('suspects a peer as soon as its process ends, until it answers again', () => {
    const fd = new FailureDetector(peers, { ...options, timeoutMs: 300 });
    round(fd, 4, 40, 7);
    expect([fd.onEnded(7), fd.onEnded(7), fd.onEnded(5)]).toEqual([true, false, false]);
    expect([...fd.suspects]).toEqual([7]);
    const { round: number } = fd.startRound(0);
    for (const peer of [4, 40]) fd.onReply(peer, number, 0);
    expect(fd.endRound()).toEqual({ alive: new Set([4, 40]), suspected: [] });
    expect(fd.onReply(7, fd.startRound(0).round, 0)).toBe(true);
    expect(fd.endRound().alive.has(7)).toBe(true);
  });

  it('stops tracking a peer that is removed', () => {
    const fd = detector();
    round(fd, 4);
    expect([...fd.suspects].sort()).toEqual([40, 7].sort());
    fd.setPeers([4, 7]);
    expect([...fd.suspects]).toEqual([7]);
    expect(fd.knows(40)).toBe(false);
    expect(round(fd, 4, 40)).toEqual([]);
  });

  it('probes one distant peer per round, plus any that has not answered its last probe', () => {
    const fd = new FailureDetector(peers, { ...options, timeoutMs: 200 });
    fd.setPeers([4], [7, 8, 9, 10]);
    const asked: (readonly number[])[] = [];
    const suspected: (readonly number[])[] = [];
    for (let rounds = 0; rounds < 4; rounds += 1) {
      const { round: number, ask } = fd.startRound(0);
      asked.push(ask);
      for (const peer of ask) if (peer !== 8) fd.onReply(peer, number, 0);
      const end = fd.endRound();
      suspected.push(end.suspected);
      expect([...end.alive].sort((a, b) => a - b)).toEqual(rounds < 2 ? [4, 7, 8, 9, 10] : [4, 7, 9, 10]);
    }
    expect(asked).toEqual([
      [4, 7],
      [4, 8],
      [4, 9, 8],
      [4, 10, 8],
    ]);
    expect(suspected).toEqual([[], [], [8], []]);
  });

  it('suspects all distant peers within two rounds if no peer answers', () => {
    const fd = detector();
    fd.setPeers([4], [7, 8, 9, 10]);
    expect([round(fd), round(fd)]).toEqual([
      [4, 7],
      [8, 9, 10],
    ]);
  });

  it('asks a distant peer out of its turn, once, when it is needed', () => {
    const fd = detector();
    fd.setPeers([4], [7, 8, 9, 10]);
    for (const peer of [4, 7, 10, 99]) fd.need(peer);
    expect(fd.startRound(0).ask).toEqual([4, 7, 10]);
    expect(fd.startRound(0).ask).toEqual([4, 8]);
  });

  it('clears a suspicion without lengthening the delay when the peer answers the current round', () => {
    const fd = detector();
    round(fd, 4, 40);
    const { round: number } = fd.startRound(0);
    expect(fd.onReply(7, number, 0)).toBe(true);
    expect(fd.suspects.size).toBe(0);
    expect(fd.delayMs).toBe(100);
    expect(fd.endRound().suspected).toEqual([4, 40]);
  });

  it('clears a suspicion and lengthens the delay when the peer answers late', () => {
    const fd = detector();
    round(fd, 4, 40);
    fd.startRound(0);
    expect(fd.onReply(7, 1, 0)).toBe(true);
    expect(fd.suspects.size).toBe(0);
    fd.endRound();
    expect(fd.delayMs).toBe(150);
  });

  it('does not lengthen the delay when a paused peer answers several rounds at once', () => {
    const fd = detector();
    round(fd, 4, 40);
    const { round: number } = fd.startRound(0);
    for (const answered of [1, number]) fd.onReply(7, answered, 0);
    fd.endRound();
    expect(fd.delayMs).toBe(100);
  });

  it('does not count a late answer towards the current round', () => {
    const fd = detector();
    const { alive, suspected } = lateRound(fd);
    expect(alive.has(7)).toBe(false);
    expect(suspected).toContain(7);
  });

  it('a late answer of a peer that is not suspected changes nothing', () => {
    const fd = detector();
    round(fd, ...peers);
    fd.startRound(0);
    expect(fd.onReply(4, 1, 0)).toBe(false);
    expect(fd.delayMs).toBe(100);
  });

  it('the delay is bounded', () => {
    const fd = detector();
    expect([1, 2, 3, 4, 5].map(() => delayAfterLateRound(fd))).toEqual([150, 200, 220, 220, 220]);
  });

  it('shortens the delay stepwise after calm rounds, down to its initial value', () => {
    const fd = detector();
    for (let i = 0; i < 3; i += 1) lateRound(fd);
    const delays = Array.from({ length: 12 }, () => {
      round(fd, ...peers);
      return fd.delayMs;
    });
    expect(delays).toEqual([220, 220, 170, 170, 170, 120, 120, 120, 100, 100, 100, 100]);
  });

  it('restarts the count of calm rounds after a false suspicion', () => {
    const fd = detector();
    lateRound(fd);
    expect(delayAfterLateRound(fd)).toBe(200);
    const delays = [1, 2, 3].map(() => {
      round(fd, ...peers);
      return fd.delayMs;
    });
    expect(delays).toEqual([200, 200, 150]);
  });

  it('lengthens the delay and bounds the rate of false suspicions when answers take 180 ms', () => {
    const fd = detector();
    let falseSuspicions = 0;
    let late: number | undefined;
    for (let i = 0; i < 60; i += 1) {
      const { round: number } = fd.startRound(0);
      if (late !== undefined) fd.onReply(7, late, 0);
      late = undefined;
      for (const peer of [4, 40]) fd.onReply(peer, number, 0);
      if (fd.delayMs >= 180) fd.onReply(7, number, 0);
      else late = number;
      falseSuspicions += fd.endRound().suspected.length;
    }
    // Each time the delay has shrunk below 180 ms it takes two suspicions to lengthen it again: in the round that gets
    // no answer, and in the next one, in which that answer comes.
    expect(falseSuspicions).toBeLessThanOrEqual((2 * 60) / (options.calmRounds + 2) + 2);
    expect(fd.delayMs).toBeGreaterThanOrEqual(150);
  });

  it('is complete: a crashed peer stays suspected', () => {
    const fd = detector();
    for (let i = 0; i < 20; i += 1) round(fd, 4, 40);
    expect([...fd.suspects]).toEqual([7]);
    expect(fd.delayMs).toBe(100);
  });
});

describe('the failure detector with delayed answers', () => {
  const wide = { delayMs: 100, delayStepMs: 20, delayMsMax: 1000, calmRounds: 100, timeoutMs: 100 };

  /** Runs rounds for `ms`, with round-trip times given by `tookMs`. Returns the time of each suspicion. */
  function run(fd: FailureDetector, ms: number, tookMs: (peer: number, askedMs: number) => number): number[] {
    const suspectedMs: number[] = [];
    let onTheWay: { readonly peer: number; readonly round: number; readonly atMs: number }[] = [];
    for (let nowMs = 0; nowMs < ms;) {
      const { round: number, ask } = fd.startRound(nowMs);
      onTheWay.push(...ask.map((peer) => ({ peer, round: number, atMs: nowMs + tookMs(peer, nowMs) })));
      const endMs = nowMs + fd.delayMs;
      const due = onTheWay.filter(({ atMs }) => atMs <= endMs).sort((a, b) => a.atMs - b.atMs);
      onTheWay = onTheWay.filter(({ atMs }) => atMs > endMs);
      for (const { peer, round: answered, atMs } of due) fd.onReply(peer, answered, atMs);
      nowMs = endMs;
      suspectedMs.push(...fd.endRound().suspected.map(() => endMs));
    }
    return suspectedMs;
  }

  it("lengthens its rounds to cover the slowest peer's round trip", () => {
    const fd = new FailureDetector(peers, wide);
    const suspectedMs = run(fd, 60_000, (peer) => (peer === 7 ? 640 : 5));
    expect(Math.max(...suspectedMs)).toBeLessThan(5000);
    expect(fd.delayMs).toBeGreaterThan(640);
    expect(fd.delayMs).toBeLessThan(900);
  });

  it('rarely suspects peers with jittery response times once it has adapted', () => {
    const fd = new FailureDetector(peers, wide);
    const busy = (peer: number, askedMs: number): number => (Math.floor(askedMs) * 7919 * peer) % 250;
    expect(run(fd, 60_000, busy).filter((atMs) => atMs > 5000).length).toBeLessThan(3);
    expect(fd.delayMs).toBeLessThan(500);
  });

  it('one answer that was held up does not make the rounds much longer', () => {
    const fd = new FailureDetector(peers, wide);
    run(fd, 1000, () => 5);
    fd.startRound(1000);
    fd.onReply(7, 11, 1900);
    fd.endRound();
    expect(fd.delayMs).toBeLessThan(250);
  });

  it('keeps its delay when a peer pauses for seconds and then answers its backlog', () => {
    const fd = new FailureDetector(peers, wide);
    run(fd, 5000, (peer, askedMs) => (peer === 7 && askedMs > 1000 ? Math.max(5, 4000 - askedMs) : 5));
    expect(fd.delayMs).toBe(100);
  });

  it('keeps its delay short when a peer pauses briefly and repeatedly', () => {
    const fd = new FailureDetector(peers, wide);
    // Peer 7 pauses for 700 ms of every 1,500.
    const tookMs = (peer: number, askedMs: number): number => (peer === 7 ? Math.max(5, 700 - (askedMs % 1500)) : 5);
    run(fd, 60_000, tookMs);
    expect(fd.delayMs).toBeLessThan(150);
  });

  it('shortens its delay again after the slowest peer stops answering', () => {
    const fd = new FailureDetector(peers, wide);
    const away = (askedMs: number): number => (askedMs > 10_000 ? Infinity : 640);
    run(fd, 120_000, (peer, askedMs) => (peer === 7 ? away(askedMs) : 5));
    expect(fd.delayMs).toBeLessThan(300);
  });
});
