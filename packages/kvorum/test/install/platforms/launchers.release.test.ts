/** The ways in which an application is started: by PM2, with options of Node.js, and as a single executable. */
import { chmodSync, copyFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { freePort, sharedBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { read, run } from '../project.ts';
import { installTools, keepRunning, pack, untilAnswered, USE_STORE, USED, writeFiles } from './application.ts';

const bench = sharedBench();
const project = bench.directory('project');
const KVORUM = 'node_modules/kvorum/bin/kvorum.js';
const node = (...args: string[]) => run(project, process.execPath, args);
const serverFlags = (port: number) => ['-p', String(port), '--cluster-size', '1', '--data-dir', `node-${port}`];

/** Counts until SIGINT, and then records its calls. ioredis repeats the commands that a dead server left unanswered. */
const WORKER = `
  const { appendFileSync } = require('node:fs');
  const Redis = require('ioredis');
  require('kvorum/local').open('./shared', { redis: true, timeoutMs: ${WAIT_MS_MAX} }).then(async (db) => {
    const redis = new Redis(db.redisUrl);
    let isRunning = process.send !== undefined;
    process.on('SIGINT', () => (isRunning = false));
    if (isRunning) process.send('ready');
    else console.log(await redis.get('orders'));
    let calls = 0;
    for (; isRunning; calls += 1) await redis.incr('orders');
    appendFileSync('calls', calls + '\\n');
    redis.disconnect();
    await db.close();
    process.exit(0);
  });`;

beforeAll(async () => {
  await installTools(project, 'pm2@7.0.4', 'ioredis@6.2.0', 'postject@1.0.0-alpha.6', await pack(bench));
  // With the file `touch`, PM2 skips what it does at its first start.
  writeFiles(project, { 'worker.cjs': WORKER, 'use.mjs': USE_STORE, 'pm2/touch': '' });
});

/** Returns the command of a PM2 that ends with the test. */
function ownPm2() {
  const variables = [
    `PM2_HOME=${path.join(project, 'pm2')}`,
    'PM2_DISCRETE_MODE=1',
    'PM2_DISABLE_VERSION_CHECK=1',
    'PM2_NO_INTERACTION=true',
  ];
  const pm2 = (...args: string[]) => run(project, 'env', [...variables, 'node_modules/.bin/pm2', ...args]);
  onTestFinished(async () => void (await pm2('kill')));
  return pm2;
}

test('the shared server survives pm2 reload, and each INCR counts once', async () => {
  const pm2 = ownPm2();
  const serverPid = () => JSON.parse(read(project, 'shared/LOCK')).pid;
  await pm2('start', 'worker.cjs', '-i', '2', '--wait-ready', '--listen-timeout', '60000', '--kill-timeout', '15000');
  const first = serverPid();
  await pm2('reload', 'worker');
  await pm2('reload', 'worker');
  expect(serverPid()).toBe(first);
  await pm2('stop', 'worker');

  const calls = read(project, 'calls').trim().split('\n').map(Number);
  expect(calls).toHaveLength(6);
  expect(await node('worker.cjs')).toBe(`${calls.reduce((sum, each) => sum + each)}\n`);
});

test.each([
  ['fork', []],
  ['cluster', ['-i', '1']],
])("kvorum server keeps its data through a reload in PM2's %s mode", async (_, flags) => {
  const pm2 = ownPm2();
  const port = await freePort();
  const client = (...args: string[]) => node(KVORUM, 'client', '-s', `127.0.0.1:${port}`, ...args);
  await pm2('start', KVORUM, ...flags, '--', 'server', ...serverFlags(port));
  await untilAnswered(`http://127.0.0.1:${port}/servingz`);
  await client('put', 'city', 'Lund');
  await pm2('reload', 'kvorum');
  await untilAnswered(`http://127.0.0.1:${port}/servingz`);
  expect(await client('get', 'city')).toBe('Lund\n');
});

test("the application's preloaded module does not run in the server of a worker thread", async () => {
  writeFiles(project, {
    'preload.cjs': `require('node:fs').appendFileSync(__dirname + '/preloads', process.pid + '\\n');`,
    'thread.mjs': `import { use } from './use.mjs'; console.log(await use('./of thread'));`,
    'threads.cjs': `new (require('node:worker_threads').Worker)('./thread.mjs');`,
  });
  const options = `NODE_OPTIONS=--inspect=127.0.0.1:0 --require "${path.join(project, 'preload.cjs')}"`;
  expect(await run(project, 'env', [options, process.execPath, 'threads.cjs'])).toBe(`${USED}\n`);
  expect(new Set(read(project, 'preloads').trim().split('\n')).size).toBe(1);
});

test('a single executable runs once and refuses a directory, and its advice works', async () => {
  writeFiles(project, {
    'sea.json': JSON.stringify({ main: 'sea.cjs', output: 'sea.blob', disableExperimentalSEAWarning: true }),
    'sea.cjs': `
      const fs = require('node:fs');
      fs.appendFileSync(process.execPath + '.runs', 'x');
      if (fs.statSync(process.execPath + '.runs').size > 2) process.exit(1);
      const { open } = require('node:module').createRequire(process.execPath)('kvorum/local');
      open(process.argv[2]).then(
        (db) => db.put('city', 'Lund').then(() => console.log('stored')),
        ({ code, message }) => console.log(code + ': ' + message),
      );`,
  });
  const app = path.join(project, 'app');
  await node('--experimental-sea-config', 'sea.json');
  copyFileSync(process.execPath, app);
  chmodSync(app, 0o755);
  const fuse = ['--sentinel-fuse', 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2'];
  await run(project, 'node_modules/.bin/postject', [app, 'NODE_SEA_BLOB', 'sea.blob', ...fuse]);

  expect(await run(project, app, ['./refused'])).toMatch(/^unsupported: .*single executable.*"kvorum server"/);
  expect(read(project, 'app.runs')).toBe('x');
  const port = await freePort();
  keepRunning(project, [process.execPath, KVORUM, 'server', ...serverFlags(port)]);
  await untilAnswered(`http://127.0.0.1:${port}/servingz`);
  expect(await run(project, app, [`kvorum://127.0.0.1:${port}`])).toBe('stored\n');
});
