/** How long the client's program takes as a whole process, against three servers on this machine: `npm run bench -- cli`. */
import { execFileSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { quantile } from './driver.js';
import { start } from './stores/kvorum.js';

const PROGRAM = fileURLToPath(new URL('../node_modules/.bin/kvorum', import.meta.url));
const script = Array.from({ length: 5000 }, (_, line) => `put key-${line} value-${line}\n`).join('');

const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-command-line-'));
const store = await start(directory, { nodes: 3, partitions: 12 });
try {
  const client = ['client', '-s', store.clients[0].servers[0]];
  process.stdout.write('| what | median ms |\n| --- | --: |\n');
  time('a script of 5,000 puts', 3, PROGRAM, client, script);
  time('the same with `--parallel 100`', 5, PROGRAM, [...client, '--parallel', '100'], script);
  time('`client get`', 15, PROGRAM, [...client, 'get', 'key-1']);
  time('Node.js, doing nothing', 15, process.execPath, ['-e', '0']);
} finally {
  await store.stop();
  await rm(directory, { recursive: true, force: true });
}

function time(what, times, program, args, input = '') {
  const tookMs = Array.from({ length: times }, () => {
    const startMs = performance.now();
    execFileSync(program, args, { input });
    return performance.now() - startMs;
  });
  process.stdout.write(`| ${what} | ${Math.round(quantile(tookMs, 0.5))} |\n`);
}
