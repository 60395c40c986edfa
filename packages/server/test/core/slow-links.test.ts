import { defaultTimings } from '@kvorum/common';
import { timingsFor } from '@kvorum/common/internal';
import { countingRandom, ListLogger, ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { Heartbeats } from '../../src/core/cluster/peers/heartbeats.ts';

/** The heartbeats of a node whose peer 2 answers after `roundTripMs`. */
function rig(roundTripMs: number | undefined, timings = defaultTimings) {
  const clock = new ManualClock();
  const reply = { type: 'heartbeat-reply', incarnation: 1, epoch: 1, reaches: [1, 2], groups: [] } as const;
  const link = { roundTripMs };
  let suspicions = 0;
  const beats: Heartbeats = new Heartbeats(
    clock,
    new ListLogger(),
    [2],
    {
      send: (to, message) => {
        if (link.roundTripMs === undefined || message.type !== 'heartbeat-request') return;
        clock.setTimer(link.roundTripMs, () =>
          beats.onReply(to, { ...reply, round: message.round, number: message.round }),
        );
      },
      onHeartbeatRound: () => undefined,
      onSuspected: () => (suspicions += 1),
    },
    timings,
  );
  beats.start(countingRandom());
  const transfer = (bursts: number, gapMs: number): void => {
    for (let burst = 0; burst < bursts; burst += 1) {
      beats.onProgress(2, 'inbound');
      clock.advance(gapMs);
    }
  };
  return { clock, beats, link, transfer, suspicions: () => suspicions };
}

it('trusts a peer while its bytes arrive, and suspects it within two rounds after that', () => {
  const { clock, beats, transfer, suspicions } = rig(undefined);
  transfer(200, 50);
  expect([suspicions(), beats.healthOf(2).backlog.isDelayed]).toEqual([0, true]);
  clock.advance(2 * defaultTimings.heartbeatRoundMs);
  expect(suspicions()).toBe(1);
  clock.advance(5 * defaultTimings.heartbeatRoundMs);
  expect(beats.healthOf(2).backlog.isDelayed).toBe(false);
});

it('lengthens the round to the gaps of a link that delivers in bursts', () => {
  const { transfer, suspicions } = rig(undefined);
  transfer(5, 500);
  const early = suspicions();
  transfer(50, 500);
  expect(suspicions()).toBe(early);
});

it('keeps the longer round after repeated gaps, but not after a single gap', () => {
  const lengthAfter = (bursts: number): number => {
    const { clock, beats, transfer, link } = rig(undefined);
    transfer(bursts, 300);
    link.roundTripMs = 1;
    clock.advance(30_000);
    return beats.delayMs;
  };
  expect([lengthAfter(2), lengthAfter(6)]).toEqual([100, 450]);
});

it('stops suspecting a peer whose round trip is long but within the election timeout', () => {
  const { clock, suspicions } = rig(1500, timingsFor(100, 3000));
  clock.advance(20_000);
  const early = suspicions();
  clock.advance(60_000);
  expect(suspicions()).toBe(early);
});

it('scales the timeouts between nodes with the flags', () => {
  expect(timingsFor(100, 100)).toEqual(defaultTimings);
  const { handshakeTimeoutMs, checkInAnswerMsMax, peerSilenceRoundsMax, headersTimeoutMs } = timingsFor(100, 5000);
  for (const ms of [handshakeTimeoutMs, checkInAnswerMsMax, 100 * peerSilenceRoundsMax, headersTimeoutMs])
    expect(ms).toBeGreaterThanOrEqual(10_000);
});

it('puts a peer on probation while its replies wait behind bulk data, but not if they pass it', () => {
  const isOnProbation = (roundTripMs: number | undefined): boolean => {
    const { clock, beats, transfer } = rig(roundTripMs);
    transfer(20, 50);
    return beats.healthOf(2).probation.isActive(clock.monotonicMs());
  };
  expect([isOnProbation(undefined), isOnProbation(1)]).toEqual([true, false]);
});
