import type { Layout, NodeId } from '@kvorum/common';
import { defaultTimings } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import type { LedGroup } from '../../../../src/core/cluster/membership/preferred-leaders.ts';
import { PreferredLeaders } from '../../../../src/core/cluster/membership/preferred-leaders.ts';
import { PeerHealth, updateProbation } from '../../../../src/core/cluster/peers/peer-health.ts';
import type { ReplicationProtocol } from '../../../../src/core/index.ts';
import { protocols } from '../../../../src/core/index.ts';

const PAUSE_MS = 10_000;
const WARM_UP_MS = 2000;
const MEMORY_MS = 300_000;
const protocol = protocols.get('sequence-paxos') as ReplicationProtocol;

/** Group 1 as node 2 leads it; node 1 should. */
const led = {
  group: 1,
  leader: 2,
  serves: true,
  members: [1, 2, 3],
  protocol,
  term: { number: 4, node: 2 },
  log: { decidedIndex: 0, compactedIndex: 0, logLength: 0, entries: () => [] },
};
const replica = (change: Partial<LedGroup> = {}): LedGroup => ({ ...led, ...change });

/** The peers that answer, and whom each of them reaches. */
type Reached = Readonly<Record<NodeId, readonly NodeId[]>>;
const everybody: Reached = { 1: [2, 3], 3: [1, 2] };

function create(reached = everybody, singleLeader?: Layout['singleLeader']) {
  const timings = {
    ...defaultTimings,
    leaderTransferPauseMs: PAUSE_MS,
    leaderWarmUpMs: WARM_UP_MS,
    leaderFailureMemoryMs: MEMORY_MS,
  };
  const peers = Array.from({ length: 6 }, (_, node) =>
    Object.assign(new PeerHealth(timings), { reply: reached[node] && { reaches: reached[node] } }),
  );
  const layout = { nodes: [1, 2, 3, 4, 5].map((id) => ({ id })), singleLeader } as unknown as Layout;
  return Object.assign(
    new PreferredLeaders(
      2,
      timings,
      (node) => peers[node],
      () => layout,
    ),
    { peers },
  );
}

describe("leadership moves to a group's first member", () => {
  it('when this node leads the group and is not that member', () => {
    expect(create().successorOf(replica(), 0)).toBe(1);
    expect(create().successorOf(replica({ members: [2, 1, 3] }), 0)).toBeUndefined();
    expect(create().successorOf(replica({ leader: 3, serves: false }), 0)).toBeUndefined();
  });

  it('only if that member reaches a majority, which may include nodes that this node cannot reach', () => {
    const five = replica({ members: [1, 2, 3, 4, 5] });
    expect(create({ 1: [2] }).successorOf(five, 0)).toBeUndefined();
    expect(create({ 1: [2, 4] }).successorOf(five, 0)).toBe(1);
  });

  it('unless its protocol has no leader', () => {
    const leaderless = replica({ protocol: protocols.get('abd') as ReplicationProtocol });
    expect(create().successorOf(leaderless, 0)).toBeUndefined();
  });

  it.each([
    ['does not answer', { 3: [2] }, undefined],
    ['does not reach this node', { 1: [3], 3: [1, 2] }, undefined],
    ['does not reach a member that this node reaches', { 1: [2], 3: [2] }, undefined],
    ['can write nothing, and so says that it reaches nobody', { 1: [], 3: [1, 2] }, undefined],
    ['reaches all that this node reaches', { 1: [2] }, 1],
  ])('depending on connectivity, when that member %s: %#', (_what, reached, successor) => {
    expect(create(reached).successorOf(replica(), 0)).toBe(successor);
  });
});

describe('a node that is shutting down transfers leadership', () => {
  const successorWith = (reached: Reached): NodeId | undefined => {
    const leaders = create(reached);
    leaders.onTransferred(1, 0);
    leaders.leave();
    return leaders.successorOf(replica({ members: [2, 1, 3] }), 0);
  };

  it('to an equally well connected member, even right after another transfer', () => {
    expect(successorWith(everybody)).toBe(1);
    expect(successorWith({ 1: [2], 3: [1, 2] })).toBe(3);
  });

  it('to each candidate in turn, since one may lack too much of the log', () => {
    const leaders = create();
    leaders.leave();
    const asked = [0, 1, 2].map(() => {
      leaders.onRound();
      return leaders.successorOf(replica(), 0);
    });
    expect(new Set(asked)).toEqual(new Set([1, 3]));
  });

  it('and regains it only after the warm-up time', () => {
    const leaders = create();
    leaders.onAsked(replica(), 1, 500);
    expect(leaders.successorOf(replica(), 500 + WARM_UP_MS - 1)).toBeUndefined();
    expect(leaders.successorOf(replica(), 500 + WARM_UP_MS)).toBe(1);
  });

  it('to a member on probation rather than to an erratic one', () => {
    const leaders = create();
    leaders.leave();
    leaders.peers[1].isErratic = true;
    leaders.peers[3].probation.onOutage(0);
    expect(leaders.successorOf(replica(), 0)).toBe(3);
  });

  it('to nobody if the other members reach fewer nodes or do not answer', () => {
    expect(successorWith({ 1: [2], 3: [2] })).toBeUndefined();
    expect(successorWith({})).toBeUndefined();
  });
});

it('a node that returns from an outage is given no leadership until the warm-up time has passed', () => {
  const leaders = create();
  leaders.peers[1].probation.onOutage(500);
  expect(leaders.successorOf(replica(), 500 + WARM_UP_MS - 1)).toBeUndefined();
  expect(leaders.successorOf(replica(), 500 + WARM_UP_MS)).toBe(1);
});

it("a group that changes hands just after a peer's start does not lengthen the peer's first probation", () => {
  const leaders = create();
  const peer = leaders.peers[1];
  const answerAt = (nowMs: number, reaches: readonly NodeId[]): void => {
    Object.assign(peer, { reply: { reaches } });
    updateProbation(peer, nowMs);
  };
  answerAt(0, []);
  answerAt(100, [2, 3]);
  peer.probation.onReplaced(200);
  expect(leaders.successorOf(replica(), WARM_UP_MS - 1)).toBeUndefined();

  answerAt(5000, []);
  peer.probation.onReplaced(5000);
  answerAt(5100, [2, 3]);
  expect(peer.probation.hasFailedSince(200)).toBe(true);
  expect(leaders.successorOf(replica(), 5000 + WARM_UP_MS)).toBe(1);
});

describe('with a single leader', () => {
  it('a group moves to the highest-ranked healthy member, whatever the order of its members', () => {
    const ownFirst = replica({ members: [2, 3, 1] });
    expect(create(everybody, {}).successorOf(ownFirst, 0)).toBe(1);
    expect(create(everybody, { preferred: 3 }).successorOf(ownFirst, 0)).toBe(3);
    expect(create({ 1: [2] }, { preferred: 3 }).successorOf(ownFirst, 0)).toBe(1);
    expect(create(everybody, { preferred: 5 }).successorOf(ownFirst, 0)).toBe(1);
  });

  it('a group never moves down the ranking', () => {
    expect(create(everybody, { preferred: 2 }).successorOf(replica(), 0)).toBeUndefined();
    expect(create({ 3: [2] }, {}).successorOf(replica({ members: [3, 2, 1] }), 0)).toBeUndefined();
  });

  it('a node that stops asks the next in the ranking first, in whichever round', () => {
    const leaders = create(everybody, { preferred: 2 });
    leaders.onRound();
    leaders.leave();
    expect(leaders.successorOf(replica({ members: [2, 3, 1] }), 0)).toBe(1);
    leaders.onRound();
    expect(leaders.successorOf(replica({ members: [2, 3, 1] }), 0)).toBe(3);
  });

  it('a stand-in that hands a group over does not get it back at once', () => {
    const leaders = create({ 1: [2] }, { preferred: 3 });
    leaders.onAsked(replica({ members: [3, 2, 1] }), 1, 0);
    expect(leaders.successorOf(replica(), WARM_UP_MS - 1)).toBeUndefined();
    expect(leaders.successorOf(replica(), WARM_UP_MS)).toBe(1);
  });

  it("only this node's own transfers start the pause", () => {
    const leaders = create(everybody, {});
    leaders.onOpened(replica(), 0);
    leaders.onAsked(replica(), 3, 0);
    expect(leaders.successorOf(replica(), 0)).toBe(1);
    leaders.onTransferred(1, 0);
    expect(leaders.successorOf(replica(), PAUSE_MS - 1)).toBeUndefined();
  });

  /** Node 3 fails, and this node wins the election. */
  function failAt(leaders: ReturnType<typeof create>, nowMs: number): void {
    leaders.peers[3].probation.onOutage(nowMs);
    leaders.onLeaderChanged(1, { number: 4, node: 2 }, { number: 3, node: 3 }, nowMs);
  }

  it('a failure of the leader ends the pause, for the stand-in and for the return', () => {
    const leaders = create(everybody, { preferred: 3 });
    leaders.onTransferred(1, 0);
    failAt(leaders, 1000);
    expect(leaders.successorOf(replica(), 1000)).toBe(1);
    expect(leaders.successorOf(replica(), 1000 + WARM_UP_MS)).toBe(3);
  });

  it('a failure before the transfer does not end the pause', () => {
    const leaders = create(everybody, { preferred: 3 });
    failAt(leaders, 1000);
    leaders.onTransferred(1, 1100);
    leaders.peers[3].probation.onOutage(1200);
    expect(leaders.successorOf(replica(), 1100 + PAUSE_MS - 1)).toBeUndefined();
  });
});

describe('the probation of a node after an outage', () => {
  /** Node 1 is away for a second at each of these times. Returns the seconds until it gets group 1 after each. */
  function waits(seconds: readonly number[], lostGroups = [1, 2], replacedFirst = false): number[] {
    const leaders = create();
    return seconds.map((second) => {
      const backMs = 1000 * (second + 1);
      if (!replacedFirst) leaders.peers[1].probation.onOutage(backMs - 1000);
      for (const group of lostGroups)
        leaders.onLeaderChanged(group, { number: 5, node: 2 }, { number: 4, node: 1 }, backMs - 900);
      leaders.peers[1].probation.onOutage(backMs);
      let wait = 0;
      while (leaders.successorOf(replica(), backMs + 1000 * wait) === undefined) wait += 1;
      return wait;
    });
  }

  it.each([false, true])('grows with each outage that costs it leadership, up to a bound: %#', (replacedFirst) => {
    expect(waits([0, 20, 40, 100, 300], [1, 2], replacedFirst)).toEqual([2, 8, 32, 128, 128]);
  });

  it('does not grow if it lost no leadership, because the observer may have been the one cut off', () => {
    expect(waits([0, 20, 40], [])).toEqual([2, 2, 2]);
  });

  it('shrinks gradually as time passes without an outage', () => {
    expect(waits([0, 20, 40, 350, 1300])).toEqual([2, 8, 32, 32, 2]);
  });
});

it("replies delayed by bulk data restart only the warm-up time, not a node's longer probation", () => {
  const leaders = create();
  for (const atMs of [0, 10_000, 20_000]) {
    leaders.peers[1].probation.onOutage(atMs);
    leaders.onLeaderChanged(1, { number: 5, node: 2 }, { number: 4, node: 1 }, atMs);
  }
  const endMs = 20_000 + 16 * WARM_UP_MS;
  expect(leaders.successorOf(replica(), endMs - 1)).toBeUndefined();
  leaders.peers[1].probation.onDoubt(endMs);
  expect(leaders.successorOf(replica(), endMs + WARM_UP_MS - 1)).toBeUndefined();
  expect(leaders.successorOf(replica(), endMs + WARM_UP_MS)).toBe(1);
});

it('a node on probation is no part of a majority that could replace a leader', () => {
  const leaders = create();
  expect(leaders.shouldReplace(1, [1, 2, 3], 0)).toBe(false);
  leaders.peers[1].isErratic = true;
  leaders.peers[3].probation.onOutage(0);
  expect(leaders.shouldReplace(1, [1, 2, 3], WARM_UP_MS - 1)).toBe(false);
  expect(leaders.shouldReplace(1, [1, 2, 3], WARM_UP_MS)).toBe(true);
});

describe('leadership transfers of a group pause', () => {
  const after = (note: (leaders: PreferredLeaders) => void, ms: number): NodeId | undefined => {
    const leaders = create();
    note(leaders);
    return leaders.successorOf(replica(), 1000 + ms);
  };

  it.each<[what: string, note: (leaders: PreferredLeaders) => void]>([
    ['this node gave it away', (leaders) => leaders.onTransferred(1, 1000)],
    ['this node was asked by one that should not lead it either', (leaders) => leaders.onAsked(replica(), 3, 1000)],
    [
      'another node came to lead',
      (leaders) => leaders.onLeaderChanged(1, { number: 5, node: 1 }, { number: 4, node: 2 }, 1000),
    ],
    [
      'this node took over from one that it had not heard of',
      (leaders) => leaders.onLeaderChanged(1, { number: 6, node: 2 }, { number: 4, node: 1 }, 1000),
    ],
    ['this node was started and knows of no moment before', (leaders) => leaders.onOpened(replica(), 1000)],
  ])('after %s', (_what, note) => {
    expect(after(note, PAUSE_MS - 1)).toBeUndefined();
    expect(after(note, PAUSE_MS)).toBe(1);
  });

  it('except in a new group, or after this node succeeded a leader that it knew', () => {
    const succeed = (leaders: PreferredLeaders): void =>
      leaders.onLeaderChanged(1, { number: 5, node: 2 }, { number: 4, node: 1 }, 1000);
    expect(after(succeed, 0)).toBe(1);
    const first = (leaders: PreferredLeaders): void =>
      leaders.onLeaderChanged(1, { number: 1, node: 3 }, { number: 0, node: 0 }, 1000);
    expect(after(first, 0)).toBe(1);
    expect(after((leaders) => leaders.onOpened(replica({ term: { number: 0, node: 0 } }), 1000), 0)).toBe(1);
  });
});
