/** The client's wait for an erasure ends when waiting cannot help. */
import { startTestCluster } from '@kvorum/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Eraser } from '../../../../src/core/features/erasure/eraser.ts';

it('purgeHistory reports through onProgress that a snapshot blocks the rewrite', async () => {
  const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  onTestFinished(() => cluster.close());
  const { client } = cluster;
  const status = { groups: [], hasFormerReplicas: false, lacksSpace: false, setAside: [] };
  const spy = vi.spyOn(Eraser.prototype, 'status', 'get');
  spy.mockReturnValue({ ...status, isBlocked: true, readers: ['snapshot 1'] });
  onTestFinished(() => spy.mockRestore());
  const stop = new AbortController();
  const onProgress = vi.fn(() => stop.abort());
  await client.cluster.purgeHistory({ onProgress, signal: stop.signal }).catch(() => undefined);
  expect(onProgress).toHaveBeenCalledWith([expect.objectContaining({ kind: 'snapshot' })]);
});
