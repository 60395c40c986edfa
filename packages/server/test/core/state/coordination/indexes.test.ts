/** The rules of docs/internals/indexes.md, one situation at a time. */
import type { Command } from '@kvorum/common';
import { encodeRestoreMarker, NO_KEY } from '@kvorum/common';
import { describe, expect, it, vi } from 'vitest';
import {
  atomic,
  deleteRange,
  execute,
  fence,
  grant,
  GROUP,
  leased,
  names,
  putWith,
  revoke,
  Rig,
  step,
  ttl,
  VERSION_3,
} from '@kvorum/test-support/core/rig';
import { add, b, casVersion, put, remove, text } from '@kvorum/test-support/core/values';
import { PinnedGroup } from '../../../../src/core/features/snapshots/pinned-group.ts';
import { abort, commit, exists, gist, intentOf, prepare } from '../../features/transactions/commands.ts';
import {
  listOf,
  MAIL,
  marksOf,
  orphansOf,
  putEntry,
  putRecord,
  putUser,
  register,
  userSteps,
} from './index-commands.ts';

const marker = b(MAIL);
const ann = b('users/ann');
const A = `${MAIL}a`;

function registered(): Rig {
  const rig = new Rig();
  rig.header = { ...VERSION_3, clusterVersion: 8 };
  rig.run(put(MAIL, 'built'));
  rig.run(register(MAIL, rig.run(register()).state.since));
  return rig;
}

function withAnn(expiry?: Parameters<typeof putUser>[2]): Rig {
  const rig = registered();
  rig.runAll([grant(1), putUser('ann', ['a'], expiry)]);
  rig.reopen().takeEvents();
  return rig;
}

const runMany = (rig: Rig, commands: Command[]) =>
  rig.apply(commands.map((command) => execute([command]))).map(({ results }) => results[0]);
const stateOf = (rig: Rig) => rig.state.query({ type: 'index-marks', key: marker, after: 0 }).state;
const passes = (rig: Rig, check): boolean => gist(rig.run(atomic([], [check]))) === 'committed';
const withoutRevisions = (events: string[]): string[] => events.map((event) => event.replace(/^\d+ /, ''));

describe('rule 1: an uncovered put', () => {
  it.each([put('users/bob', '1'), add('users/bob', 1n), casVersion('users/bob', 0, '1'), putWith('users/bob', ttl(9))])(
    'leaves a mark: $type',
    (command) => {
      const rig = registered();
      rig.run(command);
      expect(marksOf(rig.reopen())).toEqual(['users/bob']);
    },
  );

  it('renews the mark, and keeps the old entries', () => {
    const rig = withAnn();
    rig.runAll([put('users/ann', '1'), put('users/bob', '1'), put('users/ann', '2')]);
    expect([marksOf(rig), rig.get(A), listOf(rig, 'users/ann')]).toEqual([['users/bob', 'users/ann'], 'ann', [A]]);
    expect([stateOf(rig).newestMark, rig.state.machine.indexes.backlog]).toEqual([3, { marks: 2, orphans: 0 }]);
  });

  it('marks a record of nested buckets in each, but no index key and no neighbour', () => {
    const rig = registered();
    const inner = 'users/old#index#nage,';
    rig.run(register(inner));
    const stamp = `users/old#index#x${'0'.repeat(64)}.1`;
    rig.runAll(['users/old/1', inner, stamp, 'users', 'users2/1', 'users#1'].map((key) => put(key, '1')));
    rig.run(atomic([putEntry(`${inner}7`, '1')]));
    expect([marksOf(rig), marksOf(rig, inner)]).toEqual([['users/old/1'], ['users/old/1']]);
  });

  it('is no touch', () => {
    const rig = withAnn();
    rig.run(atomic([step.touch('users/ann', ttl(5)), step.touch(A, ttl(9))]));
    expect(marksOf(rig)).toEqual([]);
  });
});

describe('rules 2 and 3: released entries', () => {
  it('go at the revision of a covering put, which removes the mark', () => {
    const rig = withAnn();
    rig.run(put('users/ann', '1'));
    rig.takeEvents();
    const { version } = rig.run(putUser('ann', ['b']));
    expect(rig.takeEvents().at(-1)).toBe(`${version} delete ${A}`);
    expect([marksOf(rig), orphansOf(rig), listOf(rig, 'users/ann')]).toEqual([[], [], [`${MAIL}b`]]);
  });

  it.each([
    ['a delete', undefined, (rig: Rig) => rig.run(remove('users/ann'))],
    ['a range delete', undefined, (rig: Rig) => rig.run(deleteRange('users/', 'users0'))],
    ['an expiry', ttl(100), (rig: Rig) => rig.apply([], 100)],
    ['a revocation', leased(1), (rig: Rig) => rig.run(revoke(1))],
    ['the end of a lease', leased(1), (rig: Rig) => rig.apply([], 1000)],
  ])('go with their record after %s', (_, expiry, end) => {
    const rig = withAnn(expiry);
    end(rig);
    expect(withoutRevisions(rig.takeEvents())).toEqual([expect.stringContaining('users/ann'), `delete ${A}`]);
    expect([marksOf(rig), orphansOf(rig), listOf(rig, 'users/ann')]).toEqual([[], [], []]);
  });

  it('stay if two records swap them', () => {
    const rig = withAnn();
    rig.runAll([putUser('bob', ['b']), atomic([...userSteps('ann', ['b']), ...userSteps('bob', ['a'])])]);
    expect([rig.get(A), rig.get(`${MAIL}b`), orphansOf(rig), marksOf(rig)]).toEqual(['bob', 'ann', [], []]);
  });

  it('stay if a later cover of the command lists them again', () => {
    const rig = withAnn();
    rig.run(atomic([putRecord('users/ann', []), { type: 'cover', key: ann, marker, entries: [b(A)] }]));
    expect([rig.get(A), orphansOf(rig)]).toEqual(['ann', []]);
  });

  it.each([
    [
      'is remote',
      (rig: Rig) => rig.runAll([atomic([{ type: 'delete', key: b(A), covered: true }]), remove('users/ann')]),
    ],
    ['is locked', (rig: Rig) => rig.runAll([prepare([], [exists(A)]), remove('users/ann')])],
    ['is released by an intent', (rig: Rig) => rig.run(commit(intentOf(rig.run(prepare([step.delete('users/ann')])))))],
    ['is released by a fence', (rig: Rig) => rig.run(fence())],
  ])('become orphans if one %s', (_, release) => {
    const rig = withAnn(leased(1));
    release(rig);
    expect(orphansOf(rig.reopen())).toEqual([`users/ann at ${A}`]);
  });

  it('become orphans during a restore, which the sweep may not delete yet', () => {
    const rig = withAnn();
    const next = encodeRestoreMarker({ digest: '', clusterId: '', madeMs: 0, keys: 1, restored: 0, resumable: true });
    const { version } = rig.run({ type: 'cas-version', key: NO_KEY, expectedVersion: 0, next });
    rig.run(remove('users/ann'));
    const check = { type: 'orphan', key: ann, marker, entry: b(A) };
    expect([rig.get(A), passes(rig, check), stateOf(rig).isRestoring]).toEqual(['ann', false, true]);
    rig.run({ type: 'cas-version', key: NO_KEY, expectedVersion: version, next: NO_KEY });
    expect(passes(rig, check)).toBe(true);
  });

  it('end a range delete early if they are many', () => {
    const rig = registered();
    for (const id of names(5)) rig.run(putUser(id, names(900, id)));
    const { count, next } = rig.run(deleteRange('users/', 'users0'));
    expect([count, text(next), orphansOf(rig)]).toEqual([4, 'users/k000004', []]);
  });
});

describe('an orphan', () => {
  const orphan = { key: ann, marker, entry: b(A) };
  function orphaned(): Rig {
    const rig = withAnn();
    rig.run(commit(intentOf(rig.run(prepare([putRecord('users/ann', [])])))));
    return rig;
  }

  it.each([
    ['ann', undefined],
    ['bob', 'bob'],
  ])('is swept only while its entry names the record: %s', (holder, left) => {
    const rig = orphaned();
    rig.run(atomic([putEntry(A, holder)]));
    const operations = [
      { type: 'delete-entry', key: b(A), holder: b('ann') },
      { type: 'drop-orphan', ...orphan },
    ];
    rig.run(atomic(operations, [{ type: 'orphan', ...orphan }]));
    expect([rig.get(A), orphansOf(rig), marksOf(rig)]).toEqual([left, [], []]);
  });

  it('ends when its record lists the entry again', () => {
    const rig = orphaned();
    rig.run(putUser('ann', ['a']));
    expect([orphansOf(rig), passes(rig, { type: 'orphan', ...orphan })]).toEqual([[], false]);
  });

  it('returns to the list only of a marked record', () => {
    const rig = orphaned();
    const relist = atomic([{ type: 'relist-orphan', ...orphan }]);
    rig.runAll([relist, put('users/ann', '1')]);
    expect([orphansOf(rig).length, passes(rig, { type: 'orphan', ...orphan })]).toEqual([1, false]);
    rig.run(relist);
    expect([orphansOf(rig), listOf(rig, 'users/ann')]).toEqual([[], [A]]);
  });
});

describe('rules 4 and 5: an uncovered change of an entry', () => {
  it.each([
    [remove(A), [`users/ann at ${A}`]],
    [deleteRange(A, `${MAIL}b`), [`users/ann at ${A}`]],
    [put(A, 'bob'), [`users/ann at ${A}`, `users/bob at ${A}`]],
    [put(A, 'x'.repeat(2000)), [`users/ann at ${A}`]],
  ])('marks its holders: %#', (command, marks) => {
    const rig = withAnn();
    rig.run(command);
    expect(marksOf(rig)).toEqual(marks);
  });

  it('is also its expiry, until which a query returns the entry', () => {
    const rig = withAnn();
    rig.run(atomic([putEntry(A, 'ann', ttl(10))]));
    rig.apply([], 10, 0, 0);
    const { entries } = rig.state.query({ type: 'index-entry', key: b(A), marker, detail: 'holders' });
    expect([rig.get(A), entries.length, marksOf(rig)]).toEqual([undefined, 1, []]);
    rig.tick(1);
    expect(marksOf(rig)).toEqual([`users/ann at ${A}`]);
  });

  it('joins the list of a record that the same command marks, and so ends with it', () => {
    const rig = withAnn();
    rig.run(atomic([step.put('users/ann', '1'), step.delete(A), step.put(`${MAIL}b`, 'ann')]));
    expect([marksOf(rig), listOf(rig, 'users/ann')]).toEqual([['users/ann'], [`${MAIL}b`]]);
    rig.run(remove('users/ann'));
    expect([marksOf(rig), orphansOf(rig), rig.get(`${MAIL}b`)]).toEqual([[], [], undefined]);
  });

  it('is settled by a covered put of the entry, or by an unmark with its number', () => {
    const rig = withAnn();
    const unmark = (sequence: number) => atomic([{ type: 'unmark', key: b(A), marker, record: ann, sequence }]);
    rig.runAll([remove(A), atomic([putEntry(A, 'ann')])]);
    expect(marksOf(rig)).toEqual([]);
    rig.runAll([remove(A), unmark(1)]);
    expect(marksOf(rig)).toHaveLength(1);
    rig.run(unmark(2));
    expect(marksOf(rig)).toEqual([]);
  });
});

describe('cover', () => {
  const cover = (key: string, isPartial?: true) =>
    atomic([{ type: 'cover', key: b(key), marker, entries: [b(`${MAIL}b`)], isPartial }]);

  it('replaces the list and removes the mark, but keeps the version', () => {
    const rig = withAnn();
    const { version } = rig.run(put('users/ann', '1'));
    rig.run(cover('users/ann'));
    expect([rig.ttl('users/ann').version, marksOf(rig), rig.get(A)]).toEqual([version, [], undefined]);
  });

  it('keeps the mark and its number if it is partial', () => {
    const rig = withAnn();
    rig.runAll([cover('users/ann', true), cover('users/ann', true)]);
    expect([marksOf(rig), stateOf(rig).newestMark]).toEqual([['users/ann'], 1]);
  });

  it('gives an absent record no list', () => {
    const rig = registered();
    rig.run(cover('users/bob'));
    expect(listOf(rig, 'users/bob')).toEqual([]);
  });
});

describe('an intent', () => {
  it.each([commit, abort])('leaves its marks when it prepares, so that no query waits: %#', (finish) => {
    const rig = withAnn();
    const intent = intentOf(rig.run(prepare([step.put('users/bob', '1'), step.delete(A)])));
    expect(marksOf(rig)).toEqual(['users/bob', `users/ann at ${A}`]);
    rig.reopen().run(finish(intent));
    expect(marksOf(rig)).toHaveLength(2);
  });

  it('marks its records in an index that was registered after its prepare', () => {
    const rig = new Rig();
    const intent = intentOf(rig.run(prepare([step.put('users/bob', '1')])));
    rig.runAll([register(), commit(intent)]);
    expect(marksOf(rig)).toEqual(['users/bob']);
  });

  it('keeps what it covers through a restart', () => {
    const rig = withAnn();
    const intent = intentOf(
      rig.run(prepare([...userSteps('bob', ['b'], ttl(50)), { type: 'mark', key: ann, marker }])),
    );
    rig.reopen().run(commit(intent));
    expect([marksOf(rig), listOf(rig, 'users/bob')]).toEqual([['users/ann'], [`${MAIL}b`]]);
  });

  it.each(['users/ann', A])('blocks a look-up that reads %s', (key) => {
    const rig = withAnn();
    rig.run(prepare([step.put(key, 'ann')]));
    const range = { type: 'index-entries', key: marker, end: b(`${MAIL}z`), reverse: false, keysMax: 9 };
    for (const query of [{ type: 'index-entry', key: b(A) }, range].map((each) => ({
      ...each,
      marker,
      detail: 'records',
    })))
      expect(rig.state.machine.conflictOfRead(query, rig.state.query(query))?.code).toBe('busy');
  });
});

describe('a registration', () => {
  it('passes the check only while it is verified, unchanged and settled', () => {
    const rig = registered();
    const { since } = stateOf(rig);
    const check = (settled?: number) => passes(rig, { type: 'index', key: ann, marker, since, settled });
    rig.runAll([register(), put('users/bob', '1')]);
    expect([check(0), check(1), check()]).toEqual([false, true, true]);
    rig.runAll([fence(), register(MAIL, since)]);
    expect([stateOf(rig).isVerified, check()]).toEqual([false, false]);
    rig.run(register(MAIL, stateOf(rig).since));
    expect([stateOf(rig).isVerified, check()]).toEqual([true, false]);
    expect(passes(rig, { type: 'index', key: ann, marker, since: undefined, settled: undefined })).toBe(true);
  });

  it('is no longer verified after a recovery, or without its marker', () => {
    const [recovered, dropped] = [registered(), registered()];
    recovered.apply([{ type: 'recover', after: 0 }]);
    dropped.run(remove(MAIL));
    expect(stateOf(recovered)).toMatchObject({ isVerified: false, since: recovered.state.applied.revision });
    expect(dropped.reopen().state.machine.indexes.registrations).toMatchObject([
      { isVerified: false, hasMarker: false },
    ]);
  });

  it.each([8, 9])('gets another since when its marker is deleted, from cluster version 9: %i', (clusterVersion) => {
    const rig = registered();
    rig.header = { ...VERSION_3, clusterVersion };
    const { since } = stateOf(rig);
    rig.runAll([remove(MAIL), put(MAIL, 'built'), register()]);
    expect(stateOf(rig).since > since).toBe(clusterVersion === 9);
  });

  it('ends unless it was renewed, and leaves no record behind', () => {
    const rig = withAnn();
    rig.runAll(names(600, 'users/').map((key) => put(key, '1')));
    const upTo = rig.state.applied.revision;
    rig.runAll([register(), { type: 'index-unregister', key: marker, upTo }]);
    expect(marksOf(rig)).toHaveLength(600);
    rig.runAll([{ type: 'index-unregister', key: marker }, register()]);
    expect([marksOf(rig), listOf(rig, 'users/ann'), stateOf(rig).isVerified]).toEqual([[], [], false]);
    while (rig.reopen().state.machine.indexes.hasEnded) rig.run({ type: 'index-clean', key: NO_KEY });
    expect(rig.storage.dump(GROUP).filter(({ key }) => key[0] === 0x6c && key[1] >= 21)).toHaveLength(1);
  });

  it.each([
    ['a bucket', 1, names(200, 'users#index#u').map((name) => `${name},`), 128],
    ["the group's share of memory", 128, names(600).map((name) => `${name}#index#ua,`), 495],
  ])('is refused beyond the limit of %s', (_, shares, markers, count) => {
    const rig = new Rig();
    rig.header = { ...VERSION_3, shares, clusterVersion: 8 };
    expect(rig.runAll(markers.map((each) => register(each))).filter(({ state }) => state)).toHaveLength(count);
  });
});

describe('the queries', () => {
  const entriesOf = (rig: Rig, more = {}) =>
    rig.state.query({
      type: 'index-entries',
      key: marker,
      end: b(`${MAIL}z`),
      marker,
      detail: 'records',
      reverse: false,
      keysMax: 1000,
      ...more,
    });

  it('page through marks, past long runs of removed ones', () => {
    const rig = registered();
    const keys = names(1500, `users/${'x'.repeat(300)}`);
    runMany(
      rig,
      keys.map((key) => put(key, '1')),
    );
    runMany(
      rig.flush(),
      keys.slice(300, 1400).map((key) => remove(key)),
    );
    expect(marksOf(rig)).toEqual([...keys.slice(0, 300), ...keys.slice(1400)]);
  });

  it('return entries with their local records, whether those list them, and the newer marks', () => {
    const rig = withAnn();
    rig.runAll([putUser('bob', ['b']), put('users/bob', 'new'), atomic([putEntry(`${MAIL}c`, 'remote')])]);
    const { entries, marks } = entriesOf(rig, { marksAfter: 0 });
    expect(
      entries.map(({ holder, record, isListed }) => [text(holder), record && text(record.value), isListed]),
    ).toEqual([
      ['ann', 'record', true],
      ['bob', 'new', false],
      ['remote', undefined, false],
    ]);
    expect([marks.length, entriesOf(rig, { marksAfter: 1 }).marks]).toEqual([1, []]);
  });

  it.each(['records', 'listed'])('read one key per entry, and only once, for the detail %s', (detail) => {
    const rig = withAnn();
    const get = vi.spyOn(rig.storage, 'get');
    const isListed = () => entriesOf(rig, { detail }).entries.map((entry) => entry.isListed);
    expect([isListed(), isListed(), get.mock.calls.length]).toEqual([[true], [true], 1]);
  });

  it('count no entry that has left a cached list', () => {
    const rig = withAnn();
    entriesOf(rig, { detail: 'listed' });
    rig.runAll([putUser('ann', ['b']), atomic([putEntry(A, 'ann')])]);
    expect(entriesOf(rig.flush(), { detail: 'listed' }).entries.map(({ isListed }) => isListed)).toEqual([false, true]);
  });

  it.each([false, true])('end a page that records fill (reverse: %s)', (reverse) => {
    const rig = registered();
    const ids = Array.from({ length: 100 }, (_, at) => String(100 + at));
    for (const id of ids) rig.runAll([putUser(id, [id]), put(`users/${id}`, 'x'.repeat(800))]);
    const first = entriesOf(rig, { reverse });
    const second = entriesOf(rig, { reverse, [reverse ? 'end' : 'key']: first.next });
    const entries = [...first.entries, ...second.entries];
    expect(entries.map(({ holder }) => text(holder))).toEqual(reverse ? ids.toReversed() : ids);
    expect([second.entries.length > 0, entries.every(({ record }) => record !== undefined)]).toEqual([true, true]);
  });

  it('go on without records once a few large ones have filled a page', () => {
    const rig = registered();
    for (const id of ['a', 'b', 'c']) rig.runAll([putUser(id, [id]), put(`users/${id}`, 'x'.repeat(40_000))]);
    const { entries, next } = entriesOf(rig, {});
    expect([entries.map(({ record }) => record?.value.length), next]).toEqual([[40_000, 40_000, undefined], undefined]);
  });

  it('read the marks of a pin as they were', () => {
    const rig = withAnn();
    rig.runAll([put('users/bob', '1'), prepare([step.put('users/eve', '1')])]);
    const pinned = new PinnedGroup(rig.state.machine, rig.storage, { node: 1, ballot: 1, revision: 0 }, 0, []);
    rig.runAll([remove('users/bob'), put('users/ann', '1')]);
    const { marks } = pinned.read({ type: 'index-marks', key: marker, after: 0 });
    expect(marks.map(({ record }) => text(record))).toEqual(['users/bob', 'users/eve']);
    expect(pinned.read({ type: 'index-list', key: NO_KEY }).indexes).toEqual([{ marker, marks: 2, orphans: 0 }]);
  });
});

it('the check absent-or-value fails only for another value, and returns it', () => {
  const rig = withAnn();
  const check = (key: string, value: string) => ({ type: 'absent-or-value', key: b(key), value: b(value) });
  const { failed } = rig.run(atomic([], [check(A, 'ann'), check(`${MAIL}b`, 'bob'), check(A, 'bob')]));
  expect(failed).toMatchObject([{ index: 2, value: b('ann') }]);
});

describe('a put that keeps its entries', () => {
  const keeping = { ...putRecord('users/ann', []), covers: [{ marker, entries: [], isKept: true }] };

  it('leaves the list, and no mark', () => {
    const rig = withAnn();
    rig.run(atomic([keeping]));
    expect([listOf(rig, 'users/ann'), marksOf(rig)]).toEqual([[A], []]);
  });

  it('renews the mark of a marked record, also as an intent', () => {
    const rig = withAnn();
    rig.run(put('users/ann', 'unaware'));
    const { newestMark } = stateOf(rig);
    rig.run(prepare([keeping]));
    expect([marksOf(rig), stateOf(rig).newestMark]).toEqual([['users/ann'], newestMark + 1]);
  });

  it('marks the record while the index is not verified', () => {
    const rig = new Rig();
    rig.runAll([put(MAIL, 'building'), register(), atomic([keeping])]);
    expect(marksOf(rig)).toEqual(['users/ann']);
  });
});
