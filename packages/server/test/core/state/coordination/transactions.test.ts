import type { Command, CommandOutcome, TransactionCheck } from '@kvorum/common';
import { encodeRestoreMarker, KEEP_EXPIRY, NO_EXPIRY, NO_KEY } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { atomic, deleteRange, execute, names, putAll, Rig, VERSION_4, step, ttl } from '@kvorum/test-support/core/rig';
import { add, b, cas, put, remove } from '@kvorum/test-support/core/values';
import { KeptReplies } from '../../../../src/core/state/kept-replies.ts';
import { restoreMarkerOf } from '../../../../src/core/state/key-value/restore-table.ts';

const MIB = 'x'.repeat(1024 * 1024);
const hasVersion = (key: string, version: number): TransactionCheck => ({ type: 'version', key: b(key), version });

it('plain commands emit an event only when they change a key', () => {
  const rig = new Rig();
  rig.runAll([
    put('a', '1'),
    add('a', 2n),
    cas('a', 'no', 'x'),
    cas('a', '3', 'x'),
    add('a', 1n),
    remove('a'),
    remove('a'),
  ]);
  expect(rig.takeEvents()).toEqual(['1 put a=1', '2 put a=3', '4 put a=x', '6 delete a']);
});

describe('a transaction', () => {
  it('runs its operations in order at one revision, and reports its net effect', () => {
    const rig = new Rig();
    rig.run(put('old', '1'));
    rig.flush().takeEvents();
    const steps = [step.put('n', '5'), step.add('n', 2n), step.get('n'), step.delete('old'), step.get('old')];
    expect(rig.run(atomic([...steps, step.put('gone', ''), step.delete('gone')], [hasVersion('old', 1)]))).toEqual({
      type: 'committed',
      version: 2,
      results: [
        { type: 'written', version: 2 },
        { type: 'added', version: 2, value: 7n },
        { type: 'value', found: { version: 2, value: b('7') } },
        { type: 'deleted', existed: true, version: 2 },
        { type: 'value', found: undefined },
        { type: 'written', version: 2 },
        { type: 'deleted', existed: true, version: 2 },
      ],
    });
    expect(rig.takeEvents()).toEqual(['2 put n=7', '2 delete old']);
  });

  it('is rejected with every check that fails', () => {
    const rig = new Rig();
    rig.run(put('a', '1'));
    const checks: TransactionCheck[] = [
      hasVersion('a', 0),
      { type: 'exists', key: b('a') },
      { type: 'exists', key: b('b') },
      { type: 'value', key: b('a'), value: b('1') },
      { type: 'value', key: b('a'), value: b('2') },
      { type: 'value', key: b('b'), value: b('') },
    ];
    const [present, absent] = [{ version: 1, value: b('1') }, { version: 0 }];
    expect(rig.run(atomic([step.put('b', '')], checks))).toEqual({
      type: 'rejected',
      failed: [
        { index: 0, ...present },
        { index: 2, ...absent },
        { index: 4, ...present },
        { index: 5, ...absent },
      ],
    });
    expect(rig.get('b')).toBeUndefined();
  });

  it.each([
    ['not-a-number', step.add('text', 1n)],
    ['out-of-range', step.add('n', -2n, { min: 0n })],
    ['out-of-range', step.add('n', 2n, { max: 2n })],
    ['out-of-range', step.add('n', 2n ** 63n - 1n)],
    ['too-large', step.get('large')],
  ])('that fails with %s changes nothing', (code, last) => {
    const rig = new Rig();
    rig.runAll([put('text', 'x'), put('n', '1'), put('large', MIB)]);
    rig.takeEvents();
    expect(rig.run(atomic([step.put('a', '1', ttl(100)), step.get('large'), last]))).toEqual({ type: 'failed', code });
    expect([rig.get('a'), rig.takeEvents(), rig.state.machine.dueInMs?.(rig.state.applied)]).toEqual([
      undefined,
      [],
      Infinity,
    ]);
  });

  it('says which bound a counter would cross from cluster version 4 on', () => {
    const rig = new Rig();
    rig.header = VERSION_4;
    const breach = { key: Uint8Array.of(0x6e), value: 0n, delta: 3n, bound: 2n };
    expect(rig.run(atomic([step.add('n', 3n, { max: 2n })]))).toEqual({ type: 'failed', code: 'out-of-range', breach });
  });

  it('omits values that do not fit into a rejection, and fails with too-large if its checks read too much', () => {
    const rig = new Rig();
    rig.run(put('large', MIB));
    const checks = (count: number): Command =>
      atomic([], new Array<TransactionCheck>(count).fill(hasVersion('large', 0)));
    const result = rig.run(checks(2));
    expect(result?.type === 'rejected' && result.failed.map(({ value }) => value?.length)).toEqual([
      MIB.length,
      undefined,
    ]);
    expect(rig.run(checks(33))).toEqual({ type: 'failed', code: 'too-large' });
  });

  it('is executed once in its session, also after a restart', () => {
    const rig = new Rig();
    rig.apply([{ type: 'open-session' }]);
    const call = { ...execute([atomic([step.add('n', 1n, { expiry: KEEP_EXPIRY }), step.get('n')])]), session: 1 };
    const first = rig.apply([call]);
    expect(first).toMatchObject([{ results: [{ type: 'committed' }] }]);
    expect([rig.apply([call]), rig.reopen().apply([call]), rig.get('n')]).toEqual([first, first, '1']);
  });

  it('has its stored reply copied, and counted by its size until it is forgotten', () => {
    const replies = new KeptReplies();
    const value = new Uint8Array(5000);
    replies.add(1, { type: 'rejected', failed: [{ index: 0, version: 1, value }] });
    value.fill(1);
    expect(replies.get(1)).toEqual({
      type: 'rejected',
      failed: [{ index: 0, version: 1, value: new Uint8Array(5000) }],
    });
    expect(replies.bytes).toBeGreaterThan(5000);
    replies.forgetBelow(2);
    expect(replies.bytes).toBe(0);
  });

  it('with the version of the restore marker restores a key, but not one that has expired since', () => {
    const rig = new Rig();
    const marker = { digest: 'd', clusterId: 'c', madeMs: 0, keys: 1, restored: 0, resumable: true };
    rig.run({ type: 'cas-version', key: NO_KEY, expectedVersion: 0, next: encodeRestoreMarker(marker) });
    const restore = atomic([step.put('a', 'v', ttl(500))], [hasVersion('a', 1)]);
    expect(rig.runAll([restore, restore]).map(({ type }) => type)).toEqual(['committed', 'rejected']);
    expect(rig.tick(500)).toEqual(['4 expired a']);
    expect(rig.reopen().run(restore)?.type).toBe('rejected');
    expect(restoreMarkerOf(rig.state)?.restored).toBe(1);
  });
});

it.each([atomic([step.get('a')]), cas('a', 'other', '')])(
  'an entry returns a large stored reply to a few retries, and then answers busy: $type',
  (command) => {
    const rig = new Rig();
    rig.run(put('a', MIB));
    rig.apply([{ type: 'open-session' }]);
    const request = { ...execute([command]), session: rig.state.applied.revision };
    const outcomes = (count: number): CommandOutcome[] =>
      rig
        .apply(Array.from({ length: count }, () => request))
        .flatMap((reply) => (reply.type === 'results' ? reply.results : []));
    const [first, ...repeated] = outcomes(20).map((outcome) =>
      outcome.type === 'refused' ? outcome.code : outcome.type,
    );
    expect([repeated[0], repeated[3]]).toEqual([first, 'busy']);
    expect(outcomes(1)[0]?.type).toBe(first);
  },
);

describe('delete-range', () => {
  it('deletes the keys of the range at one revision', () => {
    const rig = new Rig();
    rig.run(putAll(['a', 'b', 'bb'], ttl(100)));
    rig.flush().runAll([put('ba', ''), put('c', ''), remove('bb')]);
    rig.takeEvents();
    expect(rig.run(deleteRange('b', 'c'))).toEqual({ type: 'range-deleted', count: 2 });
    expect(rig.takeEvents()).toEqual(['5 delete b', '5 delete ba']);
    expect(rig.tick(100)).toEqual(['6 expired a']);
  });

  it('stops after 1,000 keys or 1 MiB, and names the next key', () => {
    const rig = new Rig();
    rig.runAll([putAll(names(1000), NO_EXPIRY), put('l', MIB), put('m', '')]);
    expect(rig.runAll([deleteRange(''), deleteRange('l'), deleteRange('m')])).toMatchObject([
      { count: 1000, next: b('l') },
      { count: 1, next: b('m') },
      { count: 1, next: undefined },
    ]);
  });

  it('is not executed once its entry has caused too much work', () => {
    const rig = new Rig();
    for (const key of names(9)) rig.run(put(key, MIB));
    const results = rig.runAll([...names(9).map(() => deleteRange('')), put('plain', '')]);
    expect(results.slice(7)).toMatchObject([{ count: 1 }, { type: 'refused', code: 'busy' }, { type: 'written' }]);
    expect(rig.run(deleteRange('k', 'l'))).toMatchObject({ count: 1 });
  });
});
