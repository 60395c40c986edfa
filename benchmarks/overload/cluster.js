/** The three servers of the overload benchmark, open or secured, under a memory cap. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../free-ports.js';
import { startServer } from '../processes.js';

const PROGRAM = fileURLToPath(new URL('../../packages/kvorum/bin/kvorum.js', import.meta.url));
const HOST = '127.0.0.1';
const NODES = 3;
const HEALTHY_MS_MAX = 30_000;
const MEMORY_CHECK_MS = 100;

export async function startCluster(directory, { secured, memoryCapBytes }) {
  const ports = await freePorts(NODES);
  const servers = ports.map((port) => `${HOST}:${port}`);
  const { serverFlags = [], ...credentials } = secured ? initSecurity(path.join(directory, 'security')) : {};
  const processes = ports.map((port) => {
    const args = ['-p', `${port}`, '--data-dir', path.join(directory, `${port}`), '--seeds', servers.join()];
    return startServer(process.execPath, [PROGRAM, 'server', ...args, '--log-level', 'error', ...serverFlags], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
  });
  const access = { servers, ...credentials };
  for (const server of servers) await untilHealthy(server, access);
  const pids = processes.map(({ pid }) => pid);
  for (const server of processes) capMemory(server, memoryCapBytes);
  return {
    access,
    processes,
    pids,
    counts: () => countsOf(access),
    peakMemoryBytes: () => Math.max(...pids.map(peakMemoryOf)),
    resetPeakMemory: () => pids.forEach((pid) => writeFileSync(`/proc/${pid}/clear_refs`, '5')),
  };
}

function initSecurity(directory) {
  execFileSync(process.execPath, [PROGRAM, 'security', 'init', directory, '--hosts', HOST]);
  const read = (name) => readFileSync(path.join(directory, name), 'utf8');
  const serverFlags = ['--security-dir', path.join(directory, HOST)];
  return { serverFlags, tls: { ca: read('ca.crt') }, token: read('admin.token').trim() };
}

/** Needs no privileges, unlike a cgroup. */
function capMemory(server, capBytes) {
  const timer = setInterval(() => {
    if (peakMemoryOf(server.pid) <= capBytes) return;
    process.stderr.write('error: a server exceeded the memory cap and was killed\n');
    server.kill('SIGKILL');
  }, MEMORY_CHECK_MS).unref();
  server.once('exit', () => clearInterval(timer));
}

function peakMemoryOf(pid) {
  return Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) * 1024;
}

async function untilHealthy(server, access) {
  for (const endMs = performance.now() + HEALTHY_MS_MAX; performance.now() < endMs; await delay(100)) {
    if (await get(server, '/healthz', access).catch(() => false)) return;
  }
  throw new Error(`${server} did not become healthy`);
}

/** Over all servers: elections other than leadership transfers, and the cumulative histogram of turn durations. */
async function countsOf(access) {
  const metrics = (await Promise.all(access.servers.map((server) => get(server, '/metrics', access)))).join('\n');
  let elections = 0;
  for (const [, count] of metrics.matchAll(/^kvorum_elections_started_total\{cause="(?!asked).*\} (.*)$/gm))
    elections += Number(count);
  const turns = new Map();
  for (const [, bound, count] of metrics.matchAll(/^kvorum_turn_duration_seconds_bucket\{le="(.*)"\} (.*)$/gm))
    turns.set(bound, (turns.get(bound) ?? 0) + Number(count));
  const boundMs = (bound) => (bound === '+Inf' ? Infinity : Math.ceil(Number(bound) * 1000));
  return { elections, turns: [...turns].map(([bound, count]) => ({ boundMs: boundMs(bound), count })) };
}

function get(server, route, { tls, token }) {
  const [protocol, scheme] = tls === undefined ? [http, 'http'] : [https, 'https'];
  const options = { ...tls, agent: false, headers: token === undefined ? {} : { authorization: `Bearer ${token}` } };
  return new Promise((resolve, reject) => {
    const request = protocol.get(`${scheme}://${server}${route}`, options, (response) => {
      const body = text(response);
      if (response.statusCode === 200) resolve(body);
      else reject(new Error(`${route} of ${server} has status ${response.statusCode}`));
    });
    request.on('error', reject);
  });
}
