/**
 * The limit of a replicated store in Node.js: three processes that only replicate and fsync, with `ws` and nothing
 * else. They have no elections, sessions, checksums or state.
 *
 * A leader sends the requests of a turn to both followers as one round. It answers puts when two of the three have
 * synced them, and gets when one follower has confirmed the round. A client sends the calls of a turn as one request
 * per leader. Every server can lead, and the store has two clients, because either one leader or three can be faster.
 */
import { once } from 'node:events';
import { constants, fsyncSync, openSync, write, writeFileSync } from 'node:fs';
import path from 'node:path';
import { WebSocket, WebSocketServer } from 'ws';
import { nodeLoad } from '../lib/driver.js';
import { HOST, MIB, startServers } from '../lib/processes.js';

const [NODES, QUORUM] = [3, 2];
/** The log is written in a circle. It is allocated beforehand, so that a sync changes no metadata. */
const LOG_BYTES = 64 * MIB;
const VALUE_BYTES = 100;

/**
 * A message is its kind, a number and a body. The number counts the calls of a request, and identifies a round between
 * servers.
 */
const [PUT, GET, ACCEPT, CONFIRM, VOTE, REPLY] = [1, 2, 3, 4, 5, 6];
const HEADER_BYTES = 5;
const numberOf = (message) => message.readUInt32LE(1);

function encode(kind, number, parts = []) {
  const message = Buffer.concat([Buffer.allocUnsafe(HEADER_BYTES), ...parts]);
  message.writeUInt32LE(number, message.writeUInt8(kind));
  return message;
}

async function open(port, onMessage) {
  const socket = new WebSocket(`ws://${HOST}:${port}`).on('message', onMessage);
  await once(socket, 'open');
  return socket;
}

class Server {
  #file;
  #position = 0;
  #followers = [];
  #requests = [];
  #rounds = new Map();
  #nextRound = 0;
  /** Messages for the next write, each with what happens once it is synced. */
  #unwritten = [];
  #isWriting = false;
  #isScheduled = false;

  constructor(directory) {
    writeFileSync(path.join(directory, 'log'), Buffer.alloc(LOG_BYTES));
    this.#file = openSync(path.join(directory, 'log'), constants.O_WRONLY | constants.O_DSYNC);
    fsyncSync(this.#file);
  }

  /** Reports its port, receives those of the others, and reports again when it is connected to them. */
  async serve() {
    const listener = new WebSocketServer({ host: HOST, port: 0 }, () => process.send(listener.address().port));
    listener.on('connection', (socket) => socket.on('message', (message) => this.#receive(socket, message)));
    process.on('disconnect', () => process.exit());
    const [ports] = await once(process, 'message');
    this.#followers = await Promise.all(ports.map((port) => open(port, (vote) => this.#count(numberOf(vote)))));
    process.send('connected');
  }

  #receive(socket, message) {
    const vote = () => socket.send(encode(VOTE, numberOf(message)));
    if (message[0] === CONFIRM) return vote();
    if (message[0] === ACCEPT) this.#unwritten.push({ message, onSynced: vote });
    else this.#requests.push({ socket, message });
    this.#schedule();
  }

  #schedule() {
    if (this.#isScheduled || this.#isWriting) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      if (this.#requests.length > 0) this.#propose(this.#requests.splice(0));
      if (this.#unwritten.length > 0) this.#write(this.#unwritten.splice(0));
    });
  }

  #propose(requests) {
    const round = this.#nextRound++;
    const puts = requests.map(({ message }) => message).filter(([kind]) => kind === PUT);
    const message = encode(puts.length > 0 ? ACCEPT : CONFIRM, round, puts);
    this.#rounds.set(round, { requests, votes: 0 });
    for (const follower of this.#followers) follower.send(message);
    if (puts.length > 0) this.#unwritten.push({ message, onSynced: () => this.#count(round) });
    else this.#count(round);
  }

  #write(entries) {
    const bytes = Buffer.concat(entries.map(({ message }) => message));
    if (this.#position + bytes.length > LOG_BYTES) this.#position = 0;
    this.#isWriting = true;
    write(this.#file, bytes, 0, bytes.length, this.#position, (error) => {
      if (error) throw error;
      this.#position += bytes.length;
      this.#isWriting = false;
      for (const { onSynced } of entries) onSynced();
      this.#schedule();
    });
  }

  #count(number) {
    const round = this.#rounds.get(number);
    if (round === undefined || ++round.votes < QUORUM) return;
    this.#rounds.delete(number);
    for (const { socket, message } of round.requests) {
      const values = message[0] === GET ? [Buffer.allocUnsafe(numberOf(message) * VALUE_BYTES)] : [];
      socket.send(encode(REPLY, numberOf(message), values));
    }
  }
}

if (process.argv[2] === '--serve') await new Server(process.argv[3]).serve();

export async function start() {
  const argsOf = (_, directory) => [import.meta.filename, '--serve', directory];
  const servers = startServers(NODES, process.execPath, argsOf, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
  const reports = () => Promise.all(servers.processes.map(async (child) => (await once(child, 'message'))[0]));
  const ports = await reports();
  servers.processes.forEach((child, index) => child.send(ports.toSpliced(index, 1)));
  await reports();
  const clients = [
    { name: 'one leader', command: nodeLoad('limit', ports.slice(0, 1)) },
    { name: 'three leaders', command: nodeLoad('limit', ports) },
  ];
  return { ...servers, clients };
}

/**
 * A client with a connection to each of these leaders. Its calls in flight must be all puts or all gets, whose replies
 * come in order.
 */
export async function connect(ports) {
  const leaders = await Promise.all(ports.map(connectLeader));
  const call = (kind, ...parts) => leaders[Math.floor(Math.random() * leaders.length)].call(kind, parts);
  return {
    put: (key, value) => call(PUT, Buffer.from(key), value),
    get: (key) => call(GET, Buffer.from(key)),
    close: () => leaders.forEach(({ socket }) => socket.terminate()),
  };
}

async function connectLeader(port) {
  const [unsent, inFlight] = [[], []];
  const socket = await open(port, () => inFlight.shift().forEach(({ resolve }) => resolve()));
  const send = (kind) => {
    const parts = [];
    for (const each of unsent) parts.push(...each.parts);
    socket.send(encode(kind, unsent.length, parts));
    inFlight.push(unsent.splice(0));
  };
  const call = (kind, parts) =>
    new Promise((resolve) => {
      if (unsent.push({ parts, resolve }) === 1) process.nextTick(send, kind);
    });
  return { socket, call };
}
