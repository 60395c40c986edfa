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
const CTRL_Z = '\x1a';
const ARROW_UP = '\x1b[A';
const ARROW_DOWN = '\x1b[B';

interface Repl {
  readonly cluster: TestCluster;
  readonly calls: readonly string[];
  readonly terminal: Streams;
  readonly history: string;
  readonly news: EventStream<string>;
  readonly status: Promise<number>;
}

const openRepls: Repl[] = [];
afterEach(async () => {
  const repls = openRepls.splice(0);
  for (const { terminal, status } of repls) {
    terminal.input.end();
    await status;
  }
});

async function startRepl({
  history = join(temporaryDirectory(), 'history'),
  terminal = new Streams(),
  nodes = 1,
} = {}): Promise<Repl> {
  const cluster = await newCluster(nodes);
  const { client } = cluster;
  const calls = recordCalls(client);
  const { input, output, error } = terminal;
  const env = { KVORUM_HISTFILE: history };
  const news = new EventStream<string>();
  const session = { client, input, output, error, interactive: true, env, news: news.subscribe([]) };
  const status = runSession(session);
  const repl = { cluster, calls, terminal, history, news, status };
  openRepls.push(repl);
  await terminal.see('.invalid:45678> ');
  return repl;
}

test('each command prints its result, followed by a new prompt', async () => {
  const { terminal } = await startRepl();
  terminal.type('put a 1\r');
  await terminal.see('OK version 2\n');
  await terminal.see(PROMPT);
  terminal.type('get a\r');
  await terminal.see('\n1\n');
  await terminal.see(PROMPT);
});

test('a paste of many lines runs all of them in order', async () => {
  const { calls, terminal } = await startRepl();
  terminal.type('put a 1\nput a 2\nget a\nget b\nput b\nput c 3\n');
  await terminal.see('OK version 2\nOK version 3\n2\n');
  await terminal.see('OK version 4\n');
  expect(calls).toEqual(['put a', 'put a', 'get a', 'get b', 'put c']);
  // The REPL does not prompt for missing arguments during a paste.
  expect(terminal.err).toContain('put needs VALUE');
});

test('Ctrl-D exits with status 0', async () => {
  const { terminal, status } = await startRepl();
  terminal.type(CTRL_D);
  expect(await status).toBe(0);
});

test('"exit" ends with status 0, and later lines do not run', async () => {
  const { calls, terminal, status } = await startRepl();
  terminal.type('exit\rput a 1\r');
  expect(await status).toBe(0);
  expect(calls).toEqual([]);
});

test('when the input ends, what was typed still runs', async () => {
  const { calls, terminal, status } = await startRepl();
  terminal.input.end('put a 1\nput b 2\n');
  expect(await status).toBe(0);
  expect(calls).toEqual(['put a', 'put b']);
});

test('Ctrl-C during a put drops the queued lines and reports the outcome as unknown', async () => {
  const { cluster, calls, terminal } = await startRepl();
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
  const { calls, terminal } = await startRepl();
  terminal.type('put a ');
  await terminal.see('put a ');
  terminal.type(CTRL_C);
  await terminal.see(PROMPT);
  terminal.type('get b\r');
  await terminal.seeError('not found');
  expect(calls).toEqual(['get b']);
});

test('text typed during a command stays on the line after Ctrl-C cancels that command', async () => {
  const { cluster, calls, terminal } = await startRepl();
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
  const { terminal } = await startRepl();
  terminal.type('put city Oslo\rget other\rhistory\r');
  await terminal.see('\nput city Oslo\nget other\nhistory\n');
  terminal.type('history city\r');
  await terminal.see('\nput city Oslo\n');
  await terminal.see('\t-\tput\tcity\tOslo\n');
  terminal.type('txn\rhistory oth\r');
  await terminal.see('\nget other\nhistory oth\n');
});

test('a new session recalls saved commands with Ctrl-R and the up arrow', async () => {
  const first = await startRepl();
  first.terminal.type('put city 1\rget other\rexit\r');
  await first.status;
  expect(readFileSync(first.history, 'utf8')).toBe('put city 1\nget other\nexit\n');
  const second = await startRepl({ history: first.history });
  second.terminal.type(`${CTRL_R}cit`);
  await second.terminal.see('(search) cit: put city 1');
  second.terminal.type('\r');
  await second.terminal.see('OK version 2\n');
  second.terminal.type(`${CTRL_R}other\r`);
  await until(() => second.calls.length === 2);
  expect(second.calls).toEqual(['put city', 'get other']);
  second.terminal.type(`${ARROW_UP}\r`);
  await until(() => second.calls.length === 3);
  expect(second.calls[2]).toBe('get other');
});

test('the REPL prompts for missing arguments, and accepts answers typed ahead', async () => {
  const { calls, terminal } = await startRepl();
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
])('%s at an argument prompt cancels the command', async (_name, key) => {
  const { calls, terminal } = await startRepl();
  terminal.type('get\r');
  await terminal.see('KEY:');
  terminal.type(key);
  await terminal.seeError('nothing was done');
  await terminal.see(PROMPT);
  terminal.type('put a 1\r');
  await terminal.see('OK version 2\n');
  expect(calls).toEqual(['put a']);
});

test('a delete that prompted for its key asks for confirmation, and defaults to no', async () => {
  const { calls, terminal } = await startRepl();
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

test('"node" without an argument offers a list and shows the chosen node', async () => {
  const { terminal } = await startRepl({ nodes: 3 });
  terminal.type('node\r');
  await terminal.see('Which node?');
  terminal.type(ARROW_DOWN);
  await terminal.see('❯ n2');
  terminal.type('\r');
  await terminal.see(' node-2.invalid:45678\nstate ');
});

test('a disconnect and a reconnect are reported, and the half-typed line is redrawn', async () => {
  const { cluster, terminal } = await startRepl();
  terminal.type('get ci');
  await terminal.see('get ci');
  cluster.kill(1);
  await terminal.seeError('disconnected from node-1.invalid:45678; reconnecting');
  await terminal.see(`${PROMPT}get ci`);
  cluster.restart(1);
  await terminal.seeError('connected to node-1.invalid:45678');
});

test('a notification keeps the half-typed line, and is deferred during a Ctrl-R search', async () => {
  const { terminal, news } = await startRepl();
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

test('output to a stream that is not a terminal has no colours', async () => {
  const { terminal } = await startRepl();
  terminal.type('put a 1\r');
  await terminal.see('OK version 2');
  expect(terminal.out).not.toMatch(/\x1b\[3\dm/);
});

test('a value without a line end is not overwritten by the prompt', async () => {
  const { terminal } = await startRepl();
  terminal.type('put a 1\rget a --raw\r');
  await terminal.see('OK version 2\n');
  await terminal.see(PROMPT);
  // The output must end with a newline, because the prompt is drawn from the first column.
  expect(terminal.screen).toContain('\n1\n');
});

test('semicolons separate commands', async () => {
  const { calls, terminal } = await startRepl();
  terminal.type('put a 1; get a ;get b\r');
  await terminal.see('OK version 2\n1\n');
  await terminal.seeError('not found');
  expect(calls).toEqual(['put a', 'get a', 'get b']);
});

test('Ctrl-C also drops the later commands of the same line', async () => {
  const { cluster, calls, terminal } = await startRepl();
  cluster.partition([1], [cluster.client]);
  terminal.type('put a 1; put b 1\r');
  await until(() => calls.length === 1);
  terminal.type(CTRL_C);
  await terminal.see(PROMPT);
  expect(calls).toEqual(['put a']);
});

test('JSON and apostrophes are stored as they were typed', async () => {
  const { terminal } = await startRepl();
  terminal.type('put j {"a":1,"b":"x y"}\rget j\r');
  await terminal.see('\n{"a":1,"b":"x y"}\n');
  terminal.type("put a it's\rget a\r");
  await terminal.see("\nit's\n");
});

test('an unclosed quote continues on the next line, and Ctrl-C discards the command', async () => {
  const { calls, terminal } = await startRepl();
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

test('pasted multi-line JSON is stored as one value', async () => {
  const { calls, terminal } = await startRepl();
  terminal.type('put j {\n  "a": 1\n}\nget j\n');
  await terminal.see('{\\x0a  "a": 1\\x0a}\n');
  expect(calls).toEqual(['put j', 'get j']);
});

test('input that ends inside a quote reports an error and does not run the command', async () => {
  const { calls, terminal, status } = await startRepl();
  terminal.input.end('put a "one\n');
  expect(await status).toBe(0);
  expect(terminal.err).toContain('a double quote is not closed');
  expect(calls).toEqual([]);
});

test.skipIf(process.platform === 'win32')('Ctrl-Z stops the job, and the prompt works when it continues', async () => {
  // The steps are the changes of raw mode and the calls of process.kill, in order.
  const steps: unknown[] = [];
  const kill = vi.spyOn(process, 'kill').mockImplementation((...call) => {
    steps.push(call);
    return true;
  });
  onTestFinished(() => kill.mockRestore());
  const terminal = new Streams();
  Object.assign(terminal.input, { isTTY: true, setRawMode: (raw: boolean) => steps.push(raw) });
  await startRepl({ terminal });
  terminal.type(`put a${CTRL_Z}`);
  await terminal.see('put a');
  expect(steps).toEqual([true, false, [0, 'SIGTSTP'], true]);
  process.emit('SIGCONT');
  await terminal.see(`${PROMPT}put a`);
  expect(steps.slice(4)).toEqual([false, true]);
  terminal.type(' 1\r');
  await terminal.see('OK version 2\n');
});

test('bytes that are not UTF-8 are refused, not changed', async () => {
  const { calls, terminal } = await startRepl();
  terminal.input.write(Buffer.from('put a Göteborg\r', 'latin1'));
  await terminal.seeError('the line is not UTF-8');
  expect(calls).toEqual([]);
});

test('@FILE may begin with "~"', async () => {
  const home = temporaryDirectory();
  writeFileSync(join(home, 'value'), 'from home');
  vi.stubEnv(process.platform === 'win32' ? 'USERPROFILE' : 'HOME', home);
  onTestFinished(() => {
    vi.unstubAllEnvs();
  });
  const { terminal } = await startRepl();
  terminal.type('put a @~/value; get a\r');
  await terminal.see('from home\n');
});
