/**
 * A promise that arrives in parts. Crashes and lost messages cannot replace a member's entries between two parts,
 * because it accepts nothing until the leader has adopted a log. A restart from an outdated copy of its disk can.
 */
import { expect, it } from 'vitest';
import { ballot, Lone } from './lone.ts';

const members = [1, 2, 3];
const oneEntryPerMessage = { messageEntryBytesMax: 1 };

/** Returns the messages of the replica's last step to one member. */
function sentTo(member: number, { effects }: Lone) {
  const sent = [...effects!.send, ...effects!.sendAfterPersist];
  return sent.filter(({ to }) => to === member).map(({ message }) => message);
}

it("rule 3: a leader adopts no mixture of two logs if a member's disk is rolled back during its promise", () => {
  const current = { accepted: ballot(6, 3), log: 'a b' };
  const outdated = { accepted: ballot(5, 2), log: 'x y' };
  const leader = new Lone(1, members, { promised: ballot(8, 1) });
  leader.round();
  const slowMember = new Lone(3, members, current);
  slowMember.receive(1, ...sentTo(3, leader));

  const member = new Lone(2, members, current, oneEntryPerMessage);
  expect(member.receive(1, ...sentTo(2, leader))).toEqual([expect.stringContaining('suffix 0:[a]')]);
  leader.receive(2, ...sentTo(1, member));

  const rolledBack = new Lone(2, members, outdated, oneEntryPerMessage);
  expect(rolledBack.receive(1, ...sentTo(2, leader))).toEqual([expect.stringContaining('suffix 1:[y]')]);
  leader.receive(2, ...sentTo(1, rolledBack));

  leader.receive(3, ...sentTo(1, slowMember));
  expect(leader.log).toBe('| a b');
});
