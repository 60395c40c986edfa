/** What `status` says about the last backup and the reach of a revert, on a cluster in this process. */
import { SystemClock } from '@kvorum/client';
import { recordBackup, surveyCluster } from '@kvorum/client/internal';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { start } from '@kvorum/test-support/cli/cluster-session';
import { reportStatus } from '../src/cluster/status-report.ts';

const HOUR = 3_600_000;

async function newCluster() {
  const cluster = await startTestCluster({ nodes: 1, partitions: 2 });
  onTestFinished(async () => {
    vi.restoreAllMocks();
    await cluster.close();
  });
  const { client } = cluster;
  const text = async () => (await start(['status'], { client }).done).out;
  const json = async () =>
    reportStatus(await surveyCluster(client, await client.ready(), { timeoutMs: 5000 }), (_, each) => each).json;
  return { cluster, client, text, json };
}

function advanceWallClock(ms: number): void {
  vi.spyOn(SystemClock.prototype, 'wallMs').mockImplementation(() => Date.now() + ms);
}

it('shows the last backup, and warns from the second missed one until the schedule ends', async () => {
  const { client, text, json } = await newCluster();
  expect(await text()).toMatch(/^backups +none recorded; no schedule$/m);
  expect(await recordBackup(client, { ageMs: 60_000.5, everyMs: HOUR })).toBeUndefined();
  advanceWallClock(HOUR);
  expect(await text()).toMatch(/^backups +last 1h1m ago, at \S+Z; due every 1h$/m);
  expect((await json()).backup).toMatchObject({ missed: 1, overdue: false });
  advanceWallClock(2 * HOUR);
  expect(await text()).toMatch(/^warning +a backup is due every 1h, and the last 2 are missing/m);
  await recordBackup(client, { everyMs: 0 });
  expect((await json()).backup).toMatchObject({ takenMs: expect.any(Number), everyMs: null, overdue: false });
});

it('recordBackup returns an error if the backup is of another cluster, or the cluster is down', async () => {
  const { cluster, client, json } = await newCluster();
  expect(await recordBackup(client, { ageMs: 0, clusterId: 'other' })).toMatchObject({ code: 'bad-request' });
  expect((await json()).backup?.takenMs).toBeNull();
  cluster.kill(1);
  expect(await recordBackup(client, { ageMs: 0, timeoutMs: 20 })).toMatchObject({ name: 'KvorumError' });
});

it('shows the earliest moment that a revert accepts, and none while the history is off', async () => {
  const { client, text, json } = await newCluster();
  const expectExactReach = async (): Promise<number> => {
    const { sinceMs } = (await json()).revert as { sinceMs: number };
    const revertTo = (timeMs: number) =>
      start(['revert', 'k', '--prefix', '--to', new Date(timeMs).toJSON(), '--dry-run'], { client }).done;
    expect(await revertTo(sinceMs)).toMatchObject({ status: 0 });
    expect((await revertTo(sinceMs - 1)).err).toContain(new Date(sinceMs).toJSON());
    return sinceMs;
  };
  expect(await text()).toMatch(/^revert +no changes yet$/m);
  await client.put('k', '1');
  const firstMs = await expectExactReach();
  expect(await text()).toMatch(/^revert +reaches back \d+s, to \S+Z$/m);

  advanceWallClock(1000);
  await client.cluster.setHistory({ enabled: false });
  await client.put('k', '2');
  expect(await text()).toMatch(/^revert +not possible/m);
  await client.cluster.setHistory({ enabled: true });
  await expect.poll(async () => (await json()).revert?.state).toBe('available');
  expect(await expectExactReach()).toBeGreaterThan(firstMs);
});
