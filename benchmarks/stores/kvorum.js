/** Servers of this checkout. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { connect as connectClient } from '@kvorum/client';
import { defaultLimits, defaultTimings } from '@kvorum/common';
import { freePorts } from '../free-ports.js';
import { startServer, stopServers } from '../processes.js';
import { untilHealthy } from './until-healthy.js';

const PROGRAM = fileURLToPath(new URL('../../packages/kvorum/bin/kvorum.js', import.meta.url));
const HOST = '127.0.0.1';
const operations = ['put', 'get', 'mixed', 'cas', 'scan'];

/** `securityDir`: a host folder that secures the servers. `environmentOf`: variables that a server gets besides those of this process, by its place. */
export async function start(directory, { nodes, partitions, connected = 1, securityDir }, environmentOf = () => ({})) {
  const ports = await freePorts(nodes);
  const shape = ['--cluster-size', `${nodes}`, '--partitions', `${partitions}`, '--log-level', 'error'];
  if (connected > defaultLimits.clientConnectionsMax) shape.push('--connections-max', `${2 * connected}`);
  if (securityDir !== undefined) shape.push('--security-dir', securityDir);
  const processes = ports.map((port, place) => {
    const args = ['server', '-p', `${port}`, '--data-dir', path.join(directory, `n${place + 1}`), ...shape];
    if (place > 0) args.push('-s', `${HOST}:${ports[0]}`);
    return startServer(process.execPath, [PROGRAM, ...args], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      env: { ...process.env, ...environmentOf(place) },
    });
  });
  const ca = securityDir && readFileSync(path.join(securityDir, 'ca.crt'));
  for (const port of ports) await untilHealthy(`${ca ? 'https' : 'http'}://${HOST}:${port}/healthz`, ca);
  return {
    pids: processes.map(({ pid }) => pid),
    clients: [{ name: 'Kvorum', module: 'kvorum', servers: ports.map((port) => `${HOST}:${port}`), operations }],
    // A group writes its state once it has been quiet for a whole interval.
    postponesMs: 2 * defaultTimings.flushIntervalMs,
    counts: () => countsOf(ports),
    stop: () => stopServers(processes),
  };
}

/** Of all servers, since they were started: commits that were synced, and time in which garbage was collected. */
async function countsOf(ports) {
  const counts = { syncs: 0, collectedMs: 0 };
  for (const port of ports) {
    const text = await (await fetch(`http://${HOST}:${port}/metrics`)).text();
    const value = (name) => Number(new RegExp(`^kvorum_${name} (.*)$`, 'm').exec(text)?.[1]);
    counts.syncs += value('log_sync_duration_seconds_count');
    counts.collectedMs += value('gc_seconds_total') * 1000;
  }
  return counts;
}

export async function connect(servers) {
  const client = await connectClient({ servers });
  return {
    put: (key, value) => client.put(key, value),
    get: (key) => client.get(key),
    cas: (key, value) => client.cas(key, { expected: value }, value),
    async scan(from, limit) {
      for await (const entry of client.scan({ from, limit })) void entry;
    },
    close: () => client.close(),
  };
}
