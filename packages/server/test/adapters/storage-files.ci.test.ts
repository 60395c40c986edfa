/** The log on real files, which it makes, uses again and removes. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { entries } from '@kvorum/test-support/core/values';
import { isPosix } from '@kvorum/test-support/servers/platform';
import type { FileCalls } from '../../src/adapters/storage/file-calls.ts';
import { pooledCalls } from '../../src/adapters/storage/file-calls.ts';
import { openFiles } from '../../src/adapters/storage/storage-files.ts';
import type { KnownLog } from '../../src/adapters/storage/write-ahead-log/recovery.ts';
import { WriteAheadLog } from '../../src/adapters/storage/write-ahead-log/write-ahead-log.ts';
import { showStored } from './write-ahead-log/log-model.ts';

const SEGMENT_BYTES = 20_000;

it('a WAL reopens unchanged after many segments and oversized entries, and keeps few files', async () => {
  const directory = path.join(mkdtempSync(path.join(tmpdir(), 'kvorum-log-')), 'log');
  onTestFinished(() => rmSync(path.dirname(directory), { recursive: true }));
  const openLog = (known?: KnownLog): Promise<WriteAheadLog> =>
    WriteAheadLog.open(openFiles(directory), { known, newId: 7, segmentBytes: SEGMENT_BYTES });
  let log = await openLog();
  let index = 0;
  for (let life = 0; life < 3; life += 1) {
    for (const end = index + 200; index < end; index += 1) {
      const name = `${index}-${'x'.repeat(index % 50 === 0 ? 30_000 : 500)}`;
      const compactedIndex = Math.max(0, index - 10);
      const append = { from: index, entries: entries(name) };
      await log.commit([{ group: 1, hardState: undefined, compactedIndex, append }]);
    }
    const written = showStored(log.read(1));
    await log.close();
    log = await openLog(log.known);
    expect(showStored(log.read(1))).toBe(written);
  }
  await log.close();
  const names = readdirSync(directory);
  // Four and twice what is needed, which has 30,000 bytes and more; one too many, and one that is made ahead of time.
  expect(names.length).toBeLessThanOrEqual(4 + 4 + 2);
  expect(names.filter((name) => statSync(path.join(directory, name)).size === SEGMENT_BYTES).length).toBeGreaterThan(2);
});

it.runIf(isPosix)('a file whose preallocation fails is truncated to zero bytes', { tags: 'release' }, () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-log-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  // As on a full disk, what is written behind the middle of the file fails. In a process of its own: the limit comes
  // with a signal.
  const files = new URL('../../dist/adapters/storage/storage-files.js', import.meta.url);
  const program = `import('${files.href}').then(({ openFiles }) => openFiles('.').create('fresh', 64 * 1024)).catch(({ code }) => console.log(code))`;
  const limited = ['-c', 'ulimit -f 32; exec "$@"', 'bash', process.execPath, '-e', program];
  expect(execFileSync('bash', limited, { cwd: directory, encoding: 'utf8' })).toBe('EFBIG\n');
  expect(statSync(path.join(directory, 'fresh')).size).toBe(0);
});

it('a read error names the WAL segment and the offset', async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-log-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  // A directory can be opened and not read, as a file on a broken disk.
  mkdirSync(path.join(directory, 'segment-000000000001'));
  const opened = WriteAheadLog.open(openFiles(directory), {
    known: { id: 7, sequence: 1 },
    newId: 7,
    segmentBytes: SEGMENT_BYTES,
  });
  await expect(opened).rejects.toThrow(/segment-0+1 cannot be read at offset 0: EISDIR/);
});

it.each([
  { turnMs: 1, batchesKib: [512, 512, 512, 512] },
  { turnMs: 300, batchesKib: [512, 1536] },
])('a new file is filled in batches of $batchesKib KiB if a turn takes $turnMs ms', async ({ turnMs, batchesKib }) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-log-'));
  const kibByTurn: number[] = [];
  let turn = 0;
  const now = vi.spyOn(performance, 'now').mockImplementation(() => turn * turnMs);
  onTestFinished(() => {
    now.mockRestore();
    rmSync(directory, { recursive: true });
  });
  const write: FileCalls['write'] = async (_, { length }) => {
    kibByTurn[turn] = (kibByTurn[turn] ?? 0) + length / 1024;
    turn = await setImmediate(turn + 1);
    return length;
  };
  await openFiles(directory, { ...pooledCalls, write }).create('fresh', 2048 * 1024);
  expect(kibByTurn).toEqual(batchesKib);
});
