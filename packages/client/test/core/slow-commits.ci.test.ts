/** A cluster whose syncs suddenly take longer than the leader waits for its followers, and a client for its leader. */
import { BackupRig } from '@kvorum/test-support/core/backup-rig';
import { expect, it } from 'vitest';

it.each([400, 600, 1000, 1500])('writes succeed once each when every disk begins to sync in %i ms', async (syncMs) => {
  const rig = await BackupRig.start(1);
  rig.startWriting();
  for (const node of [1, 2, 3]) rig.slowDisk(node, syncMs);
  await rig.wait(rig.sleep(3000));
  for (const value of [1n, 2n, 3n])
    expect(await rig.wait(rig.client.add('count', 1n, { timeoutMs: 10_000 }))).toMatchObject({ value });
});
