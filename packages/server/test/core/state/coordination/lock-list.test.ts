import type { Command } from '@kvorum/common';
import { decodeAll, encodeCommands, NO_KEY, Writer } from '@kvorum/common';
import type { LockListAnswer } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { leaseId, lock, names, revoke, Rig } from '@kvorum/test-support/core/rig';
import { b, text } from '@kvorum/test-support/core/values';
import type { Lease } from '../../../../src/core/state/leases/lease-record.ts';
import { leaseRecords } from '../../../../src/core/state/leases/lease-record.ts';

const labelled = (name: string, lease: number, label: string) =>
  ({ ...lock(name, lease, { ttlMs: 9000 }), label }) as Command;
const breaking = (lease: number): Command => ({ type: 'lease-break', key: NO_KEY, lease: leaseId(lease) });
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

function list(rig: Rig, start = '', end?: string, locksMax = 1000): LockListAnswer {
  const query = { type: 'lock-list', key: b(start), end: end === undefined ? undefined : b(end), locksMax } as const;
  return rig.state.query(query) as LockListAnswer;
}

const namesIn = ({ locks, next }: LockListAnswer) => [locks.map(({ name }) => text(name)), next && text(next)];

it("counts a holder's age from the handover, and keeps its age and label across a restart", () => {
  const rig = new Rig();
  rig.runAll([labelled('l', 1, 'ann'), labelled('l', 2, 'ben')]);
  rig.tick(300);
  expect(list(rig).locks).toMatchObject([{ holders: [{ lease: leaseId(1), label: 'ann', ageMs: 300 }], waiting: 1 }]);
  rig.reopen().run(revoke(1));
  rig.reopen().tick(50);
  expect(list(rig).locks).toMatchObject([{ holders: [{ lease: leaseId(2), label: 'ben', ageMs: 50 }], waiting: 0 }]);
});

it('lists the claim of an older client without a label, and with an age until a restart', () => {
  const rig = new Rig();
  rig.run(lock('l', 1));
  rig.tick(300);
  expect(list(rig).locks[0]?.holders).toMatchObject([{ label: '', ageMs: 300 }]);
  expect(list(rig.reopen()).locks[0]?.holders).toMatchObject([{ label: '', ageMs: undefined }]);
});

it('lists a range in order, and ends a page at its count or size', () => {
  const rig = new Rig();
  rig.runAll(['d', 'b', 'a', 'e', 'c'].map((name, place) => lock(name, place + 1)));
  rig.run(revoke(5));
  expect(namesIn(list(rig, 'b', 'e'))).toEqual([['b', 'd'], undefined]);
  expect(namesIn(list(rig.reopen(), '', undefined, 2))).toEqual([['a', 'b'], 'd']);
  const long = names(100, 'x'.repeat(1000));
  rig.runAll(long.map((name, place) => lock(name, place + 10)));
  expect(namesIn(list(rig, 'x'))).toEqual([long.slice(0, 63), long[63]]);
});

it("breaks another principal's claim, and a repeat spares the next holder", () => {
  const rig = new Rig();
  rig.runAll([lock('l', 1), lock('l', 2), lock('other', 3)], 7);
  expect(rig.runAll([revoke(1), breaking(1), breaking(1)], 8)).toMatchObject([
    { code: 'forbidden' },
    { existed: true },
    { existed: false },
  ]);
  expect(list(rig).locks.map(({ holders }) => holders[0]?.lease)).toEqual([leaseId(2), leaseId(3)]);
});

const claim = { type: 'lock', key: b('l'), lease: 1024, ttlMs: 1000, permits: 1, value: b('v'), waits: true } as const;

it.each<[string, Command, string]>([
  ['a claim of cluster version 2', claim, '010c016c8008e80701017601'],
  ['a labelled claim', { ...claim, label: 'é' }, '010c016c8008e8070101760302c3a9'],
  ['a break', { type: 'lease-break', key: NO_KEY, lease: 1024 }, '010f008008'],
])('keeps the log bytes of %s', (_what, command, bytes) => {
  expect(hex(encodeCommands([{ sequence: 1, command }]).bytes)).toBe(bytes);
});

it.each([
  ['cluster version 2', undefined, undefined, '800807e80705d00f0001016c05010176'],
  ['a labelled waiter', 'é', undefined, '800807e80705d00f0002016c0501017602c3a900'],
  ['a labelled holder', 'é', 300, '800807e80705d00f0002016c0501017602c3a901ac02'],
])('keeps the stored bytes of a claim: %s', (_what, label, heldSinceMs, bytes) => {
  const lease: Lease = {
    ...{ id: 1024, principal: 7, ttlMs: 1000, grantedAt: 5, deadlineMs: 2000, links: [], heldSinceMs },
    claim: { name: 'l', lease: 1024, token: 5, permits: 1, value: b('v'), label },
  };
  const writer = new Writer();
  leaseRecords.write(writer, lease);
  expect(hex(writer.finish())).toBe(bytes);
  expect(decodeAll(Uint8Array.from(Buffer.from(bytes, 'hex')), (reader) => leaseRecords.read(reader))).toEqual(lease);
});
