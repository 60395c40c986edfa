/** `backup` and `restore` on the standard streams and on FIFOs. */
import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, test, vi } from 'vitest';
import { KvorumError } from '@kvorum/client';
import { useCluster } from '@kvorum/test-support/cli/cluster-session';
import { Streams } from '@kvorum/test-support/cli/terminal';
import { systemError } from '@kvorum/test-support/system-error';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import type { SessionOptions } from '../src/index.ts';
import { runCommands, runSession } from '../src/index.ts';

const { cluster } = useCluster();

/** The tests are about the bytes in the pipes, so the backup is two known chunks. */
async function setUp(more: Partial<SessionOptions> = {}, { breaksOff = false } = {}) {
  const client = await cluster().connect();
  vi.spyOn(client, 'backup').mockImplementation(async function* ({ onProgress } = {}) {
    yield await Promise.resolve(Buffer.from('first, '));
    if (breaksOff) throw new KvorumError('unavailable', 'no node is in reach');
    onProgress?.(2);
    yield Buffer.from('second');
  });
  // A restore reads its backup twice.
  const passes: string[] = [];
  vi.spyOn(client, 'restore').mockImplementation(async (read) => {
    while (passes.length < 2) passes.push((await buffer(read())).toString());
    return 2;
  });
  const streams = new Streams();
  const { input, output, error } = streams;
  const options = { client, input, output, error, env: {}, ...more };
  const run = (...words: string[]): Promise<number> => runCommands(options, { type: 'command', words });
  const runText = (text: string): Promise<number> => runCommands(options, { type: 'text', text });
  return { passes, streams, options, run, runText };
}

describe('backup', () => {
  test.each(['-', '/dev/stdout'])('%s puts the backup on standard output, and the result elsewhere', async (name) => {
    const { streams, run } = await setUp();
    expect(await run('backup', name)).toBe(0);
    expect(streams.out).toBe('first, second');
    expect(streams.err).toContain('OK 2 keys, 13 bytes');
  });

  test('keeps a JSON error out of the stream', async () => {
    const { streams, run } = await setUp({ json: true }, { breaksOff: true });
    expect(await run('backup', '-')).toBe(2);
    expect(streams.out).toBe('first, ');
    expect(JSON.parse(streams.err)).toMatchObject({ error: { code: 'unavailable' } });
  });

  test('sends no other output to its stream, and fails if an earlier command has written there', async () => {
    const later = await setUp();
    expect(await later.runText('backup -; put a 1')).toBe(0);
    expect(later.streams.out).toBe('first, second');
    const earlier = await setUp();
    expect(await earlier.runText('put a 1; backup -')).toBe(1);
    expect(earlier.streams.out).toMatch(/^OK version \d+\n$/);
  });

  test.each(['EPIPE', 'ENOSPC'])('fails when its last write fails with %s', async (code) => {
    const output = new Writable({
      write: (chunk: Buffer, _encoding, done) =>
        done(chunk.toString() === 'second' ? systemError(code, 'write') : null),
    });
    const { streams, run } = await setUp({ output });
    expect(await run('backup', '-')).not.toBe(0);
    expect(streams.err).not.toContain('OK');
  });
});

describe('restore', () => {
  test.each(['-', '/dev/stdin'])('%s reads standard input for both passes', async (name) => {
    const { passes, streams, runText } = await setUp();
    const backup = 'backup'.repeat(50_000);
    streams.input.end(backup);
    expect(await runText(`restore ${name}`)).toBe(0);
    expect(passes).toEqual([backup, backup]);
  });

  test('- is refused in a script that comes from standard input', async () => {
    const { passes, streams, options } = await setUp();
    streams.input.end('restore -\n');
    expect(await runSession(options)).toBe(1);
    expect(streams.err).toContain('standard input carries the commands');
    expect(passes).toEqual([]);
  });
});

test.each([
  ['backup', 'output'],
  ['restore', 'input'],
] as const)('%s - refuses a terminal', async (command, stream) => {
  const { streams, run } = await setUp();
  Object.assign(streams[stream], { isTTY: true });
  expect(await run(command, '-')).toBe(1);
  expect(streams.err).toContain('a terminal');
  expect(streams.out).toBe('');
});

describe.skipIf(process.platform === 'win32')('a FIFO', () => {
  function makeFifo(): string {
    const fifo = join(temporaryDirectory(), 'fifo');
    execFileSync('mkfifo', [fifo]);
    return fifo;
  }

  test('carries a backup in both directions', async () => {
    const fifo = makeFifo();
    const { passes, run } = await setUp();
    expect(await Promise.all([run('backup', fifo), readFile(fifo, 'utf8')])).toEqual([0, 'first, second']);
    expect(await Promise.all([run('restore', fifo), writeFile(fifo, 'backup')])).toEqual([0, undefined]);
    expect(passes).toEqual(['backup', 'backup']);
  });

  test.each(['backup', 'restore'])('with no process at its other end lets %s be cancelled', async (command) => {
    const { run } = await setUp({ signal: AbortSignal.abort() });
    expect(await run(command, makeFifo())).toBe(130);
  });
});
