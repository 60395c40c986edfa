import { statfsSync } from 'node:fs';
import { constants } from 'node:os';
import { ACCESS_DENIED, nameSystemError, restrictionOf } from '@kvorum/common/internal';

/** What the system says about a file that cannot be used, in words. */
export function fileFault(error: NodeJS.ErrnoException): string {
  const { code, message } = nameSystemError(error, constants.errno);
  if (code === 'ENOENT') return 'there is no such file or directory';
  if (code === 'EISDIR') return 'it is a directory';
  const restriction = restrictionOf(error, constants.errno, statfsSync);
  if (restriction === undefined) return message;
  // No other file helps against the permission model, so the caller's own advice is not enough.
  return code === ACCESS_DENIED ? `${restriction.cause}; ${restriction.remedy}` : restriction.cause;
}

/** Like {@link fileFault}, with the remedy, for a file that the user has named as a command's output. */
export function outputFault(error: NodeJS.ErrnoException): string {
  const restriction = restrictionOf(error, constants.errno, statfsSync);
  if (restriction === undefined) return fileFault(error);
  return `${restriction.cause}; ${restriction.remedy}, or choose another path`;
}
