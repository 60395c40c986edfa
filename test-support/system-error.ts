import { constants } from 'node:os';
import { getSystemErrorMap } from 'node:util';

/** The error that this Node.js throws when a file system call fails so. It has no name for some, such as EDQUOT. */
export function systemError(name: string, syscall: string): NodeJS.ErrnoException {
  const errno = -constants.errno[name as keyof typeof constants.errno];
  if (Number.isNaN(errno)) throw new Error(`this system has no error ${name}`);
  const unknown = `Unknown system error ${errno}`;
  const [code, description] = getSystemErrorMap().get(errno) ?? [unknown, unknown];
  return Object.assign(new Error(`${code}: ${description}, ${syscall}`), { errno, code, syscall });
}
