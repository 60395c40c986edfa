import { statfsSync } from 'node:fs';
import { constants } from 'node:os';
import { DecodeError } from '@kvorum/common';
import { ACCESS_DENIED, isRefusedCall, nameSystemError, restrictionOf } from '@kvorum/common/internal';

/** The input cannot be migrated. The message names the cause and the next step. */
export class MigrationError extends Error {
  override readonly name: string = 'MigrationError';
}

/** The nodes stopped before they formed a cluster, so they hold no keys. */
export class ClusterNeverFormed extends MigrationError {
  override readonly name = 'ClusterNeverFormed';
}

export const OMIT_CORRUPT = 'leave the corrupt directory out (a majority of each group suffices) or use an intact copy';

/** Attributes a decoding failure or an I/O error to the file being read. Returns other errors unchanged. */
export function readFailure(file: string, error: unknown): unknown {
  if (error instanceof DecodeError) return new MigrationError(`${file} is corrupt: ${error.message}; ${OMIT_CORRUPT}`);
  if (!isRefusedCall(error)) return error;
  return new MigrationError(`cannot read ${file} (${systemSays(error)}); make it readable, or leave the directory out`);
}

/** Runs `read` and attributes its failures to `file`. */
export function reading<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw readFailure(file, error);
  }
}

export function systemSays(error: NodeJS.ErrnoException): string {
  const { code, message } = nameSystemError(error, constants.errno);
  const restriction = restrictionOf(error, constants.errno, statfsSync);
  if (restriction === undefined) return message;
  return `${code === ACCESS_DENIED ? '' : `${code}: `}${restriction.cause}; ${restriction.remedy}`;
}
