import { cpSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { systemError } from '@kvorum/test-support/system-error';
import { watchDirectory } from '../../src/adapters/storage/directory-watch.ts';

const FILES = ['records/journal-000000000001', 'log/segment-000000000001', 'log/fresh', 'state/journal-000000000001'];

it.each<[string, (directory: string) => void, RegExp]>([
  ['removed', (directory) => rmSync(directory, { recursive: true }), /was removed/],
  ['moved', (directory) => renameSync(directory, `${directory}.old`), /was removed/],
  [
    'replaced by a copy',
    (directory) => {
      renameSync(directory, `${directory}.old`);
      cpSync(`${directory}.old`, directory, { recursive: true });
    },
    /was replaced/,
  ],
  [
    'removed on the NFS server',
    () => {
      const stat = vi.spyOn(fs, 'stat').mockRejectedValue(systemError('ESTALE', 'stat'));
      syncBuiltinESMExports();
      onTestFinished(() => {
        stat.mockRestore();
        syncBuiltinESMExports();
      });
    },
    /was removed/,
  ],
  ['left without its WAL', (directory) => rmSync(path.join(directory, 'log/segment-000000000001')), /log was emptied/],
])('notices a data directory that was %s', async (_, harm, reason) => {
  const parent = mkdtempSync(path.join(tmpdir(), 'kvorum-watch-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const directory = path.join(parent, 'node');
  for (const file of FILES.map((name) => path.join(directory, name))) {
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, '');
  }
  const gone = new Promise<Error>((resolve) => watchDirectory(directory, 1, resolve));
  harm(directory);
  expect((await gone).message).toMatch(reason);
});
