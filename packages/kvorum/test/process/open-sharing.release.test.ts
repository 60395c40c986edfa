/** The life of an embedded server: who shares it, and what it survives. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import type { Socket } from 'node:net';
import { createConnection, createServer } from 'node:net';
import path from 'node:path';
import { Worker as Thread } from 'node:worker_threads';
import { Queue, Worker } from 'bullmq';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { testBench } from '@kvorum/test-support/servers/bench';
import { HOST, isLinux } from '@kvorum/test-support/servers/platform';
import { open } from '../../src/local.ts';
import { eventually, missingIn, OPENER, Opener, openIn, ownerOf, serversIn } from './support/openers.ts';

const SUCCESS = { status: 0, errors: '' };

function setUp() {
  const bench = testBench();
  return { bench, directory: bench.directory('data') };
}

function readJson(directory: string, name: string): Record<string, number> {
  return JSON.parse(readFileSync(path.join(directory, name), 'utf8')) as Record<string, number>;
}

/** Listens like another program, and never answers. Port 0 lets the system choose. */
async function occupy(bench: Bench, port: number | undefined): Promise<number> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on('error', () => undefined)));
  await once(server.listen(port, HOST), 'listening');
  bench.atEnd(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return (server.address() as { port: number }).port;
}

function hasEnded(pid: number): boolean {
  try {
    return /Z \(zombie\).*Threads:\s+1\n/s.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return true;
  }
}

function recordWarnings(): string[] {
  const warnings: string[] = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((text) => void warnings.push(String(text)));
  onTestFinished(() => spy.mockRestore());
  return warnings;
}

describe.runIf(isLinux)('sharing', () => {
  test('processes that start at once get one server, which outlives its starter and survives a kill', async () => {
    const { bench, directory } = setUp();
    const openers = ['a', 'b', 'd', 'e'].map((prefix) => new Opener(bench, prefix, directory));
    await Promise.all(openers.map((opener) => opener.progress()));
    expect(serversIn(directory)).toEqual([ownerOf(directory)]);

    const ports = readJson(directory, 'PORTS');
    const killed = ownerOf(directory);
    process.kill(killed, 'SIGKILL');
    // Acknowledgements from before the kill may still be in the pipes, and would count as progress.
    await eventually('another server', () => ownerOf(directory) !== killed);
    await Promise.all(openers.map((opener) => opener.progress()));
    expect(readJson(directory, 'PORTS')).toEqual(ports);

    const server = ownerOf(directory);
    const last = await openIn(bench, directory);
    await Promise.all(openers.map((opener) => opener.kill()));
    await last.put('after', 'all');
    expect(ownerOf(directory)).toBe(server);
    await last.close();
    const keys = openers.flatMap((opener) => opener.acknowledged);
    expect(await missingIn(directory, keys)).toEqual([]);
  });

  test('a thread and a symbolic link reach the same server, and a watch sees their writes', async () => {
    const { bench, directory } = setUp();
    const client = await openIn(bench, directory);
    const server = ownerOf(directory);
    symlinkSync(directory, bench.directory('link'));
    const watch = client.watch({ prefix: 'thread' });
    await watch.ready;

    const argv = ['thread', bench.directory('link')];
    const thread = new Thread(OPENER, { argv, execArgv: [], stdin: true, stdout: true });
    bench.atEnd(async () => void (await thread.terminate()));
    for await (const event of watch) if (event.type === 'put') break;
    await client.close();
    expect(serversIn(directory)).toEqual([server]);

    await thread.terminate();
    await eventually('end of the server', () => serversIn(directory).length === 0);
  });

  test('opens that race with the end of the server get a working one', async () => {
    const { bench, directory } = setUp();
    for (let round = 1; round <= 5; round += 1) {
      const client = await openIn(bench, directory);
      expect((await client.add('rounds', 1)).value).toBe(BigInt(round));
      void client.close();
    }
    const churn = async (): Promise<void> => {
      for (let round = 0; round < 5; round += 1) {
        const client = await openIn(bench, directory);
        await client.add('rounds', 1);
        await client.close();
      }
    };
    await Promise.all([churn(), churn(), churn()]);
    expect((await (await openIn(bench, directory)).get('rounds'))?.text).toBe('20');
  });

  test('Ctrl-C leaves the server to the shutdown handler', async () => {
    const { bench, directory } = setUp();
    const opener = new Opener(bench, 'key', directory, { detached: true });
    await opener.progress();
    process.kill(-(opener.child.pid as number), 'SIGINT');
    expect(await opener.ended).toEqual(SUCCESS);
    expect(readFileSync(path.join(directory, 'server.log'), 'utf8').match(/listens on/g)).toHaveLength(1);
    expect(await missingIn(directory, ['keylast'])).toEqual([]);
  });

  test.each(['SIGINT', 'SIGUSR2'])(
    'the %s that a process manager sends to a whole tree leaves the server',
    async (signal) => {
      const { bench, directory } = setUp();
      const db = await openIn(bench, directory);
      const server = ownerOf(directory);
      process.kill(server, signal);
      const opener = new Opener(bench, 'key', directory);
      await opener.progress();
      await db.put('city', 'Lund');
      expect(ownerOf(directory)).toBe(server);
    },
  );

  test('an opener that is frozen keeps its hold, and a frozen server keeps its openers', async () => {
    const { bench, directory } = setUp();
    const opener = new Opener(bench, 'key', directory);
    await opener.progress();
    const server = ownerOf(directory);
    opener.child.kill('SIGSTOP');
    await (await openIn(bench, directory)).close();

    // Another opener gives up on the server's greeting, and starts a rival, which must lose.
    process.kill(server, 'SIGSTOP');
    const late = openIn(bench, directory);
    await eventually('rival', () => serversIn(directory).length > 1).finally(() => process.kill(server, 'SIGCONT'));
    await (await late).close();
    opener.child.kill('SIGCONT');
    await opener.progress();
    expect(ownerOf(directory)).toBe(server);
    expect(await opener.close()).toEqual(SUCCESS);
  });

  test("the application's variables do not reach the server", async () => {
    const { bench, directory } = setUp();
    const preload = bench.directory('preload.cjs');
    writeFileSync(preload, "if (process.argv.includes('embedded')) process.exit(9);");
    const variables = {
      NODE_OPTIONS: `--require ${preload}`,
      KVORUM_PARTITIONS: '2',
      KVORUM_SECURITY_DIR: bench.directory('absent'),
      KVORUM_TOKEN_FILE: bench.directory('absent'),
      KVORUM_URL: 'kvorum://',
    };
    const opener = new Opener(bench, 'key', directory, { env: { ...process.env, ...variables } });
    expect(await opener.close()).toEqual(SUCCESS);
    expect(readFileSync(path.join(directory, 'server.log'), 'utf8')).toMatch(/\b1 partition\b/);
  });

  test('a cancelled open leaves no server', async () => {
    const { directory } = setUp();
    const controller = new AbortController();
    const opening = open(directory, { signal: controller.signal });
    await eventually('server', () => serversIn(directory).length > 0);
    controller.abort();
    await expect(opening).rejects.toMatchObject({ code: 'cancelled' });
    await eventually('end of the server', () => serversIn(directory).length === 0);
  });

  test("a connection that sends something else to the server's socket is closed", async () => {
    const { bench, directory } = setUp();
    const client = await openIn(bench, directory);
    for (const text of ['PING\r\n', 'null\n', 'x'.repeat(2000)]) {
      const socket = createConnection(path.join(directory, String(readJson(directory, 'LOCK')['runFolder']), 'server'));
      socket.resume().write(text);
      await once(socket, 'close');
    }
    await client.close();
    expect(serversIn(directory)).toEqual([]);
  });

  test('the server is no child of its starter, whose descendants a process manager kills', async () => {
    const { bench, directory } = setUp();
    await openIn(bench, directory);
    const parentOf = (pid: number) => Number(/PPid:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
    for (let pid = ownerOf(directory); pid !== 0; pid = parentOf(pid)) expect(pid).not.toBe(process.pid);
  });

  test('openers share a directory whose path is too long for a socket', async () => {
    const bench = testBench();
    const directory = bench.directory('\u00e5'.repeat(60));
    const first = await openIn(bench, directory);
    const second = await openIn(bench, directory);
    await first.put('city', 'Lund');
    expect((await second.get('city'))?.text).toBe('Lund');
    await Promise.all([first.close(), second.close()]);
    expect(readdirSync(bench.directory('.'))).toEqual([path.basename(directory)]);
  });
});

describe.runIf(isLinux)('restarts', () => {
  test.each(['SIGKILL', 'SIGTERM'])('a BullMQ worker carries on after the server gets %s', async (signal) => {
    const { bench, directory } = setUp();
    const client = await openIn(bench, directory, { redis: true });
    const connection = { url: client.redisUrl };
    const done: string[] = [];
    const queue = new Queue('mail', { connection }).on('error', () => undefined);
    const worker = new Worker('mail', async ({ name }) => void done.push(name), { connection });
    worker.on('error', () => undefined);
    bench.atEnd(() => worker.close().then(() => queue.close()));
    await queue.add('before', {});
    await once(worker, 'completed');

    const server = ownerOf(directory);
    process.kill(server, signal);
    await eventually('new server', () => ownerOf(directory) !== server);
    await client.put('city', 'Lund');
    await queue.add('after', {});
    await eventually('second job', () => done.includes('after'));
    expect(done).toEqual(['before', 'after']);
    expect(client.redisUrl).toBe(connection.url);
  });

  test('the Redis port and its password stay from run to run, until another program takes the port', async () => {
    const { bench, directory } = setUp();
    const run = async (location = directory) => {
      const client = await openIn(bench, location, { redis: true });
      const { value } = await client.add('runs', 1);
      await client.close();
      const { port, password } = new URL(client.redisUrl as string);
      return { value, port, password };
    };
    const first = await run();
    expect(await run()).toEqual({ ...first, value: 2n });

    cpSync(directory, bench.directory('copy'), { recursive: true });
    expect((await run(bench.directory('copy'))).password).not.toBe(first.password);

    await occupy(bench, Number(first.port));
    const third = await run();
    expect(third.value).toBe(3n);
    expect(third.port).not.toBe(first.port);
    expect(third.password).not.toBe(first.password);

    writeFileSync(path.join(directory, 'PORTS'), '{"redisPort":');
    expect((await run()).value).toBe(4n);
  });

  test('a client follows a restart whose Redis port is taken', async () => {
    const { bench, directory } = setUp();
    const warnings = recordWarnings();
    const client = await openIn(bench, directory, { redis: true });
    const { redisUrl } = client;
    await client.put('city', 'Lund');
    const server = ownerOf(directory);

    // The opener cannot start a server until this thread yields.
    process.kill(server, 'SIGKILL');
    while (!hasEnded(server));
    await occupy(bench, readJson(directory, 'PORTS')['redisPort']);

    expect((await client.get('city'))?.text).toBe('Lund');
    expect(client.redisUrl).not.toBe(redisUrl);
    expect(warnings).toEqual([expect.stringMatching(/connect Redis clients to the new redisUrl$/)]);
  });

  test("a crashed server's fallback port may belong to a silent program", async () => {
    const { bench, directory } = setUp();
    await (await openIn(bench, directory)).close();
    const runFolder = '.run-abcdef';
    const access = { secret: 'old', fallback: { port: await occupy(bench, 0) } };
    mkdirSync(path.join(directory, runFolder));
    writeFileSync(path.join(directory, runFolder, 'access'), JSON.stringify(access));
    writeFileSync(path.join(directory, 'LOCK'), JSON.stringify({ pid: 0, runFolder }));
    await (await openIn(bench, directory)).put('city', 'Lund');
  });

  test('a directory that was removed is not made again', async () => {
    const { bench, directory } = setUp();
    const warnings = recordWarnings();
    const client = await openIn(bench, directory);
    await client.put('city', 'Lund');
    rmSync(directory, { recursive: true, maxRetries: 3 });
    await eventually('warning', () => warnings.length > 0);
    expect(warnings).toEqual([expect.stringContaining('its data was removed')]);
    await expect(client.get('city', { timeoutMs: 3000 })).rejects.toThrow(`${directory} has stopped, because its data`);
    await client.close();
    expect(existsSync(directory)).toBe(false);
  });

  test.each(['LOCK', 'RUN', 'RUN/server', 'RUN/access'])('openers carry on after %s was removed', async (name) => {
    const { bench, directory } = setUp();
    const first = await openIn(bench, directory, { redis: true });
    const { redisUrl } = first;
    await first.put('city', 'Lund');
    const runFolder = String(readJson(directory, 'LOCK').runFolder);
    rmSync(path.join(directory, name.replace('RUN', runFolder)), { recursive: true });
    const second = await openIn(bench, directory, { redis: true });
    await second.cas('city', { expected: 'Lund' }, 'Oslo');
    expect((await first.get('city'))?.text).toBe('Oslo');
    expect([first.redisUrl, second.redisUrl]).toEqual([redisUrl, redisUrl]);
    expect(readFileSync(path.join(directory, 'server.log'), 'utf8')).toContain('was removed, so no new client');
  });

  test('a restart finds the store after the link to it was removed', async () => {
    const { bench, directory } = setUp();
    mkdirSync(directory);
    symlinkSync(directory, bench.directory('link'));
    const client = await openIn(bench, bench.directory('link'));
    await client.put('city', 'Lund');
    rmSync(bench.directory('link'));
    process.kill(ownerOf(directory), 'SIGKILL');
    expect((await client.get('city'))?.text).toBe('Lund');
  });

  test("the server keeps no descriptor of its starter's shell", async () => {
    const { bench, directory } = setUp();
    const jobLock = bench.directory('job.lock');
    const words = ['-c', 'exec "$@" 200>"$0"', jobLock, process.execPath, OPENER, 'a/', directory];
    const starter = spawn('bash', words);
    const ended = once(starter, 'close');
    await once(starter.stdout, 'data');
    await openIn(bench, directory);
    const isOpenIn = (pid: number | undefined) => existsSync(`/proc/${pid}/fd/200`);
    const found = [isOpenIn(starter.pid), isOpenIn(ownerOf(directory))];
    starter.stdin.end();
    await ended;
    expect(found).toEqual([true, false]);
  });

  test('an opener that cannot reach the running server says so', async () => {
    const { bench, directory } = setUp();
    await openIn(bench, directory);
    const access = path.join(directory, String(readJson(directory, 'LOCK').runFolder), 'access');
    writeFileSync(access, '');
    await expect(open(directory)).rejects.toThrow('which open() has started, but which does not answer');
  });

  test('a restart that fails is repeated', async () => {
    const { bench, directory } = setUp();
    const warnings = recordWarnings();
    const client = await openIn(bench, directory);
    await client.put('city', 'Lund');
    const format = path.join(directory, 'FORMAT');
    const intact = readFileSync(format);
    writeFileSync(format, '');
    process.kill(ownerOf(directory), 'SIGKILL');
    await eventually('warning', () => warnings.length > 0);
    expect(warnings[0]).toContain('FORMAT is corrupt');
    writeFileSync(format, intact);
    expect((await client.get('city'))?.text).toBe('Lund');
  });
});

test('a copy is a store of its own, which runs beside the original', async () => {
  const { bench, directory } = setUp();
  const first = await openIn(bench, directory);
  await first.put('city', 'Lund');
  await first.close();
  cpSync(directory, bench.directory('copy'), { recursive: true });

  const original = await openIn(bench, directory);
  const copy = await openIn(bench, bench.directory('copy'));
  await copy.cas('city', { expected: 'Lund' }, 'Oslo');
  expect((await copy.get('city'))?.text).toBe('Oslo');
  expect((await original.get('city'))?.text).toBe('Lund');

  await copy.close();
  cpSync(path.join(directory, 'LOCK'), bench.directory('copy/LOCK'));
  const refusal = { code: 'unavailable', message: expect.stringContaining('copied while it was open') };
  await expect(open(bench.directory('copy'))).rejects.toMatchObject(refusal);
});

test('the log is rotated', async () => {
  const { bench, directory } = setUp();
  await (await openIn(bench, directory)).close();
  const log = path.join(directory, 'server.log');
  writeFileSync(log, Buffer.alloc(2 ** 20));
  await (await openIn(bench, directory)).close();
  expect(statSync(log).size).toBeLessThan(2 ** 20);
  expect(existsSync(`${log}.1`)).toBe(true);
});
