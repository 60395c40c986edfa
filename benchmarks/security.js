/**
 * The cost of TLS and tokens: `npm run bench -- security`. An open and a secured cluster work in alternating turns, so that a machine whose
 * speed drifts is as fast for one as for the other. Prints the medians of the turns, and the ratio within each pair of turns.
 */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Command } from 'commander';
import { connect } from '@kvorum/client';
import { initDirectory } from '@kvorum/security';
import { positiveInteger } from '../simulations/dist/cli/flag-values.js';
import { Driver, quantile } from './driver.js';
import { untilQuiet } from './processes.js';
import { start } from './stores/kvorum.js';

const HOST = '127.0.0.1';
const SHAPE = { nodes: 3, partitions: 12 };
const KEYS = 100_000;
const WARM_UP_MS = 3000;

const flags = new Command('bench security')
  .description('Compares the throughput of a cluster with TLS and tokens to that of an open one.')
  .option('--outstanding <n>', 'operations in flight', positiveInteger, 1000)
  .option('--value-bytes <n>', 'size of a value', positiveInteger, 100)
  .option('--turns <n>', 'of each cluster, for each operation', positiveInteger, 16)
  .option('--turn-ms <n>', 'length of a turn', positiveInteger, 1000)
  .option('--prefix', 'limit the token to a key prefix')
  .allowExcessArguments(false)
  .parse()
  .opts();

const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-bench-'));
const sides = [];
try {
  sides.push(await startOpen());
  sides.push(await startSecured());
  const load = { keys: KEYS, valueBytes: flags.valueBytes, outstanding: flags.outstanding };
  for (const { driver } of sides) await driver.fill(load);
  print('Operation', 'Open ops/s', 'Secured ops/s', 'Ratio (quartiles)', 'Server CPU µs', 'Client CPU µs');
  print('---', '--:', '--:', '--:', '--:', '--:');
  for (const operation of ['put', 'get']) await compare({ ...load, operation });
} finally {
  for (const { driver, store } of sides) {
    await driver.stop();
    await store.stop();
  }
  await rm(directory, { recursive: true, force: true });
}

async function startOpen() {
  const store = await start(path.join(directory, 'open'), SHAPE);
  return { store, driver: await Driver.start(store, store.clients[0], 1) };
}

/** The load uses a writer's token, as an application would. */
async function startSecured() {
  const certs = path.join(directory, 'certs');
  await initDirectory(certs, { hosts: [HOST] });
  const store = await start(path.join(directory, 'secured'), { ...SHAPE, securityDir: path.join(certs, HOST) });
  const [client] = store.clients;
  const tls = { caFile: path.join(certs, 'ca.crt') };
  const admin = await connect({ servers: client.servers, tls, tokenFile: path.join(certs, 'admin.token') });
  const { token } = await admin.tokens.create({
    name: 'load',
    role: 'writer',
    prefixes: flags.prefix ? ['key-'] : undefined,
  });
  await admin.close();
  const tokenFile = path.join(certs, 'load.token');
  await writeFile(tokenFile, token, { mode: 0o600 });
  const environment = { KVORUM_CA_FILE: tls.caFile, KVORUM_TOKEN_FILE: tokenFile };
  return { store, driver: await Driver.start({ pids: store.pids }, client, 1, environment) };
}

async function compare(load) {
  for (const { driver } of sides) await driver.run({ ...load, ms: WARM_UP_MS });
  const [open, secured] = [[], []];
  for (let turn = 0; turn < flags.turns; turn += 1) {
    for (const place of turn % 2 === 0 ? [0, 1] : [1, 0]) {
      const { driver, store } = sides[place];
      const result = await driver.measure({ ...load, ms: flags.turnMs });
      if (result.failed > 0) throw new Error(`operations failed: ${JSON.stringify(result.failures)}`);
      [open, secured][place].push(result);
      // Compaction must not run into the other cluster's turn.
      if (load.operation === 'put') await untilQuiet(store.pids);
    }
  }
  const ratios = secured.map(({ perSecond }, turn) => perSecond / open[turn].perSecond);
  const [low, middle, high] = [0.25, 0.5, 0.75].map((share) => quantile(ratios, share).toFixed(2));
  const medians = (figure) =>
    [open, secured].map((turns) =>
      quantile(
        turns.map((each) => each[figure]),
        0.5,
      ),
    );
  const both = (figure) =>
    medians(figure)
      .map((us) => us.toFixed(1))
      .join(', ');
  const rates = medians('perSecond').map((rate) => Math.round(rate).toLocaleString('en'));
  print(load.operation, ...rates, `${middle} (${low} to ${high})`, both('serversUs'), both('clientUs'));
}

function print(...cells) {
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}
