/**
 * Every failure that an operator can do something about has a sentence; a stack is for a fault of ours, and in a field.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { systemError } from '@kvorum/test-support/system-error';
import { asNoRoom, NoRoom } from '../../src/adapters/storage/disk-room.ts';
import { errorToSend, receivedError } from '../../src/adapters/storage/tree-thread/sent-error.ts';
import { CorruptRecord } from '../../src/core/index.ts';
import { describeFailure, describeStorageFailure } from '../../src/process/start-failure.ts';

const where = { host: '127.0.0.1', port: 80, dataDir: '/data' };

/** The errors of the resolver have no number of the system. */
function failureOf(code: string, syscall: string): Error {
  if (syscall !== 'getaddrinfo') return systemError(code, syscall);
  return Object.assign(new Error(`getaddrinfo ${code} db-1`), { code, syscall });
}

describe('the message for a system error', () => {
  it.each(['ENOSPC', 'EACCES', 'EROFS', 'EIO'])(
    'advises moving the whole data directory after %s, if the node has data',
    (code) => {
      const dataDir = mkdtempSync(path.join(tmpdir(), 'kvorum-failure-'));
      onTestFinished(() => rmSync(dataDir, { recursive: true }));
      mkdirSync(path.join(dataDir, 'records'));
      writeFileSync(path.join(dataDir, 'records', 'identity'), '');
      const { message } = describeFailure(systemError(code, 'open'), { ...where, dataDir });
      expect(message).toMatch(/move the whole directory, and name its new place in --data-dir$/);
    },
  );

  it.each<[string, string, RegExp]>([
    ['EADDRINUSE', 'listen', /^127\.0\.0\.1:80 is in use by another program; choose another port with -p$/],
    ['EADDRNOTAVAIL', 'listen', /^127\.0\.0\.1 is not an address of this machine; choose another with --host$/],
    ['ENOTFOUND', 'getaddrinfo', /cannot be resolved; choose another with --host$/],
    ['EAI_AGAIN', 'getaddrinfo', /cannot be resolved; choose another with --host$/],
    ['EAFNOSUPPORT', 'listen', /does not support the address family of 127\.0\.0\.1; choose another with --host$/],
    ['EINVAL', 'listen', /^cannot listen on 127\.0\.0\.1:80; choose another address with --host$/],
    ['EACCES', 'listen', /^port 80 is reserved for privileged programs; choose one of 1024 or above with -p$/],
    ['EPERM', 'listen', /^port 80 is reserved for privileged programs/],
    ['EACCES', 'open', /^no permission: .*; give this user access to \/data, or choose another --data-dir$/],
    ['EPERM', 'open', /^no permission: .*choose another --data-dir$/],
    ['EROFS', 'mkdir', /^\/data cannot be used: .*; choose another --data-dir$/],
    ['EISDIR', 'read', /^\/data cannot be used: .*; choose another --data-dir$/],
    ['ENOSPC', 'write', /^there is no disk space left in \/data; free some, or choose another --data-dir$/],
    ['EDQUOT', 'write', /^there is no disk space left in \/data within the quota; raise it/],
    ['EFBIG', 'write', /raise the limit \(ulimit -f\) and start again$/],
    [
      'EMFILE',
      'open',
      /^too many files are open: this process is out of file descriptors; raise the limit \(ulimit -n\) and start again$/,
    ],
    ['ENFILE', 'open', /^too many files are open: the system is out of file descriptors; .*fs\.file-max/],
    ['ENOMEM', 'mmap', /^the system is out of memory: .*; free some and start again$/],
    ['EIO', 'read', /^disk I\/O failed: .*; replace the disk, or choose another --data-dir$/],
  ])('gives cause and remedy for %s in %s, without a stack', (code, syscall, sentence) => {
    const { message, fields } = describeFailure(failureOf(code, syscall), where);
    expect(message).toMatch(sentence);
    expect(fields).toBeUndefined();
  });

  it('suggests another host or port for EACCES on an unprivileged port', () => {
    const { message } = describeFailure(systemError('EACCES', 'listen'), { ...where, port: 45678 });
    expect(message).toBe('no permission to listen on 127.0.0.1:45678; choose another with --host or -p');
  });

  it.each([
    ['ENOLCK', 'system error'],
    ['ESTALE', 'stale file handle'],
    ['E2BIG', 'argument list too long'],
  ])('quotes an unexpected error such as %s, with the stack in a field', (code, words) => {
    const { message, fields } = describeFailure(systemError(code, 'frobnicate'), where);
    expect(message).toBe(`cannot continue: ${code}: ${words}, frobnicate`);
    expect(fields?.['stack']).toContain('start-failure.test');
  });

  it('adds the error code if the error text lacks it', () => {
    const saying = (message: string): Error => Object.assign(systemError('E2BIG', 'read'), { message });
    expect(describeFailure(saying(''), where).message).toBe('cannot continue: E2BIG');
    expect(describeFailure(saying('odd'), where).message).toBe('cannot continue: odd (E2BIG)');
  });

  it('names the disk quota if the storage thread reports EDQUOT as UNKNOWN, as on Node.js 20', () => {
    const thrown = Object.assign(systemError('EDQUOT', 'write'), {
      code: 'UNKNOWN',
      message: 'UNKNOWN: unknown error, write',
    });
    const error = receivedError(structuredClone(errorToSend(asNoRoom(thrown))));
    expect([error.name, error.message]).toEqual(['NoRoom', 'EDQUOT: disk quota exceeded, write']);
    expect(describeFailure(error, where).message).toContain('within the quota');
  });
});

it('the message for corrupt data names the directory and the damage, and says that other nodes keep serving', () => {
  const { message } = describeFailure(new CorruptRecord('the log of group 1 is damaged'), where);
  expect(message).toMatch(
    /^the data in \/data cannot be used: the log of group 1 is damaged\. The other nodes keep serving/,
  );
});

describe('the message for an internal error', () => {
  it.each<[string, unknown, RegExp]>([
    ['an error', new Error('a broken invariant'), /internal error: a broken invariant;/],
    ['an error of several lines', new Error('first\nsecond'), /internal error: first second;/],
    ['an error without a message', new Error(), /internal error: an error without a message;/],
    ['text', 'as it was thrown', /internal error: as it was thrown;/],
    ['nothing', undefined, /internal error: a value that is not an Error was thrown \(undefined\);/],
    [
      'wrong use of Node',
      Object.assign(new TypeError('bad argument'), { code: 'ERR_INVALID_ARG_TYPE' }),
      /internal error: bad argument;/,
    ],
  ])('%s: one line that asks for a report, the stack in a field', (_what, error, sentence) => {
    const { message, fields } = describeFailure(error, where);
    expect(message).toMatch(sentence);
    expect(message).toMatch(/; please report it with the output of --log-level debug$/);
    expect(message).not.toMatch(/\n|^undefined| at /);
    expect(fields?.['stack']).toMatch(/\n\s+at /);
  });
});

it('the message for NoRoom at start says that the disk is full, and gives the remedy', () => {
  const cause = systemError('ENOSPC', 'write');
  const { message } = describeFailure(new NoRoom(cause.message, { cause }), where);
  expect(message).toBe(`there is no disk space left in ${where.dataDir}; free some, or choose another --data-dir`);
});

describe('the message for a failed storage write', () => {
  const messageOf = (error: Error): string => describeStorageFailure(error, '/data', where).message;

  it.each(['EMFILE', 'ENFILE'])('blames %s on a lack of file descriptors, and not on the disk', (code) => {
    const message = messageOf(systemError(code, 'open'));
    expect(message).toMatch(/out of file descriptors; .*\. The data in \/data is intact \(E[MN]FILE: /);
    expect(message).not.toMatch(/disk|room|repair/);
  });

  it('blames a rename that stays refused on a permission or a virus scanner', () => {
    expect(messageOf(systemError('EPERM', 'rename'))).toMatch(/Give this user access .* virus scanner, then start/);
  });

  it('advises replacing the disk after EIO', () => {
    expect(messageOf(systemError('EIO', 'write'))).toMatch(/^a write to \/data failed: EIO.*replace the disk/);
  });

  it.each([new CorruptRecord('a table is damaged'), systemError('EFBIG', 'write')])(
    'is the same as at start for %s',
    (error) => {
      expect(messageOf(error)).toBe(describeFailure(error, where).message);
    },
  );
});
