/**
 * The CPU time that one dashboard viewer costs each node of an idle cluster: `npm run bench -- dashboard`.
 * It alternates periods with and without a viewer, who polls the first node and follows its keys as the page does.
 * The goal is under 2 % of a core.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { startServer, stopServers, untilQuiet, usageOf } from './processes.js';

const POLL_MS = 500;
const FORM_POLLS_MAX = 120;
const KVORUM = fileURLToPath(new URL('../packages/kvorum/bin/kvorum.js', import.meta.url));

const { values: flags } = parseArgs({
  options: {
    nodes: { type: 'string', default: '3' },
    partitions: { type: 'string', default: '12' },
    seconds: { type: 'string', default: '10' },
    times: { type: 'string', default: '3' },
  },
});

const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-bench-'));
const servers = [];
try {
  const address = await start('--cluster-size', flags.nodes, '--partitions', flags.partitions);
  while (servers.length < Number(flags.nodes)) await start('-s', address);
  const poll = async () => (await fetch(`http://${address}/ui/api/cluster`)).text();
  await untilHealthy(poll);
  await untilQuiet(servers.map(({ pid }) => pid));

  const idle = [];
  const viewed = [];
  for (let time = 0; time < Number(flags.times); time += 1) {
    idle.push(await cpuShares(() => undefined));
    const browser = await browseKeys(address);
    viewed.push(await cpuShares(poll));
    await browser.cancel();
  }
  say(`${flags.nodes} nodes, ${flags.partitions} partitions; a view has ${(await poll()).length} bytes`);
  for (const place of servers.keys()) {
    const [without, withViewer] = [idle, viewed].map((runs) => mean(runs.map((shares) => shares[place])));
    const name = place === 0 ? 'viewed node' : 'other node ';
    say(
      `${name}  idle ${percent(without)}, viewed ${percent(withViewer)}: a viewer costs ${percent(withViewer - without)} of a core`,
    );
  }
} finally {
  await stopServers(servers);
  rmSync(directory, { recursive: true, force: true });
}

/** Returns the address of the new server. */
function start(...args) {
  const command = [KVORUM, 'server', '-p', '0', '--data-dir', path.join(directory, `${servers.length}`), ...args];
  const server = startServer(process.execPath, command, { stdio: ['ignore', 'ignore', 'pipe'] });
  servers.push(server);
  return new Promise((resolve, reject) => {
    let last = '';
    createInterface(server.stderr).on('line', (line) => {
      last = line;
      const address = /listens on ([^\s,"]+)/.exec(line)?.[1];
      if (address !== undefined) resolve(address);
    });
    server.once('close', () => reject(new Error(`a server ended: ${last}`)));
  });
}

async function untilHealthy(poll) {
  for (let polls = 0; JSON.parse(await poll()).health.level !== 'healthy'; polls += 1) {
    if (polls === FORM_POLLS_MAX) throw new Error('the cluster did not become healthy');
    await delay(POLL_MS);
  }
}

/** Lists a page of keys and returns the stream of their changes. */
async function browseKeys(address) {
  await (await fetch(`http://${address}/v1/kv?prefix=&limit=10`)).text();
  return (await fetch(`http://${address}/v1/watch?prefix=`)).body;
}

/** The share of a core that each server uses while `poll` is called at the page's rate. */
async function cpuShares(poll) {
  const usedUs = () => servers.map(({ pid }) => usageOf(pid)).map(({ mainUs, othersUs }) => mainUs + othersUs);
  const before = usedUs();
  const startMs = performance.now();
  while (performance.now() - startMs < Number(flags.seconds) * 1000) await Promise.all([poll(), delay(POLL_MS)]);
  const elapsedUs = (performance.now() - startMs) * 1000;
  return usedUs().map((used, place) => (used - before[place]) / elapsedUs);
}

function mean(values) {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function percent(share) {
  return `${(share * 100).toFixed(2)} %`;
}

function say(line) {
  process.stdout.write(`${line}\n`);
}
