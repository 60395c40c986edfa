/** Backups beside writers, under each fault of one machine and on slow clusters. */
import { describe, expect, it } from 'vitest';
import { BackupRig, CLIENT, KEYS } from '@kvorum/test-support/core/backup-rig';

const WHOLE = { kind: 'snapshot', keys: KEYS.length };

const faults: Record<string, (rig: BackupRig, node: number) => unknown> = {
  'is killed': (rig, node) => rig.kill(node),
  'falls silent': (rig, node) => (rig.isCut = (one) => one === node),
  'is cut off from its peers': (rig, node) => (rig.isCut = (one, other) => one === node && other !== CLIENT),
  'is cut off from the client': (rig, node) => (rig.isCut = (one, other) => one === node && other === CLIENT),
  'loses one link': (rig, node) => (rig.isCut = (one, other) => one === node && other === (node % 3) + 1),
  'loses packets': (rig, node) => {
    // TCP turns a loss into a stall, which doubles if the retransmission is lost too.
    const stallsMs = [10, 10, 200, 10, 10, 10, 600, 10, 10, 200, 10, 10, 1400];
    let frames = 0;
    rig.delayMs = (from, to) => (from === node || to === node ? stallsMs[frames++ % stallsMs.length] : 0);
  },
  'syncs in 600 ms': (rig, node) => rig.slowDisk(node, 600),
  'syncs in 5 s': (rig, node) => rig.slowDisk(node, 5000),
};

/** n2 coordinates, and n1 only holds a pin. */
const cases = Object.keys(faults).flatMap((fault) => [1, 2].map((node) => ({ fault, node })));

describe.each(cases)('when n$node $fault', ({ fault, node }) => {
  it.each(['before', 'during'])('%s a backup, that backup succeeds within seconds', async (when) => {
    const rig = await BackupRig.start();
    rig.startWriting();
    const strike = () => faults[fault](rig, node);
    if (when === 'before') strike();
    await rig.wait(rig.sleep(1000));
    const backup = await rig.backUp(when === 'during' ? strike : undefined);
    expect(backup).toMatchObject(WHOLE);
    expect(backup.tookMs).toBeLessThan(20_000);
  });
});

const apart = (roundTripMs: number) => (rig: BackupRig) =>
  (rig.delayMs = (from, to) => (from === CLIENT || to === CLIENT ? 0 : roundTripMs / 2));

it.each([
  ['round trips of 300 ms', 1000, apart(300)],
  ['round trips of 300 ms to clients too', 1400, (rig: BackupRig) => (rig.delayMs = () => 150)],
  ['round trips of 600 ms', 2000, apart(600)],
])('with %s, backups succeed and leases of %i ms survive', async (_, ttlMs, slowDown) => {
  const rig = await BackupRig.start();
  slowDown(rig);
  await rig.wait(rig.sleep(20_000));
  rig.startWriting();
  const lease = await rig.wait(rig.connect().lease({ ttlMs, timeoutMs: 20_000 }));
  for (let backups = 0; backups < 3; backups += 1) {
    expect(await rig.backUp()).toMatchObject(WHOLE);
  }
  await rig.wait(rig.sleep(ttlMs));
  expect(lease.signal.reason).toBeUndefined();
});

it.each([0, 100])(
  'with 300 ms between nodes and %i ms to the holders, backups are prompt and locks of one second survive',
  async (clientMs) => {
    const rig = await BackupRig.start();
    rig.delayMs = (from, to) => (from === CLIENT || to === CLIENT ? clientMs / 2 : 150);
    await rig.wait(rig.sleep(20_000));
    rig.startWriting();
    const locks = [];
    // Different TTLs spread the renewals over time.
    for (let place = 0; place < 9; place += 1)
      locks.push(
        await rig.wait(
          rig
            .connect()
            .mutex(`lock/${place}`, { ttlMs: 1000 + 7 * place })
            .acquire(),
        ),
      );
    for (let backups = 0; backups < 4; backups += 1) {
      const backup = await rig.backUp();
      expect(backup).toMatchObject(WHOLE);
      expect(backup.tookMs).toBeLessThan(5000);
    }
    await rig.wait(rig.sleep(2000));
    expect(locks.filter(({ signal }) => signal.aborted)).toHaveLength(0);
  },
);

it('a backup succeeds beside writers and a lease when every disk syncs in 600 ms', async () => {
  const rig = await BackupRig.start();
  rig.startWriting();
  await rig.wait(rig.sleep(1000));
  const lease = await rig.wait(rig.client.lease({ ttlMs: 10_000 }));
  for (const node of [1, 2, 3]) rig.slowDisk(node, 600);
  await rig.wait(rig.sleep(3000));
  expect(await rig.backUp()).toMatchObject({ ...WHOLE, attempts: 1 });
  await rig.wait(rig.sleep(10_000));
  expect(lease.signal.reason).toBeUndefined();
});

it('with round trips of 800 ms under writes, a snapshot count fails with conflict but a backup succeeds', async () => {
  const rig = await BackupRig.start();
  apart(800)(rig);
  await rig.wait(rig.sleep(20_000));
  rig.startWriting();
  await rig.wait(rig.sleep(5000));
  await expect(rig.wait(rig.client.count({ snapshot: true, timeoutMs: 90_000 }))).rejects.toMatchObject({
    code: 'conflict',
  });
  expect(await rig.backUp()).toMatchObject(WHOLE);
});
