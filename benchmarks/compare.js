/**
 * This checkout against another one that was built: `npm run bench -- compare OTHER_CHECKOUT`. Both clusters stand, and work in
 * turns of a fraction of a second, so that a machine whose speed drifts is as fast for one as for the other. Prints for each
 * load the medians of the turns, and the ratio of each pair of turns.
 */
import { fork } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';

const KEYS = 100_000;

if (process.argv[2] === '--serve') await serve(path.resolve(process.argv[3]));
else await compare();

async function compare() {
  const { values: flags, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      outstanding: { type: 'string', default: '1,100,1000' },
      turns: { type: 'string', default: '20' },
      'turn-ms': { type: 'string', default: '500' },
      'warm-up': { type: 'string', default: '10' },
    },
  });
  const [other] = positionals;
  if (other === undefined) throw new Error('usage: npm run bench -- compare OTHER_CHECKOUT');
  const ms = Number(flags['turn-ms']);
  const sides = [];
  for (const checkout of [other, '.']) {
    const side = start(checkout);
    // One after the other: both choose their ports among those that are free.
    await side.next();
    sides.push(side);
  }
  const loads = flags.outstanding.split(',').flatMap((outstanding) => [
    { operation: 'put', outstanding: Number(outstanding) },
    { operation: 'get', outstanding: Number(outstanding) },
  ]);
  for (const side of sides) {
    for (const operation of ['put', 'get']) {
      await side.run({ operation, outstanding: 1, ms: (Number(flags['warm-up']) / 2) * 1000 });
    }
  }
  process.stdout.write(`per second: ${other}, this one, and the ratio of each pair of turns (quartiles)\n`);
  for (const load of loads) {
    const rates = [[], []];
    for (let turn = 0; turn < Number(flags.turns); turn += 1) {
      for (const place of turn % 2 === 0 ? [0, 1] : [1, 0]) rates[place].push(await sides[place].run({ ...load, ms }));
    }
    const ratios = rates[1].map((rate, turn) => rate / rates[0][turn]);
    const [before, now] = rates.map((each) => Math.round(quantile(each, 0.5)));
    const [low, middle, high] = [0.25, 0.5, 0.75].map((share) => quantile(ratios, share).toFixed(3));
    process.stdout.write(`${load.operation} ${load.outstanding}: ${before}, ${now}, ${middle} (${low} to ${high})\n`);
  }
  for (const side of sides) side.stop();
}

/** A process with the cluster and the client of that checkout. */
function start(checkout) {
  const child = fork(import.meta.filename, ['--serve', checkout]);
  child.on('exit', (code) => {
    if (code !== 0) process.exit(1);
  });
  const next = () => new Promise((resolve) => child.once('message', resolve));
  return {
    next,
    run(load) {
      child.send(load);
      return next();
    },
    stop: () => child.send('stop'),
  };
}

async function serve(checkout) {
  const load = async (name) => {
    const directory = path.join(checkout, 'packages', name);
    const { exports } = JSON.parse(await readFile(path.join(directory, 'package.json'), 'utf8'));
    return import(pathToFileURL(path.join(directory, exports['.'].default)).href);
  };
  const { LocalCluster } = await load('local');
  const { connect } = await load('client');
  const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-bench-'));
  const cluster = await LocalCluster.start(directory);
  await cluster.ready();
  const client = await connect({ servers: cluster.addresses, timeoutMs: 10_000 });
  const value = new Uint8Array(100).fill(65);
  const operations = { put: (key) => client.put(key, value), get: (key) => client.get(key) };
  process.on('message', async (message) => {
    if (message !== 'stop') {
      process.send(await rate(operations[message.operation], message));
      return;
    }
    await client.close();
    await cluster.stop();
    await rm(directory, { recursive: true, force: true });
    process.disconnect();
  });
  process.send('ready');
}

/** Operations a second. */
async function rate(operation, { outstanding, ms }) {
  const startMs = performance.now();
  let count = 0;
  const loop = async () => {
    while (performance.now() < startMs + ms) await operation(`key-${(count += 1) % KEYS}`);
  };
  await Promise.all(Array.from({ length: outstanding }, loop));
  return (count / (performance.now() - startMs)) * 1000;
}

function quantile(values, share) {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length * share)];
}
