/**
 * A rolling deploy on real servers. The old version of an application runs on the client of the last release, and knows
 * one index. The new version adds two. Both write while a node is killed, and every look-up is compared with a filtered
 * scan.
 */
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Release } from '@kvorum/test-support/servers/release';
import { Workers } from '@kvorum/test-support/servers/workers';
import { beforeAll, it } from 'vitest';
import type { User, Users } from '../indexes/deployment.ts';
import { compareWithScans, COUNTS, runThroughKill, userOf, valueOf, write } from '../indexes/deployment.ts';

const email = { unique: true, key: (user: User) => user.email };
const handle = { unique: true, key: (user: User) => user.handle };
const team = { key: (user: User) => user.team };

let last: Release;

beforeAll(async () => {
  last = await Release.of('0.8');
});

async function deploy(partitions: number): Promise<void> {
  const bench = testBench();
  const cluster = await Cluster.form(bench, 3, { partitions });
  const options = { timeoutMs: WAIT_MS_MAX };
  const old: Users = (await cluster.connect(options, last)).bucket('users', { indexes: { email } });
  for (let n = 0; n < COUNTS.handle; n += 1) await old.put(`u${n}`, userOf(n));
  const openNew = async (): Promise<Users> =>
    (await cluster.connect(options)).bucket('users', { indexes: { email, handle, team } });
  const [writer, reader] = [await openNew(), await openNew()];
  await writer.reindex();

  const workers = new Workers(bench);
  workers.repeat('old writer', 2, (n) => write(old, n));
  workers.repeat('new writer', 2, (n) => write(writer, 3 * n + 1));
  workers.repeat('old reader', 2, (n) => compareWithScans(old, 'email', valueOf('email', n)));
  for (const index of ['email', 'handle', 'team'] as const)
    workers.repeat(`reader of ${index}`, 2, (n) => compareWithScans(reader, index, valueOf(index, n)));
  await runThroughKill(cluster, workers);
  await workers.stop();

  const latecomer = await openNew();
  for (const index of ['email', 'handle', 'team'] as const)
    for (let n = 0; n < COUNTS[index]; n += 1) await compareWithScans(latecomer, index, valueOf(index, n));
}

it('look-ups equal filtered scans while two versions write four partitions', () => deploy(4));

it('look-ups equal filtered scans while two versions write one partition', () => deploy(1));
