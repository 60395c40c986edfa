/**
 * What the return of a server that missed much costs the others: `npm run bench -- catch-up`. Three servers on this machine are written to
 * at a steady rate; one is killed, misses `--missed-mib` of values, and is started again.
 *
 * Prints the latencies of puts before the kill, while the server is away, and while it catches up; how long that took, how many
 * states it fetched, how often leaders changed, and the most memory that one of the others had.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect } from '@kvorum/client';
import { freePorts } from './free-ports.js';

const { values: flags } = parseArgs({
  options: {
    'missed-mib': { type: 'string', default: '150' },
    'value-bytes': { type: 'string', default: '1024' },
    keys: { type: 'string', default: '100000' },
    /** Puts a second, while latencies are measured. */
    rate: { type: 'string', default: '1000' },
    seconds: { type: 'string', default: '10' },
  },
});

const HOST = '127.0.0.1';
const OUTSTANDING = 200;
const CAUGHT_UP_MS_MAX = 300_000;
const LOOK_MS = 200;
const keys = Number(flags.keys);
const value = new Uint8Array(Number(flags['value-bytes'])).fill(65);
const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-catch-up-'));
const ports = await freePorts(3);
const servers = [];

try {
  await Promise.all([0, 1, 2].map(start));
  const client = await connect({ servers: ports.map((port) => `${HOST}:${port}`), timeoutMs: 30_000 });
  await writeAll(client, keys);
  print(['puts', 'a second', 'median, ms', 'p99, ms', 'longest, ms']);
  print(['---', '--:', '--:', '--:', '--:']);
  const seconds = Number(flags.seconds);
  report('all three there', await steadyLoad(client, () => seconds * 1000));
  servers[2].kill('SIGKILL');
  await once(servers[2], 'exit');
  await writeAll(client, Math.ceil((Number(flags['missed-mib']) * 2 ** 20) / value.length));
  report('one away', await steadyLoad(client, () => seconds * 1000));
  const before = await Promise.all([0, 1].map((place) => metricsOf(place)));
  const startMs = performance.now();
  await start(2);
  let endMs;
  let mebibytes = 0;
  const watch = (async () => {
    while (!(await isCaughtUp()) && performance.now() < startMs + CAUGHT_UP_MS_MAX) {
      for (const place of [0, 1]) {
        mebibytes = Math.max(mebibytes, (await metricsOf(place))('resident_memory_bytes') / 2 ** 20);
      }
      await delay(LOOK_MS);
    }
    endMs = performance.now();
  })();
  report('it catches up', await steadyLoad(client, () => (endMs === undefined ? Infinity : 0)));
  await watch;
  const returned = await metricsOf(2);
  const after = await Promise.all([0, 1].map((place) => metricsOf(place)));
  const changes = after.reduce(
    (sum, of, place) => sum + of('leader_changes_total') - before[place]('leader_changes_total'),
    0,
  );
  const fetched = returned('snapshot_transfers_total{result="installed"}');
  const givenUp = returned('snapshot_transfers_total{result="given-up"}');
  process.stdout.write(
    `\ncaught up after ${((endMs - startMs) / 1000).toFixed(1)} s; ${fetched} states fetched, ${givenUp} given up, ` +
      `${(returned('snapshot_bytes_total{direction="received"}') / 2 ** 20).toFixed(0)} MiB; ${changes} changes of leaders seen by the others; ` +
      `${mebibytes.toFixed(0)} MiB of memory at most\n`,
  );
  await client.close();
} finally {
  for (const server of servers) server.kill('SIGKILL');
  await rm(directory, { recursive: true, force: true });
}

async function start(place) {
  const args = ['-p', `${ports[place]}`, '--data-dir', path.join(directory, `${place}`), '--log-level', 'error'];
  if (place > 0) args.push('-s', `${HOST}:${ports[0]}`);
  // The channel ends it with this process.
  servers[place] = spawn(process.execPath, ['packages/kvorum/bin/kvorum.js', 'server', ...args], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  for (;;) {
    const response = await fetch(`http://${HOST}:${ports[place]}/readyz`).catch(() => undefined);
    await response?.text();
    if (response?.ok) return;
    await delay(20);
  }
}

/** Writes so many values, as fast as it goes. */
async function writeAll(client, count) {
  let next = 0;
  const loop = async () => {
    for (; next < count;) {
      next += 1;
      await client.put(`key-${next % keys}`, value);
    }
  };
  await Promise.all(Array.from({ length: OUTSTANDING }, loop));
}

/** Puts at a fixed rate, until `forMs()` have passed; returns how long each took from when it was due, milliseconds. */
async function steadyLoad(client, forMs) {
  const latencies = [];
  const puts = [];
  const startMs = performance.now();
  for (let count = 0; performance.now() - startMs < forMs();) {
    const due = ((performance.now() - startMs) / 1000) * Number(flags.rate);
    for (; count < due; count += 1) {
      const dueMs = startMs + (count / Number(flags.rate)) * 1000;
      puts.push(
        client.put(`key-${(count * 7919) % keys}`, value).then(() => latencies.push(performance.now() - dueMs)),
      );
    }
    await delay(1);
  }
  await Promise.all(puts);
  return latencies.sort((a, b) => a - b);
}

async function isCaughtUp() {
  const [leaders, returned] = await Promise.all([Promise.all([0, 1].map(statusOf)), statusOf(2)]);
  return returned.groups.every(({ group, appliedIndex }) =>
    leaders.every(
      ({ groups }) => (groups.find((each) => each.group === group)?.appliedIndex ?? 0) - appliedIndex < 1000,
    ),
  );
}

async function statusOf(place) {
  return (await fetch(`http://${HOST}:${ports[place]}/status`)).json();
}

async function metricsOf(place) {
  const text = await (await fetch(`http://${HOST}:${ports[place]}/metrics`)).text();
  const values = new Map(text.split('\n').map((line) => line.split(' ')));
  return (name) => Number(values.get(`kvorum_${name}`) ?? 0);
}

function report(what, latencies) {
  const at = (share) => latencies[Math.floor((latencies.length - 1) * share)].toFixed(1);
  print([what, flags.rate, at(0.5), at(0.99), at(1)]);
}

function print(cells) {
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}
