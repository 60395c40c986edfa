/** Explains the errors by which an environment withholds a permission or a resource. */
import type { SystemError } from './system-error.ts';
import { nameSystemError } from './system-error.ts';

export interface Restriction {
  readonly cause: string;
  readonly remedy: string;
}

/** An error of the system, or of the permission model of Node.js. */
export interface RestrictedCall extends SystemError {
  readonly syscall?: string | undefined;
  readonly path?: string | undefined;
  readonly permission?: string | undefined;
  readonly resource?: string | undefined;
}

type StatFs = (path: string) => { readonly files: number; readonly ffree: number };

/** The code of every refusal by the permission model. */
export const ACCESS_DENIED = 'ERR_ACCESS_DENIED';

/** No flag of the permission model allows `fs.fsync`. */
export const NO_DURABILITY: Restriction = {
  cause: 'the permission model of Node.js disables fsync, so it cannot give durability',
  remedy: 'run Node.js without --permission or --experimental-permission',
};

const NO_PERMISSION: Restriction = { cause: 'permission denied', remedy: 'give this user access' };
const NO_INODES: Restriction = { cause: 'there are no inodes left', remedy: 'delete some files' };

const BY_CODE: Readonly<Record<string, Restriction>> = {
  EACCES: NO_PERMISSION,
  EPERM: NO_PERMISSION,
  EROFS: { cause: 'the file system is read-only', remedy: 'mount it writable' },
  ENOSPC: { cause: 'there is no disk space left', remedy: 'free some' },
  EDQUOT: { cause: 'there is no disk space left within the quota', remedy: 'raise it, free some' },
  EMFILE: {
    cause: 'too many files are open: this process is out of file descriptors',
    remedy: 'raise the limit (ulimit -n)',
  },
  ENFILE: {
    cause: 'too many files are open: the system is out of file descriptors',
    remedy: 'stop other programs or raise its limit (sysctl fs.file-max)',
  },
};

const NO_PROCESSES: Restriction = {
  cause: 'the system allows no more processes',
  remedy: "raise the limit (ulimit -u, or the container's pids limit)",
};

/** By the `permission` of an error: the flag that grants it, and what it allows. */
const GRANTS: Readonly<Record<string, readonly [flag: string, action: string]>> = {
  FileSystemRead: ['--allow-fs-read', 'reading'],
  FileSystemWrite: ['--allow-fs-write', 'writing'],
  ChildProcess: ['--allow-child-process', 'child processes'],
  WorkerThreads: ['--allow-worker', 'threads'],
  Net: ['--allow-net', 'network access'],
};

/** The refusals of these calls do not name their permission. */
const NETWORK_CALLS = ['connect', 'getaddrinfo', 'listen', 'bind'];

/** The caller may have removed its files since the failure, and so freed a few inodes. */
const FREE_INODES_MIN = 32;

/**
 * Returns undefined for any other error. The result repeats no path, which may be a token given by mistake.
 *
 * @param errnos - `os.constants.errno`.
 * @param statfs - `fs.statfsSync`, which tells a lack of inodes from a lack of bytes.
 */
export function restrictionOf(error: RestrictedCall, errnos: object, statfs: StatFs): Restriction | undefined {
  const { code = '' } = nameSystemError(error, errnos);
  if (code === ACCESS_DENIED) return missingGrant(error);
  if (code === 'ENOSPC' && error.path !== undefined && lacksInodes(error.path, statfs)) return NO_INODES;
  if (code === 'EAGAIN' && error.syscall?.startsWith('spawn') === true) return NO_PROCESSES;
  return BY_CODE[code];
}

/** The error's message, with the cause and the remedy of {@link restrictionOf} if it has them. */
export function explainRestriction(error: RestrictedCall, errnos: object, statfs: StatFs): string {
  const { code, message } = nameSystemError(error, errnos);
  const restriction = restrictionOf(error, errnos, statfs);
  if (restriction === undefined) return message;
  const detail = code === ACCESS_DENIED ? (error.resource ?? '') : message;
  return `${restriction.cause}${detail && ` (${detail})`}; ${restriction.remedy}`;
}

/** Whether a call was refused by the system or by the permission model, and not for a mistake of the program. */
export function isRefusedCall(error: unknown): error is Error & RestrictedCall {
  return error instanceof Error && ('syscall' in error || ('code' in error && error.code === ACCESS_DENIED));
}

function missingGrant({ permission = '', syscall = '' }: RestrictedCall): Restriction {
  const grant = GRANTS[NETWORK_CALLS.includes(syscall) ? 'Net' : permission];
  if (grant === undefined) return NO_DURABILITY;
  const [flag, action] = grant;
  const forPath = permission.startsWith('FileSystem') ? ' for that path' : '';
  return {
    cause: `the permission model of Node.js forbids ${action}`,
    remedy: `start Node.js with ${flag}${forPath}`,
  };
}

/** Asks the volume of the nearest ancestor that exists. A file system without a fixed number of inodes reports 0. */
function lacksInodes(file: string, statfs: StatFs): boolean {
  const parent = file.replace(/[^\\/]*[\\/]*$/, '');
  try {
    const { files, ffree } = statfs(parent === '' ? '.' : parent);
    return files > 0 && ffree < FREE_INODES_MIN;
  } catch {
    return parent !== '' && lacksInodes(parent, statfs);
  }
}
