/**
 * The processes and directories of a benchmark, and what the processes use, as Linux counts it.
 *
 * Invariant: no process or directory outlives the benchmark, even if it ends by an error or a signal.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { sum } from './statistics.js';

export const HOST = '127.0.0.1';
export const MIB = 2 ** 20;
/** CPU time comes in hundredths of a second. */
const TICK_US = 10_000;
const MEMORY_POLL_MS = 250;

const running = new Set();
const directories = [];
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1));
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
  directories.forEach(removeDirectory);
});

export function temporaryDirectory() {
  directories.push(mkdtempSync(path.join(tmpdir(), 'kvorum-bench-')));
  return directories.at(-1);
}

export function removeDirectory(directory) {
  rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
}

export function startProcess(program, args, options) {
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'inherit'], ...options });
  running.add(child);
  child.once('exit', () => running.delete(child));
  child.once('error', ({ code }) => {
    process.stderr.write(`error: ${program} cannot be started (${code}); install it, so that it is on the PATH\n`);
    process.exit(1);
  });
  return child;
}

export async function stopProcesses(children, signal = 'SIGKILL') {
  const alive = children.filter((child) => running.has(child));
  for (const child of alive) child.kill(signal);
  await Promise.all(alive.map((child) => once(child, 'exit')));
}

/** Starts the servers of another store. `argsOf(index, directory)` returns the arguments of one. */
export function startServers(count, program, argsOf) {
  const own = Array.from({ length: count }, temporaryDirectory);
  const processes = own.map((directory, index) => startProcess(program, argsOf(index, directory)));
  const stop = () => stopProcesses(processes).then(() => own.forEach(removeDirectory));
  return { pids: processes.map(({ pid }) => pid), stop };
}

export async function freePorts(count) {
  const probes = Array.from({ length: count }, () => createServer().listen(0, HOST));
  await Promise.all(probes.map((probe) => once(probe, 'listening')));
  const ports = probes.map((probe) => probe.address().port);
  await Promise.all(probes.map((probe) => once(probe.close(), 'close')));
  return ports;
}

/** The CPU time of a process and of its main thread, the bytes it wrote to disk, and its current and peak RSS. */
export function usageOf(pid) {
  const read = (name) => readFileSync(`/proc/${pid}/${name}`, 'utf8');
  const field = (text, name) => Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(text)?.[1] ?? 0);
  const cpuUs = (stat) => parseStat(stat).ownUs;
  const status = read('status');
  return {
    cpuUs: cpuUs(read('stat')),
    mainUs: cpuUs(read(`task/${pid}/stat`)),
    writtenBytes: field(read('io'), 'write_bytes'),
    memoryBytes: field(status, 'VmRSS') * 1024,
    peakBytes: field(status, 'VmHWM') * 1024,
  };
}

export function descriptorsOf(pid) {
  return readdirSync(`/proc/${pid}/fd`).length;
}

/** The CPU time of the processes and of their children, including the children that have ended. */
export function cpuUsWithChildren(pids) {
  const all = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  const family = all.flatMap(statIfRunning).filter(({ pid, parent }) => pids.includes(pid) || pids.includes(parent));
  return sum(family.map(({ ownUs, endedChildrenUs }) => ownUs + endedChildrenUs));
}

function statIfRunning(pid) {
  try {
    return [parseStat(readFileSync(`/proc/${pid}/stat`, 'utf8'))];
  } catch (error) {
    if (error.code === 'ENOENT' || error.code === 'ESRCH') return [];
    throw error;
  }
}

function parseStat(text) {
  // The fields follow the name of the program, which may have spaces.
  const fields = text.split(') ').at(-1).split(' ').map(Number);
  return {
    pid: Number.parseInt(text, 10),
    parent: fields[1],
    ownUs: TICK_US * (fields[11] + fields[12]),
    endedChildrenUs: TICK_US * (fields[13] + fields[14]),
  };
}

/** Returns a function that tells by how much a figure of `usageOf` has grown since now, for each process. */
export function meter(pids) {
  const before = pids.map(usageOf);
  return (figure) => pids.map((pid, index) => usageOf(pid)[figure] - before[index][figure]);
}

/** Samples the RSS of the processes. The returned function ends that, and returns the largest sample. */
export function watchMemory(pids) {
  let peakBytes = 0;
  const sample = () => (peakBytes = Math.max(peakBytes, ...pids.map((pid) => usageOf(pid).memoryBytes)));
  const timer = setInterval(sample, MEMORY_POLL_MS);
  return () => {
    clearInterval(timer);
    return sample();
  };
}

/**
 * Waits for `atLeastMs`, and then until the processes use less than a fifth of a core together, for five seconds at
 * most.
 */
export async function untilQuiet(pids, atLeastMs = 0) {
  await delay(atLeastMs);
  for (let polls = 0; polls < 25; polls += 1) {
    const used = meter(pids);
    await delay(200);
    if (sum(used('cpuUs')) < 40_000) return;
  }
}

/** Bytes that went through this machine's loopback device, headers included. */
export function loopbackBytes() {
  return Number(/^\s*lo:\s*(\d+)/m.exec(readFileSync('/proc/net/dev', 'utf8'))[1]);
}

/** The status of each file below the directory. A file may be removed while they are listed. */
export function filesIn(directory) {
  const stat = (name) => statSync(path.join(directory, name), { throwIfNoEntry: false });
  const entries = readdirSync(directory, { recursive: true }).map(stat);
  return entries.filter((entry) => entry?.isFile());
}

/** The disk space of all files. */
export function bytesIn(directory) {
  return sum(filesIn(directory).map(({ blocks }) => blocks * 512));
}
