import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { claimDirectory, DirectoryUnusable } from '../../src/adapters/storage/data-directory.ts';
import { checkDataFormat, DATA_FORMAT, raiseDataFormat } from '../../src/adapters/storage/format-file.ts';
import { UnknownFormat } from '../../src/core/index.ts';

describe('the FORMAT file of a data directory', () => {
  let directory: string;
  beforeEach(() => {
    directory = mkdtempSync(path.join(tmpdir(), 'kvorum-format-'));
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  const file = (): string => path.join(directory, 'FORMAT');

  it('is written as plain text in a new directory, and accepted at the next start', () => {
    checkDataFormat(directory);
    expect(readFileSync(file(), 'utf8')).toBe('11\n');
    expect(readdirSync(directory)).toEqual(['FORMAT']);
    for (const database of ['log', 'state']) mkdirSync(path.join(directory, database));
    checkDataFormat(directory);
    expect(readFileSync(file(), 'utf8')).toBe('11\n');
  });

  it('can be raised to a newer format, but never lowered', () => {
    checkDataFormat(directory);
    raiseDataFormat(directory, 11);
    raiseDataFormat(directory, 10);
    checkDataFormat(directory);
    expect(readFileSync(file(), 'utf8')).toBe('11\n');
  });

  it.runIf(process.platform === 'linux').each([
    ['9\n', 10, '10'],
    ['10', 11, '11'],
    ['10\n', 11, '11\n'],
    ['  9\r\n', 10, '10\n\n\n'],
  ])('with the text %j is raised to %i on a full disk, and keeps its length', (before, format, after) => {
    writeFileSync(file(), before);
    symlinkSync('/dev/full', `${file()}.new`);
    raiseDataFormat(directory, format);
    checkDataFormat(directory);
    expect(readFileSync(file(), 'utf8')).toBe(after);
    expect(readdirSync(directory)).toEqual(['FORMAT']);
  });

  it('is written even if a crashed start left FORMAT.new behind', () => {
    writeFileSync(`${file()}.new`, '');
    checkDataFormat(directory);
    expect(readFileSync(file(), 'utf8')).toBe('11\n');
  });

  it('that is newer is refused, with both formats named, and left as it is', () => {
    writeFileSync(file(), `${DATA_FORMAT + 1}\n`);
    expect(() => checkDataFormat(directory)).toThrow(UnknownFormat);
    expect(() => checkDataFormat(directory)).toThrow(
      `the data directory ${directory} has format ${DATA_FORMAT + 1}; this version of Kvorum reads format ${DATA_FORMAT}`,
    );
    expect(readFileSync(file(), 'utf8')).toBe(`${DATA_FORMAT + 1}\n`);
  });

  it.each(['records', 'log', 'state'])('is not recreated if it is missing and %s holds files', (name) => {
    mkdirSync(path.join(directory, name));
    writeFileSync(path.join(directory, name, 'any'), '');
    expect(() => checkDataFormat(directory)).toThrow(DirectoryUnusable);
    expect(() => checkDataFormat(directory)).toThrow(
      `${file()} is missing, but the directory contains data. This version of Kvorum does not recognise the contents`,
    );
    expect(readdirSync(directory)).toEqual([name]);
  });

  it.each(['', 'lost+found', '.snapshot', 'System Volume Information'])(
    'is written if the subdirectories hold nothing but "%s"',
    (name) => {
      for (const part of ['records', 'log', 'state']) mkdirSync(path.join(directory, part, name), { recursive: true });
      checkDataFormat(directory);
      expect(readFileSync(file(), 'utf8')).toBe('11\n');
    },
  );

  function link(part: string, target: string): void {
    symlinkSync(path.join(directory, target), path.join(directory, part), 'junction');
  }

  it.each<[string, () => void, RegExp]>([
    ['a link to nothing', () => link('log', 'absent'), /log is a link to .*absent.*, which does not exist; .* Mount/],
    ['a file', () => writeFileSync(path.join(directory, 'log'), ''), /log is not a directory/],
    ['the same directory as state', () => link('log', 'state'), /log and .*state are the same directory/],
  ])('is not written if log is %s', (_what, arrange, message) => {
    mkdirSync(path.join(directory, 'state'));
    arrange();
    expect(() => checkDataFormat(directory)).toThrow(message);
    expect(readdirSync(directory).sort()).toEqual(['log', 'state']);
  });

  function plant(...files: string[]): void {
    writeFileSync(file(), '4\n');
    for (const name of files) {
      mkdirSync(path.dirname(path.join(directory, name)), { recursive: true });
      writeFileSync(path.join(directory, name), '');
    }
  }

  it.each(['log/000001.wal', 'state/000001.sst', 'state/journal-000000000001', 'records/table-000000000002'])(
    'does not let a new node start on top of %s',
    (name) => {
      plant(name);
      expect(() => checkDataFormat(directory)).toThrow(`holds ${name} but no node records`);
    },
  );

  it.each([
    ['', ['n1/FORMAT', 'n1/records/journal-000000000001']],
    ['', ['n1/log/data.mdb']],
    ['n1/log', ['n1/log/data.mdb']],
    ['n1/state', ['n1/FORMAT', 'n1/records/journal-000000000001', 'n1/state/journal-000000000001']],
  ])('is not written to "%s", a parent or child of the data directory that holds %j', (named, files) => {
    plant(...files);
    rmSync(file());
    expect(() => checkDataFormat(path.join(directory, named))).toThrow(`but ${path.join(directory, 'n1')} is;`);
    expect(readdirSync(path.join(directory, named))).not.toContain('FORMAT');
  });

  it('accepts what an interrupted first start leaves', () => {
    plant('log/segment-000000000001', 'log/fresh', 'records/fresh', 'state/lost+found/x');
    expect(() => checkDataFormat(directory)).not.toThrow();
  });

  it('that is missing beside node records is reported with the advice to copy it from another node', () => {
    mkdirSync(path.join(directory, 'records'));
    writeFileSync(path.join(directory, 'records', 'journal-000000000001'), '');
    expect(() => checkDataFormat(directory)).toThrow('Copy FORMAT from another node of the same cluster');
  });

  it.each([
    [1, 'never released'],
    [3, 'never released'],
    [DATA_FORMAT + 1, 'A newer version'],
  ])('with format %i is refused before the lock is taken', (format, cause) => {
    writeFileSync(file(), `${format}\n`);
    expect(() => claimDirectory(directory)).toThrow(cause);
    expect(readdirSync(directory)).toEqual(['FORMAT']);
  });

  it.each([undefined, '', '2', '4', '99'])('with content %j still lets LMDB files be detected', (format) => {
    const old = path.join(directory, "it's old");
    mkdirSync(path.join(old, 'state'), { recursive: true });
    writeFileSync(path.join(old, 'state', 'data.mdb'), '');
    writeFileSync(path.join(old, 'LOCK'), 'stale');
    if (format !== undefined) writeFileSync(path.join(old, 'FORMAT'), format);
    for (const open of [claimDirectory, checkDataFormat]) {
      expect(() => open(old)).toThrow(`kvorum migrate '${directory}/it'\\''s old' `);
    }
    expect(readFileSync(path.join(old, 'LOCK'), 'utf8')).toBe('stale');
  });

  it.each([
    ['nothing', ''],
    ['a word', 'one\n'],
    ['a sign', '-1\n'],
    ['more than a number', '1\n2\n'],
    ['a number that no version has', '1'.repeat(30)],
    ['zero bytes', '\0\0\0\0'],
  ])('that holds %s is reported as corrupt', (_what, content) => {
    writeFileSync(file(), content);
    expect(() => checkDataFormat(directory)).toThrow(DirectoryUnusable);
    expect(() => checkDataFormat(directory)).toThrow(`${file()} is corrupt`);
  });
});
