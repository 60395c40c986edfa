/** The rules are those in the header of reservations.ts. A round is 100 ms. */
import type { Command } from '@kvorum/common';
import { encodeCommands } from '@kvorum/common';
import { hiddenKinds, RESERVED_KEYS_MAX } from '@kvorum/common/internal';
import { describe, expect, it } from 'vitest';
import { step } from '@kvorum/test-support/core/rig';
import { b, casVersion, put } from '@kvorum/test-support/core/values';
import { abort, distributed, prepare } from './commands.ts';
import type { Pending } from './lone-groups.ts';
import { A, B, C, LoneGroups } from './lone-groups.ts';

const reserving = (writes: string[], reads: string[] = []): Command => ({
  type: 'reserve',
  key: b(writes[0] ?? reads[0] ?? A),
  reads: reads.map(b),
  writes: writes.map(b),
});
const putting = (...keys: string[]) => distributed(keys.map((key) => step.put(key, 'v')));
const stateOf = ({ outcome, state }: Pending) =>
  outcome === undefined ? 'no answer' : outcome.type === 'reserved' ? outcome.state : state;

class Groups extends LoneGroups {
  within(reservation: number, command: Command, principal = 0): Pending {
    return this.submit({ ...this.request(command), reservation, principal });
  }

  reserve(reservation: number, ...keys: string[]): Pending {
    return this.within(reservation, reserving(keys));
  }
}

describe('a reservation', () => {
  it('delays writes to its keys until it commits, but not reads or writes to other keys', () => {
    const groups = new Groups();
    expect(stateOf(groups.reserve(1, A))).toBe('granted');
    const writes = [
      groups.write(put(A, 'later')),
      groups.write({ type: 'delete-range', key: b(A), end: b(`${A}0`) }, 1),
    ];
    const others = [groups.read({ type: 'get', key: b(A) }), groups.write(put(`${A}other`, ''))];
    expect([...writes, ...others].map(stateOf)).toEqual(['no answer', 'no answer', 'value', 'written']);
    const commit = groups.within(1, put(A, 'first'));
    expect([commit, ...writes].map(stateOf)).toEqual(['written', 'written', 'range-deleted']);
    expect(groups.values(A)).toEqual([undefined]);
  });

  it('is granted after the writes and intents that came before it', () => {
    const groups = new Groups();
    const intent = groups.plant(2, prepare([step.put(B, 'v')]));
    const reserved = groups.reserve(1, B);
    expect(stateOf(reserved)).toBe('no answer');
    groups.send(2, abort(intent));
    expect(stateOf(reserved)).toBe('granted');

    groups.enqueue(groups.request(put(A, 'earlier')));
    let seen;
    groups.admit({ ...groups.request(reserving([A])), reservation: 2 }, { reply: () => (seen = groups.values(A)) });
    groups.settle();
    expect(seen).toEqual(['earlier']);
  });

  it('that waited for an intent lasts its full time from the grant', () => {
    const groups = new Groups();
    groups.down.add(1);
    const intent = groups.plant(2, prepare([step.put(B, 'v')]));
    const reserved = groups.reserve(1, B);
    groups.rounds(5);
    groups.send(2, abort(intent));
    const write = groups.write(put(B, 'v'));
    groups.rounds(7);
    expect([reserved, write].map(stateOf)).toEqual(['granted', 'no answer']);
    groups.rounds(1);
    expect(stateOf(write)).toBe('written');
  });

  it('holds back a write for less than a second, however late its grant is', () => {
    const groups = new Groups();
    groups.down.add(1);
    const intent = groups.plant(2, prepare([step.put(B, 'v')]));
    const reserved = groups.reserve(1, B, `${B}other`);
    const write = groups.write(put(`${B}other`, 'v'));
    groups.rounds(7);
    groups.send(2, abort(intent));
    groups.rounds(2);
    expect([reserved, write].map(stateOf)).toEqual(['granted', 'no answer']);
    groups.rounds(1);
    expect(stateOf(write)).toBe('written');
  });

  it('takes its turn in order of arrival, after the waiting writes', () => {
    const groups = new Groups();
    const [, second, third] = [1, 2, 3].map((id) => groups.reserve(id, A)) as [Pending, Pending, Pending];
    const write = groups.write(put(A, 'v'));
    groups.within(1, reserving([]));
    expect([write, second, third].map(stateOf)).toEqual(['written', 'granted', 'no answer']);
  });

  it('shares its read-only keys with other readers, but not with a writer', () => {
    const groups = new Groups();
    const readers = [1, 2].map((id) => groups.within(id, reserving([`${A}${id}`], [A])));
    expect([...readers, groups.reserve(3, A)].map(stateOf)).toEqual(['granted', 'granted', 'no answer']);
  });

  it('is not ended by another token', () => {
    const groups = new Groups();
    groups.reserve(1, A);
    groups.within(1, reserving([]), 7);
    expect(stateOf(groups.write(put(A, 'v')))).toBe('no answer');
  });

  it('is not logged, and is refused without an id', () => {
    const groups = new Groups();
    const { logLength } = groups.replica(1).describe();
    groups.reserve(1, A);
    expect(groups.replica(1).describe()).toMatchObject({ logLength });
    expect(groups.write(reserving([A])).outcome).toMatchObject({ code: 'bad-request' });
  });

  it('is declined if its session has reserved too many keys, while another session is not affected', () => {
    const groups = new Groups();
    const keys = (id: number) => Array.from({ length: 2000 }, (_, place) => `${A}${id}/${place}`);
    expect([1, 2].map((id) => stateOf(groups.reserve(id, ...keys(id))))).toEqual(['granted', 'ended']);
    expect(stateOf(groups.submit({ ...groups.request(reserving([A])), session: 99, reservation: 3 }))).toBe('granted');
  });

  it("is declined beyond its group's share of the node's memory", () => {
    const groups = new Groups(1024);
    const keys = Array.from({ length: 600 }, (_, place) => `${A}${place}`);
    expect([groups.reserve(1, ...keys), groups.reserve(2, ...keys.slice(300))].map(stateOf)).toEqual([
      'ended',
      'granted',
    ]);
  });
});

describe('a holder that misbehaves', () => {
  it('delays others for 800 ms if it pauses, however many reservations it has queued', () => {
    const groups = new Groups();
    const [, ...queued] = [1, 2, 3, 4].map((id) => groups.reserve(id, A));
    const write = groups.write(put(A, 'v'));
    groups.rounds(7);
    expect([write, ...queued].map(stateOf)).toEqual(['no answer', 'waiting', 'waiting', 'waiting']);
    const next = groups.reserve(5, A);
    groups.rounds(1);
    expect([write, next].map(stateOf)).toEqual(['written', 'granted']);
  });

  it('lets the writes pass whenever it renews, and loses its place after 5 s', () => {
    const groups = new Groups();
    groups.reserve(1, A);
    for (let round = 0; round < 50; round += 1) {
      const [write, other] = [groups.write(put(A, 'v')), groups.reserve(2, A)];
      expect([groups.reserve(1, A), write, other].map(stateOf)).toEqual(['granted', 'written', 'no answer']);
      groups.rounds(1);
    }
    expect([groups.reserve(2, A), groups.reserve(1, A)].map(stateOf)).toEqual(['granted', 'no answer']);
  });

  it('does not hold up the other commands of a batch', () => {
    const groups = new Groups();
    groups.reserve(1, A);
    const batchOf = (...keys: string[]) => {
      const commands = encodeCommands(keys.map((key, place) => ({ sequence: 100 + place, command: put(key, '') })));
      return groups.submit({ ...groups.request(put(A, '')), commands });
    };
    const [blocked, mixed] = [batchOf(A, A), batchOf(A, `${A}other`)];
    expect(stateOf(blocked)).toBe('no answer');
    expect(mixed.answer).toMatchObject({ results: [{ code: 'busy' }, { type: 'written' }] });
  });
});

describe('a transaction across groups', () => {
  it('ends its reservations in all groups', () => {
    const groups = new Groups();
    for (const key of [A, B]) groups.reserve(1, key);
    const writes = [A, B].map((key) => groups.write(put(key, 'later')));
    expect(groups.within(1, putting(A, B)).state).toBe('committed');
    expect([writes.map(stateOf), groups.values(A, B)]).toEqual([
      ['written', 'written'],
      ['later', 'later'],
    ]);
  });

  it('keeps no intent, and so delays no read, while a later group is reserved', () => {
    const groups = new Groups();
    groups.reserve(1, C);
    const transaction = groups.write(putting(A, B, C));
    expect([transaction.state, groups.intents]).toEqual(['waiting', [0, 0, 0]]);
    expect([A, B, C].map((key) => stateOf(groups.read({ type: 'get', key: b(key) })))).toEqual(Array(3).fill('value'));
  });

  it('with yields set is rejected at a reserved key, also on retry, and delays no reservation', () => {
    const groups = new Groups();
    groups.reserve(1, C);
    const request = groups.request({ ...putting(A, B, C), yields: true });
    expect([groups.submit(request).state, groups.intents]).toEqual(['rejected', [0, 0, 0]]);
    expect(stateOf(groups.reserve(2, A))).toBe('granted');
    groups.rounds(10);
    expect([groups.submit(request).state, groups.values(A, C)]).toEqual(['rejected', [undefined, undefined]]);
    expect(groups.write({ ...putting(A, B, C), yields: true }).state).toBe('committed');
  });

  it('with more keys in a group than a reservation holds waits for a gap at its last keys, or else is busy', () => {
    const groups = new Groups();
    groups.reserve(1, C);
    const many = Array.from({ length: RESERVED_KEYS_MAX }, (_, at) => `${C}${at}`);
    const hidden = `${hiddenKinds.named}1${A}marker`;
    const early = groups.write(putting(A, C, ...many, hidden));
    groups.rounds(2);
    expect([early.state, groups.intents]).toEqual(['busy', [0, 0, 0]]);
    const transaction = groups.write(putting(A, ...many, C, hidden));
    groups.rounds(2);
    expect(transaction.state).toBe('waiting');
    groups.within(1, put(C, 'first'));
    groups.rounds(1);
    expect([transaction.state, groups.values(C)]).toEqual(['committed', ['v']]);
  });

  it('commits ahead of later reservations, and locks nothing while it waits', () => {
    const groups = new Groups();
    [A, C].forEach((key, id) => groups.reserve(id, key));
    const transaction = groups.write(putting(B, A, C));
    groups.rounds(2);
    expect([transaction.state, groups.intents]).toEqual(['waiting', [0, 0, 0]]);
    const next = groups.reserve(7, A);
    groups.within(0, put(A, 'first'));
    expect([groups.write(put(A, 'passes')), transaction, next].map(stateOf)).toEqual([
      'written',
      'no answer',
      'no answer',
    ]);
    groups.within(1, put(C, 'first'));
    groups.rounds(1);
    expect([transaction, next].map(stateOf)).toEqual(['committed', 'granted']);
  });
});

it('delays the next reservation so that a session that lost two conditional writes can succeed', () => {
  const groups = new Groups();
  const swap = () => groups.write(casVersion(A, groups.tables(1).keys.get(b(A))?.version ?? 0, 'mine'));
  const holders = [1, 2, 3].map((id) => groups.reserve(id, A));
  const lost = [1, 2].map((id) => {
    const write = swap();
    groups.within(id, put(A, 'theirs'));
    return write;
  });
  expect([...lost, swap(), ...holders].map(stateOf)).toEqual([
    'mismatch',
    'mismatch',
    'written',
    'granted',
    'granted',
    'no answer',
  ]);
  groups.rounds(1);
  expect(stateOf(holders[2] as Pending)).toBe('granted');
});

it('answers every waiting request when the replica closes', () => {
  const groups = new Groups();
  groups.reserve(1, A);
  const waiting = [groups.reserve(2, A), groups.write(put(A, 'v'))];
  groups.replica(1).close();
  expect(waiting.map(stateOf)).toEqual(['ended', 'outcome-unknown']);
});

describe('a prolonged reservation', () => {
  const prolonging = { ...reserving([]), prolongs: true } as Command;

  it('refuses the writes of its keys, and ends 3 s after its last request', () => {
    const groups = new Groups();
    groups.reserve(1, A);
    const early = groups.write(put(A, 'v'));
    expect([1, 2].map((id) => stateOf(groups.within(id, prolonging)))).toEqual(['granted', 'ended']);
    groups.rounds(29);
    const late = groups.write(put(A, 'v'));
    expect([early, late].map(stateOf)).toEqual(['busy', 'busy']);
    groups.rounds(1);
    expect([groups.write(put(A, 'v')), groups.within(1, prolonging)].map(stateOf)).toEqual(['written', 'ended']);
  });

  it('ends after about two minutes, however often it is prolonged', () => {
    const groups = new Groups();
    groups.reserve(1, A);
    let seconds = 0;
    for (; seconds < 200 && stateOf(groups.within(1, prolonging)) === 'granted'; seconds += 1) groups.rounds(10);
    expect(seconds).toBe(120);
  });

  it('makes a prepare of its keys fail with busy at once, and frees the keys when it ends', () => {
    const groups = new Groups();
    groups.within(1, { ...reserving([A]), prolongs: true } as Command);
    expect(groups.send(1, prepare([step.put(A, 'v')])).state).toBe('busy');
    groups.within(1, reserving([]));
    expect(stateOf(groups.write(put(A, 'v')))).toBe('written');
  });

  it('does not block a part of a large transaction', () => {
    const groups = new Groups();
    groups.reserve(1, A);
    groups.within(1, prolonging);
    expect(groups.send(1, prepare([step.put(A, 'v')], [], { kind: 'part', ageMs: 0 })).state).toBe('committed');
  });
});
