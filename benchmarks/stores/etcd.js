/**
 * etcd as a store for a driver: the program on the PATH, with a larger quota and otherwise its defaults, so a write is
 * acknowledged once a quorum has synced it. etcd's own client, in Go, loads all members or only the leader.
 */
import { execFile, execFileSync } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { until } from '../lib/load.js';
import { freePorts, HOST, startServers, temporaryDirectory } from '../lib/processes.js';

/** Where Debian's golang-etcd-server-dev puts the sources. */
const GO_SOURCES = '/usr/share/gocode';
const NODES = 3;
/** The most that etcd recommends; its default is a quarter. */
const QUOTA_BYTES = 8 * 2 ** 30;

export function version() {
  return /Version: (\S+)/.exec(execFileSync('etcd', ['--version'], { encoding: 'utf8' }))[1];
}

/** Starts a cluster without clients. */
export async function startMembers() {
  const peerUrls = (await freePorts(2 * NODES)).map((port) => `http://${HOST}:${port}`);
  const urls = peerUrls.splice(NODES);
  const members = peerUrls.map((url, index) => `n${index}=${url}`).join();
  const servers = startServers(NODES, 'etcd', (index, directory) => [
    ...['--name', `n${index}`, '--data-dir', directory, '--initial-cluster', members],
    ...['--listen-peer-urls', peerUrls[index], '--initial-advertise-peer-urls', peerUrls[index]],
    ...['--listen-client-urls', urls[index], '--advertise-client-urls', urls[index]],
    ...['--quota-backend-bytes', QUOTA_BYTES, '--logger', 'zap', '--log-level', 'error'],
  ]);
  for (const url of urls) await until(`etcd at ${url}`, async () => (await fetch(`${url}/health`)).ok);
  return { ...servers, urls, leader: await leaderOf(urls) };
}

/** Returns undefined if the client cannot be built. */
export async function start() {
  const program = await buildGoLoad();
  if (program === undefined) return undefined;
  const { urls, leader, ...servers } = await startMembers();
  process.stderr.write(`comparing with etcd ${version()}\n`);
  return {
    ...servers,
    // The first is the faster for puts and gets. The client does not prefer the leader by itself.
    clients: [
      { name: 'etcd, leader only', command: [program, leader] },
      { name: 'etcd', command: [program, urls.join()] },
    ],
    async counts() {
      if ((await leaderOf(urls)) !== leader)
        process.stderr.write('etcd has another leader now, so that "leader only" is not its best: measure again\n');
      return {};
    },
    tidy: () => compact(urls[0]),
  };
}

async function leaderOf(urls) {
  return urls[(await metric(urls, 'server_is_leader')).indexOf(1)];
}

/** What each server says. */
async function metric(urls, name) {
  const texts = await Promise.all(urls.map(async (url) => (await fetch(`${url}/metrics`)).text()));
  return texts.map((text) => Number(new RegExp(`^etcd_${name} (.*)$`, 'm').exec(text)?.[1]));
}

/** Forgets old revisions, which Kvorum does not keep. */
async function compact(url) {
  const post = async (name, body) =>
    (await fetch(`${url}/v3/kv/${name}`, { method: 'POST', body: JSON.stringify(body) })).json();
  const { header } = await post('range', { key: btoa('any') });
  const { error } = await post('compaction', { revision: header.revision, physical: true });
  // It says so when nothing was written since the last time.
  if (error !== undefined && !error.includes('has been compacted')) throw new Error(`etcd did not compact: ${error}`);
}

/** Returns the path of the program, or undefined if Go or etcd's sources are missing. */
async function buildGoLoad() {
  const program = path.join(temporaryDirectory(), 'etcd-load');
  const source = path.join(import.meta.dirname, 'etcd-load.go');
  const GOPATH = [process.env.GOPATH ?? [], GO_SOURCES].flat().join(path.delimiter);
  const env = { ...process.env, GO111MODULE: 'off', GOPATH, GOFLAGS: '' };
  try {
    await promisify(execFile)('go', ['build', '-o', program, source], { env });
    return program;
  } catch (error) {
    process.stderr.write(`without etcd's own client: ${String(error.stderr || error.message).split('\n')[0]}\n`);
    return undefined;
  }
}
