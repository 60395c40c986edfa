import { constants } from 'node:os';
import type { SystemError } from '@kvorum/common/internal';
import { nameSystemError } from '@kvorum/common/internal';

/**
 * The code and message of a failed system call. Use it instead of `error.code` for EDQUOT and ESTALE, which Node.js may
 * not name.
 */
export function systemErrorOf(error: unknown): SystemError {
  return nameSystemError(error as SystemError, constants.errno);
}

export function isOutOfSpace(error: unknown): boolean {
  const { code } = systemErrorOf(error);
  return code === 'ENOSPC' || code === 'EDQUOT';
}
