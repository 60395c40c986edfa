/** The steps of windows.release.test.ts. The argument names the step to run, in a project that has kvorum. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  closeSync,
  cpSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { connect } from 'kvorum';
import { open } from 'kvorum/local';

const PROGRAM = 'node_modules/kvorum/bin/kvorum.js';
const PATIENT = { timeoutMs: 120_000 };
/** The flag of libuv that opens a file without sharing it. */
const EXCLUSIVELY = 0x1000_0000;

const ownerOf = (directory) => JSON.parse(readFileSync(path.join(directory, 'LOCK'), 'utf8'));

/** Wine refuses `fstat` on an inherited standard input, so the program gets a pipe. */
function kvorum(args, input = '') {
  const { status, stdout, stderr } = spawnSync(process.execPath, [PROGRAM, ...args], { input, encoding: 'utf8' });
  assert.equal(status, 0, stderr);
  return stdout;
}

/** `started` resolves with the server's address, or with the output of a server that has exited. */
function startServer(directory) {
  const child = spawn(process.execPath, [PROGRAM, 'server', '-p', '0', '--cluster-size', '1', '--data-dir', directory]);
  let output = '';
  const started = new Promise((resolve) => {
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk) => {
        output += chunk;
        const address = /127\.0\.0\.1:[1-9]\d*/.exec(output)?.[0];
        if (address !== undefined) resolve({ address });
      });
    }
    child.on('close', () => resolve({ output }));
  });
  const closed = once(child, 'close');
  const kill = async () => {
    child.kill('SIGKILL');
    await closed;
  };
  return { started, kill };
}

async function useAndKill(server, use) {
  const { address, output } = await server.started;
  assert.ok(address, output);
  const client = await connect(address, PATIENT);
  await use(client);
  await client.close();
  await server.kill();
}

const write = (client) => client.put('city', 'Lund');
const check = async (client) => assert.equal((await client.get('city'))?.text, 'Lund');

const steps = {
  async reopen() {
    const directory = path.join('Malmö data', 'x'.repeat(150), 'y'.repeat(150));
    const first = await open(directory, PATIENT);
    // Enough to recycle WAL segments, and to replace tables that are open.
    for (let round = 0; round < 50; round += 1)
      await Promise.all(Array.from({ length: 20 }, (_, key) => first.put(`key-${key}`, randomBytes(60_000))));
    await write(first);
    // Names ignore case, so this is the same directory.
    const second = await open(directory.toUpperCase(), PATIENT);
    await check(second);
    await second.close();
    await first.close();
    assert.ok(!readdirSync(directory).some((name) => /^(?:LOCK|\.run-)/.test(name)));
    const third = await open(directory, PATIENT);
    await check(third);
    await third.close();
  },

  async kill() {
    const client = await open('killed', PATIENT);
    await write(client);
    const { pid, runFolder } = ownerOf('killed');
    process.kill(pid, 'SIGKILL');
    await check(client);
    assert.notEqual(ownerOf('killed').runFolder, runFolder);
    await client.close();
  },

  async bundled() {
    const application = mkdtempSync(path.join(tmpdir(), 'application-'));
    cpSync('node_modules/kvorum/bundle/library', application, { recursive: true });
    writeFileSync(path.join(application, 'package.json'), '{ "type": "module" }');
    const library = await import(pathToFileURL(path.join(application, 'local.js')).href);
    const client = await library.open('bundled', PATIENT);
    await write(client);
    await check(client);
    await client.close();
  },

  async server() {
    await useAndKill(startServer('contended'), write);
    writeFileSync('contended/LOCK', JSON.stringify({ ...ownerOf('contended'), pid: process.pid }));
    const servers = [1, 2, 3].map(() => startServer('contended'));
    const outcomes = await Promise.all(servers.map(({ started }) => started));
    const refusals = outcomes.filter(({ output = '' }) => /is in use by|is being claimed/.test(output));
    assert.equal(refusals.length, 2, JSON.stringify(outcomes));
    await useAndKill(servers[outcomes.findIndex(({ address }) => address !== undefined)], check);
  },

  async held() {
    await useAndKill(startServer('held'), write);
    const scanner = openSync('held/LOCK', EXCLUSIVELY);
    const server = startServer('held');
    const isReplacing = () => readdirSync('held').some((name) => existsSync(path.join('held', name, 'LOCK')));
    while (!isReplacing()) await setTimeout(10);
    closeSync(scanner);
    await useAndKill(server, check);
  },

  async backup() {
    const server = startServer('saved');
    await useAndKill(server, async (client) => {
      await write(client);
      kvorum(['client', '-s', (await server.started).address, 'backup', 'saved.backup']);
    });
    assert.deepEqual(
      readdirSync('.').filter((name) => name.startsWith('saved.')),
      ['saved.backup'],
    );
  },

  local() {
    assert.match(kvorum(['local', '-p', '0'], 'put a 7; get a'), /^7\r?$/m);
  },
};

const [step] = process.argv.slice(2);
assert.equal(process.platform, 'win32');
await steps[step]();
process.stdout.write(`${step} has passed\n`);
