import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { systemError } from '@kvorum/test-support/system-error';
import { writeNewFile } from '../src/adapters/new-file.ts';

const content = [Buffer.from('one, '), Buffer.from('two')];
let directory: string;
let file: string;

beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'kvorum-new-file-'));
  file = path.join(directory, 'backup');
});

afterEach(() => {
  vi.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

describe.each([undefined, 'EPERM', 'ENOTSUP'])('where link fails with %s', (code) => {
  beforeEach(() => {
    if (code !== undefined) vi.spyOn(fs, 'link').mockRejectedValue(systemError(code, 'link'));
  });

  it('leaves the complete file and nothing else', async () => {
    await writeNewFile(file, content);
    expect(readFileSync(file, 'utf8')).toBe('one, two');
    expect(readdirSync(directory)).toEqual(['backup']);
  });

  it('does not replace a file that appears meanwhile', async () => {
    function* racing(): Generator<Uint8Array> {
      yield* content;
      writeFileSync(file, 'theirs');
    }
    await expect(writeNewFile(file, racing())).rejects.toMatchObject({ code: 'EEXIST' });
    expect(readFileSync(file, 'utf8')).toBe('theirs');
    expect(readdirSync(directory)).toEqual(['backup']);
  });
});

it('ignores the leftover of a killed run with the same pid', async () => {
  writeFileSync(`${file}.part-${process.pid}`, 'leftover');
  await writeNewFile(file, content);
  expect(readFileSync(file, 'utf8')).toBe('one, two');
});

it('accepts a file name of 255 bytes', async () => {
  await writeNewFile(path.join(directory, 'x'.repeat(255)), content);
  expect(readdirSync(directory)).toEqual(['x'.repeat(255)]);
});

/** Replaces the fsync of the directory. */
function onDirectorySync(sync: () => Promise<void>): void {
  const { open } = fs;
  const handle = { sync, close: () => Promise.resolve() } as fs.FileHandle;
  vi.spyOn(fs, 'open').mockImplementation((name, ...rest) =>
    name === directory ? Promise.resolve(handle) : open(name, ...rest),
  );
}

it('syncs the directory once the file has its name', async () => {
  const seen: string[][] = [];
  onDirectorySync(() => Promise.resolve(void seen.push(readdirSync(directory))));
  await writeNewFile(file, content);
  expect(seen).toEqual([['backup']]);
});

it('does without the directory sync where the platform has none, but leaves no file after an I/O error', async () => {
  const codes = ['EPERM', 'EIO'];
  onDirectorySync(() => Promise.reject(systemError(codes.shift() ?? '', 'fsync')));
  await writeNewFile(file, content);
  await expect(writeNewFile(`${file}-2`, content)).rejects.toMatchObject({ code: 'EIO' });
  expect(readdirSync(directory)).toEqual(['backup']);
});
