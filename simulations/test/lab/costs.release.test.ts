/**
 * Compares each protocol's measured costs with those that follow from its description, for N members, an idle cluster
 * and an existing key. The delays are those between servers; a client's round trip adds two.
 */
import { protocols } from '@kvorum/server/core';
import { describe, expect, it } from 'vitest';
import { completeOr } from '@kvorum/test-support/sample';
import type { Cost } from '../../src/lab/costs.ts';
import { measureCollision, measureCosts } from '../../src/lab/costs.ts';

/** Delays, syncs and messages, the last as a function of the other members. */
type Expected = readonly [delays: number, syncs: number, messages: (others: number) => number];

/** The number of followers that make a majority with the leader. A read asks only these. */
const enough = (others: number): number => Math.floor((others + 1) / 2);

/**
 * One round trip, and a message with the decision to each follower. Forwarding from another node adds two delays and
 * two messages.
 */
const withLeader = {
  'put home': [2, 1, (others) => 3 * others],
  'put elsewhere': [4, 1, (others) => 3 * others + 2],
  'get home': [2, 0, (others) => 2 * enough(others)],
  'get elsewhere': [4, 0, (others) => 2 * enough(others) + 2],
  'add home': [2, 1, (others) => 3 * others],
  'add elsewhere': [4, 1, (others) => 3 * others + 2],
} satisfies Record<string, Expected>;

const oneRound = (syncs: number): Expected => [2, syncs, (others) => 2 * others];
const twoRounds = (syncs: number): Expected => [4, syncs, (others) => 4 * others];

/** A node that was not the last writer must first learn the latest chosen value. */
const fastPaxos = {
  'put home': oneRound(1),
  'put elsewhere': twoRounds(1),
  'get home': oneRound(0),
  'get elsewhere': oneRound(0),
  'add home': oneRound(1),
  'add elsewhere': twoRounds(1),
};

const expected: Readonly<Record<string, Readonly<Record<string, Expected>>>> = {
  'sequence-paxos': withLeader,
  raft: withLeader,
  'multi-paxos': withLeader,
  abd: {
    'put home': twoRounds(1),
    'put elsewhere': twoRounds(1),
    'get home': oneRound(0),
    'get elsewhere': oneRound(0),
  },
  'abd-two-phase': {
    'put home': twoRounds(1),
    'put elsewhere': twoRounds(1),
    'get home': twoRounds(0),
    'get elsewhere': twoRounds(0),
  },
  'paxos-register': {
    'put home': oneRound(1),
    'put elsewhere': twoRounds(2),
    'get home': oneRound(0),
    'get elsewhere': oneRound(0),
    'add home': oneRound(1),
    'add elsewhere': twoRounds(2),
  },
  'paxos-register-two-phase': {
    'put home': twoRounds(2),
    'put elsewhere': twoRounds(2),
    'get home': oneRound(0),
    'get elsewhere': oneRound(0),
    'add home': twoRounds(2),
    'add elsewhere': twoRounds(2),
  },
  'fast-paxos': fastPaxos,
  'fast-paxos-uncoordinated': fastPaxos,
  // The writer syncs first, and then the others, whose replies show that their clocks have passed the write.
  broadcast: {
    'put home': oneRound(2),
    'put elsewhere': oneRound(2),
    'get home': oneRound(0),
    'get elsewhere': oneRound(0),
  },
  'broadcast-local-reads': {
    'put home': oneRound(2),
    'put elsewhere': oneRound(2),
    'get home': [0, 0, () => 0],
    'get elsewhere': [0, 0, () => 0],
  },
  // A write waits only for the local disk.
  'last-writer-wins': {
    'put home': [0, 1, (others) => others],
    'put elsewhere': [0, 1, (others) => others],
    'get home': [0, 0, () => 0],
    'get elsewhere': [0, 0, () => 0],
  },
};

describe.each([...protocols.values()])('$name', (protocol) => {
  it.each(completeOr([2, 3, 4, 5, 6, 7, 8, 9], [2, 5]))(
    'takes the predicted message delays, syncs and messages with %i members',
    (nodes) => {
      const measured = measureCosts(protocol, nodes).map(shown);
      const derived = Object.entries(expected[protocol.name] ?? {}).map(([name, [delays, syncs, messages]]) => {
        return `${name}: ${delays} delays, ${syncs} syncs, ${messages(nodes - 1)} messages`;
      });
      expect(measured).toEqual(derived);
    },
  );
});

it('nodes that do not hold the key cost nothing', () => {
  for (const protocol of protocols.values()) {
    expect(measureCosts(protocol, 6, 3).map(shown)).toEqual(measureCosts(protocol, 3).map(shown));
  }
});

function shown({ operation, place, delays, syncs, messages }: Cost): string {
  return `${operation} ${place}: ${delays} delays, ${syncs} syncs, ${messages} messages`;
}

it('an atomic register takes exactly four hops for a write, and two for a read, also with two members', () => {
  for (const nodes of [2, 3]) {
    const protocol = protocols.get('abd');
    if (protocol === undefined) throw new Error('there is no abd');
    const [put, , get] = measureCosts(protocol, nodes);
    expect([put?.tookMs, get?.tookMs].map((ms) => Math.floor(ms ?? 0))).toEqual([401, 200]);
  }
});

it.each([
  // The first write takes a vote, its exchange among the acceptors, and the result. The other write follows.
  ['fast-paxos-uncoordinated', 3, 5],
  // A coordinator picks the value, which takes one more delay (Lamport, "Fast Paxos", 2006, section 3.2).
  ['fast-paxos', 4, 6],
])(
  'when two clients create one key at once with %s, the first takes %i delays and the other up to %i',
  (name, earlier, later) => {
    const protocol = protocols.get(name);
    if (protocol === undefined) throw new Error(`there is no ${name}`);
    const measured = [3, 5, 7, 9].map((nodes) => measureCollision(protocol, nodes));
    expect(measured.map(([first]) => first)).toEqual([earlier, earlier, earlier, earlier]);
    expect(Math.max(...measured.flat())).toBe(later);
  },
);
