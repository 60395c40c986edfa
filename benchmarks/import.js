/**
 * The rate and memory of `kvorum client import`, beside pipelined puts of the same keys: `npm run bench -- import`.
 * Each measurement has three new servers on this machine. The time of an import includes starting the program and
 * checking the file.
 */
import { execFile } from 'node:child_process';
import { open } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { Cluster, programOf } from './lib/cluster.js';
import { benchmark, names, positiveInteger } from './lib/flags.js';
import { inParallel, millisecondsOf } from './lib/load.js';
import { table } from './lib/table.js';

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

const flags = benchmark('import', 'Measures an import against pipelined puts.')
  .option('--keys <n>', 'each with a value of 100 bytes', positiveInteger, 1_000_000)
  .option('--formats <names>', 'with commas between them', names(Object.keys(formats)), Object.keys(formats))
  .parse()
  .opts();

/** Distinct, and not in order. */
const keyOf = (index) => `key-${(Math.imul(index, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0')}`;

const row = table(['Load', 'Seconds', 'Keys/s', 'Of puts', 'Peak memory, MiB']);
const results = [];
for (const name of ['puts', ...flags.formats]) {
  const cluster = await Cluster.start();
  const { tookMs, memoryKiB } = await (name === 'puts' ? timePuts(cluster) : timeImport(cluster, name));
  await cluster.stop();
  results.push(tookMs);
  row(name, tookMs / 1000, (flags.keys / tookMs) * 1000, results[0] / tookMs, memoryKiB / 1024);
}

async function timePuts(cluster) {
  const client = await cluster.connect();
  const put = (index) => client.put(keyOf(index), VALUE);
  return { tookMs: await millisecondsOf(() => inParallel(IN_FLIGHT, (next) => next < flags.keys, put)) };
}

async function timeImport({ addresses, directory }, name) {
  const file = path.join(directory, name);
  const handle = await open(file, 'w');
  await handle.writeFile(textOf(formats[name]));
  await handle.sync().finally(() => handle.close());
  const args = ['--import', REPORT_MEMORY, programOf(), 'client', '-s', addresses.join(), '--json', 'import', file];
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
