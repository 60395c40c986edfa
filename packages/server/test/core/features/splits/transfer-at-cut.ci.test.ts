/** A replica snapshot that is being sent while its sender makes the cut. */
import { settingsWith } from '@kvorum/common';
import { put } from '@kvorum/test-support/core/values';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Cuts } from '../../../../src/core/replication/cuts.ts';
import { KEYS, SplittingCluster } from './splitting-cluster.ts';

it.each([1, 200])('gives the receiver only the keys of each heir, if the cut comes after %i bytes', (bytes) => {
  const cluster = new SplittingCluster({ hasShortLogs: true });
  const { nodes } = cluster;
  const limits = { sharesPerGroupMax: 1, retainedEntriesMax: 1, snapshotChunkBytes: 50, snapshotBytesPerSecond: 2000 };
  const settings = settingsWith({ limits, timings: { deadAfterMs: 0 } });
  nodes.kill(1, 2, 3);
  for (const port of [1, 2]) nodes.start(port, { settings });
  const holdCut = vi.spyOn(Cuts.prototype, 'proposal').mockReturnValue(undefined);
  onTestFinished(() => holdCut.mockRestore());
  cluster.beginSplit(3);
  cluster.awaitCommit(3);
  for (const key of KEYS) cluster.outcomeOf(cluster.request(put(key, key), 0));
  nodes.run(2000);

  const { node } = nodes.start(3, { settings });
  const copiedBytes = (): number => node.report().groups.find(({ group }) => group === 1)?.copiedBytes ?? 0;
  nodes.until(() => copiedBytes() >= bytes);
  holdCut.mockRestore();
  nodes.until(() => [1, 2].every((port) => cluster.replica(port, 2) !== undefined));
  expect([copiedBytes() > 0, cluster.replica(3, 1)?.applied.splits]).toEqual([true, 0]);
  cluster.expectDivided();

  nodes.kill(1);
  cluster.outrunLogs();
  cluster.expectDivided();
});
