/** How a node bounds the changes that wait for a flush, and those that snapshots keep. */
import { NO_EXPIRY, settingsWith } from '@kvorum/common';
import { expect, it, vi } from 'vitest';
import { errorOf, isStep, SnapshotRig } from './snapshot-rig.ts';

const rigWith = (unwrittenBytesPerNodeMax: number): SnapshotRig =>
  new SnapshotRig(3, { settings: settingsWith({ limits: { unwrittenBytesPerNodeMax } }) });

it('delays a write until a flush completes when unflushed data exceeds the memory limit', () => {
  const rig = rigWith(10_000);
  const { stateStorage } = rig.cluster.server(rig.leaderOf(1));
  const commit = vi.spyOn(stateStorage, 'commit').mockImplementation(() => undefined);
  const touch = () => rig.transact({ type: 'touch', key: rig.key(1), expiry: { type: 'ttl', ttlMs: 60_000 } });
  rig.put(1, 'v'.repeat(3000)).wait();
  touch().wait();
  touch().wait();
  const waiting = touch();
  rig.cluster.run(300);
  expect(waiting.isDone).toBe(false);

  const held = [...commit.mock.calls];
  commit.mockRestore();
  for (const call of held) stateStorage.commit(...call);
  expect(waiting.wait()).toMatchObject({ result: { type: 'committed' } });
});

it('delays a snapshot until a flush while the open ones keep too much, and closes none', () => {
  const rig = rigWith(1_000_000);
  const value = 'v'.repeat(200_000);
  let refusals = 0;
  rig.hold = (message) => {
    if (isStep(message, 'refused')) refusals += 1;
    return false;
  };
  rig.put(2, value).wait();
  const open = (count: number) => Array.from({ length: count }, () => rig.open().wait());
  const first = open(5);
  expect(refusals).toBe(0);
  const second = open(1);
  expect(refusals).toBeGreaterThan(0);
  for (const snapshot of [...first, ...second]) expect(rig.values(snapshot)).toBe(`- ${value}`);
});

it('counts the memory that a storage keeps for snapshots, once for all that share it', () => {
  const rig = rigWith(1_000_000);
  const { stateStorage } = rig.cluster.server(rig.leaderOf(1));
  const pin = stateStorage.pin.bind(stateStorage);
  let retained = [new Uint8Array(1_000_001)];
  vi.spyOn(stateStorage, 'pin').mockImplementation((group) => ({ ...pin(group), retained }));
  const sharing = [rig.open().wait(), rig.open().wait()];
  retained = [new Uint8Array(200_000)];
  expect(errorOf(rig.open(rig.core, 1000))?.message).toContain('keeps too much memory');
  for (const snapshot of sharing) snapshot.release();
  expect(errorOf(rig.open())).toBeUndefined();
});

it('charges a snapshot for the whole log entry that a short value keeps in memory', { tags: 'release' }, () => {
  const rig = rigWith(1_000_000);
  const refusals: unknown[] = [];
  rig.hold = (message) => (isStep(message, 'refused') && refusals.push(message), false);
  const put = (bytes: number) =>
    ({ type: 'put', key: rig.key(1), value: new Uint8Array(bytes), expiry: NO_EXPIRY }) as const;
  for (let n = 0; n < 4; n += 1) {
    expect(refusals).toEqual([]);
    rig.transact(put(400_000), put(1)).wait();
    rig.open().wait();
  }
  expect(refusals).not.toEqual([]);
});

it('limits the open snapshots of a node even if they share their pins', () => {
  const rig = new SnapshotRig(3, { settings: settingsWith({ limits: { watchesPerNodeMax: 2 } }) });
  const opening = Array.from({ length: 7 }, () => rig.open(rig.core, 1000));
  expect(opening.map((each) => errorOf(each)?.message)).toContainEqual(expect.stringContaining('has 2 open snapshots'));
});

it('flushes for large entries that change nothing, so that the log can be trimmed', () => {
  const rig = new SnapshotRig(3, { settings: settingsWith({ limits: { flushBytes: 10_000 } }) });
  const state = rig.cluster.server(rig.leaderOf(1)).node.group(1)?.applied;
  const key = rig.key(1);
  const operations = [
    { type: 'put', key, value: new Uint8Array(30_000), expiry: NO_EXPIRY },
    { type: 'delete', key },
  ] as const;
  rig.transact(...operations).wait();
  rig.cluster.run(50);
  expect(state?.hasUnflushed).toBe(false);
});

it.each(['clusterSnapshotsMax', 'watchesPerNodeMax'])(
  'evicts the newest snapshot of the largest holder for another client at %s',
  { tags: 'release' },
  (limit) => {
    const rig = new SnapshotRig(3, { settings: settingsWith({ limits: { [limit]: 3 } }) });
    const [oldest, , newest] = Array.from({ length: 3 }, () => rig.open().wait());
    const modest = rig.open(rig.connect('modest')).wait();
    expect(() => rig.values(newest)).toThrow('more than its share');
    errorOf(rig.open(rig.core, 500));
    expect([rig.values(oldest), rig.values(modest)]).toEqual(['- -', '- -']);
  },
);
