/** The rules are those in the header of finisher.ts. */
import { expect, it } from 'vitest';
import { step } from '@kvorum/test-support/core/rig';
import { FORGET_ROUNDS } from '../../../../src/core/features/transactions/finisher.ts';
import { distributed, prepare } from './commands.ts';
import { A, B, LoneGroups } from './lone-groups.ts';

const writeBoth = (name = '') => distributed([step.put(A + name, 'v'), step.put(B + name, 'v')]);
const count = ({ names }: LoneGroups, name: string): number => names.filter((each) => each === name).length;

it('batches the outcomes of one turn into one finish and one forget command (rules 1 and 2)', () => {
  const groups = new LoneGroups();
  for (const name of 'xyz') groups.enqueue(groups.request(writeBoth(name)));
  groups.settle();
  expect([count(groups, 'finish 2'), groups.intents, groups.tables(1).decisions.size]).toEqual([1, [0, 0, 0], 3]);
  groups.rounds(FORGET_ROUNDS - 1);
  expect([count(groups, 'finish 2'), count(groups, 'forget 1')]).toEqual([1, 0]);
  groups.rounds(1);
  expect([count(groups, 'forget 1'), groups.tables(1).decisions.size]).toEqual([1, 0]);
});

it('keeps a commit record until the participant has applied the intent (rule 2)', () => {
  const groups = new LoneGroups();
  groups.hold('decide 1');
  groups.write(writeBoth());
  groups.down.add(2);
  groups.last('decide 1').deliver();
  groups.rounds(10);
  expect([groups.tables(1).decisions.size, groups.values(B)]).toEqual([1, [undefined]]);
  groups.down.clear();
  groups.rounds(2);
  expect(groups.values(B)).toEqual(['v']);
  groups.rounds(FORGET_ROUNDS - 1);
  expect([groups.tables(1).decisions.size, groups.values(B)]).toEqual([0, ['v']]);
});

it('repeats the finish of a commit record that an earlier leader left, one at a time (rule 3)', () => {
  const groups = new LoneGroups();
  groups.write(writeBoth());
  groups.replaceCoordinator();
  groups.hold('finish 2');
  groups.rounds(10);
  expect([count(groups, 'finish 2'), groups.tables(1).decisions.size]).toEqual([2, 1]);
  groups.last('finish 2').deliver();
  groups.rounds(FORGET_ROUNDS);
  expect(groups.tables(1).decisions.size).toBe(0);
});

it('resolves an intent only when it is stale, one request at a time (rule 4)', () => {
  const groups = new LoneGroups();
  groups.plant(2, prepare([step.put(B, 'v')]));
  groups.hold('resolve 1');
  groups.rounds(2);
  expect(groups.names).toEqual([]);
  groups.rounds(8);
  expect(groups.names).toEqual(['resolve 1']);
  groups.last('resolve 1').deliver();
  expect([groups.intents, groups.values(B)]).toEqual([[0, 0, 0], [undefined]]);
});

it('commits an intent whose finish does not arrive (rule 4)', () => {
  const groups = new LoneGroups();
  groups.hold('finish 2', 'finish 2');
  groups.write(writeBoth());
  groups.rounds(3);
  expect([count(groups, 'resolve 1'), groups.intents, groups.values(B)]).toEqual([1, [0, 0, 0], ['v']]);
});
