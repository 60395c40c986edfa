/** An S3-compatible server on loopback: the program `weed` of SeaweedFS, with its telemetry off. */
import { randomUUID } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { AwsClient } from 'aws4fetch';
import { until } from './load.js';
import { freePorts, HOST, MIB, startServers } from './processes.js';

const BUCKET = 'backups';
const PORT_FLAGS = ['s3', 'master', 'volume', 'filer'].flatMap((service) => [
  `${service}.port`,
  `${service}.port.grpc`,
]);
/**
 * A new server accepts a tiny object at once, but holds its first large one for about 15 s. The probe is large, so that
 * no measurement includes that wait.
 */
const PROBE_BYTES = 24 * MIB;
const PROBE_MS_MAX = 60_000;

export function hasSeaweed() {
  return (process.env.PATH ?? '').split(path.delimiter).some((folder) => existsSync(path.join(folder, 'weed')));
}

/** Resolves once the bucket at `url` accepts writes. `env` has the variables that lead a client there. */
export async function startSeaweed() {
  const ports = await freePorts(PORT_FLAGS.length);
  const accessKey = 'benchmark';
  const secretKey = randomUUID();
  const argsOf = (_, directory) => {
    const identities = [{ name: accessKey, credentials: [{ accessKey, secretKey }], actions: ['Admin'] }];
    writeFileSync(path.join(directory, 's3.json'), JSON.stringify({ identities }));
    const flags = {
      dir: directory,
      ip: HOST,
      'ip.bind': HOST,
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
      ...Object.fromEntries(PORT_FLAGS.map((flag, index) => [flag, ports[index]])),
    };
    return [`-logdir=${directory}`, 'server', ...Object.entries(flags).map(([name, value]) => `-${name}=${value}`)];
  };
  const { stop } = startServers(1, 'weed', argsOf, { stdio: 'ignore', env: { PATH: process.env.PATH } });

  const endpoint = `http://${HOST}:${ports[0]}`;
  const aws = new AwsClient({
    accessKeyId: accessKey,
    secretAccessKey: secretKey,
    service: 's3',
    region: 'us-east-1',
    retries: 0,
  });
  const put = (target, body) =>
    aws.fetch(`${endpoint}/${target}`, { method: 'PUT', body, signal: AbortSignal.timeout(PROBE_MS_MAX) });
  await until('weed', async () => {
    await put(BUCKET);
    return (await put(`${BUCKET}/probe`, Buffer.alloc(PROBE_BYTES))).ok;
  });
  const env = { AWS_ENDPOINT_URL: endpoint, AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey };
  return { url: `s3://${BUCKET}`, env, stop };
}
