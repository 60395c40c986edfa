/** A real S3-compatible server on loopback: the program `weed` of SeaweedFS, which must be on the PATH. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { AwsClient } from 'aws4fetch';
import { freePort } from './bench.ts';

const START_MS_MAX = 60_000;
const LOG_CHARACTERS_MAX = 4000;

export interface Seaweed {
  /** The variables that lead the client to this server. */
  readonly env: Record<string, string>;
  readonly bucket: string;
  /** Sends a signed request. `target` follows the bucket in the URL. */
  fetch(target: string, init?: RequestInit): Promise<Response>;
  stop(): Promise<void>;
}

/** Resolves when the empty bucket accepts writes. `stop` removes the directory. */
export async function startSeaweed(directory = mkdtempSync(path.join(tmpdir(), 'kvorum-seaweed-'))): Promise<Seaweed> {
  const credentials = { accessKey: 'kvorum-test', secretKey: randomUUID() };
  const identities = [{ name: 'test', credentials: [credentials], actions: ['Admin', 'Read', 'Write', 'List'] }];
  writeFileSync(path.join(directory, 's3.json'), JSON.stringify({ identities }));
  const flags: Record<string, string | number | boolean> = {
    dir: directory,
    ip: '127.0.0.1',
    'ip.bind': '127.0.0.1',
    'master.telemetry': false,
    'master.raftHashicorp': true,
    'master.electionTimeout': '1s',
    'master.volumeSizeLimitMB': 1024,
    'volume.max': 32,
    'filer.localSocket': path.join(directory, 'filer.sock'),
    s3: true,
    's3.config': path.join(directory, 's3.json'),
    's3.localSocket': path.join(directory, 's3.sock'),
    's3.port.iceberg': 0,
  };
  for (const service of ['master', 'volume', 'filer', 's3'])
    for (const port of ['port', 'port.grpc']) flags[`${service}.${port}`] = await freePort();
  const args = [`-logdir=${directory}`, 'server', ...Object.entries(flags).map(([name, value]) => `-${name}=${value}`)];
  const child = spawn('weed', args, {
    cwd: directory,
    env: { PATH: process.env['PATH'] },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let log = '';
  child.stderr.on('data', (chunk) => (log = `${log}${chunk}`.slice(-LOG_CHARACTERS_MAX)));
  child.on('error', (error) => (log += error.message));
  const closed = new Promise((resolve) => child.on('close', resolve));
  const kill = () => child.kill('SIGKILL');
  process.prependOnceListener('exit', kill);

  const endpoint = `http://127.0.0.1:${flags['s3.port']}`;
  const { accessKey: accessKeyId, secretKey: secretAccessKey } = credentials;
  const aws = new AwsClient({ accessKeyId, secretAccessKey, service: 's3', region: 'us-east-1', retries: 0 });
  const seaweed: Seaweed = {
    env: { AWS_ENDPOINT_URL: endpoint, AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey },
    bucket: 'backups',
    fetch: (target, init) => aws.fetch(`${endpoint}/${seaweed.bucket}${target}`, init),
    async stop() {
      process.off('exit', kill);
      kill();
      await closed;
      rmSync(directory, { recursive: true, force: true });
    },
  };
  const signal = AbortSignal.timeout(START_MS_MAX);
  while (!signal.aborted && child.exitCode === null) {
    if (await acceptsWrites(seaweed, signal).catch(() => false)) return seaweed;
    await setTimeout(200);
  }
  await seaweed.stop();
  throw new Error(`weed did not start:\n${log}`);
}

async function acceptsWrites(seaweed: Seaweed, signal: AbortSignal): Promise<boolean> {
  await seaweed.fetch('', { method: 'PUT', signal });
  const { ok } = await seaweed.fetch('/probe', { method: 'PUT', body: 'probe', signal });
  return ok && (await seaweed.fetch('/probe', { method: 'DELETE', signal })).ok;
}
