import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { noteContents, noteMissingDirectories } from '../../src/adapters/storage/first-start.ts';

const FIRST_FILES = ['FORMAT', 'log/segment-1', 'records/journal-1', 'state/.reserve'];

let base: string;
beforeEach(() => void (base = mkdtempSync(path.join(tmpdir(), 'kvorum-first-start-'))));
afterEach(() => rmSync(base, { recursive: true }));

function write(...names: string[]): void {
  for (const file of names.map((name) => path.join(base, name))) {
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, '');
  }
}

const listing = () => readdirSync(base, { recursive: true }).sort();

test('new directories are removed, and an empty one that was there stays', () => {
  mkdirSync(path.join(base, 'a'));
  const undo = noteMissingDirectories(path.join(base, 'a/b/c'));
  write('a/b/c/.gitignore');
  undo();
  expect(listing()).toEqual(['a']);
});

test('a new directory that another process uses stays as it is', () => {
  const undo = noteMissingDirectories(path.join(base, 'data'));
  write('data/.gitignore', 'data/LOCK');
  const before = listing();
  undo();
  expect(listing()).toEqual(before);
});

test("a first start's files are removed, but no earlier file, mount point or link", () => {
  write('notes.txt', 'log/lost+found/file', 'disk/.keep');
  symlinkSync(path.join(base, 'disk'), path.join(base, 'state'), 'junction');
  const before = listing();
  const undo = noteContents(base);
  write(...FIRST_FILES);
  undo();
  expect(listing()).toEqual(before);
});

test('a file that somebody else adds meanwhile stays', () => {
  const undo = noteContents(base);
  write(...FIRST_FILES, 'notes.txt');
  undo();
  expect(listing()).toEqual(['notes.txt']);
});

test('a directory that a node has used keeps even its new files', () => {
  write(...FIRST_FILES);
  const undo = noteContents(base);
  write('records/journal-2');
  undo();
  expect(existsSync(path.join(base, 'records/journal-2'))).toBe(true);
});

test('a part that holds data keeps the files that its server or a copy adds', () => {
  write('log/segment-1');
  const undo = noteContents(base);
  write('log/segment-2', 'FORMAT');
  const before = listing();
  undo();
  expect(listing()).toEqual(before);
});
