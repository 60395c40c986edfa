import { encodeRestoreMarker, NO_KEY } from '@kvorum/common';
import { expect, it } from 'vitest';
import { fence, GROUP, Rig, VERSION_4 } from '@kvorum/test-support/core/rig';
import { put } from '@kvorum/test-support/core/values';
import { SIDE_RECORD, sideKinds } from '../../../../src/core/state/side-records.ts';

const HOUR = 3_600_000;

function newRig() {
  const rig = new Rig();
  const record = (hour: number, { ageMs, everyMs }: { ageMs?: number; everyMs?: number }) => {
    rig.header = { ...VERSION_4, clusterVersion: 6, wallMs: hour * HOUR };
    expect(rig.run({ type: 'record-backup', key: NO_KEY, ageMs, everyMs })).toMatchObject({ type: 'written' });
  };
  const at = (hour: number) => rig.state.coordination?.backups.statusAt(hour * HOUR);
  const stored = () =>
    rig
      .flush()
      .storage.dump(GROUP)
      .filter(({ key }) => key[0] === SIDE_RECORD && key[1] === sideKinds.backups);
  return { rig, record, at, stored };
}

it('counts the misses of a schedule that never succeeds, however often it is announced', () => {
  const { record, at } = newRig();
  record(10, { everyMs: HOUR });
  record(11, { everyMs: 2 * HOUR });
  record(11.5, { everyMs: HOUR });
  expect(at(11.99)?.missed).toBe(1);
  expect(at(12)).toEqual({ takenMs: null, ageMs: null, everyMs: HOUR, missed: 2 });
});

it('a one-off backup keeps the schedule; its age counts from its start, and misses from its end', () => {
  const { record, at } = newRig();
  record(1, { everyMs: HOUR });
  record(10, { ageMs: HOUR });
  expect(at(11)).toEqual({ takenMs: 9 * HOUR, ageMs: 2 * HOUR, everyMs: HOUR, missed: 1 });
});

it('keeps the last backup when a schedule ends, and starts the next schedule without misses', () => {
  const { record, at } = newRig();
  record(1, { ageMs: 0, everyMs: HOUR });
  record(10, { everyMs: 0 });
  expect(at(20)).toMatchObject({ takenMs: HOUR, everyMs: null, missed: 0 });
  record(20, { everyMs: HOUR });
  expect(at(20)?.missed).toBe(0);
});

it('keeps the newer backup when an older one ends later', () => {
  const { record, at } = newRig();
  record(10, { ageMs: 0 });
  record(11, { ageMs: 5 * HOUR });
  expect(at(11)?.takenMs).toBe(10 * HOUR);
});

it('treats a record from the far future as overdue, until the next backup replaces it', () => {
  const { record, at } = newRig();
  record(1000, { ageMs: 0, everyMs: HOUR });
  expect(at(10)?.missed).toBe(990);
  record(10, { ageMs: 0 });
  expect(at(10)).toMatchObject({ takenMs: 10 * HOUR, missed: 0 });
});

it('stores nothing before the first record, which then survives a restart', () => {
  const { rig, record, at, stored } = newRig();
  expect(stored()).toEqual([]);
  record(10, { ageMs: HOUR, everyMs: HOUR });
  // Later releases must read these bytes.
  expect(
    stored()
      .map(({ value }) => Buffer.from(value).toString('hex'))
      .join(),
  ).toMatchInlineSnapshot(`"42145c6c0180c5b90f80dddb0180a29511"`);
  rig.reopen();
  expect(at(12)).toEqual({ takenMs: 9 * HOUR, ageMs: 3 * HOUR, everyMs: HOUR, missed: 2 });
});

it('forgets the last backup when a restore begins, and records none while it is unfinished', () => {
  const { rig, record, at } = newRig();
  record(10, { ageMs: 0, everyMs: HOUR });
  expect(rig.run(fence(0, false))).toMatchObject({ type: 'fenced' });
  const next = encodeRestoreMarker({ digest: 'd', clusterId: 'c', madeMs: 1, keys: 1, restored: 0, resumable: true });
  rig.run({ type: 'cas-version', key: NO_KEY, expectedVersion: 0, next });
  const refused = rig.run({ type: 'record-backup', key: NO_KEY, ageMs: 0, everyMs: undefined });
  expect(refused).toMatchObject({ code: 'bad-request' });
  expect(at(12)).toMatchObject({ takenMs: null, everyMs: HOUR, missed: 2 });
});

it('keeps the last backup when a recovery fences a group with keys', () => {
  const { rig, record, at } = newRig();
  record(10, { ageMs: 0 });
  rig.runAll([put('a', '1'), fence()]);
  expect(at(10)?.takenMs).toBe(10 * HOUR);
});
