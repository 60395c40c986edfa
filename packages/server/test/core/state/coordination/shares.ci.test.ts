/** The limits on which replicas agree, under different counts of partitions. */
import type { Command, CommandOutcome } from '@kvorum/common';
import {
  encodeCommands,
  encodeRestoreMarker,
  failureText,
  FRAME_BYTES_MAX,
  LEASES_PER_GROUP_MAX,
  NO_KEY,
} from '@kvorum/common';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  atomic,
  execute,
  fence,
  grant,
  GROUP,
  leased,
  leaseId,
  lock,
  names,
  putAll,
  putWith,
  renew,
  revoke,
  Rig,
  step,
  VERSION_5,
} from '@kvorum/test-support/core/rig';
import { b, put, remove } from '@kvorum/test-support/core/values';
import { leasesAtCut } from '../../../../src/core/state/heirs/divide-lease.ts';
import { Division } from '../../../../src/core/state/splits/division.ts';
import { DELETE, PUT, SegmentCursor } from '../../../../src/core/state/history/segment.ts';
import { LockTable } from '../../../../src/core/state/leases/lock-table.ts';
import { GROUP_RECORD, SIDE_RECORD, sideKinds } from '../../../../src/core/state/side-records.ts';

const headerOf = (shares: number, clusterVersion = 8) => ({ ...VERSION_5, shares, clusterVersion });
const rigOf = (shares: number, clusterVersion = 8): Rig =>
  Object.assign(new Rig(), { header: headerOf(shares, clusterVersion) });
const numbers = (first: number, count: number): number[] => Array.from({ length: count }, (_, at) => first + at);
const codeOf = (outcome: CommandOutcome | undefined) => (outcome && 'code' in outcome ? outcome.code : outcome?.type);
const recordsOf = (rig: Rig, ...prefix: number[]) =>
  rig
    .flush()
    .storage.dump(GROUP)
    .filter(({ key }) => prefix.every((byte, at) => key[at] === byte));

function leaseKeys(rig: Rig, keys: readonly string[]): void {
  for (let start = 0; start < keys.length; start += 500)
    expect(codeOf(rig.run(putAll(keys.slice(start, start + 500), leased(1))))).toBe('committed');
  rig.takeEvents();
}

describe('leases', () => {
  it('beyond the stated limit are granted from version 8, are listed, and take no room after a split', () => {
    const rig = rigOf(1, 7);
    for (let first = 1; first < LEASES_PER_GROUP_MAX; first += 1000)
      rig.runAll(numbers(first, 1000).map((id) => grant(id)));
    expect(codeOf(rig.run(grant(30_000)))).toBe('limit-exceeded');
    rig.header = headerOf(1);
    expect(rig.runAll([grant(30_000), lock('l', 30_001)]).map(codeOf)).toEqual(['lease', 'claim']);

    const list = (after: number) => rig.run({ type: 'lease-list', key: b('l'), after });
    expect(list(0)).toMatchObject({ leases: [], next: leaseId(30_000) - 1 });
    expect(list(leaseId(30_000) - 1)).toMatchObject({ leases: [{ lease: leaseId(30_001) }], next: undefined });

    rig.header = headerOf(12);
    expect(codeOf(rig.run(grant(30_002)))).toBe('limit-exceeded');
    const heir = { group: GROUP, division: new Division(GROUP, 'tag', [1, 12]), tallies: new Map() };
    rig.flush().storage.write(GROUP, [...leasesAtCut(rig.state.coordination.tables, heir)]);
    rig.restart();
    expect(rig.runAll([grant(30_002), renew(1), revoke(2)])).toMatchObject([
      { type: 'lease' },
      { leases: [{ parts: [] }] },
      { existed: true },
    ]);
  });

  it('have their share of keys, which may be rewritten but not increased under a lower share', () => {
    const rig = rigOf(6);
    rig.run(grant(1));
    leaseKeys(rig, names(2000));
    expect(codeOf(rig.run(putWith('more', leased(1))))).toBe('limit-exceeded');
    rig.header = headerOf(12);
    const commands = [putWith('k000000', leased(1)), remove('k000001'), putWith('more', leased(1))];
    expect(rig.runAll(commands).map(codeOf)).toEqual(['committed', 'deleted', 'limit-exceeded']);
  });

  it.each(['delete', 'expired'])('with many keys end at once, and report %s for 1,000 keys at a time', (event) => {
    const rig = rigOf(1);
    const keys = names(3500);
    rig.runAll([lock('l', 1), lock('l', 2, { ttlMs: 60_000 })]);
    leaseKeys(rig, keys);
    if (event === 'delete') rig.run(revoke(1));
    else rig.apply([], 1000);
    const first = rig.takeEvents();
    expect(first).toHaveLength(1002);
    expect(first.at(-1)).toContain('granted l');
    expect(rig.reopen().get('k003499')).toBeUndefined();

    const [named] = rig.apply([execute([putWith('new', leased(1))])], 0, 0, 0);
    expect(named).toMatchObject({ results: [{ code: 'lease-expired' }] });
    rig.apply([execute([put('k003499', 'kept')])], 0, 0, 0);
    const [again] = rig.apply([execute([grant(1)])], 0, 0, 0);
    expect(again).toMatchObject({ results: [{ code: 'busy' }] });
    expect(rig.run(revoke(1))).toMatchObject({ existed: false });

    const removed = [...first, ...rig.takeEvents()].map((each) => each.split(' ')).filter(([, kind]) => kind === event);
    expect(removed.map(([, , key]) => key).sort()).toEqual(keys);
    expect([rig.state.coordination.leases.size, rig.get('k003499')]).toEqual([1, 'kept']);
  });

  it('with many keys name their revoker in the history of each, also after a restart', () => {
    const rig = rigOf(1);
    rig.run(grant(1));
    leaseKeys(rig, names(2500));
    rig.apply([{ ...execute([{ ...revoke(1), type: 'lease-break' }], 7), author: 'revoker' }]);
    rig.reopen().apply([{ ...execute([put('k002499', 'new')], 8), author: 'writer' }], 0, 0, 0);
    while (rig.state.coordination.leases.size > 0) rig.tick(1);

    const { table } = rig.state.coordination.history;
    const counts: Record<string, number> = {};
    for (let number = table.summary.openNumber; table.segment(number) !== undefined; number -= 1)
      for (const change = new SegmentCursor(table.segment(number).bytes); change.next();)
        counts[`${change.kind} ${change.author}`] = (counts[`${change.kind} ${change.author}`] ?? 0) + 1;
    expect(counts).toEqual({ [`${PUT} `]: 2500, [`${DELETE} revoker`]: 2500, [`${PUT} writer`]: 1 });
  });

  it('have the same properties however they came about, which keeps a large table fast', () => {
    const rig = rigOf(1);
    rig.runAll([grant(1), { ...grant(2), key: b('namespace') }, lock('l', 3), lock('l', 4)]);
    const shapes = () => Array.from(rig.state.coordination.tables.leases.all, (lease) => Object.keys(lease).join());
    const granted = shapes();
    rig.reopen();
    expect(new Set([...granted, ...shapes()]).size).toBe(1);
  });

  it('are not removed one by one from the queues by a fence', () => {
    const rig = rigOf(1);
    rig.runAll(numbers(1, 100).map((id) => lock('l', id)));
    const removals = vi.spyOn(LockTable.prototype, 'remove');
    onTestFinished(() => removals.mockRestore());
    rig.run(fence());
    expect(removals).not.toHaveBeenCalled();
    expect([rig.state.coordination.leaseBytes, rig.reopen().state.coordination.leases.size]).toEqual([0, 0]);
  });

  it('are refused with the limits of the cluster', () => {
    const text = failureText('limit-exceeded', { groups: [{}, {}] });
    expect(text).toMatch(/most 240000 leases .* 805306368 bytes .* 12000 keys/);
  });
});

describe('sessions', () => {
  const FAILING_CAS: Command = { type: 'cas', key: b('large'), expected: b('other'), next: b('next') };

  function send(rig: Rig, session: number, sequences: number[], command: Command, floor = 0) {
    const commands = encodeCommands(sequences.map((sequence) => ({ sequence, command })));
    const [reply] = rig.apply([{ type: 'execute', session, floor, after: 0, commands, splits: rig.state.splits }]);
    return reply.results.map(codeOf);
  }

  it('have their share, and a lower share evicts one only for each new one', () => {
    const rig = rigOf(1);
    rig.apply(new Array(10_500).fill({ type: 'open-session' }));
    expect(rig.state.sessions.size).toBe(10_500);
    rig.header = headerOf(12);
    expect(send(rig, 1, [1], put('a', ''))).toEqual(['written']);
    rig.openSession();
    expect([rig.state.sessions.size, rig.state.sessions.has(1)]).toEqual([10_500, true]);
  });

  it.each([
    [1, 8, 196_608],
    [1, 7, 16_384],
    [12, 8, 16_384],
  ])('with %i partitions at version %i have a window of %i', (shares, version, window) => {
    const rig = rigOf(shares, version);
    expect(send(rig, rig.openSession(), [window - 1, window], put('a', ''))).toEqual(['written', 'busy']);
  });

  it('keep their share of replies in records and replies that fit into a message', () => {
    const rig = rigOf(2);
    const session = rig.openSession();
    rig.run(put('large', 'x'.repeat(600_000)));
    expect(send(rig, session, [1, 2, 3], FAILING_CAS)).toEqual(['mismatch', 'mismatch', 'busy']);
    const further = numbers(3, 10).flatMap((sequence) => send(rig, session, [sequence], FAILING_CAS));
    expect(further).toEqual([...new Array(9).fill('mismatch'), 'busy']);
    const sizes = recordsOf(rig, GROUP_RECORD.session).map(({ value }) => value.length);
    expect([sizes.length, Math.max(...sizes) < FRAME_BYTES_MAX / 2]).toEqual([6, true]);

    rig.reopen().run(remove('large'));
    rig.header = headerOf(12);
    expect(send(rig, session, [1, 11, 5], FAILING_CAS)).toEqual(['mismatch', 'mismatch', 'busy']);
    expect(rig.state.sessions.replyBytes).toBe(11 * 600_032);
    send(rig, session, [12], put('a', ''), 12);
    expect(recordsOf(rig, GROUP_RECORD.session)).toHaveLength(1);
  });

  it('decide as 0.7 does before version 8, even if a request names one sequence twice', () => {
    const rig = rigOf(1, 7);
    const session = rig.openSession();
    rig.run(put('large', 'x'.repeat(600_000)));
    expect(send(rig, session, [1, 1, 2], FAILING_CAS)).toEqual(['mismatch', 'mismatch', 'mismatch']);
  });

  it('lose only as many large replies as are added after a split has lowered their memory', () => {
    const rig = rigOf(1);
    rig.run(put('large', 'x'.repeat(10_000)));
    const sessions = numbers(0, 10).map(() => rig.openSession());
    for (const session of sessions) send(rig, session, [1], FAILING_CAS);
    rig.apply([{ type: 'counts', counts: [1, 12] }]);
    rig.reopen().header = { ...headerOf(12), keptReplyBytesMax: 20_000 };
    send(rig, sessions[9], [2], FAILING_CAS);
    expect(sessions.filter((id) => !rig.state.sessions.has(id))).toEqual([sessions[0]]);
  });
});

it.each([
  [1, 8, 25, 1],
  [1, 8, 3, 8],
  [1, 7, 25, 12],
  [12, 8, 25, 12],
])('a purge with %i partitions at version %i and an entry per %i ms takes %i entries', (shares, version, ms, count) => {
  const rig = rigOf(shares, version);
  for (const key of names(180)) rig.run({ type: 'put', key: b(key), value: new Uint8Array(32_768) });
  rig.run({ type: 'purge', key: b('k'), end: b('l') });
  const { purges } = rig.state.coordination;
  let entries = 0;
  for (; purges.isSweeping && entries < 100; entries += 1) {
    rig.tick(ms);
    expect(rig.state.workBytes).toBeLessThan(1024 * 1024);
    if (purges.isSweeping) expect(purges.tickInMs(0)).toBe(ms);
  }
  expect(entries).toBe(count);
});

it('a restore records its share of deleted keys in records that fit into a message', () => {
  const rig = rigOf(4);
  const marker = { digest: '00', clusterId: 'c', madeMs: 0, keys: 1, restored: 0, resumable: true };
  const { version } = rig.run({
    type: 'cas-version',
    key: NO_KEY,
    expectedVersion: 0,
    next: encodeRestoreMarker(marker),
  });
  const keyOf = (number: number): string => `${number}`.padEnd(1000);
  const deleteKeys = (first: number, count: number): void => {
    for (let start = first; start < first + count; start += 200)
      rig.runAll(numbers(start, 200).flatMap((number) => [put(keyOf(number), ''), remove(keyOf(number))]));
  };
  const restore = (key: string) =>
    codeOf(rig.run(atomic([step.put(key, 'old')], [{ type: 'version', key: b(key), version }])));
  const pages = () => recordsOf(rig, SIDE_RECORD, sideKinds.restoreDeletions).length;

  deleteKeys(0, 3000);
  rig.reopen();
  expect([keyOf(0), keyOf(2999), 'other'].map(restore)).toEqual(['rejected', 'rejected', 'committed']);
  expect(pages()).toBe(2);
  deleteKeys(3000, 200);
  expect([restore('another'), pages()]).toEqual(['rejected', 0]);
});
