/** Real signals to `kvorum client`, with and without a terminal. */
import { spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import type { Client } from '@kvorum/client';
import { connect } from '@kvorum/client';
import { beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { isPosix } from '@kvorum/test-support/servers/platform';
import { listProcesses } from '../../../cli/src/locks/process-list.ts';
import { sendSignal } from '../../../cli/src/locks/process-tree.ts';
import { WATCHDOG_SCRIPT } from '../../../cli/src/locks/watchdog.ts';

const WAIT = { timeout: 30_000 };
const env = {
  ...process.env,
  SHELL: '/bin/sh',
  KVORUM_HISTFILE: '',
  NODE: process.execPath,
  PROGRAM: fileURLToPath(new URL('../../bin/kvorum.js', import.meta.url)),
  RECORDER: fileURLToPath(new URL('support/signal-recorder.js', import.meta.url)),
};
const RECORD = '"$NODE" "$RECORDER"';
/** Dies of any signal at once and leaves its application behind, as npm does. */
const WRAPPED = `"$NODE" -e 'child_process.spawn(process.execPath, [process.env.RECORDER, "app"], { stdio: "inherit" })'`;

const has = (program: string, ...args: string[]) => spawnSync(program, args).status === 0;
const hasScript = process.platform === 'linux' && has('script', '--version');
const isRunning = (pid: number) => listProcesses().some((entry) => entry.pid === pid);

/** Runs a line of shell in a new session. `script` gives it a terminal. */
function start(line: string, onTerminal = false) {
  const args = onTerminal ? ['-qefc', `exec ${line}`, '/dev/null'] : ['-c', `exec ${line}`];
  const child = spawn(onTerminal ? 'script' : 'sh', args, { env, detached: true });
  onTestFinished(() => void child.kill('SIGKILL'));
  const ended = once(child, 'close');
  let out = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (out += chunk.toString()));
  const see = (text: string | RegExp) => expect.poll(() => out, WAIT).toMatch(text);
  async function find(name: string) {
    const pattern = new RegExp(`${name} is (\\d+), below (\\d+)\\.`);
    await see(pattern);
    const [pid, parent] = (pattern.exec(out) as string[]).slice(1).map(Number) as [number, number];
    onTestFinished(() => void (isRunning(pid) && sendSignal(pid, 'SIGKILL')));
    return { pid, parent, finish: () => sendSignal(pid, 'SIGVTALRM') };
  }
  return { child, ended, see, find, out: () => out, received: () => out.match(/\w+ got SIG\w+/g) ?? [] };
}

const parentOf = (pid: number) => listProcesses().find((entry) => entry.pid === pid)?.parent as number;

const bench = sharedBench();
let client: Client;
let kvorum: string;
/** Each test has its own, because a killed holder keeps its lock for the TTL. */
let lock: string;
const holders = async () => (await client.mutex(lock).state()).holders.length;

beforeAll(async () => {
  const cluster = await Cluster.form(bench, 1);
  const servers = cluster.node(0).endpoint;
  client = await connect({ servers });
  bench.atEnd(() => client.close());
  kvorum = `"$NODE" "$PROGRAM" client -s ${servers}`;
}, 60_000);

beforeEach(() => {
  lock = randomUUID();
});

describe.runIf(isPosix).each(hasScript ? [false, true] : [false])('on a terminal: %s', (onTerminal) => {
  test('each signal is forwarded once, to the child only', async () => {
    const run = start(`${kvorum} lock ${lock} -- ${RECORD} child grandchild`, onTerminal);
    const [child, grandchild] = [await run.find('child'), await run.find('grandchild')];
    const names = ['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGWINCH', 'SIGQUIT', 'SIGTERM', 'SIGINT'] as const;
    for (const name of names) {
      process.kill(child.parent, name);
      await run.see(`child got ${name}`);
    }
    grandchild.finish();
    await expect.poll(() => isRunning(grandchild.pid), WAIT).toBe(false);
    child.finish();
    expect(await run.ended).toEqual([7, null]);
    expect(run.received()).toEqual(names.map((name) => `child got ${name}`));
    expect(run.out()).not.toContain('Debugger');
  });

  test.each([
    ['SIGTERM', 'process'],
    ['SIGTERM', 'group'],
    ['SIGINT', 'group'],
  ] as const)('after %s to the %s, an orphan gets it once and drains under the lock', async (name, target) => {
    const run = start(`${kvorum} lock ${lock} --ttl 5s -- ${WRAPPED}`, onTerminal);
    const app = await run.find('app');
    const holder = parentOf(app.parent);
    process.kill(target === 'group' ? -holder : holder, name);
    await run.see(`app got ${name}`);
    await expect.poll(() => isRunning(app.parent), WAIT).toBe(false);
    // Another contender waits for longer than the default of --kill-after.
    expect(await start(`${kvorum} lock ${lock} --wait 600ms -- true`).ended).toEqual([75, null]);
    process.kill(holder, 'SIGUSR2');
    await run.see('app got SIGUSR2');
    app.finish();
    await run.ended;
    expect(run.received()).toEqual([`app got ${name}`, 'app got SIGUSR2']);
    expect(await holders()).toBe(0);
  });

  test('the whole tree is killed if kvorum dies', async () => {
    // The outer shell keeps the terminal open.
    const line = `${kvorum} lock ${lock} --kill-after 50ms -- sh -c "$0"; read line`;
    const run = start(`sh -c '${line}' '(${RECORD} orphan &); exec ${RECORD} child grandchild'`, onTerminal);
    const tree = [await run.find('child'), await run.find('grandchild'), await run.find('orphan')] as const;
    process.kill(tree[0].parent, 'SIGKILL');
    await expect.poll(() => tree.filter(({ pid }) => isRunning(pid)), WAIT).toEqual([]);
  });
});

describe.runIf(isPosix)('without a terminal', () => {
  test('--kill-after kills a descendant that outlives SIGTERM', async () => {
    const run = start(`${kvorum} lock ${lock} --kill-after 50ms -- ${WRAPPED}`);
    const app = await run.find('app');
    run.child.kill('SIGTERM');
    expect(await run.ended).toEqual([143, null]);
    expect(isRunning(app.pid)).toBe(false);
  });

  test('Ctrl-C ends a holder and a waiter by SIGINT, whatever the status of the program', async () => {
    const holder = start(`${kvorum} lock ${lock} -- ${RECORD} child`);
    const child = await holder.find('child');
    const waiter = start(`${kvorum} lock ${lock} -- true`);
    await expect.poll(() => client.mutex(lock).state(), WAIT).toMatchObject({ waiting: 1 });
    waiter.child.kill('SIGUSR1');
    waiter.child.kill('SIGINT');
    expect(await waiter.ended).toEqual([null, 'SIGINT']);
    expect(waiter.out()).not.toContain('Debugger');
    process.kill(-child.parent, 'SIGINT');
    await holder.see('child got SIGINT');
    child.finish();
    expect(await holder.ended).toEqual([null, 'SIGINT']);
    expect(await holders()).toBe(0);
  });

  test.each(['client -s $0 get a', 'cluster status -s $0'])('Ctrl-C ends "%s" by SIGINT', async (command) => {
    const silent = createServer((socket) => socket.on('error', () => undefined)).listen(0, '127.0.0.1');
    onTestFinished(() => void silent.close());
    await once(silent, 'listening');
    const run = start(
      `"$NODE" "$PROGRAM" ${command.replace('$0', `127.0.0.1:${(silent.address() as AddressInfo).port}`)}`,
    );
    await once(silent, 'connection');
    run.child.kill('SIGINT');
    expect(await run.ended).toEqual([null, 'SIGINT']);
  });
});

test.runIf(hasScript)('every Ctrl-C at the prompt reaches the program', async () => {
  const run = start(kvorum, true);
  await run.see('> ');
  run.child.stdin.write(`lock ${lock} --kill-after 1ms -- '${env.NODE}' '${env.RECORDER}' child\r`);
  const child = await run.find('child');
  for (const count of [1, 2]) {
    run.child.stdin.write('\x03');
    await expect.poll(run.received, WAIT).toEqual(Array(count).fill('child got SIGINT'));
  }
  child.finish();
  run.child.stdin.write('exit\r');
  expect(await run.ended).toEqual([0, null]);
});

test.runIf(has('busybox', 'true'))('the watchdog kills the process tree with SIGKILL under BusyBox', async () => {
  const run = start(`${RECORD} child grandchild`);
  const [child, grandchild] = [await run.find('child'), await run.find('grandchild')];
  const watchdog = spawn('busybox', ['sh', '-c', WATCHDOG_SCRIPT, 'watchdog', '0', '0.05']);
  watchdog.stdin.end(`${child.pid} MARK=1 none\n`);
  expect(await run.ended).toEqual([null, 'SIGKILL']);
  await expect.poll(() => isRunning(grandchild.pid), WAIT).toBe(false);
});
