/**
 * How soon servers with much data serve again after SIGKILL: `npm run bench -- start`. Fills a cluster on this machine, then kills and
 * starts its servers again and again: one alone, and all at once. `npm run bench -- start OTHER_CHECKOUT` has the servers of
 * another checkout, which was built, start on the same data in turn.
 *
 * Figures are the median and the worst, counted from the start of the processes: when the last of them was ready, when the last
 * group had acknowledged a write, and what a server had used until it was ready.
 *
 * Filling ends after `--fill-seconds`; a row says how many keys there were. The data is below the system's temporary directory, and
 * removed at the end.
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

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    keys: { type: 'string', default: '100000,1000000' },
    nodes: { type: 'string', default: '3' },
    'value-bytes': { type: 'string', default: '100' },
    repetitions: { type: 'string', default: '5' },
    'fill-seconds': { type: 'string', default: '600' },
  },
});

const HOST = '127.0.0.1';
const OUTSTANDING = 1000;
/** Before each kill, so that some of them are in the log only. */
const WRITES_BEFORE_KILL = 20_000;
const START_MS_MAX = 300_000;
const LOOK_MS = 20;
const value = new Uint8Array(Number(flags['value-bytes'])).fill(65);
const repetitions = Number(flags.repetitions);
const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-start-'));
const ports = await freePorts(Number(flags.nodes));
const servers = [];
/** A key of each group. */
const keyOfGroup = new Map();

try {
  await Promise.all([...ports.keys()].map((place) => start(place, '.')));
  const client = await connect({ servers: ports.map((port) => `${HOST}:${port}`), timeoutMs: START_MS_MAX });
  print(['keys', 'checkout', 'killed', 'ready, ms', 'every group writes, ms', 'processor, ms', 'MiB']);
  print(['--:', '---', '--:', '--:', '--:', '--:', '--:']);
  const fillEndMs = performance.now() + Number(flags['fill-seconds']) * 1000;
  let keys = 0;
  for (const wanted of flags.keys.split(',').map(Number)) {
    keys = await write(client, keys, wanted, fillEndMs);
    for (const { checkout, killed, starts } of await measure(client, keys)) {
      const figures = ['readyMs', 'writesMs', 'processorMs', 'mebibytes'].map((figure) =>
        medianAndWorst(starts, figure),
      );
      print([keys, checkout, killed, ...figures]);
    }
  }
  await client.close();
} finally {
  await Promise.all([...ports.keys()].map(kill));
  await rm(directory, { recursive: true, force: true });
}

/** In turns, so that a machine whose speed drifts is as fast for each checkout. */
async function measure(client, keys) {
  const kinds = [...positionals, '.'].flatMap((checkout) =>
    [...new Set([1, ports.length])].map((killed) => ({ checkout, killed, starts: [] })),
  );
  for (let repetition = 0; repetition < repetitions; repetition += 1) {
    for (const { checkout, killed, starts } of kinds) {
      const from = Math.floor((keys * repetition) / repetitions);
      await write(client, from, Math.min(keys, from + WRITES_BEFORE_KILL));
      const places = Array.from({ length: killed }, (_, place) => (repetition + place) % ports.length);
      starts.push(await restart(client, places, checkout));
    }
  }
  return kinds;
}

/** Kills these servers, starts them again and waits until all is well. */
async function restart(client, places, checkout) {
  await Promise.all(places.map(kill));
  const startMs = performance.now();
  const starts = places.map((place) => start(place, checkout));
  await Promise.all([...keyOfGroup.values()].map((key) => client.put(key, value)));
  const writesMs = performance.now() - startMs;
  const started = await Promise.all(starts);
  // The others can do without the next one that is killed.
  for (const port of ports) await answer(port, '/healthz');
  const most = (what) => Math.max(...started.map((each) => each[what]));
  return { readyMs: most('readyMs'), processorMs: most('processorMs'), mebibytes: most('mebibytes'), writesMs };
}

/** Resolves once the server is ready, with how long that took and what it has used until then. */
async function start(place, checkout) {
  const startMs = performance.now();
  const args = ['-p', `${ports[place]}`, '--data-dir', path.join(directory, `${place}`), '--log-level', 'error'];
  if (place === 0) args.push('--cluster-size', `${ports.length}`);
  else args.push('-s', `${HOST}:${ports[0]}`);
  const program = path.join(checkout, 'packages/kvorum/bin/kvorum.js');
  // The channel ends it with this process.
  servers[place] = spawn(process.execPath, [program, 'server', ...args], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  await answer(ports[place], '/readyz');
  const readyMs = performance.now() - startMs;
  const metrics = await answer(ports[place], '/metrics');
  const valueOf = (name) => Number(new RegExp(`^kvorum_${name} (.*)$`, 'm').exec(metrics)[1]);
  const mebibytes = valueOf('resident_memory_bytes') / 2 ** 20;
  return { readyMs, processorMs: valueOf('cpu_seconds_total') * 1000, mebibytes };
}

async function kill(place) {
  const server = servers[place];
  if (server.exitCode !== null || server.signalCode !== null) return;
  server.kill('SIGKILL');
  await once(server, 'exit');
}

/** Asks until the server answers with 200. */
async function answer(port, page) {
  const endMs = performance.now() + START_MS_MAX;
  while (performance.now() < endMs) {
    const response = await fetch(`http://${HOST}:${port}${page}`).catch(() => undefined);
    const text = await response?.text();
    if (response?.ok) return text;
    await delay(LOOK_MS);
  }
  throw new Error(`the server at port ${port} does not answer ${page} with 200`);
}

/** Writes the keys with these numbers, or those of them that it comes to until then; returns where it ended. */
async function write(client, from, to, endMs = Infinity) {
  let next = from;
  const loop = async () => {
    while (next < to && performance.now() < endMs) {
      const key = `key-${next}`;
      next += 1;
      const { served } = await client.put(key, value);
      if (!keyOfGroup.has(served.group)) keyOfGroup.set(served.group, key);
    }
  };
  await Promise.all(Array.from({ length: OUTSTANDING }, loop));
  return next;
}

function medianAndWorst(starts, figure) {
  const sorted = starts.map((each) => Math.round(each[figure])).sort((a, b) => a - b);
  return `${sorted[Math.floor(sorted.length / 2)]}, ${sorted.at(-1)}`;
}

function print(cells) {
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}
