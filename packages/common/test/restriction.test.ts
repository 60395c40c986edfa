import { constants } from 'node:os';
import { expect, test } from 'vitest';
import { systemError } from '@kvorum/test-support/system-error';
import { isRefusedCall, restrictionOf } from '../src/errors/restriction.ts';

function explain(error, volume = { files: 1000, ffree: 500 }): string | undefined {
  const restriction = restrictionOf(error, constants.errno, (path) => {
    if (path !== '/volume/') throw systemError('ENOENT', 'statfs');
    return volume;
  });
  return restriction && `${restriction.cause}; ${restriction.remedy}`;
}

const denial = (fields) => Object.assign(new Error('restricted'), { code: 'ERR_ACCESS_DENIED', ...fields });

test.each([
  ['EROFS', 'mkdir', /read-only; mount/],
  ['ENOSPC', 'write', /no disk space left; free/],
  ['EDQUOT', 'write', /quota; raise/],
  ['EMFILE', 'connect', /file descriptors; .*ulimit -n/],
  ['EAGAIN', 'spawn /bin/sh', /processes; .*ulimit -u/],
])('%s in %s has a cause and a remedy', (code, syscall, sentence) => {
  expect(explain(systemError(code, syscall))).toMatch(sentence);
});

test('other errors are no restriction', () => {
  for (const error of [systemError('EAGAIN', 'read'), systemError('ENOENT', 'open'), new Error('a bug')])
    expect(explain(error)).toBeUndefined();
});

test('a volume without inodes is told from one without bytes, even if the directory is gone', () => {
  const error = Object.assign(systemError('ENOSPC', 'open'), { path: '/volume/data/log/fresh' });
  expect(explain(error, { files: 1000, ffree: 0 })).toMatch(/no inodes left; delete/);
  expect(explain(error, { files: 1000, ffree: 500 })).toMatch(/no disk space left/);
  expect(explain(error, { files: 0, ffree: 0 })).toMatch(/no disk space left/);
  expect(explain({ ...error, message: '', path: '/gone/a' })).toMatch(/no disk space left/);
});

test.each([
  [{ permission: 'FileSystemRead' }, '--allow-fs-read'],
  [{ permission: 'FileSystemWrite' }, '--allow-fs-write'],
  [{ permission: 'ChildProcess' }, '--allow-child-process'],
  [{ permission: 'WorkerThreads' }, '--allow-worker'],
  [{ syscall: 'getaddrinfo' }, '--allow-net'],
  [{ permission: '' }, 'cannot give durability'],
])("the permission model's refusal %j names %s", (fields, words) => {
  expect(isRefusedCall(denial(fields))).toBe(true);
  expect(explain(denial(fields))).toContain(words);
});
