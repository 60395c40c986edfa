/**
 * Real nginx and HAProxy, on loopback, with the configurations of docs/operations/network.md.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Address } from '@kvorum/common';
import type { Bench } from './bench.ts';
import { freePort } from './bench.ts';
import { until, WAIT_MS_MAX } from './deadline.ts';
import { HOST } from './platform.ts';
import { openTcp } from './raw.ts';

export const PROXIES = ['nginx', 'haproxy'] as const;
export type Proxy = (typeof PROXIES)[number];

const PAGE = readFileSync(new URL('../../docs/operations/network.md', import.meta.url), 'utf8');
/** Debian installs both in /usr/sbin. */
const env = { ...process.env, PATH: `${process.env['PATH']}${path.delimiter}/usr/sbin` };

export function hasProxies(): boolean {
  return PROXIES.every((program) => spawnSync(program, ['-v'], { env }).status === 0);
}

function blocksOf(proxy: Proxy): string[] {
  return [...PAGE.matchAll(/^```(\w+)\n(.*?)^```/gms)].flatMap(([, type, text = '']) => (type === proxy ? text : []));
}

export function openConfig(proxy: Proxy): string {
  return blocksOf(proxy)[0] ?? '';
}

/** With the changes that the page describes for a secured cluster. */
export function securedConfig(proxy: Proxy, files: Readonly<Record<'ca' | 'cert' | 'key', string>>): string {
  const [open = '', changes = ''] = blocksOf(proxy);
  const secured =
    proxy === 'nginx'
      ? open.replace('listen 8080;', changes).replace('http://kvorum', 'https://kvorum')
      : open.replace(/^listen .*/ms, changes);
  return secured
    .replace('/etc/kvorum/ca.crt', files.ca)
    .replace('/etc/nginx/db.example.crt', files.cert)
    .replace('/etc/nginx/db.example.key', files.key);
}

/** The page's defaults and its section for the Redis port. With `caFile`, it has the change for a secured cluster. */
export function redisConfig(redisPorts: readonly number[], ports: readonly number[], caFile?: string): string {
  const section = blocksOf('haproxy').find((block) => block.startsWith('listen redis')) ?? '';
  const local = section.replaceAll(
    /10\.0\.0\.(\d):6379 check port 45678/g,
    (_, number) => `${HOST}:${redisPorts[number - 1]} check port ${ports[number - 1]}`,
  );
  const secured = caFile === undefined ? local : local.replace('default-server', `$& check-ssl ca-file ${caFile}`);
  return openConfig('haproxy').replace(/^listen .*/ms, secured);
}

/** Replaces the page's three nodes by `ports`, in turn, and its listening port by a free one. */
export async function startProxy(bench: Bench, proxy: Proxy, config: string, ports: number[]): Promise<Address> {
  const address = { host: HOST, port: await freePort() };
  const directory = bench.directory(`${proxy}-${address.port}`);
  let place = 0;
  const local = config
    .replaceAll(/\S+:45678/g, () => `${HOST}:${ports[place++ % ports.length]}`)
    .replace(/(listen |bind :)\d{4}/, `${proxy === 'nginx' ? 'listen' : 'bind'} ${HOST}:${address.port}`);
  const file = path.join(directory, 'proxy.conf');
  mkdirSync(directory, { recursive: true });
  writeFileSync(file, proxy === 'nginx' ? nginxMain(local) : local);
  const args = proxy === 'nginx' ? ['-p', directory, '-e', 'stderr', '-c', file] : ['-db', '-f', file];
  const child = spawn(proxy, args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  await once(child, 'spawn');
  const closed = once(child, 'close');
  bench.atEnd(async () => {
    child.kill('SIGKILL');
    await closed;
  });
  let log = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (log += text));
  await until(
    `start of ${proxy}`,
    WAIT_MS_MAX,
    async () => child.exitCode !== null || (await openTcp(address)).destroy(),
  );
  if (child.exitCode !== null) throw new Error(`${proxy} has ended: ${log}`);
  return address;
}

/** One process, which writes only to its own directory. */
function nginxMain(included: string): string {
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  return `daemon off; master_process off; pid nginx.pid; events {}
http { access_log off; ${temporary.join(' ')}\n${included}}\n`;
}
