/**
 * A server of Redis and one replica (Debian's package redis-server), as a reference with weaker guarantees: a write is answered once it is synced here and the
 * replica has it in memory (`appendfsync always`, `WAIT 1`); when the server dies nobody takes over, and reads come from it alone.
 */
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { connect as connectTcp } from 'node:net';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { freePorts } from '../free-ports.js';
import { startServer, stopServers } from '../processes.js';

const HOST = '127.0.0.1';
const START_MS_MAX = 30_000;
const CONNECTIONS = 8;

export async function start(directory) {
  const ports = await freePorts(2);
  const servers = ports.map((port, place) => {
    const own = path.join(directory, `redis-${place}`);
    mkdirSync(own);
    const args = ['--port', `${port}`, '--bind', HOST, '--dir', own, '--save', '', '--loglevel', 'warning'];
    args.push('--appendonly', 'yes', '--appendfsync', 'always');
    if (place > 0) args.push('--replicaof', HOST, `${ports[0]}`);
    return startServer('redis-server', args, { stdio: ['ignore', 'ignore', 'inherit'] });
  });
  const probe = async () => {
    const client = await connect([`${HOST}:${ports[0]}`]);
    await client.put('probe', Buffer.from('1'));
    await client.close();
  };
  for (const endMs = performance.now() + START_MS_MAX; ; await delay(100)) {
    const error = await probe().catch((each) => each);
    if (error === undefined) break;
    if (performance.now() > endMs) throw error;
  }
  return {
    pids: servers.map(({ pid }) => pid),
    clients: [
      { name: 'Redis', module: 'redis', servers: [`${HOST}:${ports[0]}`], operations: ['put', 'get', 'mixed'] },
    ],
    stop: () => stopServers(servers),
  };
}

export async function connect([server]) {
  const connections = await Promise.all(Array.from({ length: CONNECTIONS }, () => Pipeline.open(server)));
  let turn = 0;
  const next = () => connections[(turn += 1) % connections.length];
  return {
    put: (key, value) => next().call(['SET', key, value], true),
    get: (key) => next().call(['GET', key], false),
    async close() {
      for (const connection of connections) connection.close();
    },
  };
}

/** What is asked in a turn leaves as one; one WAIT answers for all that it wrote. */
class Pipeline {
  #socket;
  #waiting = [];
  #batch = undefined;
  #rest = Buffer.alloc(0);

  static async open(server) {
    const [host, port] = server.split(':');
    const pipeline = new Pipeline();
    pipeline.#socket = connectTcp({ host, port: Number(port), noDelay: true });
    await once(pipeline.#socket, 'connect');
    pipeline.#socket.on('data', (bytes) => pipeline.#onData(bytes));
    return pipeline;
  }

  close() {
    this.#socket.destroy();
  }

  call(words, isWrite) {
    if (this.#batch === undefined) {
      this.#batch = { parts: [], writes: [] };
      setImmediate(() => this.#flush());
    }
    const { parts, writes } = this.#batch;
    parts.push(...command(words));
    return new Promise((resolve, reject) => {
      if (isWrite) writes.push({ resolve, reject });
      // A write is answered by WAIT.
      this.#waiting.push(isWrite ? { resolve: () => undefined, reject } : { resolve, reject });
    });
  }

  #flush() {
    const { parts, writes } = this.#batch;
    this.#batch = undefined;
    if (writes.length > 0) {
      parts.push(...command(['WAIT', '1', '0']));
      const settle = (replicas) => {
        for (const { resolve, reject } of writes)
          if (replicas === ':1') resolve();
          else reject(new Error('no replica has it'));
      };
      this.#waiting.push({ resolve: settle, reject: settle });
    }
    this.#socket.write(Buffer.concat(parts));
  }

  #onData(bytes) {
    const data = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes]);
    let from = 0;
    for (;;) {
      const end = data.indexOf('\r\n', from);
      if (end < 0) break;
      const line = data.toString('latin1', from, end);
      const length = line.startsWith('$') ? Number(line.slice(1)) : -1;
      const next = length < 0 ? end + 2 : end + 2 + length + 2;
      if (next > data.length) break;
      from = next;
      const { resolve, reject } = this.#waiting.shift();
      if (line.startsWith('-')) reject(new Error(`Redis: ${line.slice(1)}`));
      else resolve(line);
    }
    this.#rest = data.subarray(from);
  }
}

/** As an array of strings of known length. */
function command(words) {
  return [
    Buffer.from(`*${words.length}\r\n`),
    ...words.flatMap((word) => {
      const bytes = Buffer.from(word);
      return [Buffer.from(`$${bytes.length}\r\n`), bytes, Buffer.from('\r\n')];
    }),
  ];
}
