import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, lstatSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { HISTORY_LINES_MAX, HistoryFile, historyPath } from '../src/repl/history-file.ts';
import { ReverseSearch } from '../src/repl/reverse-search.ts';

const newPath = (): string => join(temporaryDirectory(), 'history');

test('the history file is KVORUM_HISTFILE, none if that is empty, or ~/.kvorum_history', () => {
  expect(historyPath({ KVORUM_HISTFILE: '/x/y' })).toBe('/x/y');
  expect(historyPath({ KVORUM_HISTFILE: '~/y', HOME: '/home/me' })).toBe('/home/me/y');
  expect(historyPath({ KVORUM_HISTFILE: '' })).toBeUndefined();
  expect(historyPath({ HOME: '/home/me' })).toBe('/home/me/.kvorum_history');
});

test('lines are saved with mode 0600, without blank lines or immediate repeats', () => {
  const path = newPath();
  const first = new HistoryFile(path);
  first.add('put a 1');
  first.add('put a 1');
  first.add('  ');
  first.add('get a');
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(new HistoryFile(path).lines).toEqual(['put a 1', 'get a']);
});

test('opening a world-readable history file sets its mode to 0600', () => {
  const path = newPath();
  writeFileSync(path, 'get a\n');
  chmodSync(path, 0o644);
  new HistoryFile(path);
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test('a long history is trimmed to its newest lines, in memory and on disk', () => {
  const path = newPath();
  const lines = Array.from({ length: 2 * HISTORY_LINES_MAX }, (_, i) => `get ${i}`);
  writeFileSync(path, `${lines.join('\n')}\n`);
  const history = new HistoryFile(path);
  expect(history.lines).toEqual(lines.slice(-HISTORY_LINES_MAX));
  expect(readFileSync(path, 'utf8').trim().split('\n')).toHaveLength(HISTORY_LINES_MAX);
  history.add('get more');
  expect(history.lines).toHaveLength(HISTORY_LINES_MAX);
});

test('an unwritable file is reported, and the history still works in memory', () => {
  const history = new HistoryFile('/proc/nowhere/history');
  history.add('get a');
  expect(history.lines).toEqual(['get a']);
  expect(history.trouble).toContain('the history cannot be saved');
});

test.skipIf(process.platform === 'win32')('a file that is not regular is left alone', () => {
  const path = newPath();
  execFileSync('mkfifo', ['-m', '666', path]);
  const history = new HistoryFile(path);
  history.add('get a');
  expect(history).toMatchObject({ lines: ['get a'], trouble: undefined });
  expect(statSync(path).mode & 0o777).toBe(0o666);
});

test('trimming a history file through a symbolic link keeps the link', () => {
  const link = newPath();
  const target = newPath();
  writeFileSync(target, 'get a\n'.repeat(2 * HISTORY_LINES_MAX));
  symlinkSync(target, link);
  new HistoryFile(link);
  expect(lstatSync(link).isSymbolicLink()).toBe(true);
  expect(readFileSync(target, 'utf8')).toBe('get a\n'.repeat(HISTORY_LINES_MAX));
});

test('without a path, the history stays in memory', () => {
  const history = new HistoryFile(undefined);
  history.add('get a');
  expect(history.lines).toEqual(['get a']);
  expect(existsSync('undefined')).toBe(false);
});

test('reverse search finds the newest match, Ctrl-R an older one, and Enter runs it', () => {
  const search = new ReverseSearch(['put city 1', 'get a', 'get city', 'get b']);
  expect(search.onData(Buffer.from('city'))).toEqual({ type: 'more' });
  expect(search.found).toBe('get city');
  search.onData(Buffer.from('\x12'));
  expect(search.found).toBe('put city 1');
  search.onData(Buffer.from('\x12'));
  expect(search.display).toContain('failed');
  expect(search.onData(Buffer.from('\rget b\r'))).toMatchObject({ type: 'run', line: 'put city 1' });
});

test('Ctrl-C cancels a search, and an arrow key ends it to edit the match', () => {
  const searchForAb = () => {
    const search = new ReverseSearch(['get a', 'get ab']);
    search.onData(Buffer.from('abc\x7f'));
    return search;
  };
  expect(searchForAb().onData(Buffer.from('\x03'))).toMatchObject({ type: 'cancelled' });
  expect(searchForAb().onData(Buffer.from('\x1b[C'))).toMatchObject({
    type: 'edit',
    line: 'get ab',
    rest: Buffer.from('\x1b[C'),
  });
});

test('the password of a Redis URL is not kept', () => {
  const path = newPath();
  new HistoryFile(path).add('import rediss://user:p@ss@host:1');
  expect(new HistoryFile(path).lines).toEqual(['import rediss://user:***@host:1']);
});

test.each(['', '\ufeff'])('a history file in UTF-16 is neither read nor changed, mark %j', (mark) => {
  const file = newPath();
  const saved = Buffer.from(`${mark}get a\n`, 'utf16le');
  writeFileSync(file, saved);
  const history = new HistoryFile(file);
  history.add('get b');
  expect(history.trouble).toContain('is UTF-16');
  expect([history.lines, readFileSync(file)]).toEqual([['get b'], saved]);
});
