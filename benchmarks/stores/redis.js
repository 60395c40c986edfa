/**
 * A server of Redis and one replica (Debian's package redis-server), as a reference with weaker guarantees: a write is
 * answered once it is synced here and the replica has it in memory (`appendfsync always`, `WAIT 1`); when the server
 * dies nobody takes over, and reads come from it alone.
 */
import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { nodeLoad } from '../lib/driver.js';
import { until } from '../lib/load.js';
import { freePorts, HOST, startServers } from '../lib/processes.js';

const CONNECTIONS = 8;

export async function start() {
  const ports = await freePorts(2);
  const servers = startServers(2, 'redis-server', (index, directory) => [
    ...['--port', ports[index], '--bind', HOST, '--dir', directory, '--save', '', '--loglevel', 'warning'],
    ...['--appendonly', 'yes', '--appendfsync', 'always', ...(index > 0 ? ['--replicaof', HOST, ports[0]] : [])],
  ]);
  const probe = await until('Redis', () => connect(ports[0]));
  // The write waits for the replica.
  await probe.put('probe', Uint8Array.of(1)).finally(probe.close);
  return { ...servers, clients: [{ name: 'Redis', command: nodeLoad('redis', ports[0]) }] };
}

export async function connect(port) {
  const pipelines = await Promise.all(Array.from({ length: CONNECTIONS }, () => openPipeline(port)));
  let turn = 0;
  const next = () => pipelines[turn++ % CONNECTIONS];
  return {
    put: (key, value) => next().write('SET', key, Buffer.from(value).toString('latin1')),
    get: (key) => next().call('GET', key),
    close: () => pipelines.forEach(({ socket }) => socket.destroy()),
  };
}

/**
 * The commands of one turn of the event loop leave together, and one WAIT confirms all their writes. Strings hold
 * bytes, as Latin-1.
 */
async function openPipeline(port) {
  const socket = connectTcp({ host: HOST, port, noDelay: true }).setEncoding('latin1');
  await once(socket, 'connect');
  const waiting = [];
  let [unsent, unread, replicated] = ['', '', undefined];
  const flush = () => {
    socket.write(unsent, 'latin1');
    unsent = '';
  };
  const call = (...words) => {
    if (unsent === '') setImmediate(flush);
    unsent += `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
    return new Promise((resolve, reject) => waiting.push({ resolve, reject }));
  };
  // Without a timeout Redis answers only once the replica has the writes.
  const wait = (resolve) => {
    replicated = undefined;
    resolve(call('WAIT', '1', '0'));
  };
  const write = (...words) => {
    replicated ??= new Promise((resolve) => setImmediate(wait, resolve));
    return Promise.all([call(...words), replicated]);
  };
  socket.on('data', (text) => {
    unread += text;
    for (let end = unread.indexOf('\r\n'); end >= 0; end = unread.indexOf('\r\n')) {
      const line = unread.slice(0, end);
      const next = end + 2 + (/^\$\d/.test(line) ? Number(line.slice(1)) + 2 : 0);
      if (next > unread.length) return;
      unread = unread.slice(next);
      if (line.startsWith('-')) waiting.shift().reject(new Error(`Redis: ${line.slice(1)}`));
      else waiting.shift().resolve();
    }
  });
  return { socket, call, write };
}
