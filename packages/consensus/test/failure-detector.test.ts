/** The eventually perfect failure detector: Cachin, Guerraoui and Rodrigues, section 2.6.4, "increasing timeout". */
import { describe, expect, it } from 'vitest';
import type { RoundEnd } from '../src/failure-detector.ts';
import { FailureDetector } from '../src/failure-detector.ts';

const options = { delayMs: 100, delayStepMs: 50, delayMsMax: 220, calmRounds: 3, timeoutMs: 100 };
const peers = [4, 40, 7];

function newDetector(): FailureDetector {
  return new FailureDetector(peers, options);
}

/** Runs one round in which these peers answer instantly. Returns the newly suspected peers. */
function runRound(detector: FailureDetector, ...answering: number[]): readonly number[] {
  const { round } = detector.startRound(0);
  for (const peer of answering) detector.onReply(peer, round, 0);
  return detector.endRound().suspected;
}

/**
 * Runs a round in which peer 7 alone is silent, then a round in which its late answer arrives. Returns the result of
 * the second round.
 */
function runLateRound(detector: FailureDetector): RoundEnd {
  const { round } = detector.startRound(0);
  for (const peer of [4, 40]) detector.onReply(peer, round, 0);
  detector.endRound();
  const { round: next } = detector.startRound(0);
  detector.onReply(7, round, 0);
  for (const peer of [4, 40]) detector.onReply(peer, next, 0);
  return detector.endRound();
}

function delayAfterLateRound(detector: FailureDetector): number {
  runLateRound(detector);
  return detector.delayMs;
}

describe('the failure detector', () => {
  it('asks every peer once a round, with the number of the round', () => {
    const detector = newDetector();
    expect(detector.startRound(0)).toEqual({ round: 1, ask: peers });
    detector.endRound();
    expect(detector.startRound(0)).toEqual({ round: 2, ask: peers });
  });

  it('suspects a peer that misses a round, and reports it once', () => {
    const detector = newDetector();
    expect(runRound(detector, 4, 40)).toEqual([7]);
    expect([...detector.suspects]).toEqual([7]);
    expect(runRound(detector, 4, 40)).toEqual([]);
    expect(runRound(detector, 4)).toEqual([40]);
    expect([...detector.suspects]).toEqual([7, 40]);
  });

  it('reports as alive only the peers that answered in the current round', () => {
    const detector = newDetector();
    const { round } = detector.startRound(0);
    expect(detector.onReply(40, round, 0)).toBe(false);
    expect([...detector.endRound().alive]).toEqual([40]);
    detector.startRound(0);
    expect([...detector.endRound().alive]).toEqual([]);
  });

  it('suspects a peer after three silent rounds if the timeout is three rounds long', () => {
    const detector = new FailureDetector(peers, { ...options, timeoutMs: 300 });
    expect(runRound(detector, 4, 40, 7)).toEqual([]);
    expect(runRound(detector, 4, 40)).toEqual([]);
    expect(runRound(detector, 4, 40)).toEqual([]);
    expect(runRound(detector, 4)).toEqual([7]);
    expect(runRound(detector, 4, 40)).toEqual([]);
  });

  it('suspects a peer as soon as its process ends, until it answers again', () => {
    const detector = new FailureDetector(peers, { ...options, timeoutMs: 300 });
    runRound(detector, 4, 40, 7);
    expect([detector.onEnded(7), detector.onEnded(7), detector.onEnded(5)]).toEqual([true, false, false]);
    expect([...detector.suspects]).toEqual([7]);
    const { round } = detector.startRound(0);
    for (const peer of [4, 40]) detector.onReply(peer, round, 0);
    expect(detector.endRound()).toEqual({ alive: new Set([4, 40]), suspected: [] });
    const { round: nextRound } = detector.startRound(0);
    expect(detector.onReply(7, nextRound, 0)).toBe(true);
    expect(detector.endRound().alive.has(7)).toBe(true);
  });

  it('stops tracking a peer that is removed', () => {
    const detector = newDetector();
    runRound(detector, 4);
    expect([...detector.suspects].sort()).toEqual([40, 7].sort());
    detector.setPeers([4, 7]);
    expect([...detector.suspects]).toEqual([7]);
    expect(detector.knows(40)).toBe(false);
    expect(runRound(detector, 4, 40)).toEqual([]);
  });

  it('probes one distant peer per round, plus any that has not answered its last probe', () => {
    const detector = new FailureDetector(peers, { ...options, timeoutMs: 200 });
    detector.setPeers([4], [7, 8, 9, 10]);
    const asked: (readonly number[])[] = [];
    const suspected: (readonly number[])[] = [];
    for (let rounds = 0; rounds < 4; rounds += 1) {
      const { round, ask } = detector.startRound(0);
      asked.push(ask);
      for (const peer of ask) if (peer !== 8) detector.onReply(peer, round, 0);
      const end = detector.endRound();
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
    const detector = newDetector();
    detector.setPeers([4], [7, 8, 9, 10]);
    expect([runRound(detector), runRound(detector)]).toEqual([
      [4, 7],
      [8, 9, 10],
    ]);
  });

  it('asks a distant peer out of its turn, once, when it is needed', () => {
    const detector = newDetector();
    detector.setPeers([4], [7, 8, 9, 10]);
    for (const peer of [4, 7, 10, 99]) detector.need(peer);
    expect(detector.startRound(0).ask).toEqual([4, 7, 10]);
    expect(detector.startRound(0).ask).toEqual([4, 8]);
  });

  it('clears a suspicion without lengthening the delay when the peer answers the current round', () => {
    const detector = newDetector();
    runRound(detector, 4, 40);
    const { round } = detector.startRound(0);
    expect(detector.onReply(7, round, 0)).toBe(true);
    expect(detector.suspects.size).toBe(0);
    expect(detector.delayMs).toBe(100);
    expect(detector.endRound().suspected).toEqual([4, 40]);
  });

  it('clears a suspicion and lengthens the delay when the peer answers late', () => {
    const detector = newDetector();
    runRound(detector, 4, 40);
    detector.startRound(0);
    expect(detector.onReply(7, 1, 0)).toBe(true);
    expect(detector.suspects.size).toBe(0);
    detector.endRound();
    expect(detector.delayMs).toBe(150);
  });

  it('does not lengthen the delay when a paused peer answers several rounds at once', () => {
    const detector = newDetector();
    runRound(detector, 4, 40);
    const { round } = detector.startRound(0);
    for (const answered of [1, round]) detector.onReply(7, answered, 0);
    detector.endRound();
    expect(detector.delayMs).toBe(100);
  });

  it('does not count a late answer towards the current round', () => {
    const detector = newDetector();
    const { alive, suspected } = runLateRound(detector);
    expect(alive.has(7)).toBe(false);
    expect(suspected).toContain(7);
  });

  it('a late answer of a peer that is not suspected changes nothing', () => {
    const detector = newDetector();
    runRound(detector, ...peers);
    detector.startRound(0);
    expect(detector.onReply(4, 1, 0)).toBe(false);
    expect(detector.delayMs).toBe(100);
  });

  it('the delay is bounded', () => {
    const detector = newDetector();
    expect([1, 2, 3, 4, 5].map(() => delayAfterLateRound(detector))).toEqual([150, 200, 220, 220, 220]);
  });

  it('shortens the delay stepwise after calm rounds, down to its initial value', () => {
    const detector = newDetector();
    for (let i = 0; i < 3; i += 1) runLateRound(detector);
    const delays = Array.from({ length: 12 }, () => {
      runRound(detector, ...peers);
      return detector.delayMs;
    });
    expect(delays).toEqual([220, 220, 170, 170, 170, 120, 120, 120, 100, 100, 100, 100]);
  });

  it('restarts the count of calm rounds after a false suspicion', () => {
    const detector = newDetector();
    runLateRound(detector);
    expect(delayAfterLateRound(detector)).toBe(200);
    const delays = [1, 2, 3].map(() => {
      runRound(detector, ...peers);
      return detector.delayMs;
    });
    expect(delays).toEqual([200, 200, 150]);
  });

  it('lengthens the delay and bounds the rate of false suspicions when answers take 180 ms', () => {
    const detector = newDetector();
    let falseSuspicions = 0;
    let late: number | undefined;
    for (let i = 0; i < 60; i += 1) {
      const { round } = detector.startRound(0);
      if (late !== undefined) detector.onReply(7, late, 0);
      late = undefined;
      for (const peer of [4, 40]) detector.onReply(peer, round, 0);
      if (detector.delayMs >= 180) detector.onReply(7, round, 0);
      else late = round;
      falseSuspicions += detector.endRound().suspected.length;
    }
    // Each time the delay has shrunk below 180 ms it takes two suspicions to lengthen it again: in the round that gets
    // no answer, and in the next one, in which that answer comes.
    expect(falseSuspicions).toBeLessThanOrEqual((2 * 60) / (options.calmRounds + 2) + 2);
    expect(detector.delayMs).toBeGreaterThanOrEqual(150);
  });

  it('is complete: a crashed peer stays suspected', () => {
    const detector = newDetector();
    for (let i = 0; i < 20; i += 1) runRound(detector, 4, 40);
    expect([...detector.suspects]).toEqual([7]);
    expect(detector.delayMs).toBe(100);
  });
});

describe('the failure detector with delayed answers', () => {
  const wideOptions = { delayMs: 100, delayStepMs: 20, delayMsMax: 1000, calmRounds: 100, timeoutMs: 100 };

  /** Runs rounds for `ms`, with round-trip times given by `tookMs`. Returns the time of each suspicion. */
  function runFor(detector: FailureDetector, ms: number, tookMs: (peer: number, askedMs: number) => number): number[] {
    const suspectedMs: number[] = [];
    let inFlight: { readonly peer: number; readonly round: number; readonly atMs: number }[] = [];
    let nowMs = 0;
    while (nowMs < ms) {
      const { round, ask } = detector.startRound(nowMs);
      for (const peer of ask) inFlight.push({ peer, round, atMs: nowMs + tookMs(peer, nowMs) });
      const endMs = nowMs + detector.delayMs;
      const due = inFlight.filter(({ atMs }) => atMs <= endMs).sort((a, b) => a.atMs - b.atMs);
      inFlight = inFlight.filter(({ atMs }) => atMs > endMs);
      for (const { peer, round: answered, atMs } of due) detector.onReply(peer, answered, atMs);
      nowMs = endMs;
      const { suspected } = detector.endRound();
      suspectedMs.push(...suspected.map(() => endMs));
    }
    return suspectedMs;
  }

  it("lengthens its rounds to cover the slowest peer's round trip", () => {
    const detector = new FailureDetector(peers, wideOptions);
    const suspectedMs = runFor(detector, 60_000, (peer) => (peer === 7 ? 640 : 5));
    expect(Math.max(...suspectedMs)).toBeLessThan(5000);
    expect(detector.delayMs).toBeGreaterThan(640);
    expect(detector.delayMs).toBeLessThan(900);
  });

  it('rarely suspects peers with jittery response times once it has adapted', () => {
    const detector = new FailureDetector(peers, wideOptions);
    const jitteryMs = (peer: number, askedMs: number): number => (Math.floor(askedMs) * 7919 * peer) % 250;
    expect(runFor(detector, 60_000, jitteryMs).filter((atMs) => atMs > 5000).length).toBeLessThan(3);
    expect(detector.delayMs).toBeLessThan(500);
  });

  it('one answer that was held up does not make the rounds much longer', () => {
    const detector = new FailureDetector(peers, wideOptions);
    runFor(detector, 1000, () => 5);
    detector.startRound(1000);
    detector.onReply(7, 11, 1900);
    detector.endRound();
    expect(detector.delayMs).toBeLessThan(250);
  });

  it('keeps its delay when a peer pauses for seconds and then answers its backlog', () => {
    const detector = new FailureDetector(peers, wideOptions);
    runFor(detector, 5000, (peer, askedMs) => (peer === 7 && askedMs > 1000 ? Math.max(5, 4000 - askedMs) : 5));
    expect(detector.delayMs).toBe(100);
  });

  it('keeps its delay short when a peer pauses briefly and repeatedly', () => {
    const detector = new FailureDetector(peers, wideOptions);
    // Peer 7 pauses for 700 ms of every 1,500.
    const tookMs = (peer: number, askedMs: number): number => (peer === 7 ? Math.max(5, 700 - (askedMs % 1500)) : 5);
    runFor(detector, 60_000, tookMs);
    expect(detector.delayMs).toBeLessThan(150);
  });

  it('shortens its delay again after the slowest peer stops answering', () => {
    const detector = new FailureDetector(peers, wideOptions);
    const farThenSilentMs = (askedMs: number): number => (askedMs > 10_000 ? Infinity : 640);
    runFor(detector, 120_000, (peer, askedMs) => (peer === 7 ? farThenSilentMs(askedMs) : 5));
    expect(detector.delayMs).toBeLessThan(300);
  });
});
