/** Tools that show the fields of INFO read them from a real server. */
import { execFile, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';
import { isEnabled } from './support/installed-clients.ts';

const DASHBOARD_PROGRAM = fileURLToPath(new URL('support/sidekiq_dashboard.rb', import.meta.url));

const bench = sharedBench();
let port: number;

beforeAll(async () => {
  port = (await formRedisCluster(bench, 1)).ports[0]!;
}, 2 * WAIT_MS_MAX);

it.runIf(isEnabled('redis-cli', '--version'))('redis-cli --stat shows a true figure in each column', async () => {
  using redis = await RespClient.open(port);
  await redis.call('mset', 'a', 1, 'b', 2, 'c', 3);
  void redis.call('blpop', 'jobs', 0);
  // The short interval fills the tool's output buffer, which it does not flush.
  const child = spawn('redis-cli', ['-h', HOST, '-p', `${port}`, '--stat', '-i', '0.02']);
  onTestFinished(() => void child.kill());
  let output = '';
  child.stdout.on('data', (chunk) => (output += chunk));
  // The columns are keys, memory, clients, blocked clients, requests and connections.
  await expect.poll(() => output, { timeout: WAIT_MS_MAX }).toMatch(/^3 +\d+\.\d\dM +2 +1 +\d+ \(\+1\) +2 *$/m);
});

it('reports the configuration file, the limit on connections and a refusal at that limit', async () => {
  const own = testBench();
  const file = own.directory('café.toml');
  writeFileSync(file, 'connections-max = 8');
  const { ports } = await formRedisCluster(own, 1, { flags: ['--config', file] });
  using redis = await RespClient.open(ports[0]!);
  const report = async () =>
    Buffer.from(await redis.call('info'), 'latin1')
      .toString()
      .split('\r\n');
  expect(await report()).toEqual(
    expect.arrayContaining([`config_file:${file}`, 'maxclients:8', 'rejected_connections:0']),
  );
  const openOneMore = async () => {
    const other = await RespClient.open(ports[0]!);
    own.atEnd(() => other.socket.destroy());
    // The node would close an unused connection to make room.
    await Promise.allSettled([other.call('get', 'key')]);
    return report();
  };
  await expect.poll(openOneMore).not.toContain('rejected_connections:0');
});

it.runIf(isEnabled('sidekiq', '--version'))("Sidekiq's web page shows its five figures about Redis", async () => {
  const env = { ...process.env, REDIS_URL: `redis://${HOST}:${port}` };
  const { stdout } = await promisify(execFile)('ruby', [DASHBOARD_PROGRAM], { env, timeout: WAIT_MS_MAX });
  const figures = Array.from(stdout.matchAll(/<h3 id="(\w+)">(.*?)</g), (match) => match.slice(1));
  expect(Object.fromEntries(figures)).toEqual({
    redis_version: '7.0.0',
    uptime_in_days: '0',
    connected_clients: expect.stringMatching(/^[1-9]$/),
    used_memory_human: expect.stringMatching(/^\d+\.\d\dM$/),
    used_memory_peak_human: expect.stringMatching(/^\d+\.\d\dM$/),
  });
});
