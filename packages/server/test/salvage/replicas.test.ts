import { expect, it } from 'vitest';
import type { Replica } from '../../src/tools/salvage/replicas.ts';
import { areComplete, caughtUp, newestOf } from '../../src/tools/salvage/replicas.ts';

const group = { id: 1, members: [1, 2, 3], protocol: 'sequence-paxos' };

function replica(node: number, { ballot = 1, tail = 0, ...rest } = {}): Replica {
  const acceptedBallot = { number: ballot, priority: 0, node: 1 };
  return { node, appliedIndex: 10, tail: Array(tail), configuration: 0, acceptedBallot, isWitness: true, ...rest };
}

it.each([
  ['a longer log to a more applied one', { tail: 5 }, { appliedIndex: 14 }],
  ['a higher ballot to a longer log', { ballot: 2 }, { tail: 5 }],
  ['a later configuration to a higher ballot', { configuration: 1 }, { ballot: 9, tail: 5 }],
  ['a state without a log to a log that ends before it', { acceptedBallot: undefined, appliedIndex: 20 }, { tail: 5 }],
  ['a log to a state that it reaches', { tail: 5 }, { acceptedBallot: undefined, appliedIndex: 12, configuration: 1 }],
  ['a recovered replica to a longer one that was given up', { configuration: 2 ** 20 }, { appliedIndex: 99 }],
])('prefers %s', (_, newer, older) => {
  const replicas = [replica(1, newer), replica(2, older)];
  expect(newestOf(group, replicas)?.node).toBe(1);
  expect(newestOf(group, replicas.reverse())?.node).toBe(1);
});

it.each([
  [true, 'two of three members', group, [replica(1), replica(3)]],
  [true, 'one of two members', { ...group, members: [1, 2] }, [replica(1)]],
  [false, 'two copies of one member', group, [replica(1), replica(1)]],
  [false, 'a member and a learner', group, [replica(1), replica(2, { isWitness: false })]],
  [false, 'members of an earlier configuration', { ...group, configuration: 1 }, [replica(1), replica(2)]],
  [false, 'members of an unknown configuration', group, [replica(1), replica(2, { configuration: 1 })]],
  [
    false,
    "a minority of a move's target",
    { ...group, move: { state: 'copying', members: [2, 3, 4] } },
    [replica(1), replica(2)],
  ],
])('completeness is %s with %s', (expected, _, layout, replicas) => {
  expect(areComplete(layout, replicas)).toBe(expected);
});

it.each([
  ['all entries to a state at its start', { appliedIndex: 8 }, 0, [8, 9, 10, 11]],
  ['the rest to a later state', { appliedIndex: 11 }, 0, [11]],
  ['nothing to a state before its start', { appliedIndex: 7 }, 0, undefined],
  ['nothing to a state from before a recovery', {}, 2 ** 20, undefined],
  [
    'nothing to a state that may precede a recovery',
    { acceptedBallot: undefined, configuration: 2 ** 20 },
    2 ** 20,
    undefined,
  ],
])('the newest log adds %s', (_, older, configuration, tail) => {
  const newest = { ...replica(1, { configuration }), appliedEntries: [8, 9], tail: [10, 11] };
  expect(caughtUp(group, replica(2, { tail: 1, ...older }), newest)?.tail).toEqual(tail);
});
