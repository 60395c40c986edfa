/** The command `kvorum-maelstrom`, with each node in its own process. */
import { execFile, spawn } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it as onEveryPlatform } from 'vitest';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { preload } from '@kvorum/test-support/servers/planted';
import { systemClock } from '../../src/node/stdio.ts';
import { processHost } from '../../src/workbench/hosts.ts';
import { runWorkload } from '../../src/workbench/run.ts';
import type { Workload } from '../../src/workbench/workload.ts';
import { workloads } from '../../src/workbench/workloads/index.ts';
import { usual } from '../workbench/simulate.ts';

/** The nodes are started by their shebang line, and some are shell scripts. */
const it = onEveryPlatform.skipIf(process.platform === 'win32');

const bin = fileURLToPath(new URL('../../bin/', import.meta.url));
const folder = mkdtempSync(path.join(tmpdir(), 'kvorum-maelstrom-'));
afterAll(() => rmSync(folder, { recursive: true }));

interface Ended {
  readonly status: number;
  readonly output: string;
  readonly errors: string;
}

/** Runs a program from another directory, as the harness does with nodes. */
function run(file: string, args: readonly string[], input = ''): Promise<Ended> {
  return new Promise((resolve) => {
    const child = execFile(
      path.resolve(bin, file),
      args,
      { cwd: folder, timeout: WAIT_MS_MAX },
      (error, output, errors) =>
        resolve({ status: typeof error?.code === 'number' ? error.code : error === null ? 0 : -1, output, errors }),
    );
    child.stdin?.end(input);
  });
}

const test = (...args: readonly string[]): Promise<Ended> => run('kvorum-maelstrom.js', ['test', ...args]);

/** Writes a node as a shell script. */
function script(name: string, text: string): string {
  const file = path.join(folder, name);
  writeFileSync(file, `#!/bin/sh\n${text}\n`);
  chmodSync(file, 0o755);
  return file;
}

it('a node answers its requests and exits at the end of its input', async () => {
  const init = '{"src":"c0","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}}';
  const echo = '{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":2,"echo":"hi"}}';
  const { status, output } = await run('echo.js', [], `${init}\n${echo}`);
  expect(status).toBe(0);
  expect(output.trim().split('\n')).toHaveLength(2);
  expect(output).toContain('"echo":"hi"');
});

it('a node flushes a large reply to a slow reader before it exits', async () => {
  const init = '{"src":"c0","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}}';
  const echo = `{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":2,"echo":"${'x'.repeat(1_000_000)}"}}`;
  const slowly = script('slowly', `printf '%s' "$(cat)" | '${path.join(bin, 'echo.js')}' | (sleep 1; wc -c)`);
  const { output } = await run(slowly, [], `${init}\n${echo}`);
  expect(Number(output)).toBeGreaterThan(1_000_000);
});

it('--bin is resolved in the working directory, and the node runs in the temporary directory', async () => {
  script('own-node', `pwd >&2; exec '${path.join(bin, 'echo.js')}'`);
  const ended = await test('-w', 'echo', '--bin', 'own-node', '--node-count', '1', '--time-limit', '1', '--log-stderr');
  expect(ended).toMatchObject({ status: 0, errors: `n0: ${realpathSync(tmpdir())}\n` });
});

it("a handler's writes to stdout are redirected to stderr", async () => {
  const library = new URL('../../dist/index.js', import.meta.url).href;
  const file = path.join(folder, 'talkative.mjs');
  const handler = `() => { console.log('asked'); process.stdout.write('so it was\\n'); return { type: 'echo_ok', echo: 1 }; }`;
  writeFileSync(
    file,
    `import { runOnStdio } from '${library}';\nrunOnStdio((node) => node.handle('echo', ${handler}));\n`,
  );
  const name = script('talkative', `exec '${process.execPath}' '${file}'`);
  const init = '{"src":"c0","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}}';
  const { output, errors } = await run(name, [], `${init}\n{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":2}}`);
  expect(
    output
      .trim()
      .split('\n')
      .map((line) => (JSON.parse(line) as { src: string }).src),
  ).toEqual(['n1', 'n1']);
  expect(errors).toBe('asked\nso it was\n');
});

it('messages between nodes may have a msg_id and in_reply_to that are not integers', async () => {
  const gossip = '{"src": "n0", "dest": "n0", "body": {"type": "gossip", "msg_id": "a", "in_reply_to": null}}';
  const name = script('gossip', `echo '${gossip}'; exec '${path.join(bin, 'echo.js')}'`);
  const ended = await test('-w', 'echo', '--bin', name, '--node-count', '1', '--time-limit', '1');
  expect(ended).toMatchObject({ status: 0, errors: '' });
});

it('a lin-kv run on three processes ends with the verdict Valid', async () => {
  const ended = await test(
    '-w',
    'lin-kv',
    '--node-count',
    '3',
    '--time-limit',
    '3',
    '--rate',
    '50',
    '--json',
    'run.json',
  );
  expect(ended).toMatchObject({ status: 0, errors: '' });
  expect(ended.output).toMatch(/operations, \d+\.\d % ok.*\nValid\n$/s);
});

describe('a run fails with an explanation if its nodes', () => {
  const run = (command: string): Promise<unknown> => {
    const options = { ...usual, nodes: ['n0'], workers: 1, partitions: [] };
    const startNode = processHost(command, [], () => undefined);
    return runWorkload(workloads['echo'] as Workload, options, systemClock, startNode);
  };

  it.each([
    ['end', 'exit 3', /n0 ended before the run did, with status 3/],
    [
      'print anything else',
      'echo starting; cat > /dev/null',
      /n0 wrote a line that is no message: it is no JSON.*starting/,
    ],
    [
      'send in the name of another node',
      `echo '{"src": "n5", "dest": "n0", "body": {}}'; cat > /dev/null`,
      /in the name of "n5"/,
    ],
    [
      'send to an unknown destination',
      `echo '{"src": "n0", "dest": "c99", "body": {}}'; cat > /dev/null`,
      /"c99", who is not there/,
    ],
    ['print empty lines', 'echo; cat > /dev/null', /n0 wrote a line that is no message: it is no JSON/],
    [
      'write integers as fractions',
      `echo '{"src": "n0", "dest": "c1", "body": {"in_reply_to" : 2.0}}'; cat > /dev/null`,
      /clients take integers only, and 2.0 is none/,
    ],
    [
      'write values as fractions',
      `echo '{"src": "n0", "dest": "c1", "body": {"type": "read_ok 1.5", "value": 27.0}}'; cat > /dev/null`,
      /clients take integers only, and 27.0 is none/,
    ],
    [
      'use a message id that is not an integer',
      `echo '{"id": null, "src": "n0", "dest": "n0", "body": {}}'; cat > /dev/null`,
      /"id" must be an integer, not null/,
    ],
    [
      'reply with a non-integer in_reply_to',
      `echo '{"src": "n0", "dest": "c1", "body": {"type": "error", "tookMs": 0.5, "in_reply_to": 2.0}}'; cat > /dev/null`,
      /clients take integers only, and 2.0 is none/,
    ],
    ['add fields', `echo '{"src": "n0", "dest": "n0", "body": {}, "x": 1}'; cat > /dev/null`, /"x" must not stand/],
  ])('%s', async (name, text, reason) => {
    await expect(run(script(name.replaceAll(' ', '-'), text))).rejects.toThrow(reason);
  });

  it('cannot be started', async () => {
    await expect(run(path.join(script('file', ''), 'in-a-file'))).rejects.toThrow('n0 cannot be started');
    await expect(run('./nothing')).rejects.toThrow('n0 cannot be started');
  });
});

/** A wrapper script around a node that keeps running after its input has ended. */
const wrapper = (): string => {
  const node = `setInterval(() => 0, 1000); require('fs').writeFileSync('${path.join(folder, 'pid')}', String(process.pid));`;
  return script('wrapper', `'${process.execPath}' -e "${node}"\ntrue`);
};

async function isGone(pid: number): Promise<boolean> {
  for (let tries = 0; tries < 50; tries += 1) {
    try {
      process.kill(pid, 0);
    } catch {
      return true;
    }
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  return false;
}

async function pidOfNode(): Promise<number> {
  const file = path.join(folder, 'pid');
  while (!existsSync(file) || readFileSync(file, 'utf8') === '')
    await new Promise((resolve) => setTimeout(resolve, 50));
  const pid = Number(readFileSync(file, 'utf8'));
  rmSync(file);
  return pid;
}

it('stopping a node also ends the process that its wrapper script started', async () => {
  const host = processHost(wrapper(), [], () => undefined)(
    'n0',
    () => undefined,
    () => undefined,
  );
  const pid = await pidOfNode();
  await host.stop();
  expect(await isGone(pid)).toBe(true);
});

it('a signal ends the workbench and its nodes', async () => {
  const args = ['test', '-w', 'echo', '--node-count', '1', '--bin', wrapper()];
  const child = spawn(path.join(bin, 'kvorum-maelstrom.js'), args, { stdio: 'ignore' });
  const status = new Promise((resolve) => child.on('exit', resolve));
  const pid = await pidOfNode();
  child.kill('SIGTERM');
  expect(await status).toBe(143);
  expect(await isGone(pid)).toBe(true);
});

it('the workbench exits without waiting for timers if a node cannot be started', async () => {
  // Long timers last an hour here, so one that is left pending keeps the process alive.
  const slowTimers = preload(`
    const { setTimeout } = globalThis;
    globalThis.setTimeout = (callback, ms, ...rest) => setTimeout(callback, ms >= 5000 ? 3_600_000 : ms, ...rest);`);
  const args = ['test', '-w', 'echo', '--node-count', '1', '--bin', 'nothing'];
  const ended = await run(process.execPath, [...slowTimers, path.join(bin, 'kvorum-maelstrom.js'), ...args]);
  expect(ended).toMatchObject({ status: 255, output: '' });
});

it('an invalid flag is reported with exit status 254', async () => {
  const ended = await test('-w', 'broadcast', '--', '--within', '0');
  expect(ended).toMatchObject({ status: 254, output: '' });
  expect(ended.errors).toContain('--within takes a whole number from 1');
});
