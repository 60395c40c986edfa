import { constants } from 'node:os';
import { nameSystemError } from '@kvorum/common/internal';

/** What the system says about a file that cannot be used, in words. */
export function fileFault(error: NodeJS.ErrnoException): string {
  const { code, message } = nameSystemError(error, constants.errno);
  if (code === 'ENOENT') return 'there is no such file or directory';
  if (code === 'EISDIR') return 'it is a directory';
  if (code === 'EACCES' || code === 'EPERM') return 'permission denied';
  if (code === 'ENOSPC') return 'there is no disk space left';
  if (code === 'EDQUOT') return 'there is no disk space left within the quota';
  return message;
}
