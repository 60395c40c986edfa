import { afterEach, expect, it, vi } from 'vitest';
import { systemError } from '@kvorum/test-support/system-error';
import { retryIfHeld, retryIfHeldSync } from '../src/adapters/held-files.ts';

const realPlatform = process.platform;
afterEach(() => {
  Object.defineProperty(process, 'platform', { value: realPlatform });
  vi.useRealTimers();
});

/** Throws the error so many times, and then succeeds. */
function failing(times: number, error: Error) {
  const operation = vi.fn(() => {
    if (operation.mock.calls.length <= times) throw error;
    return 'done';
  });
  return operation;
}

it.each(['EPERM', 'EACCES', 'EBUSY', 'ENOTEMPTY'])('%s is retried until the operation succeeds', async (code) => {
  expect(await retryIfHeld(failing(2, systemError(code, 'rename')))).toBe('done');
  expect(retryIfHeldSync(failing(2, systemError(code, 'rename')))).toBe('done');
});

it.each([
  ['ENOENT', 'rename'],
  ['EIO', 'unlink'],
  ['EPERM', 'fsync'],
  ['EBUSY', 'fdatasync'],
])('%s of %s is not retried', async (code, syscall) => {
  const error = systemError(code, syscall);
  await expect(retryIfHeld(failing(1, error))).rejects.toBe(error);
  expect(() => retryIfHeldSync(failing(1, error))).toThrow(error);
});

it.each([
  ['win32', 60],
  ['linux', 1],
])('on %s, a file that stays held fails after %i s', async (platform, seconds) => {
  Object.defineProperty(process, 'platform', { value: platform });
  vi.useFakeTimers({ now: 0 });
  const error = systemError('EBUSY', 'unlink');
  const outcome = retryIfHeld(failing(Infinity, error)).catch((cause: unknown) => cause);
  await vi.runAllTimersAsync();
  expect(await outcome).toBe(error);
  expect(Math.floor(Date.now() / 1000)).toBe(seconds);
});
