import type { NodeId } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import type { LedGroup } from '../../../src/core/membership/preferred-leaders.ts';
import { PreferredLeaders } from '../../../src/core/membership/preferred-leaders.ts';
import type { ReplicationProtocol } from '../../../src/core/index.ts';
import { protocols } from '../../../src/core/index.ts';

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
  log: undefined,
};
const replica = (change: Partial<LedGroup> = {}): LedGroup => ({ ...led, ...change });

/** Who answered, and whom each of them reaches. */
const answers = (reached: Readonly<Record<NodeId, readonly NodeId[]>>): Map<NodeId, { reaches: readonly NodeId[] }> =>
  new Map(Object.entries(reached).map(([node, reaches]) => [Number(node), { reaches }]));
const everybody = answers({ 1: [2, 3], 3: [1, 2] });

const create = (): PreferredLeaders =>
  new PreferredLeaders(2, {
    leaderTransferPauseMs: PAUSE_MS,
    leaderWarmUpMs: WARM_UP_MS,
    leaderFailureMemoryMs: MEMORY_MS,
  });

describe('a group goes to its first member', () => {
  it('from any other one that leads it', () => {
    expect(create().successorOf(replica(), everybody, 0)).toBe(1);
    expect(create().successorOf(replica({ members: [2, 1, 3] }), everybody, 0)).toBeUndefined();
    expect(create().successorOf(replica({ leader: 3, serves: false }), everybody, 0)).toBeUndefined();
  });

  it('only if that one reaches a majority, even if the others of this majority are doubtful', () => {
    const five = replica({ members: [1, 2, 3, 4, 5] });
    expect(create().successorOf(five, answers({ 1: [2] }), 0)).toBeUndefined();
    expect(create().successorOf(five, answers({ 1: [2, 4] }), 0)).toBe(1);
  });

  it('unless its protocol has no leader', () => {
    const leaderless = replica({ protocol: protocols.get('abd') as ReplicationProtocol });
    expect(create().successorOf(leaderless, everybody, 0)).toBeUndefined();
  });

  it.each([
    ['does not answer', answers({ 3: [2] }), undefined],
    ['does not reach this node', answers({ 1: [3], 3: [1, 2] }), undefined],
    ['does not reach a member that this node reaches', answers({ 1: [2], 3: [2] }), undefined],
    ['can write nothing, and so says that it reaches nobody', answers({ 1: [], 3: [1, 2] }), undefined],
    ['reaches all that this node reaches', answers({ 1: [2] }), 1],
  ])('where that one %s: %#', (_what, reached, successor) => {
    expect(create().successorOf(replica(), reached, 0)).toBe(successor);
  });
});

describe('a node that is to stop gives its groups', () => {
  const successorWith = (reached: ReturnType<typeof answers>): NodeId | undefined => {
    const leaders = create();
    leaders.onTransferred(1, 0);
    leaders.leave();
    return leaders.successorOf(replica({ members: [2, 1, 3] }), reached, 0);
  };

  it('to whoever is as well placed, however soon after they were moved', () => {
    expect(successorWith(everybody)).toBe(1);
    expect(successorWith(answers({ 1: [2], 3: [1, 2] }))).toBe(3);
  });

  it('to one after the other, since it may lack too much of the log', () => {
    const leaders = create();
    leaders.leave();
    const asked = [0, 1, 2].map(() => {
      leaders.onRound([], 0);
      return leaders.successorOf(replica(), everybody, 0);
    });
    expect(new Set(asked)).toEqual(new Set([1, 3]));
  });

  it('and gets them back like any node that was away', () => {
    const leaders = create();
    leaders.onAsked(replica(), 1, 500);
    expect(leaders.successorOf(replica(), everybody, 500 + WARM_UP_MS - 1)).toBeUndefined();
    expect(leaders.successorOf(replica(), everybody, 500 + WARM_UP_MS)).toBe(1);
  });

  it('to nobody where the others would leave somebody behind or do not answer', () => {
    expect(successorWith(answers({ 1: [2], 3: [2] }))).toBeUndefined();
    expect(successorWith(answers({}))).toBeUndefined();
  });
});

it('a node that comes back gets nothing before it has answered for a while', () => {
  const leaders = create();
  leaders.onRound([1], 500);
  expect(leaders.successorOf(replica(), everybody, 500 + WARM_UP_MS - 1)).toBeUndefined();
  expect(leaders.successorOf(replica(), everybody, 500 + WARM_UP_MS)).toBe(1);
});

describe('the wait of a node that comes back', () => {
  /** Node 1 is away for a second at each of these times. Returns the seconds until it gets group 1 after each. */
  function waits(seconds: readonly number[], lostGroups = [1, 2], replacedFirst = false): number[] {
    const leaders = create();
    return seconds.map((second) => {
      const backMs = 1000 * (second + 1);
      if (!replacedFirst) leaders.onRound([1], backMs - 1000);
      for (const group of lostGroups)
        leaders.onLeaderChanged(group, { number: 5, node: 2 }, { number: 4, node: 1 }, backMs - 900);
      leaders.onRound([1], backMs);
      let wait = 0;
      while (leaders.successorOf(replica(), everybody, backMs + 1000 * wait) === undefined) wait += 1;
      return wait;
    });
  }

  it.each([false, true])('grows with each outage that costs it groups, up to a bound: %#', (replacedFirst) => {
    expect(waits([0, 20, 40, 100, 300], [1, 2], replacedFirst)).toEqual([2, 8, 32, 128, 128]);
  });

  it('does not grow if it lost none, because this node may have been the one that was cut off', () => {
    expect(waits([0, 20, 40], [])).toEqual([2, 2, 2]);
  });

  it('shrinks step by step', () => {
    expect(waits([0, 20, 40, 350, 1300])).toEqual([2, 8, 32, 32, 2]);
  });
});

it('replies that wait behind bulk data restart only the shortest wait of a node that failed repeatedly', () => {
  const leaders = create();
  for (const atMs of [0, 10_000, 20_000]) {
    leaders.onRound([1], atMs);
    leaders.onLeaderChanged(1, { number: 5, node: 2 }, { number: 4, node: 1 }, atMs);
  }
  const endMs = 20_000 + 16 * WARM_UP_MS;
  expect(leaders.successorOf(replica(), everybody, endMs - 1)).toBeUndefined();
  leaders.onRound([], endMs, [1]);
  expect(leaders.successorOf(replica(), everybody, endMs + WARM_UP_MS - 1)).toBeUndefined();
  expect(leaders.successorOf(replica(), everybody, endMs + WARM_UP_MS)).toBe(1);
});

it('a node on probation is no part of a majority that could replace a leader', () => {
  const leaders = create();
  leaders.onRound([3], 0);
  expect(leaders.hasSoundMajority([1, 2, 3], 1, WARM_UP_MS - 1)).toBe(false);
  expect(leaders.hasSoundMajority([1, 2, 3], 1, WARM_UP_MS)).toBe(true);
});

describe('a group is not moved again for a while', () => {
  const after = (note: (leaders: PreferredLeaders) => void, ms: number): NodeId | undefined => {
    const leaders = create();
    note(leaders);
    return leaders.successorOf(replica(), everybody, 1000 + ms);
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

  it('but at once where this node took over from a leader that it knew, and in a group that is new', () => {
    const succeed = (leaders: PreferredLeaders): void =>
      leaders.onLeaderChanged(1, { number: 5, node: 2 }, { number: 4, node: 1 }, 1000);
    expect(after(succeed, 0)).toBe(1);
    const first = (leaders: PreferredLeaders): void =>
      leaders.onLeaderChanged(1, { number: 1, node: 3 }, { number: 0, node: 0 }, 1000);
    expect(after(first, 0)).toBe(1);
    expect(after((leaders) => leaders.onOpened(replica({ term: { number: 0, node: 0 } }), 1000), 0)).toBe(1);
  });
});
