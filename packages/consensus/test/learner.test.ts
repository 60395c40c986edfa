/** The learner: a member that may have forgotten what it promised and accepted (rule 21). */
import { expect, it } from 'vitest';
import type { Ballot } from '../src/sequence-paxos/ballot.ts';
import type { Message } from '../src/sequence-paxos/messages.ts';
import { ballot, entries, Lone } from './lone.ts';

const members = [1, 2, 3];
const RUN = 7;

const recalled = (
  promised: Ballot,
  overrides: { sentLength?: number; isWhole?: boolean; run?: number } = {},
): Message => ({
  type: 'recalled',
  run: RUN,
  isWhole: true,
  ballot: promised,
  sentLength: undefined,
  ...overrides,
});

/** Builds a prepare from a leader in the accept phase or, given a lower `acceptedBallot`, in the prepare phase. */
const prepare = (leaderBallot: Ballot, logLength: number, acceptedBallot = leaderBallot): Message => ({
  type: 'prepare',
  ballot: leaderBallot,
  acceptedBallot,
  logLength,
  suffixFrom: 0,
});

const acceptSync = (leaderBallot: Ballot, log: string): Message => {
  const all = entries(log);
  return { type: 'accept-sync', ballot: leaderBallot, from: 0, to: all.length, at: 0, entries: all, decidedIndex: 0 };
};

const learner = (): Lone => new Lone(1, members, { accepted: ballot(2, 2), log: 'a' }, {}, RUN);

it('a learner sends a recall to every peer in each round, and does not campaign even without a leader', () => {
  const lone = learner();
  for (let round = 0; round < 5; round += 1) {
    expect(lone.round()).toEqual(['n2 recall #7', 'n3 recall #7', 'n2 prepare-request', 'n3 prepare-request']);
  }
  expect(lone.receive(2, { type: 'timeout-now', ballot: ballot(2, 2) })).toEqual([]);
});

it('a blocked learner reports once which peers have not answered, even if all have', () => {
  const waitEvents = (lone: Lone): unknown[] => {
    const events: unknown[] = [];
    for (let round = 0; round < 50; round += 1) {
      lone.round();
      const event = lone.effects?.events.find(({ type }) => type === 'learner-waits');
      if (event !== undefined) events.push(event);
    }
    return events;
  };
  const waiting = learner();
  waiting.receive(2, recalled(ballot(4, 3)));
  expect(waitEvents(waiting)).toEqual([{ type: 'learner-waits', missing: [3] }]);
  const lost = learner();
  lost.receive(2, recalled(ballot(4, 3), { isWhole: false }));
  lost.receive(3, recalled(ballot(4, 3)));
  expect(waitEvents(lost)).toEqual([{ type: 'learner-waits', missing: [] }]);
});

it('a learner promises only after all peers answer its recall, and never below their ballots', () => {
  const lone = learner();
  expect(lone.receive(2, recalled(ballot(4, 3)), prepare(ballot(5, 2), 3))).toEqual([]);
  expect(lone.receive(3, recalled(ballot(4, 3), { run: RUN - 1 }), prepare(ballot(5, 3), 3))).toEqual([]);
  expect(lone.receive(3, recalled(ballot(4, 3)))).toEqual([]);
  expect(lone.receive(2, prepare(ballot(3, 2), 3))).toEqual([]);
  expect(lone.receive(2, prepare(ballot(5, 2), 3))).toEqual([
    'written: n2 promise 5.n2 log 2.n2:1 decided 0 suffix 1:[]',
  ]);
});

it('a learner gives no promise to a candidate that is not elected yet', () => {
  const lone = learner();
  lone.receive(2, recalled(ballot(4, 3)));
  lone.receive(3, recalled(ballot(4, 3)));
  expect(lone.receive(2, prepare(ballot(5, 2), 3, ballot(4, 3)))).toEqual([]);
});

it("a learner becomes a voter once it has every entry that the highest ballot's leader may have sent it", () => {
  const lone = learner();
  lone.receive(2, recalled(ballot(4, 3)));
  lone.receive(3, recalled(ballot(4, 3), { sentLength: 3 }));
  lone.receive(3, prepare(ballot(4, 3), 3), acceptSync(ballot(4, 3), 'a b'));
  expect(lone.events).not.toContain('learner-done');
  lone.receive(3, { type: 'accept', ballot: ballot(4, 3), from: 2, entries: entries('c'), decidedIndex: 0 });
  expect(lone.events).toContain('learner-done');
  expect(lone.receive(2, prepare(ballot(5, 2), 3, ballot(4, 3)))).toHaveLength(1);
});

it("a learner must synchronize in a higher ballot if the recalled ballot's leader has stepped down", () => {
  const lone = learner();
  lone.receive(2, recalled(ballot(4, 3)));
  lone.receive(3, recalled(ballot(4, 3)));
  lone.receive(3, prepare(ballot(4, 3), 3), acceptSync(ballot(4, 3), 'a b c'));
  expect(lone.events).not.toContain('learner-done');
  lone.receive(2, prepare(ballot(5, 2), 3), acceptSync(ballot(5, 2), 'a b c'));
  expect(lone.events).toContain('learner-done');
});

it('a learner gives no promise if a majority of the members has lost state', () => {
  const lone = learner();
  lone.receive(2, recalled(ballot(4, 3), { isWhole: false }));
  lone.receive(3, recalled(ballot(4, 3)));
  expect(lone.receive(3, prepare(ballot(5, 3), 3))).toEqual([]);
  expect(lone.receive(2, { type: 'recall', run: 3 })).toEqual(['written: n2 recalled 2.n2 #3 learner']);
});
