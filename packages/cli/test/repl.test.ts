import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { newCluster, recordCalls } from '@kvorum/test-support/cli/cluster-session';
import { Streams } from '@kvorum/test-support/cli/terminal';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { until } from '@kvorum/test-support/until';
import type { TestCluster } from '@kvorum/testing';
import { runSession } from '../src/index.ts';
import { EventStream } from '@kvorum/client';

const PROMPT = 'kvorum node-1.invalid:45678> ';
const CTRL_C = '\x03';
const CTRL_D = '\x04';
const CTRL_R = '\x12';

interface Repl {
  readonly cluster: TestCluster;
  readonly calls: readonly string[];
  readonly terminal: Streams;
  readonly history: string;
  readonly news: EventStream<string>;
  readonly status: Promise<number>;
}

const open: Repl[] = [];
afterEach(async () => {
  for (const { terminal, status } of open.splice(0)) {
    terminal.input.end();
    await status;
  }
});

async function start(
  history = join(temporaryDirectory(), 'history'),
  terminal = new Streams(),
  nodes = 1,
): Promise<Repl> {
  const cluster = await newCluster(nodes);
  const { client } = cluster;
  const calls = recordCalls(client);
  const { input, output, error } = terminal;
  const env = { KVORUM_HISTFILE: history };
  const news = new EventStream<string>();
  const session = { client, input, output, error, interactive: true, env, news: news.subscribe([]) };
  const status = runSession(session);
  const repl = { cluster, calls, terminal, history, news, status };
  open.push(repl);
  await terminal.see('.invalid:45678> ');
  return repl;
}

test('commands, one after the other', async () => {
  const { terminal } = await start();
  terminal.type('put a 1\r');
  await terminal.see('OK version 2\n');
  await terminal.see(PROMPT);
  terminal.type('get a\r');
  await terminal.see('\n1\n');
  await terminal.see(PROMPT);
});

test('a paste of many lines runs all of them in order', async () => {
  const { calls, terminal } = await start();
  terminal.type('put a 1\nput a 2\nget a\nget b\nput b\nput c 3\n');
  await terminal.see('OK version 2\nOK version 3\n2\n');
  await terminal.see('OK version 4\n');
  expect(calls).toEqual(['put a', 'put a', 'get a', 'get b', 'put c']);
  // In the middle of a paste nobody is asked for what was left out.
  expect(terminal.err).toContain('put needs VALUE');
});

test('Ctrl-D leaves with 0', async () => {
  const { terminal, status } = await start();
  terminal.type(CTRL_D);
  expect(await status).toBe(0);
});

test('exit leaves with 0, and does not run what comes after it', async () => {
  const { calls, terminal, status } = await start();
  terminal.type('exit\rput a 1\r');
  expect(await status).toBe(0);
  expect(calls).toEqual([]);
});

test('when the input ends, what was typed still runs', async () => {
  const { calls, terminal, status } = await start();
  terminal.input.end('put a 1\nput b 2\n');
  expect(await status).toBe(0);
  expect(calls).toEqual(['put a', 'put b']);
});

test('Ctrl-C cancels the running command, drops the lines behind it, and says what that means', async () => {
  const { cluster, calls, terminal } = await start();
  // A first write opens the session, without which the put would not be sent.
  await cluster.client.persist('a');
  cluster.partition([1], [cluster.client]);
  terminal.type('put a 1\rget a\r');
  await until(() => calls.length === 1);
  // The client sends at the end of the turn. A put that is cancelled before that has a known outcome.
  await setImmediate();
  terminal.type(CTRL_C);
  await terminal.see('^C');
  await terminal.see(PROMPT);
  expect(terminal.err).toContain('1 more line is dropped');
  expect(terminal.err).toContain('the outcome of the put is unknown, it may still take effect');
  expect(terminal.err).toMatch(/ {2}put a 1 --idempotency-key \S+/);
  expect(calls).toEqual(['put a']);
});

test('Ctrl-C clears the line', async () => {
  const { calls, terminal } = await start();
  terminal.type('put a ');
  await terminal.see('put a ');
  terminal.type(CTRL_C);
  await terminal.see(PROMPT);
  terminal.type('get b\r');
  await terminal.seeError('not found');
  expect(calls).toEqual(['get b']);
});

test('what is typed while a command runs is kept', async () => {
  const { cluster, calls, terminal } = await start();
  cluster.partition([1], [cluster.client]);
  terminal.type('get a\r');
  await until(() => calls.length === 1);
  terminal.type('get b');
  terminal.type(CTRL_C);
  await terminal.see(PROMPT);
  cluster.heal();
  terminal.type('\r');
  await until(() => calls.length === 2);
  expect(calls).toEqual(['get a', 'get b']);
});

test('"history" lists the typed commands, and with a word also the changes of that key', async () => {
  const { terminal } = await start();
  terminal.type('put city Oslo\rget other\rhistory\r');
  await terminal.see('\nput city Oslo\nget other\nhistory\n');
  terminal.type('history city\r');
  await terminal.see('\nput city Oslo\n');
  await terminal.see('\t-\tput\tcity\tOslo\n');
  terminal.type('txn\rhistory oth\r');
  await terminal.see('\nget other\nhistory oth\n');
});

test('the history is kept, and searched with Ctrl-R', async () => {
  const first = await start();
  first.terminal.type('put city 1\rget other\rexit\r');
  await first.status;
  expect(readFileSync(first.history, 'utf8')).toBe('put city 1\nget other\nexit\n');
  const second = await start(first.history);
  second.terminal.type(`${CTRL_R}cit`);
  await second.terminal.see('(search) cit: put city 1');
  second.terminal.type('\r');
  await second.terminal.see('OK version 2\n');
  second.terminal.type(`${CTRL_R}other\r`);
  await until(() => second.calls.length === 2);
  expect(second.calls).toEqual(['put city', 'get other']);
  second.terminal.type('\x1b[A\r');
  await until(() => second.calls.length === 3);
  expect(second.calls[2]).toBe('get other');
});

test('arguments that were left out are asked for, also when the answers were typed ahead', async () => {
  const { calls, terminal } = await start();
  terminal.type('put\r');
  await terminal.see('KEY:');
  terminal.type('city\rNew York\rget city\r');
  await terminal.see('OK version 2\n');
  await terminal.see('New York\n');
  expect(calls).toEqual(['put city', 'get city']);
});

test.each([
  ['Ctrl-C', CTRL_C],
  ['Ctrl-D', CTRL_D],
])('%s at a question goes back to the prompt', async (_name, key) => {
  const { calls, terminal } = await start();
  terminal.type('get\r');
  await terminal.see('KEY:');
  terminal.type(key);
  await terminal.seeError('nothing was done');
  await terminal.see(PROMPT);
  terminal.type('put a 1\r');
  await terminal.see('OK version 2\n');
  expect(calls).toEqual(['put a']);
});

test('a guided delete asks whether that is meant', async () => {
  const { calls, terminal } = await start();
  terminal.type('put a 1\r');
  await terminal.see('OK');
  await terminal.see(PROMPT);
  terminal.type('delete\r');
  await terminal.see('KEY:');
  terminal.type('a\r');
  await terminal.see('Delete a?');
  terminal.type('\r');
  await terminal.seeError('nothing was done');
  expect(calls).toEqual(['put a']);
});

test('a node to look at is chosen from a list', async () => {
  const { terminal } = await start(undefined, undefined, 3);
  terminal.type('node\r');
  await terminal.see('Which node?');
  terminal.type('\x1b[B');
  await terminal.see('❯ n2');
  terminal.type('\r');
  await terminal.see(' node-2.invalid:45678\nstate ');
});

test('news about the connection stand above the line that is being typed', async () => {
  const { cluster, terminal } = await start();
  terminal.type('get ci');
  await terminal.see('get ci');
  cluster.kill(1);
  await terminal.seeError('disconnected from node-1.invalid:45678; reconnecting');
  await terminal.see(`${PROMPT}get ci`);
  cluster.restart(1);
  await terminal.seeError('connected to node-1.invalid:45678');
});

test('news of the program around it stand above the line too, those of a search behind it', async () => {
  const { terminal, news } = await start();
  terminal.type('get ci');
  await terminal.see('get ci');
  news.push('n2 died');
  await terminal.seeError('n2 died\n');
  await terminal.see(`${PROMPT}get ci`);
  terminal.type(CTRL_R);
  await terminal.see('(search)');
  news.push('n3 died');
  terminal.type('x');
  await terminal.see('(failed search) x');
  expect(terminal.err).not.toContain('n3');
  terminal.type(CTRL_C);
  await terminal.seeError('n3 died\n');
});

test('nothing is coloured where it is not a terminal', async () => {
  const { terminal } = await start();
  terminal.type('put a 1\r');
  await terminal.see('OK version 2');
  expect(terminal.out).not.toMatch(/\x1b\[3\dm/);
});

test('a value without a line end is not overwritten by the prompt', async () => {
  const { terminal } = await start();
  terminal.type('put a 1\rget a --raw\r');
  await terminal.see('OK version 2\n');
  await terminal.see(PROMPT);
  // The prompt is drawn from the first column of its line on.
  expect(terminal.screen).toContain('\n1\n');
});

test('semicolons separate commands', async () => {
  const { calls, terminal } = await start();
  terminal.type('put a 1; get a ;get b\r');
  await terminal.see('OK version 2\n1\n');
  await terminal.seeError('not found');
  expect(calls).toEqual(['put a', 'get a', 'get b']);
});

test('Ctrl-C drops the rest of the line too', async () => {
  const { cluster, calls, terminal } = await start();
  cluster.partition([1], [cluster.client]);
  terminal.type('put a 1; put b 1\r');
  await until(() => calls.length === 1);
  terminal.type(CTRL_C);
  await terminal.see(PROMPT);
  expect(calls).toEqual(['put a']);
});

test('JSON and apostrophes are stored as they were typed', async () => {
  const { terminal } = await start();
  terminal.type('put j {"a":1,"b":"x y"}\rget j\r');
  await terminal.see('\n{"a":1,"b":"x y"}\n');
  terminal.type("put a it's\rget a\r");
  await terminal.see("\nit's\n");
});

test('what is open goes on in the next line, and Ctrl-C drops it', async () => {
  const { calls, terminal } = await start();
  terminal.type('put a "one\r');
  await terminal.seeError('a double quote is open and continues on the next line; Ctrl-C discards it');
  await terminal.see('"> ');
  terminal.type('two"\r');
  await terminal.see('OK version 2\n');
  await terminal.see(PROMPT);
  terminal.type('get a\r');
  await terminal.see('one\\x0atwo\n');
  terminal.type("put b 'x\r");
  await terminal.see("'> ");
  terminal.type(CTRL_C);
  await terminal.see(PROMPT);
  terminal.type('get b\r');
  await terminal.seeError('not found');
  expect(calls).toEqual(['put a', 'get a', 'get b']);
});

test('a pasted value of several lines', async () => {
  const { calls, terminal } = await start();
  terminal.type('put j {\n  "a": 1\n}\nget j\n');
  await terminal.see('{\\x0a  "a": 1\\x0a}\n');
  expect(calls).toEqual(['put j', 'get j']);
});

test('when the input ends with a quote open, that is said', async () => {
  const { calls, terminal, status } = await start();
  terminal.input.end('put a "one\n');
  expect(await status).toBe(0);
  expect(terminal.err).toContain('a double quote is not closed');
  expect(calls).toEqual([]);
});

test.skipIf(process.platform === 'win32')('Ctrl-Z stops the job, and the prompt works when it continues', async () => {
  const steps: unknown[] = [];
  const kill = vi.spyOn(process, 'kill').mockImplementation((...call) => {
    steps.push(call);
    return true;
  });
  onTestFinished(() => kill.mockRestore());
  const terminal = new Streams();
  Object.assign(terminal.input, { isTTY: true, setRawMode: (raw: boolean) => steps.push(raw) });
  await start(undefined, terminal);
  terminal.type('put a\x1a');
  await terminal.see('put a');
  expect(steps).toEqual([true, false, [0, 'SIGTSTP'], true]);
  process.emit('SIGCONT');
  await terminal.see(`${PROMPT}put a`);
  expect(steps.slice(4)).toEqual([false, true]);
  terminal.type(' 1\r');
  await terminal.see('OK version 2\n');
});

test('bytes that are not UTF-8 are refused, not changed', async () => {
  const { calls, terminal } = await start();
  terminal.input.write(Buffer.from('put a Göteborg\r', 'latin1'));
  await terminal.seeError('the line is not UTF-8');
  expect(calls).toEqual([]);
});

test('@FILE may begin with "~"', async () => {
  const home = temporaryDirectory();
  writeFileSync(join(home, 'value'), 'from home');
  vi.stubEnv(process.platform === 'win32' ? 'USERPROFILE' : 'HOME', home);
  onTestFinished(() => void vi.unstubAllEnvs());
  const { terminal } = await start();
  terminal.type('put a @~/value; get a\r');
  await terminal.see('from home\n');
});
