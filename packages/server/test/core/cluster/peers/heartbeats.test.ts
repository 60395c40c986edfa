import type { NodeId, Timings } from '@kvorum/common';
import { settingsWith } from '@kvorum/common';
import { countingRandom, ListLogger, ManualClock } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { b } from '@kvorum/test-support/core/values';
import type { HeartbeatHost } from '../../../../src/core/cluster/peers/heartbeats.ts';
import { answersByGroup, Heartbeats } from '../../../../src/core/cluster/peers/heartbeats.ts';
import type { PeerMessage } from '../../../../src/core/index.ts';

/** The length of a round and of the election timeout, so that one silent round causes a suspicion. */
const ROUND_MS = 100;

type Reply = Extract<PeerMessage, { type: 'heartbeat-reply' }>;

class Rig {
  readonly clock = new ManualClock();
  readonly logger = new ListLogger();
  readonly asked: { to: NodeId; round: number }[] = [];
  readonly rounds: ReadonlyMap<NodeId, Reply>[] = [];
  readonly heartbeats: Heartbeats;

  constructor(timings: Partial<Timings> = {}) {
    const host: HeartbeatHost = {
      send: (to, message) => {
        if (message.type === 'heartbeat-request') this.asked.push({ to, round: message.round });
      },
      onHeartbeatRound: (answers) => this.rounds.push(answers),
    };
    const allTimings = settingsWith({
      timings: { heartbeatRoundMs: ROUND_MS, electionTimeoutMs: ROUND_MS, ...timings },
    }).timings;
    this.heartbeats = new Heartbeats(this.clock, this.logger, [2, 3], host, allTimings);
    this.heartbeats.start(countingRandom());
    this.clock.advance(ROUND_MS - 1);
    expect(this.asked).toHaveLength(2);
  }

  get round(): number {
    return this.asked.at(-1)?.round ?? 0;
  }

  #replyNumber = 0;

  answer(from: NodeId, overrides: Partial<Reply> = {}): void {
    this.#replyNumber += 1;
    this.heartbeats.onReply(from, {
      type: 'heartbeat-reply',
      round: this.round,
      incarnation: 1,
      number: this.#replyNumber,
      epoch: 1,
      reaches: [],
      groups: [],
      ...overrides,
    });
  }
}

const groupHeartbeat = (group: number, number: number) => ({ group, body: b(`${number}`) });

describe('heartbeat rounds', () => {
  it('ask every peer once, deliver the timely replies and suspect a silent peer', () => {
    const rig = new Rig();
    expect(rig.asked.map(({ to }) => to)).toEqual([2, 3]);
    rig.answer(2, { groups: [groupHeartbeat(1, 5)] });
    rig.clock.advance(ROUND_MS);
    expect(new Set(rig.rounds.flatMap((answers) => [...answers.keys()]))).toEqual(new Set([2]));
    expect(rig.asked.map(({ round }) => round)).toEqual([1, 1, 2, 2]);
    expect([...rig.heartbeats.suspects]).toEqual([3]);
    expect(rig.logger.lines).toEqual(['warn node n3 is suspected: no heartbeat for 124 ms']);
  });

  it("deliver the latest replies at once, and only once, when a peer's address refuses connections", () => {
    const rig = new Rig();
    rig.answer(2);
    rig.answer(3);
    rig.heartbeats.onEnded(3);
    rig.heartbeats.onEnded(3);
    expect(rig.logger.lines).toEqual(['warn node n3 is down: its address refuses connections']);
    expect(rig.rounds.map((answers) => [...answers.keys()])).toEqual([[2]]);
    rig.heartbeats.stop();
    rig.heartbeats.onEnded(2);
    rig.clock.advance(ROUND_MS);
    expect(rig.rounds).toHaveLength(1);
  });

  it('deliver replies early when a peer answers for the first time or after a silence', () => {
    const rig = new Rig();
    rig.heartbeats.onLinked(3);
    expect(rig.asked.at(-1)).toEqual({ to: 3, round: 1 });
    rig.answer(3);
    rig.answer(3);
    rig.clock.advance(ROUND_MS / 4);
    expect([...(rig.rounds[0]?.keys() ?? [])]).toEqual([3]);
    rig.clock.advance(3 * ROUND_MS);
    const rounds = rig.rounds.length;
    rig.answer(3);
    rig.clock.advance(ROUND_MS / 4);
    expect([...(rig.rounds[rounds]?.keys() ?? [])]).toEqual([3]);
  });

  it('stop suspecting a peer that answers again', () => {
    const rig = new Rig();
    rig.clock.advance(ROUND_MS);
    expect(rig.heartbeats.suspects.size).toBe(2);
    rig.answer(2);
    expect([...rig.heartbeats.suspects]).toEqual([3]);
    expect(rig.logger.lines.at(-1)).toBe('info node n2 is back');
  });

  it("merge an unsolicited heartbeat into the peer's reply, but do not count it as a reply", () => {
    const rig = new Rig();
    rig.answer(2, { groups: [groupHeartbeat(1, 5), groupHeartbeat(2, 6)] });
    rig.answer(2, { round: 0, groups: [groupHeartbeat(2, 9)] });
    rig.answer(3, { round: 0, groups: [groupHeartbeat(1, 9)] });
    rig.clock.advance(ROUND_MS);
    expect(rig.rounds[0]?.get(2)?.groups).toEqual([groupHeartbeat(1, 5), groupHeartbeat(2, 9)]);
    expect(rig.rounds[0]?.has(3)).toBe(false);
    expect([...rig.heartbeats.suspects]).toEqual([3]);
  });

  // aimed-3, seed 113: a copy from before an election, a second late, made a member give up a leader that was well.
  it('ignore a heartbeat with a lower number or incarnation than one already received', () => {
    const rig = new Rig();
    rig.answer(2, { number: 8, groups: [groupHeartbeat(1, 5)] });
    rig.answer(2, { number: 7, round: 0, groups: [groupHeartbeat(1, 3)] });
    rig.answer(3, { number: 2, incarnation: 4, groups: [groupHeartbeat(1, 5)] });
    rig.answer(3, { number: 9, incarnation: 3, round: 0, groups: [groupHeartbeat(1, 3)] });
    rig.answer(3, { number: 4, incarnation: 4, round: 0, groups: [groupHeartbeat(1, 6)] });
    rig.answer(3, { number: 2, incarnation: 4, groups: [groupHeartbeat(1, 5)] });
    rig.clock.advance(ROUND_MS);
    expect(rig.rounds[0]?.get(2)?.groups).toEqual([groupHeartbeat(1, 5)]);
    expect(rig.rounds[0]?.get(3)?.groups).toEqual([groupHeartbeat(1, 6)]);
  });

  it('count the replies that arrived while the node was busy', () => {
    const rig = new Rig();
    rig.clock.standStill(2 * ROUND_MS, () => {
      rig.answer(2);
      rig.answer(3);
    });
    expect(rig.rounds).toHaveLength(1);
    expect(rig.rounds[0]?.size).toBe(2);
    expect(rig.heartbeats.suspects.size).toBe(0);
  });

  it('keep the highest incarnation that a peer has reported', () => {
    const rig = new Rig();
    expect(rig.heartbeats.incarnationOf(2)).toBe(0);
    rig.answer(2, { incarnation: 4 });
    rig.answer(2, { incarnation: 3, round: 0 });
    expect(rig.heartbeats.incarnationOf(2)).toBe(4);
  });
});

describe('a node whose process was paused', () => {
  it('for more than three rounds suspects nobody and starts a new round', () => {
    const rig = new Rig();
    rig.clock.standStill(3 * ROUND_MS + 100);
    expect(rig.rounds).toEqual([]);
    expect(rig.heartbeats.suspects.size).toBe(0);
    expect(rig.asked.map(({ round }) => round)).toEqual([1, 1, 2, 2]);
    rig.answer(2);
    rig.clock.advance(ROUND_MS);
    expect([...rig.heartbeats.suspects]).toEqual([3]);
  });

  it('for only two rounds still suspects its silent peers', () => {
    const rig = new Rig();
    rig.clock.standStill(2 * ROUND_MS);
    expect(rig.heartbeats.suspects.size).toBe(2);
  });
});

describe('the peers', () => {
  it('can change, and a removed peer is then not asked or suspected, and its reply is dropped', () => {
    const rig = new Rig();
    rig.answer(2, { groups: [groupHeartbeat(1, 5)] });
    rig.heartbeats.setPeers([3, 4]);
    rig.clock.advance(ROUND_MS);
    expect([...(rig.rounds[0]?.keys() ?? [])]).toEqual([]);
    expect(rig.asked.slice(2).map(({ to }) => to)).toEqual([3, 4]);
    for (const peer of [2, 3, 4]) rig.answer(peer);
    rig.clock.advance(ROUND_MS);
    expect([...(rig.rounds.at(-1)?.keys() ?? [])]).toEqual([3, 4]);
    expect(rig.heartbeats.suspects.size).toBe(0);
  });

  it('are suspected only after the election timeout when that spans several rounds', () => {
    const rig = new Rig({ electionTimeoutMs: 5 * ROUND_MS });
    const answerAndWait = (): void => {
      rig.answer(3);
      const { round } = rig;
      while (rig.round === round) rig.clock.advance(1);
    };
    for (let round = 0; round < 4; round += 1) {
      answerAndWait();
      expect([...rig.heartbeats.suspects]).toEqual([]);
    }
    answerAndWait();
    expect([...rig.heartbeats.suspects]).toEqual([2]);
    expect(rig.logger.lines).toEqual(['warn node n2 is suspected: no heartbeat for 500 ms']);
  });
});

it('a stopped node sends no more heartbeat requests', () => {
  const rig = new Rig();
  rig.heartbeats.stop();
  rig.clock.advance(10 * ROUND_MS);
  expect(rig.asked).toHaveLength(2);
  expect(rig.rounds).toEqual([]);
});

it('answersByGroup indexes heartbeat bodies by group and then by peer', () => {
  const answers = new Map([
    [
      2,
      {
        type: 'heartbeat-reply' as const,
        round: 1,
        incarnation: 1,
        number: 1,
        epoch: 1,
        reaches: [],
        groups: [groupHeartbeat(1, 5), groupHeartbeat(4, 6)],
      },
    ],
    [
      3,
      {
        type: 'heartbeat-reply' as const,
        round: 1,
        incarnation: 1,
        number: 1,
        epoch: 1,
        reaches: [],
        groups: [groupHeartbeat(4, 7)],
      },
    ],
  ]);
  const byGroup = answersByGroup(answers);
  expect([...byGroup.keys()]).toEqual([1, 4]);
  expect([...(byGroup.get(4) ?? [])]).toEqual([
    [2, b('6')],
    [3, b('7')],
  ]);
});

it('a peer whose answers wait behind bulk data is not silent', () => {
  const rig = new Rig();
  rig.answer(2);
  rig.clock.advance(10 * ROUND_MS);
  rig.heartbeats.onProgress(2, 'inbound');
  expect([rig.heartbeats.silentForMs(2), rig.heartbeats.silentForMs(3)]).toEqual([0, Infinity]);
});

it('keeps a suspect out of the answers when a grace period begins', () => {
  const rig = new Rig();
  rig.answer(2);
  rig.answer(3);
  rig.heartbeats.onEnded(3);
  rig.heartbeats.grace.extend();
  rig.clock.advance(3 * ROUND_MS);
  expect([...rig.rounds.at(-1).keys()]).toEqual([2]);
});
