/** The rules are those in the header of intent-waits.ts. */
import type { GroupRequest, Query, Version } from '@kvorum/common';
import { ANY_PAGE, encodeCommands, encodeGets } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { atomic, deleteRange, fence, grant, leased, putWith, revoke, step } from '@kvorum/test-support/core/rig';
import { b, put } from '@kvorum/test-support/core/values';
import { abort, absent, commit, intentOf, prepare } from './commands.ts';
import type { Pending } from './lone-groups.ts';
import { B, LoneGroups } from './lone-groups.ts';

const [KEY, OTHER] = [`${B}m`, `${B}z`];
const get = (key: string): Query => ({ type: 'get', key: b(key) });
const scan = (more: object = {}): Query => ({ ...ANY_PAGE, detail: 'values', keysMax: 10, ...more });
const localGet = (floor: Version | undefined): GroupRequest => ({
  type: 'local-read',
  group: 2,
  query: get(KEY),
  floor,
  ageMsMax: undefined,
  after: undefined,
});

/** Group 2 has an intent that creates `KEY`, and cannot reach its home. */
function withIntent(): [LoneGroups, Version] {
  const groups = new LoneGroups();
  groups.down.add(1);
  return [groups, groups.plant(2, prepare([step.put(KEY, 'new')]))];
}

describe('a blocked request runs after the finish (rule 1)', () => {
  it.each<[string, GroupRequest, object]>([
    ['get', { type: 'read', group: 2, query: get(KEY) }, { found: { value: b('new') } }],
    ['session read', localGet(0), { found: { value: b('new') } }],
    ['batch of gets', { type: 'read', group: 2, query: encodeGets([b(OTHER), b(KEY)]) }, { found: [undefined, {}] }],
    ['TTL query', { type: 'read', group: 2, query: { type: 'ttl', key: b(KEY) } }, { found: {} }],
    ['scan', { type: 'read', group: 2, query: scan() }, { count: 1 }],
    ['reverse scan', { type: 'read', group: 2, query: scan({ reverse: true }) }, { count: 1 }],
    ['count', { type: 'read', group: 2, query: scan({ detail: 'count' }) }, { count: 1 }],
  ])('a %s of an absent key', (_, request, reply) => {
    const [groups, intent] = withIntent();
    const pending = groups.submit(request);
    expect(pending.state).toBe('waiting');
    groups.send(2, commit(intent));
    expect(pending.answer).toMatchObject(reply);
  });

  it('a write', () => {
    const [groups, intent] = withIntent();
    const pending = groups.write(put(KEY, 'later'));
    expect(pending.state).toBe('waiting');
    groups.send(2, commit(intent));
    expect([pending.state, groups.values(KEY)]).toEqual(['written', ['later']]);
  });
});

describe('an intent does not block', () => {
  it('an eventual read', () => {
    expect(withIntent()[0].submit(localGet(undefined)).answer).toMatchObject({ type: 'value', found: undefined });
  });

  it('a read of a key that it only reads', () => {
    const groups = new LoneGroups();
    groups.plant(2, prepare([step.get(KEY)]));
    expect([groups.read(get(KEY)).state, groups.read(scan(), 2).state]).toEqual(['value', 'page']);
  });

  it.each([false, true])('a page that ends before its key (reverse: %s)', (reverse) => {
    const [groups] = withIntent();
    for (const name of 'abyz') groups.write(put(B + name, 'v'));
    expect(groups.read(scan({ keysMax: 1, reverse }), 2).state).toBe('page');
    expect(groups.read(scan({ keysMax: 3, reverse }), 2).state).toBe('waiting');
  });

  it('the other writes of a batch', () => {
    const [groups] = withIntent();
    const commands = encodeCommands(
      [KEY, OTHER].map((key, place) => ({ sequence: 9 + place, command: put(key, 'v') })),
    );
    const { answer } = groups.submit({ ...groups.request(put(KEY, '')), commands });
    expect(answer).toMatchObject({ results: [{ code: 'busy' }, { type: 'written' }] });
  });
});

describe('overlapping transactions (rule 2)', () => {
  const reader = (): ReturnType<typeof step.get> => step.get(KEY);
  const writer = (number: number): ReturnType<typeof step.put> => step.put(KEY + String(number), 'v');

  it.each<[string, (groups: LoneGroups) => Pending, typeof writer, string]>([
    ['put', (groups) => groups.write(put(KEY, 'v')), reader, 'written'],
    ['transaction', (groups) => groups.write(atomic([step.delete(KEY)])), reader, 'committed'],
    ['prefix delete', (groups) => groups.write(deleteRange(B), 2), reader, 'range-deleted'],
    ['revocation', (groups) => groups.write(revoke(1), 2), reader, 'revoked'],
    ['fence', (groups) => groups.write(fence(), 2), writer, 'fenced'],
    ['scan', (groups) => groups.read(scan(), 2), writer, 'page'],
  ])('do not starve a %s', (_, start, stepOf, result) => {
    const groups = new LoneGroups();
    groups.write(grant(1), 2);
    groups.write(putWith(KEY, leased(1)));
    const first = groups.plant(2, prepare([stepOf(1)]));
    const pending = start(groups);
    expect(groups.send(2, prepare([stepOf(2)])).state).toBe('conflict');
    const patient = groups.send(2, prepare([stepOf(3)], [], { ageMs: 1000 }));
    expect([pending.state, patient.state]).toEqual(['waiting', 'waiting']);
    groups.send(2, commit(first));
    expect([pending.state, patient.state]).toEqual([result, 'committed']);
  });

  it('that have lost a race on one key are rejected together', () => {
    const [groups, intent] = withIntent();
    const losers = [1, 2].map((ageMs) => groups.send(2, prepare([step.put(KEY, 'v')], [absent(KEY)], { ageMs })));
    groups.send(2, commit(intent));
    expect(losers.map(({ state }) => state)).toEqual(['rejected', 'rejected']);
  });

  it('get a lock in the order of their age', () => {
    const [groups, intent] = withIntent();
    const [young, old] = [1, 50].map((ageMs) => groups.send(2, prepare([step.put(KEY, 'v')], [], { ageMs })));
    groups.send(2, abort(intent));
    expect([young?.state, old?.state]).toEqual(['waiting', 'committed']);
    groups.send(2, abort(intentOf(old?.outcome)));
    expect(young?.state).toBe('committed');
  });
});

describe('behind a stale intent (rule 3)', () => {
  it('a waiting scan does not block the prepare of another key', () => {
    const [groups] = withIntent();
    groups.rounds(3);
    expect(groups.read(scan(), 2).state).toBe('waiting');
    expect(groups.send(2, prepare([step.put(OTHER, 'v')])).state).toBe('committed');
  });

  it('a batch of gets is refused at once, with the code that makes clients split it', () => {
    const [groups] = withIntent();
    groups.rounds(3);
    const query = encodeGets([b(OTHER), b(KEY)]);
    expect(groups.submit({ type: 'read', group: 2, query }).state).toBe('wrong-group');
  });
});

describe('a wait ends', () => {
  const block = (groups: LoneGroups): Pending[] => [
    groups.write(put(KEY, 'v')),
    groups.read(get(KEY)),
    groups.submit(localGet(0)),
  ];

  it('after five heartbeat rounds (rule 4)', () => {
    const [groups] = withIntent();
    const all = block(groups);
    groups.rounds(4);
    expect(all.map(({ state }) => state)).toEqual(['waiting', 'waiting', 'waiting']);
    groups.rounds(1);
    expect(all.map(({ state }) => state)).toEqual(['busy', 'busy', 'behind']);
  });

  it('at once if the intent has lasted ten whole heartbeat rounds (rule 5)', () => {
    const [groups] = withIntent();
    groups.rounds(10);
    expect(block(groups).map(({ state }) => state)).toEqual(['waiting', 'waiting', 'waiting']);
    groups.rounds(1);
    expect(block(groups).map(({ state }) => state)).toEqual(['busy', 'busy', 'behind']);
  });

  it('when the replica is closed', () => {
    const [groups] = withIntent();
    const all = block(groups);
    groups.replica(2).close();
    expect(all.map(({ state }) => state)).toEqual(['unavailable', 'unavailable', 'unavailable']);
  });

  it('at once if 4,096 requests wait', () => {
    const [groups] = withIntent();
    const all = Array.from({ length: 4097 }, () => groups.enqueue({ type: 'read', group: 2, query: get(KEY) }));
    groups.settle();
    expect(all.map(({ state }) => state).slice(-2)).toEqual(['waiting', 'busy']);
  });
});
