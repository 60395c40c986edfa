/**
 * What three servers could answer if each had a machine of its own: `npm run bench -- follower-reads`. Clients read the keys of one partition, at
 * a level that its leader answers and at one that any member does. What limits them is the server that has most to do; so the processor
 * time that each took for a read says how many reads a second all could answer, also where all share one machine.
 */
import { spawn } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { connect } from '../packages/client/dist/index.js';

const KEYS = 20_000;
const CLIENTS = 12;
/** Of /proc/PID/stat, on every Linux that Node.js runs on. */
const TICKS_PER_SECOND = 100;

const { values: flags } = parseArgs({
  options: {
    outstanding: { type: 'string', default: '1200' },
    seconds: { type: 'string', default: '4' },
    times: { type: 'string', default: '3' },
  },
});

const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-bench-'));
const servers = [];
try {
  for (const name of ['a', 'b', 'c']) servers.push(await start(name, servers[0]?.address));
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => connect({ servers: servers[0].address })));
  const value = new Uint8Array(100);
  for (let place = 0; place < KEYS; place += 1000) {
    await Promise.all(Array.from({ length: 1000 }, (_, at) => clients[0].put(`key-${place + at}`, value)));
  }
  // As many reads are under way for each server that answers: what saturates one machine leaves three of them idle.
  for (const [level, answering] of [
    ['linearizable', 1],
    ['session', servers.length],
  ]) {
    const outstanding = answering * Number(flags.outstanding);
    const rates = [];
    await readFor(clients, level, outstanding, 1);
    for (let time = 0; time < Number(flags.times); time += 1) rates.push(await ratesAt(clients, level, outstanding));
    const [apart, together] = [0, 1].map((which) => Math.round(median(rates.map((both) => both[which]))));
    process.stdout.write(
      `${level}: ${apart} reads a second on a machine for each server, ${together} all on this one\n`,
    );
  }
  for (const client of clients) await client.close();
} finally {
  for (const { child } of servers) child.kill('SIGTERM');
  await Promise.all(servers.map(({ ended }) => ended));
  await rm(directory, { recursive: true, force: true });
}

async function start(name, first) {
  const kvorum = fileURLToPath(new URL('../packages/kvorum/bin/kvorum.js', import.meta.url));
  const joins = first === undefined ? ['--partitions', '1'] : ['-s', first];
  const args = [kvorum, 'server', '-p', '0', '--data-dir', path.join(directory, name), ...joins];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  const ended = new Promise((resolve) => child.once('exit', resolve));
  const address = await new Promise((resolve, reject) => {
    createInterface(child.stderr).on('line', (line) => {
      const listening = /listens on ([^\s,"]+)/.exec(line)?.[1];
      if (listening !== undefined) resolve(listening);
    });
    void ended.then((status) => reject(new Error(`a server ended with status ${status}`)));
  });
  return { child, ended, address };
}

/** What each could answer with a processor of its own, and what they did answer together. */
async function ratesAt(clients, level, outstanding) {
  const before = await Promise.all(servers.map(processorSeconds));
  const reads = await readFor(clients, level, outstanding, Number(flags.seconds));
  const after = await Promise.all(servers.map(processorSeconds));
  const busiest = Math.max(...after.map((seconds, server) => seconds - before[server]));
  return [reads / busiest, reads / Number(flags.seconds)];
}

function median(values) {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];
}

async function processorSeconds({ child }) {
  const [user, system] = (await readFile(`/proc/${child.pid}/stat`, 'utf8')).split(') ')[1].split(' ').slice(11, 13);
  return (Number(user) + Number(system)) / TICKS_PER_SECOND;
}

/** Returns how many reads were answered. */
async function readFor(clients, level, outstanding, seconds) {
  const endMs = performance.now() + seconds * 1000;
  let reads = 0;
  const loop = async (client) => {
    while (performance.now() < endMs) await client.get(`key-${(reads += 1) % KEYS}`, { level });
  };
  await Promise.all(Array.from({ length: outstanding }, (_, at) => loop(clients[at % clients.length])));
  return reads;
}
