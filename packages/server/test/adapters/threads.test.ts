/** Worker threads under the limits of the system, and across an upgrade of the program's files. */
import { once } from 'node:events';
import { closeSync, cpSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { startThread } from '../../src/adapters/process/start-thread.ts';
import type * as StorageThread from '../../src/adapters/process/storage-thread.ts';
import { ReaderThreads } from '../../src/adapters/storage/reader-threads.ts';
import type { StorageView } from '../../src/adapters/storage/storage-files.ts';

function temporaryDirectory(): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-threads-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

describe('reader threads', () => {
  function setUp(start: typeof startThread, descriptorsMax?: number) {
    const file = path.join(temporaryDirectory(), 'file');
    writeFileSync(file, 'a');
    const descriptor = openSync(file, 'r');
    const warn = vi.fn<(message: string) => void>();
    const threads = new ReaderThreads(warn, descriptorsMax, start);
    onTestFinished(() => threads.close().then(() => closeSync(descriptor)));
    const read = () =>
      new Promise((resolve) => threads.read({ descriptor } as StorageView, 0, 1, ({ bytes }) => resolve(bytes?.[0])));
    return { threads, read, warn };
  }

  /** Every read of such a thread seems slow, which calls for more threads. */
  const startSlow: typeof startThread = (name, program, young) =>
    startThread(name, `let ms = 0; performance.now = () => (ms += 1); ${program}`, young);

  const refuse = (): never => {
    throw Object.assign(new Error('EAGAIN'), { code: 'ERR_WORKER_INIT_FAILED' });
  };

  it('leave their reads to the event loop while they are suspended', async () => {
    const { threads, read, warn } = setUp(startThread);
    expect(await read()).toBe(97);
    threads.suspend();
    expect([await read(), warn.mock.calls]).toEqual([undefined, []]);
  });

  it.for<[string, typeof startThread]>([
    ['is refused', refuse],
    ['dies', (name, _, young) => startThread(name, 'throw new Error("EMFILE")', young)],
  ])('leave their reads to the event loop if the first %s, and try no other at once', async ([, failing]) => {
    const { read, warn } = setUp(failing);
    expect([...(await Promise.all([read(), read()])), await read()]).toEqual([undefined, undefined, undefined]);
    expect(warn.mock.calls).toEqual([[expect.stringMatching(/has failed \(E[A-Z]+\).*check the limits/)]]);
  });

  it('serve all reads with the running thread, and warn once, if no further thread can start', async () => {
    const { read, warn } = setUp(vi.fn<typeof startThread>(refuse).mockImplementationOnce(startSlow));
    expect(new Set(await Promise.all(Array.from({ length: 8 }, read)))).toEqual(new Set([97]));
    expect(warn).toHaveBeenCalledOnce();
  });

  it('are limited to one if the process may open only 128 files', async () => {
    const start = vi.fn(startSlow);
    const { read } = setUp(start, 128);
    await Promise.all(Array.from({ length: 8 }, read));
    expect(start).toHaveBeenCalledOnce();
  });
});

it('a later storage thread runs the same code as the first, even if the file was replaced', async () => {
  const root = temporaryDirectory();
  const sources = path.join(root, 'src/adapters/process');
  cpSync(new URL('../../src/adapters/process', import.meta.url), sources, { recursive: true });
  mkdirSync(path.join(root, 'dist/bundle'), { recursive: true });
  const { takeStorageThread } = (await import(path.join(sources, 'storage-thread.ts'))) as typeof StorageThread;
  for (const release of [11, 12]) {
    writeFileSync(path.join(root, 'dist/bundle/tree-thread.cjs'), `process.exit(${release})`);
    expect(await once(takeStorageThread(), 'exit')).toEqual([11]);
  }
});

it.runIf(isLinux)('a thread reserves little address space', async () => {
  const reservedMib = (): number =>
    Number(/VmSize:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]) / 1024;
  const before = reservedMib();
  const thread = startThread('test', 'setInterval(() => undefined, 1000)', 1);
  onTestFinished(async () => void (await thread.terminate()));
  await once(thread, 'online');
  expect(reservedMib() - before).toBeLessThan(450);
});
