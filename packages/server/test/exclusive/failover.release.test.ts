/**
 * Real servers are killed, paused, stopped and replaced, one at a time. No operation fails, every group takes writes
 * before the server is back, and the server catches up. A bank keeps its total in every snapshot and in every restored
 * backup.
 *
 * `npm run soak:one` repeats the kills and pauses for as long as it is told.
 */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { completeOr } from '@kvorum/test-support/sample';
import { contentsOf, PATIENT, startBank, unlessSnapshotFails } from '@kvorum/test-support/servers/bank';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { pause, until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import type { Workload } from '@kvorum/test-support/servers/fault-run';
import { FaultRun } from '@kvorum/test-support/servers/fault-run';
import { killed, noticed, oldestReplaced, paused, stopped } from '@kvorum/test-support/servers/faults';
import { Load, sharedKeys } from '@kvorum/test-support/servers/load';
import { isPosix } from '@kvorum/test-support/servers/platform';

const PLACES = [0, 1, 2];
const PARTITIONS = 12;
const GROUPS = 1 + PARTITIONS;
const ROUNDS = completeOr(6, 1);
const TIMEOUT_MS = 600_000 * ROUNDS;
const CLEAN_UP_MS = 5000;

/** Clients that read and write the same keys. */
function startSharedKeys(cluster: Cluster, count: number): Workload {
  const clients = Array.from({ length: count }, () => cluster.client());
  const load = new Load(cluster.bench, clients, { pauseMs: 20, keyOf: sharedKeys(count), timeoutMs: WAIT_MS_MAX });
  return load.asWorkload(cluster.client());
}

/** Also restores the bank's backups into another cluster, and audits them there. */
async function startBankWithBackups(cluster: Cluster, groups: number): Promise<Workload> {
  const restorer = await (await Cluster.form(cluster.bench, 1, { partitions: 2 })).connect(PATIENT);
  const bank = await startBank(cluster);
  const { workers, auditor } = bank;
  expect(auditor.layout.groups).toHaveLength(groups);
  workers.repeat('backup', 200, async () => {
    const backup = await unlessSnapshotFails(() => buffer(auditor.backup({ snapshot: true })));
    await restorer.restore(() => Readable.from([backup]));
    const restored = await contentsOf(restorer.scan());
    bank.audit(restored);
    await Promise.all([...restored.keys()].map((key) => restorer.delete(key)));
  });
  return {
    progress: bank.progress,
    async check() {
      await workers.stop();
      await until('end of all transactions', CLEAN_UP_MS, async () => {
        const statuses = await Promise.all(cluster.addresses.map((address) => auditor.inspect(address)));
        return statuses.every(({ groups }) =>
          groups.every(({ intents = 0, commitRecords = 0 }) => intents + commitRecords === 0),
        );
      });
      await bank.check();
    },
  };
}

/** The number of groups that each server leads. */
async function leaderships(cluster: Cluster): Promise<number[]> {
  return (await cluster.statuses()).map(({ groups }) => groups.filter(({ leading }) => leading).length);
}

async function evenLeaderships(cluster: Cluster): Promise<void> {
  await until('even leaderships', WAIT_MS_MAX, async () => {
    const led = await leaderships(cluster);
    return Math.max(...led) - Math.min(...led) <= 1 && led.reduce((sum, count) => sum + count) === GROUPS;
  });
}

async function busiestLeader(cluster: Cluster): Promise<number> {
  const led = await leaderships(cluster);
  return led.indexOf(Math.max(...led));
}

async function endureWithBank(cluster: Cluster, groups: number): Promise<void> {
  const run = new FaultRun({ cluster }, [await startBankWithBackups(cluster, groups)]);
  await run.progress();
  for (let round = 1; round <= ROUNDS; round += 1) {
    const leader = cluster.nodes.indexOf(await cluster.leaderOf(1));
    for (const place of completeOr(PLACES, [leader, (leader + 1) % 3])) await run.endure(killed(cluster, place));
    await run.endure(noticed(paused(cluster, 2), cluster, 2, 0));
    await run.endure(oldestReplaced(cluster), []);
  }
  await run.check();
  expect(await (await cluster.connect(PATIENT)).verify()).toMatchObject({ differing: 0 });
}

async function endureWithSingleKeys(cluster: Cluster): Promise<void> {
  const writes = await Load.onEveryGroup(cluster.bench, cluster.client(), 2 * PARTITIONS, 'once');
  const run = new FaultRun({ cluster }, [writes.asWorkload(cluster.client()), startSharedKeys(cluster, 16)]);
  const noise = new Noise(1);
  await run.progress();

  await evenLeaderships(cluster);
  await run.endure(killed(cluster, 0));
  await evenLeaderships(cluster);
  for (const place of [1, 2]) {
    await until(`group led by server ${place}`, WAIT_MS_MAX, async () => (await leaderships(cluster))[place] !== 0);
    await run.endure(killed(cluster, place));
  }
  for (let turn = 0; turn < 3; turn += 1) await run.endure(paused(cluster, await busiestLeader(cluster)));
  await run.endure(stopped(cluster, await busiestLeader(cluster)));
  for (const place of completeOr(PLACES, [0])) await endureBriefly(run, cluster, place, 1000 + noise.below(1000));

  await run.check();
  expect((await cluster.caughtUp()).size).toBe(GROUPS);
}

/** A kill and a pause that end without waiting for the other servers to take over. */
async function endureBriefly(run: FaultRun, cluster: Cluster, place: number, pauseMs: number): Promise<void> {
  await run.endure(killed(cluster, place), []);
  await run.inflict(paused(cluster, (place + 1) % PLACES.length), () => pause(pauseMs));
  await run.recover();
}

it.runIf(isPosix)('a default cluster keeps the total of a bank', { timeout: TIMEOUT_MS }, async () => {
  await endureWithBank(await Cluster.form(testBench(), PLACES.length, { partitions: 'default' }), 2);
});

it.runIf(isPosix)('twelve partitions keep the total of a bank, and keep serving', { timeout: TIMEOUT_MS }, async () => {
  const cluster = await Cluster.form(testBench(), PLACES.length, { partitions: PARTITIONS });
  // The bank comes first, because its backups would also copy the other keys.
  await endureWithBank(cluster, GROUPS);
  await endureWithSingleKeys(cluster);
});

const soakMinutes = Number(process.env['SOAK_MINUTES'] ?? 0);
it.runIf(soakMinutes > 0)('soak', { timeout: (soakMinutes + 5) * 60_000 }, async () => {
  const cluster = await Cluster.form(testBench(), PLACES.length);
  const run = new FaultRun({ cluster }, [startSharedKeys(cluster, 64)]);
  const noise = new Noise(1);
  const endMs = performance.now() + soakMinutes * 60_000;
  while (performance.now() < endMs)
    await endureBriefly(run, cluster, noise.below(PLACES.length), 3000 + noise.below(7000));
  await run.check();
  await cluster.caughtUp();
});
