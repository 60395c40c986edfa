/** A backup is one instant of the whole cluster, or it fails. On clusters in this process. */
import { Readable } from 'node:stream';
import type { Client, TakeBackupOptions } from '@kvorum/client';
import { defaultLimits } from '@kvorum/common';
import type { TestCluster } from '@kvorum/testing';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { skippableTime } from '@kvorum/test-support/skippable-time';
import { defaultClientTimings } from '../../client/src/core/index.ts';

const skipping = skippableTime();
const { backupAttemptsMax } = defaultClientTimings;
vi.spyOn(defaultClientTimings, 'backupPauseMsMax', 'get').mockReturnValue(0);

const KEYS = Array.from({ length: 12 }, (_, place) => `key/${place}`);

async function start(partitions = 3): Promise<TestCluster> {
  const cluster = await startTestCluster({ nodes: 1, partitions });
  onTestFinished(() => cluster.close());
  return cluster;
}

const incrementAll = (client: Client) => KEYS.reduce((atomic, key) => atomic.add(key, 1), client.atomic()).commit();

/** Runs `disturb` after each page of keys, before the backup goes on. */
async function backUp(client: Client, disturb: () => unknown, options: TakeBackupOptions = {}): Promise<Uint8Array[]> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of client.backup(options)) {
    chunks.push(chunk);
    if (Buffer.from(chunk).includes('key/')) await disturb();
  }
  return chunks;
}

/** Returns the distinct values, and what the restore has reported. */
async function restored(chunks: readonly Uint8Array[]) {
  const { client } = await start(2);
  const onKind = vi.fn();
  expect(await client.restore(() => Readable.from(chunks), { onKind })).toBe(KEYS.length);
  const values = new Set((await client.getMany(KEYS)).map((found) => found?.text));
  return { values: [...values].sort(), reports: onKind.mock.calls };
}

/** Ends the first snapshots that it is called in, and commits a transaction each time. */
function losing(cluster: TestCluster, snapshots: number): () => Promise<void> {
  let left = snapshots;
  return async () => {
    if (left-- > 0) {
      cluster.kill(...cluster.nodes);
      cluster.restart(...cluster.nodes);
    }
    await skipping(incrementAll(cluster.client));
  };
}

it.each([1, 3])('excludes writes that are made while the backup reads %i partitions', async (partitions) => {
  const { client } = await start(partitions);
  await incrementAll(client);
  const onKind = vi.fn();
  const chunks = await backUp(client, () => incrementAll(client), { onKind, snapshot: true });
  expect(onKind.mock.calls).toEqual([['snapshot']]);
  expect(await restored(chunks)).toEqual({ values: ['1'], reports: [['snapshot', undefined]] });
});

it('starts over with a new snapshot whenever it loses one, as in a rolling restart', async () => {
  const cluster = await start();
  await incrementAll(cluster.client);
  const chunks = await backUp(cluster.client, losing(cluster, 5));
  expect(await restored(chunks)).toEqual({ values: ['6'], reports: [['snapshot', undefined]] });
});

it('falls back to a per-partition backup with a warning if snapshot is false and every snapshot is lost', async () => {
  const cluster = await start();
  await incrementAll(cluster.client);
  const emitWarning = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => emitWarning.mockRestore());
  const chunks = await backUp(cluster.client, losing(cluster, backupAttemptsMax), { snapshot: false });
  const warning = expect.stringMatching(/not a snapshot.*part of a transaction/) as string;
  expect(emitWarning).toHaveBeenCalledWith(warning, { type: 'KvorumWarning', code: 'KVORUM_BACKUP_NO_SNAPSHOT' });
  expect(await restored(chunks)).toEqual({ values: ['11', '12', '13'], reports: [['per-partition', warning]] });
});

it.each([true, undefined])('fails after losing every snapshot if the option snapshot is %s', async (snapshot) => {
  const cluster = await start();
  await incrementAll(cluster.client);
  await expect(backUp(cluster.client, losing(cluster, backupAttemptsMax), { snapshot })).rejects.toMatchObject({
    code: 'snapshot-expired',
    message: expect.stringContaining('--allow-per-partition') as string,
  });
  const invalid = { snapshot: 'yes' } as unknown as TakeBackupOptions;
  await expect(cluster.client.backup(invalid).next()).rejects.toThrow('snapshot must be true or false');
});

it('reports a cancellation without suggesting --allow-per-partition', async () => {
  const { client } = await start();
  await incrementAll(client);
  const stop = new AbortController();
  await expect(backUp(client, () => stop.abort(), { signal: stop.signal, snapshot: true })).rejects.toMatchObject({
    code: 'cancelled',
    message: expect.not.stringContaining('--allow-per-partition') as string,
  });
});

it('releases its snapshot when its consumer stops', async () => {
  const { client } = await start();
  await incrementAll(client);
  const stop = (): never => {
    throw new Error('the disk is full');
  };
  for (let backups = 0; backups <= defaultLimits.clusterSnapshotsMax; backups += 1)
    await expect(backUp(client, stop, { snapshot: true })).rejects.toThrow('the disk is full');
});
