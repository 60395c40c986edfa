/** One Redis on loopback that syncs every write. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { until } from './load.js';
import { freePorts, HOST, startServers } from './processes.js';

export async function startRedisServer() {
  const [port] = await freePorts(1);
  const { pids, stop } = startServers(1, 'redis-server', (_, directory) => [
    ...['--port', port, '--bind', HOST, '--dir', directory, '--save', '', '--loglevel', 'warning'],
    ...['--appendonly', 'yes', '--appendfsync', 'always'],
  ]);
  await until('Redis', () => promisify(execFile)('redis-cli', ['-h', HOST, '-p', port, 'ping']));
  return { port, pids, stop };
}
