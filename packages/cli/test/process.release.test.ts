import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:net';
import { fileURLToPath } from 'node:url';
import { CommanderError } from 'commander';
import { afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { FakeServer } from '@kvorum/test-support/fake-server';
import { parseInvocation } from '../src/program.ts';

const program = fileURLToPath(new URL('../bin/client.js', import.meta.url));
const built = fileURLToPath(new URL('../dist/main.js', import.meta.url));

beforeAll(() => {
  if (!existsSync(built)) throw new Error('these tests run what is built: npm run build comes first');
});

const servers: FakeServer[] = [];
afterEach(async () => {
  for (const server of servers.splice(0)) await server.stop();
});

interface Ran {
  readonly status: number | null;
  readonly out: string;
  readonly err: string;
}

function run(words: string[], input = ''): Promise<Ran> {
  const child = spawn(process.execPath, [program, ...words], { env: { ...process.env, KVORUM_HISTFILE: '' } });
  let out = '';
  let err = '';
  child.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (err += chunk.toString()));
  child.stdin.on('error', () => undefined);
  child.stdin.end(input);
  return new Promise((resolve) => {
    child.on('close', (status) => resolve({ status, out, err }));
  });
}

async function start(): Promise<FakeServer> {
  const server = await FakeServer.start();
  servers.push(server);
  return server;
}

/** The local end of a connection: nothing listens on its port, and no other test can take it. */
async function refusingPort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  await once(socket, 'connect');
  onTestFinished(() => {
    socket.destroy();
    server.close();
  });
  return socket.localPort as number;
}

/** What the parser of the flags writes when it ends the program. It needs no process of its own. */
function parseFlags(words: string[]): Ran {
  const spies = [process.stdout, process.stderr].map((stream) => vi.spyOn(stream, 'write').mockReturnValue(true));
  try {
    parseInvocation(words);
    return expect.unreachable('the flags were accepted');
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    const [out = '', err = ''] = spies.map(({ mock }) => mock.calls.map(([text]) => String(text)).join(''));
    return { status: error.exitCode, out, err };
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}

test('a refused connection gives status 2 and a remedy, without waiting for the timeout', async () => {
  const port = await refusingPort();
  // The timeout of a day cannot pass in this test, so only the refusal can end the command.
  const ran = await run(['-s', `127.0.0.1:${port}`, '--timeout', '1d', 'get', 'a']);
  expect(ran).toMatchObject({ status: 2, out: '' });
  expect(ran.err).toContain(`no answer from 127.0.0.1:${port}: connection refused`);
  expect(ran.err).toContain(`npx kvorum server -p ${port}`);
});

test.each([
  [['-s', 'nowhere:0', 'get', 'a'], '"nowhere:0" is not an address; write HOST:PORT'],
  [['-p', '0', 'get', 'a'], 'A port is a number'],
  [['--timeout', 'soon', 'get', 'a'], 'A timeout is a duration'],
  [['-e', 'get a', 'get', 'b'], 'either -e or a command'],
])('the invalid flags %j give status 1 and the reason', (words, message) => {
  const ran = parseFlags(words);
  expect(ran).toMatchObject({ status: 1, out: '' });
  expect(ran.err).toContain(message);
});

test.each([
  [['--bogus'], "unknown option '--bogus'"],
  [['--after', 'nonsense', 'get', 'a'], '`after` is not a valid session token'],
  [['frob'], 'unknown command "frob"'],
  [['put', 'a'], 'put needs VALUE'],
])('the usage error %j gives status 1 even if no server listens', async (words, message) => {
  const ran = await run(['-s', `127.0.0.1:${await refusingPort()}`, ...words]);
  expect(ran).toMatchObject({ status: 1, out: '' });
  expect(ran.err).toContain(message);
});

test('help explains every flag, and goes to standard output', async () => {
  const { status, out, err } = await run(['--help']);
  expect({ status, err }).toEqual({ status: 0, err: '' });
  for (const flag of ['--server', '--local-port', '--json', '--timeout', '--execute']) {
    const described = out.slice(out.indexOf(flag)).replaceAll(/\s+/g, ' ');
    expect(described).toMatch(/^[^(]*\(default: [^;]+; example: [^)]+\)/);
  }
});

test.each([
  ['FIRST,SECOND', 'http://FIRST/ui/'],
  ['wss://FIRST/', 'https://FIRST/ui/'],
])('the dashboard of -s %s is %s', async (...texts) => {
  const [first, second] = [await refusingPort(), await refusingPort()];
  const [servers = '', link] = texts.map((text) =>
    text.replace('FIRST', `127.0.0.1:${first}`).replace('SECOND', `127.0.0.1:${second}`),
  );
  expect(await run(['-s', servers, 'dashboard'])).toMatchObject({ status: 0, out: `${link}\n` });
});

test('the version is that of the package', () => {
  const manifest = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as { version: string };
  expect(parseFlags(['--version'])).toMatchObject({ status: 0, out: `${manifest.version}\n`, err: '' });
});

test('--help lists exit statuses 4 and 5, and mentions no credentials or "client" subcommand', () => {
  const { out } = parseFlags(['--help']);
  expect(out).not.toMatch(/credential/i);
  expect(out.replaceAll(/\s+/g, ' ')).toContain(
    '4 a write is partly done or its outcome is unknown; 5 access denied. After 1, 2 or 5 the command wrote nothing. A script',
  );
  expect(out).not.toMatch(/^ {2}client/m);
});

test('the program runs commands from its arguments, from standard input and from -e', async () => {
  const { name } = await start();
  expect(await run(['-s', name, 'put', 'a', '-5'])).toMatchObject({ status: 0, out: 'OK version 1\n', err: '' });
  expect(await run(['-s', name, 'put', 'a', '-'], 'from outside')).toMatchObject({ status: 0 });
  expect(await run(['-s', name], 'get a\r\ncas a x y\nget a')).toMatchObject({
    status: 3,
    out: 'from outside\nfrom outside\n',
    err: 'MISMATCH value from outside version 2\n',
  });
  expect(await run(['-s', name, '-e', 'get a; get b'])).toMatchObject({ status: 3, out: 'from outside\n' });
  expect(await run(['-s', name, '--json', 'get', 'a'])).toMatchObject({
    out: '{"command":"get","key":"a","found":true,"value":"from outside","version":2}\n',
  });
});

test('--after resumes from the session token of another process', async () => {
  const server = await start();
  const first = await run(['-s', server.name, '-e', 'put a 1; token']);
  const token = first.out.trim().split('\n').at(-1) ?? '';
  expect(token).toMatch(/^[\w-]+$/);
  expect(await run(['-s', server.name, '--after', token, 'token'])).toMatchObject({ status: 0, out: `${token}\n` });
  const nothing = await run(['-s', server.name, 'token']);
  expect(nothing).toMatchObject({ status: 1, out: '' });
  expect(nothing.err).toContain('has not seen anything yet');
});

test.runIf(process.platform !== 'win32')('the command of a lock does not outlive a holder that is killed', async () => {
  const holder = `
    import { runProgram } from ${JSON.stringify(new URL('../dist/locks/run-program.js', import.meta.url).href)};
    const { signal } = new AbortController();
    const output = { data: process.stdout, notices: process.stderr };
    const script = 'trap "" TERM; sleep 20; echo survived';
    void runProgram(['sh', '-c', script], { env: process.env, output, killAfterMs: 50, interrupt: signal, lost: signal });
    process.kill(process.pid, 'SIGKILL');`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', holder], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let out = '';
  child.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()));
  // The output closes only when the command and its descendants have ended.
  expect([await once(child, 'close'), out]).toEqual([[null, 'SIGKILL'], '']);
});
