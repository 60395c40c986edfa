/** The processes of a benchmark: their start and end, and what they have used, as Linux counts it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

/** Processor time comes in hundredths of a second. */
const TICK_US = 10_000;

const running = new Set();
// Before their directories are removed.
process.prependListener('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** Makes a directory that is removed when this process ends, also by a signal. */
export function temporaryDirectory() {
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-bench-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }));
  return directory;
}

/** Starts a server that ends with this process at the latest. */
export function startServer(program, args, options) {
  const child = spawn(program, args, options);
  running.add(child);
  child.once('exit', () => running.delete(child));
  child.once('error', ({ code }) => {
    process.stderr.write(`error: ${program} cannot be started (${code}); install it, so that it is on the PATH\n`);
    process.exit(1);
  });
  return child;
}

export async function stopServers(servers) {
  const alive = servers.filter((server) => running.has(server));
  for (const server of alive) server.kill('SIGTERM');
  await Promise.all(alive.map((server) => once(server, 'exit')));
}

/** Of one process: microseconds of its main thread and of all others, bytes that reached the disk, bytes of memory now. */
export function usageOf(pid) {
  const read = (name) => readFileSync(`/proc/${pid}/${name}`, 'utf8');
  const mainUs = ticksOf(read(`task/${pid}/stat`)) * TICK_US;
  return {
    mainUs,
    othersUs: ticksOf(read('stat')) * TICK_US - mainUs,
    writtenBytes: Number(/^write_bytes: (\d+)/m.exec(read('io'))[1]),
    memoryBytes: Number(/^VmRSS:\s+(\d+)/m.exec(read('status'))[1]) * 1024,
  };
}

/** Waits for so long, and then until the processes use less than a fifth of a core together; five seconds at most. */
export async function untilQuiet(pids, atLeastMs = 0) {
  const usedUs = () => pids.map(usageOf).reduce((sum, { mainUs, othersUs }) => sum + mainUs + othersUs, 0);
  await delay(atLeastMs);
  for (let looks = 0; looks < 25; looks += 1) {
    const before = usedUs();
    await delay(200);
    if (usedUs() - before < 40_000) return;
  }
}

function ticksOf(stat) {
  // The name of a program may have spaces.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return Number(fields[11]) + Number(fields[12]);
}

/** Bytes that went through this machine's loopback device, headers included. */
export function loopbackBytes() {
  const line = readFileSync('/proc/net/dev', 'utf8')
    .split('\n')
    .find((each) => each.trim().startsWith('lo:'));
  return Number(line.split(':')[1].trim().split(/\s+/)[8]);
}
