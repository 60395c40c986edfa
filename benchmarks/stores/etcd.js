/**
 * etcd as a store for a driver: the program on the PATH, with a larger quota and otherwise its defaults, so a write is
 * acknowledged once a quorum has synced it. With Go and etcd's Go sources, etcd's own client loads all members or only
 * the leader. A minimal gRPC client in Node.js is always available.
 */
import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import path from 'node:path';
import { promisify } from 'node:util';
import { Writer } from '@kvorum/common';
import { nodeLoad } from '../lib/driver.js';
import { until } from '../lib/load.js';
import { freePorts, HOST, startServers, temporaryDirectory } from '../lib/processes.js';
import { sum } from '../lib/statistics.js';

/** Where Debian's golang-etcd-server-dev puts the sources. */
const GO_SOURCES = '/usr/share/gocode';
/** The most that etcd recommends; its default is a quarter. */
const QUOTA_BYTES = 8 * 2 ** 30;
const GRPC_HEADERS = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' };
const GRPC_HEAD_BYTES = 5;

export function version() {
  return /Version: (\S+)/.exec(execFileSync('etcd', ['--version'], { encoding: 'utf8' }))[1];
}

/** Starts a cluster without clients. */
export async function startMembers(nodes = 3) {
  const peerUrls = (await freePorts(2 * nodes)).map((port) => `http://${HOST}:${port}`);
  const urls = peerUrls.splice(nodes);
  const members = peerUrls.map((url, index) => `n${index}=${url}`).join();
  const servers = startServers(nodes, 'etcd', (index, directory) => [
    ...['--name', `n${index}`, '--data-dir', directory, '--initial-cluster', members],
    ...['--listen-peer-urls', peerUrls[index], '--initial-advertise-peer-urls', peerUrls[index]],
    ...['--listen-client-urls', urls[index], '--advertise-client-urls', urls[index]],
    ...['--quota-backend-bytes', QUOTA_BYTES, '--logger', 'zap', '--log-level', 'error'],
  ]);
  for (const url of urls) await until(`etcd at ${url}`, async () => (await fetch(`${url}/health`)).ok);
  return { ...servers, urls, leader: await leaderOf(urls) };
}

export async function start({ nodes } = {}) {
  const program = await buildGoLoad();
  const { urls, leader, ...servers } = await startMembers(nodes);
  process.stderr.write(`comparing with etcd ${version()}\n`);
  const inGo = [
    { name: 'etcd, client in Go', command: [program, urls.join()], isGo: true },
    // The client does not prefer the leader by itself, so the other members forward its requests.
    { name: 'etcd, client in Go, leader only', command: [program, leader], isGo: true, isAtLeader: true },
  ];
  return {
    ...servers,
    leader,
    clients: [...(program ? inGo : []), { name: 'etcd, client in Node.js', command: nodeLoad('etcd', urls) }],
    async counts() {
      if ((await leaderOf(urls)) !== leader)
        process.stderr.write('etcd has another leader now, so that "leader only" is not its best: measure again\n');
      return { syncs: sum(await metric(urls, 'disk_wal_fsync_duration_seconds_count')) };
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

/** A connection to each server, taken in turns, as etcd's own client does. */
export async function connect(urls) {
  const sessions = urls.map((url) => connectHttp2(url));
  await Promise.all(sessions.map((session) => once(session, 'connect')));
  let turn = 0;
  const call = (method, fields) => unary(sessions[turn++ % urls.length], `/etcdserverpb.KV/${method}`, message(fields));
  return {
    put: (key, value) => call('Put', [Buffer.from(key), value]),
    get: (key) => call('Range', [Buffer.from(key)]),
    close: () => sessions.forEach((session) => session.close()),
  };
}

/**
 * A message of protocol buffers whose fields 1, 2, ... are bytes, as gRPC frames it. Kvorum's codec has the same
 * varints.
 */
function message(fields) {
  const writer = new Writer().raw(new Uint8Array(GRPC_HEAD_BYTES));
  fields.forEach((bytes, index) => writer.uint(((index + 1) << 3) | 2).bytes(bytes));
  const frame = Buffer.from(writer.finish());
  frame.writeUInt32BE(frame.length - GRPC_HEAD_BYTES, 1);
  return frame;
}

/** A call with one answer, of which nothing is read but whether it went well. */
function unary(session, path, body) {
  return new Promise((resolve, reject) => {
    const stream = session.request({ ...GRPC_HEADERS, ':path': path });
    stream.on('trailers', ({ 'grpc-status': status, 'grpc-message': text }) => {
      if (status === '0') resolve();
      else reject(new Error(`etcd: ${text}`));
    });
    stream.on('error', reject);
    stream.resume();
    stream.end(body);
  });
}
