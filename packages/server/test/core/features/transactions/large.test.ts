/** The rules are those of src/core/features/transactions/large-coordination.ts. */
import type { Command, ExecuteRequest, TransactionCheck } from '@kvorum/common';
import { ATTACHMENT_ID_BYTES, keyOfId } from '@kvorum/common/internal';
import { describe, expect, it, vi } from 'vitest';
import { Rig, step } from '@kvorum/test-support/core/rig';
import { b } from '@kvorum/test-support/core/values';
import { abort, commit, exists, intentOf, prepare, resolve } from './commands.ts';
import { A, B, C, LoneGroups, Pending } from './lone-groups.ts';

const stateOf = ({ outcome, state }: Pending) => (outcome?.type === 'reserved' ? outcome.state : state);
const part = (number: number, key: string, value = 'v', checks: TransactionCheck[] = []): Command => ({
  type: 'part',
  key: b(key),
  number,
  checks,
  operations: number === 0 ? [] : [step.put(key, value)],
});
const end = (count: number): Command => ({ type: 'end-parts', key: b(A), count });
const TURN = part(0, A);

class Groups extends LoneGroups {
  of(command: Command, reservation = 1, principal = 0): ExecuteRequest {
    return { ...this.request(command, 1), reservation, principal };
  }

  ask(command: Command, id?: number, principal?: number) {
    return stateOf(this.submit(this.of(command, id, principal)));
  }

  /** Gives transaction 1 the turn, and a part for each key. */
  open(...keys: string[]): this {
    expect(this.ask(TURN)).toBe('granted');
    keys.forEach((key, at) => expect(this.ask(part(at + 1, key))).toBe('committed'));
    return this;
  }
}

describe('the turn to run a large transaction', () => {
  it('goes to the earliest waiter that has neither timed out nor withdrawn', () => {
    const groups = new Groups().open(B);
    expect([2, 3, 4, 5].map((id) => groups.ask(TURN, id))).toEqual(Array(4).fill('waiting'));
    groups.rounds(8);
    for (const id of [5, 4, 3]) groups.ask(TURN, id);
    groups.rounds(3);
    groups.ask(end(0), 3);
    groups.ask(end(1));
    expect([5, 4].map((id) => groups.ask(TURN, id))).toEqual(['waiting', 'granted']);
  });

  it('passes to the next waiter only after every part is finished', () => {
    const groups = new Groups().open(B, `${B}2`);
    groups.hold('finish 2', 'finish 2');
    expect(groups.ask(end(2))).toBe('committed');
    groups.last('finish 2').deliver();
    groups.rounds(200);
    expect([groups.intents, groups.ask(TURN, 2)]).toEqual([[0, 1, 0], 'waiting']);
    groups.last('finish 2').deliver();
    expect([groups.values(B, `${B}2`), groups.ask(TURN, 2)]).toEqual([['v', 'v'], 'granted']);
  });

  it('cannot be used or ended by another token', () => {
    const groups = new Groups().open(B);
    expect([part(2, C), end(1), end(0)].map((command) => groups.ask(command, 1, 7))).not.toContain('committed');
    expect([groups.intents, groups.ask(end(1))]).toEqual([[0, 1, 0], 'committed']);
  });

  it('is lost by a silent client, whose later parts stay out of the log', () => {
    const groups = new Groups().open(A, B);
    groups.rounds(30);
    expect(groups.intents).toEqual([1, 1, 0]);
    groups.rounds(1);
    const revision = groups.replica(1).applied?.revision;
    expect([groups.ask(part(3, C)), groups.replica(1).applied?.revision]).toEqual(['ended', revision]);
    expect([groups.intents, groups.ask(end(2)), groups.ask(TURN, 2)]).toEqual([[0, 0, 0], 'ended', 'granted']);
  });

  it.each([
    [10, 'committed'],
    [61, 'ended'],
  ])('with %i parts, one every 2 s, is %s', (count, outcome) => {
    const groups = new Groups().open();
    for (let number = 1; number <= count; number += 1) {
      expect(groups.ask(part(number, `${B}${number}`))).toBe('committed');
      groups.rounds(20);
    }
    expect([groups.ask(end(count)), groups.intents]).toEqual([outcome, [0, 0, 0]]);
  });

  it("releases the previous turn's parts, even at a leader that had not applied their base revision", () => {
    const groups = new Groups().open(B);
    groups.replaceCoordinator();
    const lag = vi.spyOn(groups.replica(1), 'applied', 'get').mockReturnValue(undefined);
    groups.enqueue(groups.of(TURN));
    lag.mockRestore();
    groups.rounds(5);
    expect([groups.ask(part(1, B, 'new')), groups.ask(end(1))]).toEqual(['committed', 'committed']);
  });
});

describe('a part', () => {
  it('is prepared once, however often it arrives', () => {
    const groups = new Groups().open(A, B);
    expect([part(2, B), part(1, A), TURN].map((each) => groups.ask(each))).toEqual(['committed', 'ended', 'ended']);
    expect([groups.intents, groups.ask(end(2))]).toEqual([[1, 1, 0], 'committed']);
  });

  it('can be repeated after it has waited for a lock', () => {
    const groups = new Groups().open(A);
    groups.down.add(3);
    const intent = groups.plant(2, prepare([step.put(B, 'other')], [], { home: 3 }));
    const blocked = groups.submit(groups.of(part(2, B)));
    groups.rounds(6);
    groups.send(2, abort(intent));
    expect([blocked.state, groups.ask(part(2, B)), groups.ask(end(2))]).toEqual(['busy', 'committed', 'committed']);
  });

  it.each(['prepare 2', 'finish 2'])('that is rejected ends the turn if its %s has no answer', (name) => {
    const groups = new Groups().open(A);
    groups.hold(name);
    const rejected = groups.submit(groups.of(part(2, B, 'v', [exists(B)])));
    groups.last(name).refuse('outcome-unknown');
    groups.rounds(5);
    expect([rejected.state, groups.intents]).toEqual(['unavailable', [0, 0, 0]]);
  });

  it('that is prepared after its timeout is dropped at once, and the next attempt keeps its own parts', () => {
    const groups = new Groups().open();
    groups.hold('prepare 2');
    groups.ask(part(1, B, 'late'));
    const late = groups.last('prepare 2');
    late.refuse('outcome-unknown');
    groups.open(`${B}2`);
    late.deliverLate();
    expect(groups.intents).toEqual([0, 1, 0]);
    expect([groups.ask(end(1)), groups.values(B, `${B}2`)]).toEqual(['committed', [undefined, 'v']]);
  });

  it.each([
    ['exceeds the memory', part(2, B, 'v'.repeat(65_400)), 'too-large'],
    ['is out of order', part(3, B), 'ended'],
    ['is missing', end(2), 'ended'],
  ])('that %s aborts the earlier parts', (_, command, state) => {
    const groups = new Groups().open(A);
    expect([groups.ask(command), groups.intents, groups.values(A)]).toEqual([state, [0, 0, 0], [undefined]]);
  });

  it.each([
    [['attachment'], 'forbidden'],
    [['attachment', 'owner'], 'committed'],
  ] as const)('with an attachment needs one with its owner: a transaction of %j is %s', (kinds, state) => {
    const groups = new Groups().open();
    kinds.forEach((kind, at) => {
      const key = keyOfId(kind, '{id}'.padEnd(ATTACHMENT_ID_BYTES));
      groups.ask({ type: 'part', key, number: at + 1, checks: [], operations: [{ ...step.put('', 'v'), key }] });
    });
    expect(groups.ask(end(kinds.length))).toBe(state);
  });
});

describe('the decision', () => {
  it('ignores the watermark of small transactions', () => {
    const groups = new Groups().open(B);
    groups.send(1, resolve({ group: 3, revision: 1 }, 1000));
    expect(groups.ask(end(1))).toBe('committed');
  });

  it.each(['resolved', 'ended'])('commits nothing once another leader has %s the transaction', (how) => {
    const groups = new Groups().open(B);
    const request = groups.of(end(1));
    groups.hold('decide-parts 1');
    const first = groups.submit(request);
    groups.replaceCoordinator();
    if (how === 'resolved') groups.rounds(5);
    else groups.submit(request);
    groups.last('decide-parts 1').deliver();
    groups.rounds(5);
    expect([stateOf(first), groups.intents, groups.values(B)]).toEqual(['ended', [0, 0, 0], [undefined]]);
  });

  it('stays committed if its reply is lost, and a retry reports that', () => {
    const groups = new Groups().open(A, B);
    const request = groups.of(end(2));
    groups.hold('decide-parts 1');
    groups.submit(request);
    groups.last('decide-parts 1').deliver(new Pending());
    groups.last('decide-parts 1').refuse('outcome-unknown');
    groups.rounds(5);
    expect([groups.submit(request).state, groups.values(A, B)]).toEqual(['committed', ['v', 'v']]);
  });
});

it('a group stores the revisions of a committed transaction at its first finish', () => {
  const rig = new Rig();
  const [dropped = 0, first = 0, middle = 0, last = 0] = [1, 2, 2, 2, 1].map((base, at) =>
    intentOf(rig.run(prepare([step.put(`k${at}`, 'v')], [], { kind: 'part', base }))),
  );
  for (const finish of [abort(dropped), commit(middle), commit(first)]) rig.run(finish);
  expect(rig.flush().reopen().state.coordination?.largeCommits.overlapping(0, Infinity)).toEqual([{ first, last }]);
});
