import type { Command } from '@kvorum/common';
import { Arena, keysWith, withIdempotency } from '@kvorum/common';
import type { HistoryAnswer, HistoryQuery } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { atomic, execute, GROUP, names, putAll, Rig, step, ttl, VERSION_4 } from '@kvorum/test-support/core/rig';
import { b, historyOf, put, remove, setHistory, text } from '@kvorum/test-support/core/values';
import type { HistoryView } from '../../../../src/core/state/history/history-view.ts';
import { HistoryReader } from '../../../../src/core/features/watch/history-reader.ts';
import { abort, decide, intentOf, prepare } from '../../features/transactions/commands.ts';

const SECRET = 'the-secret';
const VERSION_9 = { ...VERSION_4, clusterVersion: 9 };

const purge = (prefix: string): Command => ({ type: 'purge', key: b(prefix), end: keysWith(b(prefix)).end });
const failingCas = (key: string): Command => ({ type: 'cas', key: b(key), expected: b('other'), next: b('next') });
const once = (number: number, command: Command): Command => {
  const digest = new Uint8Array(16).fill(number);
  return withIdempotency(command as never, { key: digest, fingerprint: digest });
};

function newRig(): Rig {
  const rig = new Rig();
  rig.header = VERSION_4;
  return rig;
}

const isSweeping = (rig: Rig): boolean => rig.state.coordination?.purges.isSweeping === true;
const isStored = (rig: Rig, value: string): boolean =>
  rig
    .flush()
    .storage.dump(GROUP)
    .some((record) => Buffer.from(record.value ?? []).includes(value));

/** Returns the number of steps. The replica restarts before each. */
function sweep(rig: Rig): number {
  let steps = 0;
  for (; isSweeping(rig) && steps < 100; steps += 1) rig.reopen().tick(25);
  return steps;
}

function changesOf(rig: Rig, query: HistoryQuery = historyOf('')): HistoryAnswer['changes'] {
  const { changes, next } = rig.state.query(query) as HistoryAnswer;
  return next ? [...changes, ...changesOf(rig, { ...query, before: next })] : changes;
}

function resume(rig: Rig, prefix: string, from: number) {
  const read = { range: keysWith(b(prefix)), from, through: 4, bytesMax: 1000 };
  const history = rig.state.coordination?.history.view as HistoryView;
  return new HistoryReader({}).read(history, { low: 0, high: Infinity }, read, new Arena());
}

it('hides a prefix at once, erases it in steps, and leaves the other changes in their places', () => {
  const rig = newRig();
  for (const key of names(100)) rig.runAll([put('a/key', SECRET + key), put(key, 'x'.repeat(20_000))]);
  rig.runAll([remove('a/key'), put('a/key', 'current')]);
  // `toEqual` takes many seconds for megabytes in byte arrays.
  const listed = () => changesOf(rig).map((change) => ({ ...change, value: change.value && text(change.value) }));
  const others = listed().filter(({ key }) => text(key) !== 'a/key');
  rig.run(purge('a/'));
  expect(listed()).toEqual(others);
  rig.run(put('a/later', 'kept'));
  expect(isStored(rig, SECRET)).toBe(true);

  expect(sweep(rig)).toBeGreaterThan(2);
  expect([isSweeping(rig), isStored(rig, SECRET), rig.get('a/key')]).toEqual([false, false, 'current']);
  expect(listed()).toEqual([expect.objectContaining({ value: 'kept' }), ...others]);
});

it('a purged change stays in the detailed history, marked as purged and without its values', () => {
  const rig = newRig();
  rig.runAll([put('a', SECRET), put('a', 'new'), purge('a')]);
  const trace = { value: b(''), previous: undefined, details: { isPurged: true } };
  expect(changesOf(rig, { ...historyOf('a'), isDetailed: true })).toMatchObject([trace, trace]);
});

it('a watch that catches up ends as compacted only if it needs a purged change', () => {
  const rig = newRig();
  rig.runAll([put('a', SECRET), put('b', 'kept'), purge('a')]);
  const expected = [{ type: 'compacted' }, { count: 1 }, { count: 1 }];
  expect([resume(rig, '', 0), resume(rig, 'b', 0), resume(rig, '', 1)]).toMatchObject(expected);
  sweep(rig);
  expect([resume(rig, '', 0), resume(rig, 'b', 0), resume(rig, '', 1)]).toMatchObject(expected);
});

it('erases the name of a deleted key from cluster version 9, also if an earlier purge has left it', () => {
  const rig = newRig();
  rig.runAll([put('a/deleted', SECRET), remove('a/deleted'), put('a/present', SECRET), put('b', 'kept'), purge('a/')]);
  sweep(rig);
  expect(isStored(rig, 'a/deleted')).toBe(true);
  rig.header = VERSION_9;
  rig.run(purge('a/'));
  sweep(rig);
  expect(isStored(rig, 'a/deleted')).toBe(false);
  const listed = changesOf(rig, { ...historyOf(''), isDetailed: true });
  expect(listed.map(({ key }) => text(key))).toEqual(['b', 'a/present']);
  expect([resume(rig, 'a/deleted', 1), resume(rig, 'b', 2)]).toMatchObject([{ type: 'compacted' }, { count: 1 }]);
});

it('covers the index entries that named a purged record, before or after their change', () => {
  const rig = newRig();
  rig.header = VERSION_9;
  const [own, other, foreign] = [`a#index#ue,s${SECRET},`, 'a#index#ue,sother,', 'b#index#ue,sforeign,'];
  rig.runAll([put(own, 'ada'), remove(own), put(other, 'adam'), remove(other), put(foreign, 'ada')]);
  rig.flush().run({ type: 'purge', key: b('a/ada'), end: b('a/ada\0') });
  const listed = () => changesOf(rig, { ...historyOf(''), isDetailed: true }).map(({ key }) => text(key));
  expect(listed()).toEqual([foreign, other, other]);
  sweep(rig);
  expect([listed(), isStored(rig, SECRET)]).toEqual([[foreign, other, other], false]);
});

it.each([purge('a'), setHistory({ purges: true })])(
  '$type waits for an intent, and erases it if it aborts',
  (command) => {
    const rig = newRig();
    const intent = intentOf(rig.run(prepare([step.put('a', SECRET)])));
    rig.run(command);
    rig.tick(1000);
    expect(isSweeping(rig)).toBe(true);
    rig.run(abort(intent));
    sweep(rig);
    expect([isSweeping(rig), isStored(rig, SECRET)]).toEqual([false, false]);
  },
);

it('erases values from stored session replies, and refuses their retries instead of executing them', () => {
  const rig = newRig();
  rig.apply([{ type: 'open-session' }]);
  rig.run(put('a', SECRET));
  const commands = [failingCas('a'), atomic([step.get('a'), step.add('count', 1n)]), put('b', '')];
  const send = () => rig.apply([{ ...execute(commands), session: 1 }])[0];
  send();
  rig.runAll([put('a', 'other'), purge('a')]);
  sweep(rig);
  expect(isStored(rig, SECRET)).toBe(false);
  const gone = { type: 'refused', code: 'session-expired' };
  expect(send()).toMatchObject({ results: [gone, gone, { type: 'written' }] });
  expect([rig.get('a'), rig.get('count')]).toEqual(['other', '1']);
});

it('erases only the idempotency results of purged keys, and refuses repeats of those requests', () => {
  const rig = newRig();
  rig.runAll([put('a', SECRET), put('b', 'kept')]);
  const commands = [
    failingCas('a'),
    atomic([step.add('count', 1n), step.get('a')]),
    failingCas('b'),
    put('a', 'other'),
  ];
  const send = () => rig.runAll(commands.map((command, place) => once(place, command)));
  const untouched = send().slice(2);
  rig.run(purge('a'));
  expect(send()).toMatchObject([{ code: 'busy' }, { code: 'busy' }, ...untouched]);
  sweep(rig);
  expect(isStored(rig, SECRET)).toBe(false);
  const gone = { type: 'refused', code: 'idempotency-expired' };
  expect(send()).toMatchObject([gone, gone, ...untouched]);
  expect([rig.get('a'), rig.get('count')]).toEqual(['other', '1']);
});

it('spares a result from after a purge, also when a second purge restarts the sweep', () => {
  const rig = newRig();
  rig.run(purge('n'));
  const add = () => rig.run(once(1, { type: 'add', key: b('n'), delta: 1n }));
  const first = add();
  rig.run(purge('other'));
  sweep(rig);
  expect(add()).toEqual(first);
});

it('erases the result of a decide that does not name the keys of the other shares', () => {
  const rig = newRig();
  const unnamed = decide([step.add('n', 1n)], []);
  const send = () => rig.runAll([once(1, unnamed), once(2, { ...unnamed, otherKeys: [b('m')] })]);
  const [, named] = send();
  rig.run(purge('other'));
  sweep(rig);
  expect(send()).toMatchObject([{ code: 'idempotency-expired' }, named]);
});

it.each<Command>([
  { type: 'add', key: b('n'), delta: 1n },
  atomic([step.add('n', 1n)]),
  atomic([step.add('n', 1n, { max: 0n })]),
])("erases a counter's value from stored replies (%#)", (command) => {
  const rig = newRig();
  rig.apply([{ type: 'open-session' }]);
  const retry = () => rig.apply([{ ...execute([command]), session: 1 }])[0];
  retry();
  const first = rig.run(once(1, command));
  rig.flush().run(purge('other'));
  sweep(rig);
  expect(retry()).toMatchObject({ results: [{ code: 'session-expired' }] });
  expect(rig.run(once(1, command))).toEqual(first);
  rig.run(purge('n'));
  sweep(rig);
  expect(rig.run(once(1, command))).toMatchObject({ code: 'idempotency-expired' });
});

it.each([
  ['a prefix', purge('a'), 4, 'written'],
  ['all keys', setHistory({ purges: true }), 8, 'history-policy'],
])('refuses a purge of %s until the overdue keys are removed, and then erases them', (_, command, version, type) => {
  const rig = newRig();
  rig.header = { ...VERSION_4, clusterVersion: version };
  rig.run(putAll(['a1', 'a2', 'a3'], ttl(1000), SECRET));
  const purgeAfterOneExpiry = () => rig.reopen().apply([execute([command])], 1000, 0, 1)[0];
  const busy = { results: [{ code: 'busy' }] };
  expect([1, 2, 3].map(purgeAfterOneExpiry)).toMatchObject([busy, busy, { results: [{ type }] }]);
  sweep(rig);
  expect(isStored(rig, SECRET)).toBe(false);
});

it('answers busy when too many purges are open, and accepts a purge again after the sweep', () => {
  const rig = newRig();
  expect(rig.runAll(names(9).flatMap((a) => names(8, a).map(purge))).at(-1)).toMatchObject({ code: 'busy' });
  sweep(rig);
  expect(rig.run(purge('a'))).toMatchObject({ type: 'written' });
});
