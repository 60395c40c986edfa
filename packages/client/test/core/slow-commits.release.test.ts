/** A cluster whose syncs suddenly take longer than the leader waits for its followers, and a client for its leader. */
import { BackupRig } from '@kvorum/test-support/core/backup-rig';
import { describe, expect, it } from 'vitest';

describe.each([400, 1000, 1500])('when every disk begins to sync in %i ms', (syncMs) => {
  async function slowRig(afterMs = 0): Promise<BackupRig> {
    const rig = await BackupRig.start(1);
    if (afterMs > 0) await rig.wait(rig.sleep(afterMs));
    rig.startWriting();
    for (const node of [1, 2, 3]) rig.slowDisk(node, syncMs);
    await rig.wait(rig.sleep(3000));
    return rig;
  }

  async function expectCounts(rig: BackupRig, client: BackupRig['client'], timeoutMs: number): Promise<void> {
    for (const value of [1n, 2n, 3n])
      expect(await rig.wait(client.add('count', 1n, { timeoutMs }))).toMatchObject({ value });
  }

  it('a client writes', async () => {
    // With syncs of 1500 ms, the deadline holds only for some instants at which the disks slow down. At most others,
    // the leadership moves more than once, and the first write takes 15 to 25 s.
    const rig = await slowRig(100);
    await expectCounts(rig, rig.client, 10_000);
  });

  it('a new client opens a session and writes', async () => {
    const rig = await slowRig();
    await expectCounts(rig, rig.connect(), 20_000);
  });

  it('a new leader is elected, and a client writes', async () => {
    const rig = await slowRig();
    rig.kill([1, 2, 3].find((node) => rig.cluster.server(node).node.group(1)?.serves)!);
    await expectCounts(rig, rig.client, 30_000);
  });
});
