/** Hidden keys in the state of one replica, before and after cluster version 4, and in its watches. */
import type { Command, KeyRange } from '@kvorum/common';
import { Arena, bytesToMapKey, keysWith, mapKeyToBytes, NO_KEY } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { describe, expect, it } from 'vitest';
import { deleteRange, execute, fence, Rig, VERSION_4, VERSION_3 } from '@kvorum/test-support/core/rig';
import { b, casVersion, historyOf } from '@kvorum/test-support/core/values';
import { growingCommands } from '../../../../src/core/state/growing-commands.ts';
import type { HistoryView } from '../../../../src/core/state/history/history-view.ts';
import type { ChangeRing } from '../../../../src/core/features/watch/change-ring.ts';
import { HistoryReader } from '../../../../src/core/features/watch/history-reader.ts';
import { HubRig, report } from '../../features/watch/hub-rig.ts';

const NAMED = `${hiddenKinds.named}1key`;
const EVENT = `${hiddenKinds.event}12345678news`;

const put = (key: string): Command => ({ type: 'put', key: mapKeyToBytes(key), value: b('v') });
const rangeOf = (prefix: string): KeyRange => keysWith(mapKeyToBytes(prefix));
const viewOf = (rig: Rig): HistoryView => rig.state.coordination?.history.view as HistoryView;

function rigWith(header: Rig['header'], ...keys: string[]): Rig {
  const rig = new Rig();
  rig.header = header;
  rig.runAll(keys.map(put));
  return rig;
}

function has(rig: Rig, key: string): boolean {
  const answer = rig.state.query({ type: 'get', key: mapKeyToBytes(key) });
  return answer.type === 'value' && answer.found !== undefined;
}

function recorded(rig: Rig, prefix: string): string[] {
  const { start, end } = rangeOf(prefix);
  const answer = rig.state.query({ ...historyOf(''), key: start, end });
  return answer.type === 'history' ? answer.changes.map(({ key }) => bytesToMapKey(key)) : [answer.type];
}

it.each([
  ['applies them as release 0.3 does before cluster version 4', VERSION_3, false],
  ['stores no event, and neither records nor deletes hidden keys from cluster version 4', VERSION_4, true],
])('%s', (_, header, hides) => {
  const rig = rigWith(header, NAMED, EVENT, 'plain').reopen();
  expect([has(rig, EVENT), recorded(rig, NAMED)]).toEqual(hides ? [false, []] : [true, [NAMED]]);
  expect(rig.run(deleteRange(''))).toMatchObject({ count: hides ? 1 : 3 });
  expect(has(rig, NAMED)).toBe(hides);
});

it('deletes an event that a group stored before it learned of the finalize', () => {
  const rig = rigWith(VERSION_3, EVENT);
  rig.header = VERSION_4;
  rig.run(put('plain'));
  expect(has(rig, EVENT)).toBe(true);
  rig.run({ type: 'delete', key: mapKeyToBytes(EVENT) });
  expect(has(rig, EVENT)).toBe(false);
});

it('lists no hidden key that a group recorded before it learned of the finalize', () => {
  const rig = rigWith(VERSION_3, NAMED, 'plain');
  rig.header = VERSION_4;
  rig.run(put('later'));
  expect(recorded(rig, '')).toEqual(['later', 'plain']);
});

it.each([
  [NAMED, 'failed'],
  [`${hiddenKinds.temporary}c1`, 'fenced'],
])('an unforced fence is blocked only by hidden keys that backups include: %j', (key, type) => {
  expect(rigWith(VERSION_4, key).run(fence(0, false))?.type).toBe(type);
});

it('a read of the restore marker is not a growing write, but a write of the marker or of a key is', () => {
  const marker: Command = { type: 'cas-version', key: NO_KEY, expectedVersion: 0, next: NO_KEY };
  const grows = (command: Command) => [...growingCommands(execute([command]).commands)].length > 0;
  expect([marker, { ...marker, next: b('marker') }, casVersion('key', 0, '')].map(grows)).toEqual([false, true, true]);
});

describe('a watch that has fallen behind the change ring', () => {
  it.each([
    [hiddenKinds.event, false],
    [hiddenKinds.named, true],
    ['', true],
    ['\xff', true],
  ])('of %j resumes from the history after an event: %s', (prefix, resumes) => {
    const rig = rigWith(VERSION_4, NAMED);
    const from = rig.state.applied.revision;
    rig.runAll([put(EVENT), put('plain')]);
    const read = { range: rangeOf(prefix), from, through: rig.state.applied.revision, bytesMax: 1000 };
    const batch = new HistoryReader({}).read(viewOf(rig.reopen()), { low: 0, high: Infinity }, read, new Arena());
    expect(typeof batch === 'object').toBe(resumes);
  });

  it('ends as compacted, without a history, only if it missed a change in its own range', () => {
    const rig = new HubRig();
    const client = rig.connect();
    const watch = (prefix: string) => client.watch({ type: 'range', ...rangeOf(prefix) }, { 1: 0 });
    const [outer, hidden] = [watch(''), watch(hiddenKinds.event)];
    const { sink } = rig.replica();
    rig.clock.settle();
    // The pending change holds the hidden watch back, until the ring drops it.
    const finish = rig.prepare([{ key: mapKeyToBytes(EVENT), value: b('v') }]);
    report(sink, { type: 'put', revision: 2, key: mapKeyToBytes(EVENT), value: b('v') });
    rig.advanceTo(2);
    rig.clock.settle();
    (sink as ChangeRing).trim(0);
    finish(true);
    rig.put('plain');
    rig.clock.advance(2000);
    expect([outer.of().end, outer.keys]).toEqual([undefined, ['plain']]);
    expect(hidden.of().end).toMatchObject({ type: 'compacted' });
  });
});
