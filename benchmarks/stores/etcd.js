/**
 * Servers of etcd (Debian's package etcd-server, or any that is on the path), with a larger quota and otherwise their defaults: a write is answered once a majority has synced it.
 * There are two clients: one in Go, with etcd's own library, where Go and Debian's golang-etcd-server-dev are there, at all members or at the leader;
 * and one in this language, which says what etcd's protocol needs and nothing else.
 */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { freePorts } from '../free-ports.js';
import { startServer, stopServers } from '../processes.js';
import { untilHealthy } from './until-healthy.js';

/** Where Debian puts the sources of Go packages. */
const GO_SOURCES = '/usr/share/gocode';
/** The most that etcd recommends; its default is a quarter. */
const QUOTA_BYTES = 8 * 2 ** 30;
/** What both clients can do. */
const operations = ['put', 'get', 'mixed'];

export async function start(directory, { nodes }) {
  const ports = await freePorts(2 * nodes);
  const url = (port) => `http://127.0.0.1:${port}`;
  const members = ports.slice(0, nodes).map((port, place) => `n${place}=${url(port)}`);
  const servers = members.map((_, place) => {
    const [peer, client] = [url(ports[place]), url(ports[nodes + place])];
    const own = ['--name', `n${place}`, '--data-dir', path.join(directory, `etcd-${place}`)];
    own.push('--quota-backend-bytes', `${QUOTA_BYTES}`);
    const peers = ['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer];
    const clients = ['--listen-client-urls', client, '--advertise-client-urls', client];
    const log = ['--logger', 'zap', '--log-level', 'error'];
    return startServer('etcd', [...own, ...peers, ...clients, '--initial-cluster', members.join(','), ...log], {
      stdio: 'inherit',
    });
  });
  const urls = ports.slice(nodes).map(url);
  for (const each of urls) await untilHealthy(`${each}/health`);
  const program = await buildGoProgram(new URL('etcd-load.go', import.meta.url), directory, 'etcd-load');
  const go = { name: 'etcd, client in Go', program, servers: urls, operations };
  const leader = await leaderOf(urls);
  // Spares the others passing requests on; the client does not do that by itself.
  const atLeader = { ...go, name: 'etcd, client in Go, leader only', servers: [leader], isAtLeader: true };
  return {
    pids: servers.map(({ pid }) => pid),
    clients: [
      ...(program === undefined ? [] : [go, atLeader]),
      { name: 'etcd, client in Node.js', module: 'etcd', servers: urls, operations },
    ],
    async counts() {
      if ((await leaderOf(urls)) !== leader)
        process.stderr.write('etcd has another leader now, so that "leader only" is not its best: measure again\n');
      return { syncs: (await metric(urls, 'disk_wal_fsync_duration_seconds_count')).reduce((a, b) => a + b) };
    },
    tidy: () => compact(urls[0]),
    stop: () => stopServers(servers),
  };
}

export async function leaderOf(urls) {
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
export async function buildGoProgram(sourceUrl, directory, name) {
  const program = path.join(directory, name);
  const source = fileURLToPath(sourceUrl);
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: GO_SOURCES, GOFLAGS: '' };
  try {
    await promisify(execFile)('go', ['build', '-o', program, source], { env });
    return program;
  } catch (error) {
    process.stderr.write(`without etcd's own client: ${String(error.stderr || error.message).split('\n')[0]}\n`);
    return undefined;
  }
}

/** A connection to each server, taken in turns, as etcd's own client does. */
export async function connect(servers) {
  const sessions = await Promise.all(
    servers.map(async (url) => {
      const session = connectHttp2(url);
      await once(session, 'connect');
      return session;
    }),
  );
  let turn = 0;
  const call = (method, fields) => {
    turn += 1;
    return unary(sessions[turn % sessions.length], `/etcdserverpb.KV/${method}`, message(fields));
  };
  return {
    put: (key, value) => call('Put', [Buffer.from(key), value]),
    get: (key) => call('Range', [Buffer.from(key)]),
    async close() {
      await Promise.all(sessions.map((session) => new Promise((resolve) => session.close(resolve))));
    },
  };
}

/** A message of protocol buffers whose fields 1, 2, ... are bytes, as gRPC frames it. */
function message(fields) {
  const parts = fields.flatMap((bytes, place) => [varint(((place + 1) << 3) | 2), varint(bytes.length), bytes]);
  const head = Buffer.alloc(5);
  head.writeUInt32BE(
    parts.reduce((sum, part) => sum + part.length, 0),
    1,
  );
  return Buffer.concat([head, ...parts]);
}

function varint(value) {
  const bytes = [];
  for (let rest = value; ; rest >>>= 7) {
    if (rest < 128) return Buffer.from([...bytes, rest]);
    bytes.push((rest & 127) | 128);
  }
}

/** A call with one answer, of which nothing is read but whether it went well. */
function unary(session, path, body) {
  return new Promise((resolve, reject) => {
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    stream.on('trailers', ({ 'grpc-status': status, 'grpc-message': text }) => {
      if (status === '0') resolve();
      else reject(new Error(`etcd: ${text}`));
    });
    stream.on('error', reject);
    stream.resume();
    stream.end(body);
  });
}
