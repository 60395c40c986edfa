/**
 * The time and memory of each way to save data and get it back. One cluster is filled, with the history off, and every
 * step is a process of the command line. The salvage reads the directories of killed servers, and the full restore
 * loads its file into a new cluster.
 *
 * Every rate counts all values, because a partial restore reads the whole backup too.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, rmSync } from 'node:fs';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import '../scripts/register-strip-types.js';
import { Cluster, programOf } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { inParallel, until } from './lib/load.js';
import { MIB, startProcess, stopProcesses, temporaryDirectory, untilQuiet } from './lib/processes.js';
import { print, table } from './lib/table.js';

const FILL_BYTES_IN_FLIGHT = 4 * MIB;
const DELETED_PREFIX = 'tenth-0/';
const REPORT_PEAK = new URL('./lib/report-peak.js', import.meta.url).href;

const flags = benchmark('recovery', 'Times backups, a partial restore, a salvage and a full restore.')
  .option('--megabytes <n>', 'size of all values', positiveInteger, 200)
  .option('--value-bytes <n>', 'size of each value', positiveInteger, 32_000)
  .option('--nodes <n>', 'number of servers', positiveInteger, 1)
  .parse()
  .opts();

const value = randomBytes(flags.valueBytes);
const keys = Math.ceil((flags.megabytes * 1e6) / value.length);
const file = path.join(temporaryDirectory(), 'backup.kvorum');

const hasSeaweed = process.env.PATH.split(path.delimiter).some((folder) => existsSync(path.join(folder, 'weed')));
if (!hasSeaweed) print('Skipping the backup to S3: "weed" of SeaweedFS is not on the PATH.');
const [original, store] = await Promise.all([startCluster().then(fill), hasSeaweed ? startStore() : undefined]);
const row = table(['Step', 'Time (s)', 'MB/s', 'Peak RSS (MiB)']);

await measure('Backup to a file', [...original.command, 'backup', file]);

if (store !== undefined) {
  const recipient = await identityToRecipient(await generateIdentity());
  const args = [...original.command, 'backup', `s3://${store.bucket}/kvorum`, '--recipient', recipient];
  await measure('Encrypted backup to S3', args, store.env);
  await store.stop();
}

await original.client.deletePrefix(DELETED_PREFIX);
await expectKeys(original, keys - Math.ceil(keys / 10));
await measure('Partial restore of a tenth', [...original.command, 'restore', file, '--prefix', DELETED_PREFIX]);
await expectKeys(original, keys);
rmSync(file);

await original.client.close();
await stopProcesses(original.cluster.processes);
const directories = original.cluster.founders.map((index) => path.join(original.cluster.directory, `${index}`));
await measure('Salvage', ['server', 'salvage', ...directories, '--output', file]);
await original.cluster.stop();

const replacement = await startCluster();
await measure('Full restore', [...replacement.command, 'restore', file]);
await expectKeys(replacement, keys);
await replacement.cluster.stop();

async function startCluster() {
  const cluster = await Cluster.start({ nodes: flags.nodes });
  const client = await cluster.connect({ timeoutMs: 60_000 });
  await client.cluster.setHistory({ enabled: false });
  return { cluster, client, command: ['client', '-s', cluster.addresses[0]] };
}

async function startStore() {
  const { startSeaweed } = await import('../test-support/servers/seaweed.ts');
  const seaweed = await startSeaweed(temporaryDirectory());
  // A new server holds its first large object for about 15 s, which no measurement may include.
  const probe = () =>
    seaweed.fetch('/probe', { method: 'PUT', body: Buffer.alloc(24 * MIB), signal: AbortSignal.timeout(60_000) });
  await until('weed', async () => (await probe()).ok);
  return seaweed;
}

async function fill(started) {
  await inParallel(
    Math.min(1000, Math.ceil(FILL_BYTES_IN_FLIGHT / value.length)),
    (next) => next < keys,
    (next) => started.client.put(`tenth-${next % 10}/${next}`, value),
  );
  await untilQuiet(started.cluster.pids);
  return started;
}

async function measure(step, args, env) {
  const startMs = performance.now();
  // The user's own AWS settings must not redirect the backup.
  const child = startProcess(process.execPath, ['--import', REPORT_PEAK, programOf(), ...args], {
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    env: { PATH: process.env.PATH, TMPDIR: process.env.TMPDIR, ...env },
  });
  const outputs = child.stdio.slice(1).map((stream) => text(stream));
  const [[status, signal], stdout, stderr, peakBytes] = await Promise.all([once(child, 'exit'), ...outputs]);
  if (status !== 0) throw new Error(`${step} ended with ${status ?? signal}:\n${stdout}${stderr}`);
  const seconds = (performance.now() - startMs) / 1000;
  row(step, seconds, flags.megabytes / seconds, Number(peakBytes) / MIB);
}

async function expectKeys({ client }, expected) {
  const found = await client.count();
  if (found !== expected) throw new Error(`the cluster has ${found} keys instead of ${expected}`);
}
