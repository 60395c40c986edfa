/** A start that hangs, on either thread: it says what it waits for, and ends if the storage thread stays silent. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { testBench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { isPosix } from '@kvorum/test-support/servers/platform';
import { slowStorageThread } from '@kvorum/test-support/servers/planted';

/** Opening a named pipe blocks in the system, as a file on a hung disk does. */
function makePipe(bench: Bench, name: string): string {
  const pipe = bench.directory(name);
  execFileSync('mkfifo', [pipe]);
  return pipe;
}

it.runIf(isPosix)('a blocked main thread is reported after the address, and early requests are served', async () => {
  const bench = testBench();
  const directory = bench.directory('data');
  mkdirSync(directory);
  const format = makePipe(bench, 'data/FORMAT');
  const server = bench.start('-p', '0', '--cluster-size', '1', '--data-dir', directory);
  await server.logged(/^the start has taken \d+ s so far, and waits for the lock and the format of /);
  expect(server.lines[0]?.message).toMatch(/^listens on /);
  const early = server.http('/livez');
  renameSync(format, bench.directory('pipe'));
  writeFileSync(bench.directory('pipe'), '');
  expect((await early).status).toBe(200);
  await until('its health', WAIT_MS_MAX, () => server.healthy());
  expect(server.output.match(/listens on /g)).toHaveLength(1);
});

it('a storage thread that hangs in its program ends the start with status 1', async () => {
  const bench = testBench();
  const directory = bench.directory('data');
  const hang = slowStorageThread('Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);');
  const server = bench.startWith(hang, '-p', '0', '--data-dir', directory, '--log-level', 'error');
  expect(await server.exit(), server.output).toEqual({ code: 1, signal: null });
  expect(server.output).toContain('waits for the storage thread');
  expect(server.lines.at(-1)?.message).toMatch(/^the storage thread has shown no sign of life for 5 minutes/);
  expect(existsSync(path.join(directory, 'LOCK'))).toBe(false);
});

it.runIf(isPosix)('a storage thread that hangs in the system ends the start too', async () => {
  const bench = testBench();
  const hang = slowStorageThread(`require('node:fs').openSync(${JSON.stringify(makePipe(bench, 'pipe'))}, 'r');`);
  const server = bench.startWith(hang, '-p', '0', '--data-dir', bench.directory('data'));
  expect(await server.exit(), server.output).toEqual({ code: null, signal: 'SIGABRT' });
  expect(server.lines[0]?.message).toMatch(/^listens on /);
  await server.logged(/^the storage thread has shown no sign of life/);
});
