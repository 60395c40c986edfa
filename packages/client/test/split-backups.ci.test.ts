/** Backups and restores that begin at any moment of a split. */
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { BackupRig, KEYS } from '@kvorum/test-support/core/backup-rig';

const STEP_MS = 60;
const DELAYS_MS = Array.from({ length: 8 }, (_, step) => step * STEP_MS);

/** Slow disks stretch the split, so that the delays reach each of its steps. */
async function beginSplit(rig: BackupRig, delayMs: number): Promise<void> {
  for (const node of [1, 2, 3]) rig.slowDisk(node, 10 * node);
  rig.cluster.request(1, { type: 'partitions', count: 4 });
  await rig.wait(rig.sleep(delayMs));
}

it.each(DELAYS_MS)('a backup that begins %i ms into a split has each key once', async (delayMs) => {
  const rig = await BackupRig.start(2);
  await beginSplit(rig, delayMs);
  expect(await rig.backUp()).toMatchObject({ kind: 'snapshot', keys: KEYS.length });
  rig.cluster.settle();
  expect(rig.cluster.layout.formerCounts).toEqual([2]);
});

it.each(DELAYS_MS)('a restore that begins %i ms into a split completes, and so does the split', async (delayMs) => {
  const rig = await BackupRig.start(2);
  const chunks = await rig.wait(Readable.from(rig.client.backup()).toArray());
  await rig.wait(rig.client.deletePrefix('key/'));
  await beginSplit(rig, delayMs);
  expect(await rig.wait(rig.client.restore(() => Readable.from(chunks), { onKind: () => undefined }))).toBe(
    KEYS.length,
  );
  rig.cluster.settle();
  rig.cluster.run(1000);
  expect(rig.cluster.layout.formerCounts).toEqual([2]);
  expect((await rig.wait(rig.connect().getMany(KEYS))).map((found) => found?.text)).toEqual(KEYS.map(() => 'old'));
  const replicas = rig.cluster.ids.flatMap((id) => rig.cluster.server(id).node.report().groups);
  expect(replicas.filter(({ restore }) => restore !== undefined)).toEqual([]);
});
