/**
 * The locks on files and directories that Node.js can reach. Each ends with its descriptor or its process. A network
 * file system locks a regular file for all machines, but a directory for one kernel only.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, constants, openSync } from 'node:fs';
import { isOutOfDescriptors } from './descriptors.ts';

export type Unlock = () => void;
/** Undefined on a file system without locks, and on Linux without the program `flock`. */
type Outcome = Unlock | 'held' | undefined;

const { O_CREAT, O_NONBLOCK, O_RDONLY, O_RDWR } = constants;
/** Flags of `open` that Node.js passes on, but does not name. The first two take a `flock`. */
const [O_SHLOCK, O_EXLOCK, UV_FS_O_EXLOCK] = [0x10, 0x20, 0x1000_0000];
/** The systems that have O_SHLOCK and O_EXLOCK. */
const BSD_SYSTEMS = ['darwin', 'freebsd', 'netbsd', 'openbsd'];
/** The error codes of a file system without locks. */
const NO_LOCKS = ['ENOTSUP', 'ENOLCK', 'EINVAL'];
/** The exit status of the program `flock` when another process holds the lock. */
const LOCKED = 1;

/** Takes a `flock`. Windows has none. */
export function flockDirectory(directory: string): Outcome {
  if (process.platform === 'linux') return flock(openSync(directory, O_RDONLY), '-xn');
  return isBsd() ? openLocked(directory, O_EXLOCK | O_NONBLOCK) : undefined;
}

/** Creates a file and locks it, once no probe has it. NFS locks a file exclusively only if it is open for writing. */
export function holdFile(file: string): Unlock | undefined {
  let outcome: Outcome;
  if (process.platform === 'linux') outcome = flock(openSync(file, O_RDWR | O_CREAT, 0o600), '-x');
  else if (isBsd()) outcome = openLocked(file, O_RDWR | O_CREAT | O_EXLOCK);
  else if (process.platform === 'win32') outcome = openLocked(file, O_RDWR | O_CREAT | UV_FS_O_EXLOCK);
  return outcome === 'held' ? undefined : outcome;
}

/**
 * Whether {@link holdFile} holds the file; undefined if no lock can tell. The probe conflicts with no other reader,
 * such as a virus scanner.
 */
export function isHeld(file: string): boolean | undefined {
  try {
    const outcome =
      process.platform === 'linux'
        ? flock(openSync(file, O_RDONLY), '-sn')
        : openLocked(file, isBsd() ? O_SHLOCK | O_NONBLOCK : O_RDONLY);
    if (outcome === undefined) return undefined;
    if (outcome === 'held') return true;
    outcome();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
  return false;
}

/** The lock belongs to the descriptor, so it outlives the program. Closes a descriptor that gets no lock. */
function flock(descriptor: number, flags: string): Outcome {
  const { status, error, stderr } = spawnSync('flock', [flags, '3'], {
    stdio: ['ignore', 'ignore', 'pipe', descriptor],
  });
  if (status === 0) return () => closeSync(descriptor);
  closeSync(descriptor);
  if (error !== undefined && isOutOfDescriptors(error)) throw error;
  // BusyBox has the same status for every error, but prints the others.
  return status === LOCKED && !stderr.includes('flock: ') ? 'held' : undefined;
}

function openLocked(file: string, flags: number): Outcome {
  try {
    const descriptor = openSync(file, flags, 0o600);
    return () => closeSync(descriptor);
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    if (code === (isBsd() ? 'EAGAIN' : 'EBUSY')) return 'held';
    if (NO_LOCKS.includes(code)) return undefined;
    throw error;
  }
}

function isBsd(): boolean {
  return BSD_SYSTEMS.includes(process.platform);
}
