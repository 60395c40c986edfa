import { ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { BatchedFollower } from '../../../../src/core/node/member/batched-follower.ts';

/** A group that n1 leads, with what each follower has acknowledged. It has decided ten entries. */
function groupWith(accepted: Record<number, number>) {
  const members = [1, ...Object.keys(accepted).map(Number)];
  return { leader: 1, members, log: { decidedIndex: 10, acceptedIndexOf: (node: number) => accepted[node] } };
}

function choicesFor(...groups: Record<number, number>[]): number[] {
  const batched = new BatchedFollower(new ManualClock(), () => undefined);
  return groups.map((accepted) => batched.chooseFor(groupWith(accepted)));
}

it('batches nobody until a follower is behind, and keeps that follower when it catches up', () => {
  expect(choicesFor({ 2: 10, 3: 10 }, { 2: 10, 3: 9 }, { 2: 10, 3: 10 }, { 2: 9, 3: 10 })).toEqual([0, 3, 3, 2]);
});

it('keeps the follower while it is behind, even if another is too', () => {
  expect(choicesFor({ 2: 10, 3: 10, 4: 10, 5: 9 }, { 2: 9, 3: 10, 4: 10, 5: 8 })).toEqual([5, 5]);
});

it('batches no follower of a group that needs it for an up-to-date majority', () => {
  expect(choicesFor({ 2: 10, 3: 9 }, { 3: 10 }, { 2: 0, 3: 0 })).toEqual([3, 0, 0]);
});
