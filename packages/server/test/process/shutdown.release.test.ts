/** How a real server ends: by signals at any time, and when its data directory vanishes. */
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { preload } from '@kvorum/test-support/servers/planted';
import { isPosix } from '@kvorum/test-support/servers/platform';
import { SMALL } from '@kvorum/test-support/servers/stopped-cluster';
import { missing } from '@kvorum/test-support/servers/test-client';

const AS_PROCESS_1 = ['unshare', '--pid', '--fork', '--mount-proc', '--kill-child'];
const mayUnshare = spawnSync('unshare', [...AS_PROCESS_1.slice(1), 'true']).status === 0;

it.runIf(isPosix)('--shutdown-delay serves while the probes fail, until the signal is repeated', async () => {
  const cluster = await Cluster.form(testBench(), 1, { ...SMALL, flags: ['--shutdown-delay', '1h'] });
  const server = cluster.server(0);
  expect((await server.http('/servingz')).status).toBe(200);
  server.signal('SIGTERM');
  await server.logged(/shuts down in 3600 s/);
  const statuses = ['/livez', '/readyz', '/servingz', '/healthz'].map(async (at) => (await server.http(at)).status);
  expect(await Promise.all(statuses)).toEqual([200, 503, 503, 503]);
  expect(await server.status()).toMatchObject({ stopping: true });
  const put = await server.http('/v1/kv/key', 'PUT');
  expect([put.ok, put.headers.get('connection')]).toEqual([true, 'close']);
  await until('the end of the delay', WAIT_MS_MAX, () => {
    if (server.lines.some(({ message }) => message === 'SIGTERM: shuts down')) return true;
    server.signal('SIGTERM');
    return false;
  });
  await server.exit();
});

describe.runIf(isPosix)('a SIGTERM during startup ends the server', () => {
  const whileLocking = preload(`
    import fs from 'node:fs';
    import { syncBuiltinESMExports } from 'node:module';
    const { mkdtempSync } = fs;
    fs.mkdtempSync = (...args) => {
      process.kill(process.pid, 'SIGTERM');
      return mkdtempSync(...args);
    };
    syncBuiltinESMExports();`);
  const beforeMain = preload(`process.kill(process.pid, 'SIGTERM');`);

  async function exitOf(wrapper: readonly string[], nodeOptions: readonly string[]) {
    const bench = testBench();
    const flags = ['-p', '0', '--data-dir', bench.directory('node'), '--cluster-size', '1'];
    return bench.startWith({ wrapper, nodeOptions }, ...flags).exit();
  }

  it('while it opens its data', async () => {
    expect(await exitOf([], whileLocking)).toEqual({ code: 0, signal: null });
  });

  it.runIf(mayUnshare).each(Object.entries({ whileLocking, beforeMain }))('as process 1: %s', async (_, options) => {
    expect(await exitOf(AS_PROCESS_1, options)).toEqual({ code: 0, signal: null });
  });
});

it.runIf(isPosix)('a server exits with status 1 when its WAL directory is removed', async () => {
  const cluster = await Cluster.form(testBench(), 1, SMALL);
  rmSync(path.join(cluster.node(0).directory, 'log'), { recursive: true, maxRetries: 5 });
  expect(await cluster.server(0).exit()).toEqual({ code: 1, signal: null });
  expect(cluster.server(0).output).toMatch(/the data directory is gone: .*log was (removed|emptied)/);
});

it('a server stops when its storage thread dies, and has every acknowledged write afterwards', async () => {
  // Ends the thread when it gets the records of a flush that has this value.
  const nodeOptions = preload(`
    import { Worker } from 'node:worker_threads';
    const { postMessage } = Worker.prototype;
    Worker.prototype.postMessage = function (message, ...others) {
      const blocks = message[1]?.name === 'commitInOrder' ? message[1].args[0] : [];
      if (blocks.some((block) => Buffer.from(block).includes('the last value'))) void this.terminate();
      else postMessage.call(this, message, ...others);
    };`);
  const cluster = await Cluster.plan(testBench(), 1, SMALL);
  const server = cluster.start(0, { nodeOptions });
  await cluster.healthy();
  const client = cluster.client();
  await client.put('key', 'the last value');
  expect(await server.exit()).toEqual({ code: 1, signal: null });
  expect(server.output).toMatch(/the storage thread exited with code 1; every acknowledged write is on disk\. Start/);
  cluster.start(0);
  await cluster.healthy();
  expect(await missing(cluster.client(), new Map([['key', 'the last value']]))).toEqual([]);
});
