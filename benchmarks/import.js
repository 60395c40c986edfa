/**
 * The rate and memory of `kvorum client import`, beside pipelined puts of the same keys: `npm run bench -- import`. Each measurement has
 * three new servers on this machine. The time of an import includes starting the program and checking the file.
 */
import { execFile } from 'node:child_process';
import { mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Command } from 'commander';
import { connect } from '@kvorum/client';
import { positiveInteger } from '../simulations/dist/cli/flag-values.js';
import { names } from '../simulations/dist/lab/flags.js';
import { start } from './stores/kvorum.js';

const PROGRAM = fileURLToPath(new URL('../packages/kvorum/bin/kvorum.js', import.meta.url));
const REPORT_MEMORY = 'data:text/javascript,process.on("exit",()=>console.error(process.resourceUsage().maxRSS))';
const IN_FLIGHT = 1000;
const VALUE = 'v'.repeat(100);

const base64 = (text) => Buffer.from(text).toString('base64');
const formats = {
  jsonl: { entry: (key) => `{"key":"${key}","value":"${VALUE}"}`, between: '\n' },
  csv: { before: 'key,value\n', entry: (key) => `${key},${VALUE}`, between: '\n' },
  etcd: {
    before: '{"header":{"revision":1},"kvs":[',
    entry: (key) =>
      `{"key":"${base64(key)}","create_revision":1,"mod_revision":1,"version":1,"value":"${base64(VALUE)}"}`,
    between: ',',
    after: ']}',
  },
};

const flags = new Command('bench:import')
  .description('Measures an import against pipelined puts.')
  .option('--keys <n>', 'each with a value of 100 bytes', positiveInteger, 1_000_000)
  .option('--formats <names>', 'with commas between them', names(Object.keys(formats)), Object.keys(formats))
  .allowExcessArguments(false)
  .parse()
  .opts();

/** Distinct, and not in order. */
const keyOf = (index) => `key-${(Math.imul(index, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0')}`;

process.stdout.write('| what | seconds | keys/s | of puts | peak memory, MiB |\n| --- | --: | --: | --: | --: |\n');
const puts = await onNewCluster(timePuts);
print(`puts, ${IN_FLIGHT} in flight`, puts);
for (const name of flags.formats)
  print(`import of ${name}`, await onNewCluster((servers, directory) => timeImport(servers, directory, name)));

function print(what, { tookMs, memoryKiB }) {
  const rate = Math.round((1000 * flags.keys) / tookMs);
  const cells = [
    what,
    (tookMs / 1000).toFixed(1),
    rate,
    (puts.tookMs / tookMs).toFixed(2),
    memoryKiB ? Math.round(memoryKiB / 1024) : '',
  ];
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}

async function onNewCluster(measure) {
  const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-import-'));
  const store = await start(directory, { nodes: 3, partitions: 12 });
  try {
    return await measure(store.clients[0].servers, directory);
  } finally {
    await store.stop();
    await rm(directory, { recursive: true, force: true });
  }
}

async function timePuts(servers) {
  const client = await connect({ servers });
  const startMs = performance.now();
  let next = 0;
  const work = async () => {
    while (next < flags.keys) await client.put(keyOf(next++), VALUE);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, work));
  const tookMs = performance.now() - startMs;
  await client.close();
  return { tookMs };
}

async function timeImport(servers, directory, name) {
  const file = path.join(directory, name);
  const handle = await open(file, 'w');
  await handle.writeFile(textOf(formats[name]));
  await handle.sync().finally(() => handle.close());
  const args = ['--import', REPORT_MEMORY, PROGRAM, 'client', '-s', servers.join(), '--json', 'import', file];
  const startMs = performance.now();
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args);
  const tookMs = performance.now() - startMs;
  if (JSON.parse(stdout).written !== flags.keys) throw new Error(`not all keys were written: ${stdout}`);
  return { tookMs, memoryKiB: Number(stderr) };
}

function* textOf({ before = '', entry, between, after = '\n' }) {
  let text = before;
  for (let index = 0; index < flags.keys; index += 1) {
    text += (index === 0 ? '' : between) + entry(keyOf(index));
    if (text.length < 1 << 20) continue;
    yield text;
    text = '';
  }
  yield text + after;
}
