/** Storage beside a virus scanner, which makes the first rename or deletion of each file fail. */
import fs, { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { systemError } from '@kvorum/test-support/system-error';
import { claimDirectory } from '../../src/adapters/storage/data-directory.ts';
import { removeReplicaFiles } from '../../src/adapters/storage/erasure.ts';
import { DATA_FORMAT, raiseDataFormat, readDataFormat } from '../../src/adapters/storage/format-file.ts';
import { readScrubRecord, ScrubFileWriter } from '../../src/adapters/storage/scrub/scrub-file.ts';
import { setPartsAside } from '../../src/adapters/storage/set-aside.ts';
import { openFiles } from '../../src/adapters/storage/storage-files.ts';
import { blockingCalls } from '../../src/adapters/storage/tree-thread/blocking-calls.ts';

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'kvorum-held-'));
  const refused = new Set<string>();
  const calls = [
    [fs, 'renameSync'],
    [fs, 'unlinkSync'],
    [fs.promises, 'rename'],
    [fs.promises, 'rm'],
  ];
  for (const [owner, name] of calls) {
    const call = owner[name];
    vi.spyOn(owner, name).mockImplementation((file, ...rest) => {
      if (refused.has(`${name} ${file}`)) return call(file, ...rest);
      refused.add(`${name} ${file}`);
      throw systemError('EBUSY', name);
    });
  }
  syncBuiltinESMExports();
});

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  rmSync(directory, { recursive: true });
});

function writeParts(): void {
  for (const part of ['log', 'state']) {
    mkdirSync(path.join(directory, part));
    writeFileSync(path.join(directory, part, 'fresh'), '');
  }
}

it('the storage engine renames and removes a file', async () => {
  const files = openFiles(directory, blockingCalls);
  await files.create('fresh', 1);
  await files.rename('fresh', 'journal-1');
  expect(await files.names()).toEqual(['journal-1']);
  await files.remove('journal-1');
  expect(await files.names()).toEqual([]);
});

it('a directory is claimed, gets its format, and is released', () => {
  const claimed = claimDirectory(directory);
  raiseDataFormat(directory, DATA_FORMAT);
  claimed.release();
  expect(readDataFormat(directory)).toBe(DATA_FORMAT);
  expect(readdirSync(directory)).not.toContain('LOCK');
});

it('the newest state of the scrub is saved', async () => {
  const writer = new ScrubFileWriter(directory);
  await Promise.all([1, 2].map((endedAtMs) => writer.save(7, { endedAtMs, damage: [] })));
  expect(readScrubRecord(directory, 7).endedAtMs).toBe(2);
});

it('replicas are erased', async () => {
  writeParts();
  await removeReplicaFiles(directory);
  expect(readdirSync(directory, { recursive: true }).sort()).toEqual(['log', 'state']);
});

it('replicas are set aside', async () => {
  writeParts();
  await setPartsAside(directory);
  expect(readdirSync(directory)).toEqual(['damaged-1']);
});
