import type { Command, CommandResult } from '@kvorum/common';
import {
  defaultLimits,
  FENCE_REVISION_JUMP,
  FRAME_BYTES_MAX,
  LEASES_PER_COMMAND_MAX,
  LEASES_PER_GROUP_MAX,
  NO_KEY,
} from '@kvorum/common';
import { NARROW } from '@kvorum/common/internal';
import { describe, expect, it } from 'vitest';
import {
  atomic,
  fence,
  grant,
  GROUP,
  guard,
  leased,
  leaseId,
  link,
  lock,
  names,
  putAll,
  putWith,
  renew,
  revoke,
  Rig,
  step,
  ttl,
} from '@kvorum/test-support/core/rig';
import { add, b, put, remove } from '@kvorum/test-support/core/values';
import { CorruptRecord } from '../../../../src/core/index.ts';
import { KeptReplies } from '../../../../src/core/state/kept-replies.ts';
import { SIDE_RECORD, sideKinds } from '../../../../src/core/state/side-records.ts';

const failed = (code: string): unknown => ({ type: 'failed', code });
const numbers = (from: number, count: number): number[] => Array.from({ length: count }, (_, place) => from + place);

function rigWith(...commands: Command[]): Rig {
  const rig = new Rig();
  rig.runAll(commands);
  rig.reopen().takeEvents();
  return rig;
}

describe('a lease', () => {
  it('expires with all its keys at one revision, never early, and not in an outage', () => {
    const rig = rigWith(grant(1), putAll(['b', 'a'], leased(1)));
    expect(rig.tick(60_999, 60_000)).toEqual([]);
    expect(rig.ttl('a')).toEqual({ version: 2, expiresInMs: 1, lease: leaseId(1) });
    expect(rig.tick(1)).toEqual(['3 expired a', '3 expired b']);
    expect(rig.run(putWith('a', leased(1)))).toEqual(failed('lease-expired'));
    expect(rig.metrics.value('expirations_total', { kind: 'lease' })).toBe(1);
  });

  it('keeps the namespace of its first grant through a restart', () => {
    const rig = rigWith({ ...grant(1), key: b('a/') }, { ...grant(1), key: b('b/') }, grant(2), lock('b/l', 3));
    const listed = (prefix: string) =>
      rig.run({ type: 'lease-list', key: b(prefix), after: 0 }).leases.map(({ lease }) => lease);
    expect(['a/', 'b/', 'a/a', ''].map(listed)).toEqual([[1], [3], [], [1, 2, 3]].map((ids) => ids.map(leaseId)));
  });

  it('gets its full TTL from a renewal, but not from one that comes too late', () => {
    const rig = rigWith(grant(1));
    expect(rig.runAll([renew(1, 2)], 0, 999)).toMatchObject([{ leases: [{ grantedAt: 1 }, undefined] }]);
    expect(rig.reopen().runAll([link(1)], 0, 999)).toMatchObject([{ remainingMs: 1 }]);
    expect(rig.runAll([renew(1)], 0, 1)).toMatchObject([{ leases: [undefined] }]);
  });

  it('is extended by a repeated grant, but never shortened', () => {
    expect(new Rig().runAll([grant(1, 1000, 300), grant(1, 1000, 700), grant(1, 1000, 100)])).toMatchObject(
      [300, 700, 700].map((remainingMs) => ({ grantedAt: 1, remainingMs })),
    );
  });

  it('loses the keys that are overwritten or deleted, and a revoke deletes the others', () => {
    const rig = rigWith(grant(1), grant(2), putAll(['put', 'deleted', 'timed', 'moved', 'counter'], leased(1), '1'));
    rig.runAll([
      put('put', ''),
      remove('deleted'),
      putWith('timed', ttl(5000)),
      putWith('moved', leased(2)),
      add('counter', 1n),
    ]);
    expect(rig.reopen().run(link(1))).toMatchObject({ keyCount: 1 });
    rig.takeEvents();
    expect(rig.runAll([revoke(1), revoke(1)])).toMatchObject([{ existed: true }, { existed: false }]);
    expect(rig.takeEvents()).toEqual(['10 delete counter']);
  });

  it('cannot be used, renewed or listed by another principal', () => {
    const rig = new Rig();
    rig.run(grant(1), 7);
    const uses = [grant(1), link(1), revoke(1), putWith('a', leased(1)), lock('l', 1)];
    expect(rig.reopen().runAll(uses, 8)).toEqual(uses.map(() => failed('forbidden')));
    expect(rig.runAll([renew(1), { type: 'lease-list', key: NO_KEY, after: 0 }], 8)).toMatchObject([
      { leases: [undefined] },
      { leases: [] },
    ]);
    expect(rig.run(revoke(1), 7)).toMatchObject({ existed: true });
  });

  it('lists its parts, and expires if a part is linked again with another grant revision', () => {
    const rig = rigWith(grant(1), putWith('a', leased(1)), link(1, 2, 50), link(1, 2, 50));
    expect(rig.run(renew(1))).toMatchObject({ leases: [{ parts: [{ group: 2, grantedAt: 50 }] }] });
    expect(rig.run(link(1, 2, 60))).toEqual(failed('lease-expired'));
    expect(rig.takeEvents()).toEqual(['6 expired a']);
  });

  it('has a bounded number of keys and parts', () => {
    const rig = rigWith(
      grant(1),
      putAll(names(1000), leased(1)),
      ...numbers(2, NARROW.subleasesMax).map((group) => link(1, group)),
    );
    expect(rig.runAll([putWith('more', leased(1)), link(1, 1000)])).toEqual([
      failed('limit-exceeded'),
      failed('limit-exceeded'),
    ]);
    const swap = atomic([step.put('more', '', leased(1)), step.delete('k000000')]);
    expect(rig.runAll([putWith('k000001', leased(1)), swap])).toMatchObject([
      { type: 'committed' },
      { type: 'committed' },
    ]);
  });

  it('with many parts cannot make renewals hold up an entry, or a session outgrow a snapshot', () => {
    const parts = numbers(1000 - NARROW.subleasesMax, NARROW.subleasesMax).map((group) => link(1, group, 2 ** 52));
    const rig = rigWith(grant(1), ...parts);
    const renewal = renew(...new Array<number>(LEASES_PER_COMMAND_MAX).fill(1));
    const results = rig.runAll(numbers(0, 20).map(() => renewal));
    expect(results.at(-1)).toMatchObject({ type: 'refused', code: 'busy' });
    // A session keeps one reply that crosses its limit, and the one at its floor.
    const replies = new KeptReplies();
    for (const sequence of [1, 2]) replies.add(sequence, results[0] as CommandResult);
    expect(defaultLimits.replyBytesPerSessionMax + replies.bytes).toBeLessThan(FRAME_BYTES_MAX / 2);
  });

  it('has parts in all partitions from cluster version 6, and no reply lists more than fit into a message', () => {
    const rig = rigWith(grant(1));
    rig.header = { wallMs: 0, shares: 1, spareBytes: undefined, clusterVersion: 6 };
    rig.runAll(numbers(2, 1023).map((group) => link(1, group)));
    const renewAll = (count: number) => rig.runAll([renew(...new Array<number>(count).fill(1))])[0];
    expect(renewAll(125).leases[124].parts).toHaveLength(1023);
    expect(renewAll(126)).toEqual(failed('limit-exceeded'));
  });

  it('whose record is missing makes a restart fail with CorruptRecord', () => {
    const rig = rigWith(grant(1), putWith('a', leased(1)));
    const lost = rig.storage.dump(GROUP).filter(({ key }) => key[0] === SIDE_RECORD && key[1] === sideKinds.lease);
    rig.storage.write(
      GROUP,
      lost.map(({ key }) => ({ key, value: undefined })),
    );
    expect(() => rig.restart()).toThrow(CorruptRecord);
  });
});

it('a full group refuses leases, lists them in pages and expires them 1,000 in an entry, before any key', () => {
  const rig = new Rig();
  for (let first = 1; first < LEASES_PER_GROUP_MAX; first += 1000)
    rig.runAll(numbers(first, 1000).map((id) => grant(id)));
  expect(rig.runAll([grant(30_000), lock('l', 30_000), putWith('a', ttl(100))])).toMatchObject([
    failed('limit-exceeded'),
    failed('limit-exceeded'),
    { type: 'committed' },
  ]);
  const list = (after: number): Command => ({ type: 'lease-list', key: NO_KEY, after: leaseId(after) });
  expect(rig.runAll([list(0), list(19_999)])).toMatchObject([
    { next: leaseId(1000) },
    { leases: [{ lease: leaseId(20_000) }], next: undefined },
  ]);
  rig.tick(1000);
  expect(rig.state.machine.describe?.()).toEqual({ timers: 1, leases: 19_000, lockClaims: 0 });
});

describe('a lock', () => {
  it('passes to its waiters in order, whether its holder releases it or expires', () => {
    const rig = new Rig();
    expect(
      rig.runAll([lock('l', 9), lock('l', 8), lock('l', 7, { ttlMs: 5000 }), lock('l', 6, { ttlMs: 5000 })]),
    ).toEqual([1, 2, 3, 4].map((token) => ({ type: 'claim', token, isHeld: token === 1 })));
    expect(rig.reopen().lock('l', 2)).toEqual({
      type: 'lock-state',
      permits: 1,
      holders: [{ token: 1, value: b('of 9') }],
      waiting: 3,
      claim: 'waiting',
    });
    rig.runAll([revoke(7), revoke(9)]);
    expect(rig.takeEvents()).toEqual(['1 granted l 1', '5 released l 3', '6 released l 1', '6 granted l 2']);
    expect(rig.tick(1000)).toEqual(['7 released l 2', '7 granted l 4']);
  });

  it('has as many holders as permits, and everyone must agree on their number', () => {
    const rig = rigWith(...[1, 2, 3].map((lease) => lock('l', lease, { permits: 2 })));
    expect(rig.runAll([lock('l', 4), lock('l', 4, { permits: 2, waits: false }), link(4)])).toEqual([
      failed('permits-mismatch'),
      { type: 'claim', token: 0, isHeld: false },
      failed('lease-expired'),
    ]);
    rig.run(revoke(2));
    expect(rig.lock('l')?.holders.map(({ token }) => token)).toEqual([1, 3]);
    expect(rig.runAll([revoke(1), revoke(3), lock('l', 4)])[2]).toMatchObject({ isHeld: true });
  });

  it('returns the same token to a repeated claim, and the same lease cannot claim a second lock', () => {
    const rig = rigWith(lock('l', 1), lock('l', 2));
    expect(rig.runAll([lock('l', 1), lock('l', 2), lock('other', 1)])).toMatchObject([
      { token: 1, isHeld: true },
      { token: 2, isHeld: false },
      failed('limit-exceeded'),
    ]);
    expect([rig.lock('l')?.waiting, rig.takeEvents()]).toEqual([1, []]);
  });

  it('lets only its holder pass a guard, and reports lock-lost in preference to other failed checks', () => {
    const rig = rigWith(lock('l', 1), lock('l', 2, { ttlMs: 5000 }));
    const guarded = [1, 2].map((token) => atomic([step.put('a', '')], [guard('l', token)]));
    expect(rig.runAll(guarded)).toMatchObject([{ type: 'committed' }, failed('lock-lost')]);
    expect(rig.runAll(guarded, 0, 1000)).toMatchObject([failed('lock-lost'), { type: 'committed' }]);
    expect(rig.run(atomic([], [{ type: 'exists', key: b('absent') }, guard('other', 2)]))).toEqual(failed('lock-lost'));
  });
});

describe('a fence', () => {
  const inUse = (): Rig =>
    rigWith(lock('l', 1), lock('l', 2), putWith('leased', leased(1)), putWith('timed', ttl(100)));

  it.each([
    ['fenced', (rig: Rig) => rig.run(fence(99))],
    ['recovered', (rig: Rig) => rig.apply([{ type: 'recover', after: 100 }])],
  ])('(%s) jumps the revision, ends the leases, keeps TTLs and reports only a reset', (reason, act) => {
    const rig = inUse();
    act(rig);
    const revision = 100 + FENCE_REVISION_JUMP;
    expect(rig.takeEvents()).toEqual([`${revision} reset ${reason}`]);
    expect([rig.reopen().get('leased'), rig.ttl('timed')?.expiresInMs]).toEqual([undefined, 100]);
    expect(rig.run(lock('l', 3))).toEqual({ type: 'claim', token: revision + 1, isHeld: true });
  });

  it('needs force if the group has keys, or leases of another principal', () => {
    expect(rigWith(grant(1)).run(fence(0, false), 7)).toEqual(failed('forbidden'));
    expect(rigWith(put('a', '')).run(fence(0, false))).toEqual(failed('forbidden'));
    const rig = rigWith(lock('l', 1));
    expect([rig.run(fence(0, false), 7), rig.run(fence(0, false))?.type]).toEqual([failed('forbidden'), 'fenced']);
  });

  it('that is repeated 100 times in one entry jumps the revision at most once, and is finally refused', () => {
    const rig = new Rig();
    const results = rig.runAll(numbers(0, 100).map(() => fence(0, false)));
    expect(rig.state.applied.revision).toBeLessThan(2 * FENCE_REVISION_JUMP);
    expect(results.at(-1)).toMatchObject({ type: 'refused', code: 'busy' });
  });
});
