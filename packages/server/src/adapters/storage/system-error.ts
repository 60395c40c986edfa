import { statfsSync } from 'node:fs';
import { constants } from 'node:os';
import type { Restriction, SystemError } from '@kvorum/common/internal';
import { explainRestriction, nameSystemError, restrictionOf } from '@kvorum/common/internal';

/**
 * The code and message of a failed system call. Use it instead of `error.code` for EDQUOT and ESTALE, which Node.js may
 * not name.
 */
export function systemErrorOf(error: unknown): SystemError {
  return nameSystemError(error as SystemError, constants.errno);
}

/** The permission or resource that a failed call lacked, if that is why it failed. */
export function restrictionBehind(error: unknown): Restriction | undefined {
  return error instanceof Error ? restrictionOf(error, constants.errno, statfsSync) : undefined;
}

/** The error's message, with the cause and the remedy if the environment has restricted a call. */
export function explainError(error: Error): string {
  return explainRestriction(error, constants.errno, statfsSync);
}

export function isOutOfSpace(error: unknown): boolean {
  const { code } = systemErrorOf(error);
  return code === 'ENOSPC' || code === 'EDQUOT';
}
