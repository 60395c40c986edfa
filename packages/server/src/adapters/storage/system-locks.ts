/** The locks on files and directories that Node.js can reach. Each ends with its descriptor or its process. */
import { spawnSync } from 'node:child_process';
import { closeSync, constants, openSync } from 'node:fs';
import { isOutOfDescriptors } from './descriptors.ts';

export type Unlock = () => void;

/** Flags of `open` that Node.js passes on, but does not name. The first two take a `flock`. */
const [O_SHLOCK, O_EXLOCK, UV_FS_O_EXLOCK] = [0x10, 0x20, 0x1000_0000];
/** The systems that have O_SHLOCK and O_EXLOCK. */
const BSD_SYSTEMS = ['darwin', 'freebsd', 'netbsd', 'openbsd'];
/** The error codes of a file system without locks. */
const NO_LOCKS = ['ENOTSUP', 'ENOLCK', 'EINVAL'];
/** The exit status of the program `flock` when another process holds the lock. */
const LOCKED = 1;

/** Takes a `flock`. Returns undefined on Windows, on Linux without the program, and on a file system without locks. */
export function flockDirectory(directory: string): Unlock | 'held' | undefined {
  if (isBsd()) return openLocked(directory, O_EXLOCK | constants.O_NONBLOCK);
  if (process.platform !== 'linux') return undefined;
  const descriptor = openSync(directory, 'r');
  // The lock belongs to the descriptor that was opened here, so it outlives the `flock` program.
  const { status, error } = spawnSync('flock', ['-x', '-n', '3'], {
    stdio: ['ignore', 'ignore', 'ignore', descriptor],
  });
  if (status === 0) return () => closeSync(descriptor);
  closeSync(descriptor);
  if (error !== undefined && isOutOfDescriptors(error)) throw error;
  return status === LOCKED ? 'held' : undefined;
}

/** Creates a file, and keeps it open exclusively. Returns undefined on Linux, and on a file system without locks. */
export function holdFile(file: string): Unlock | undefined {
  if (!canHoldFiles()) return undefined;
  const unlock = openLocked(file, constants.O_RDWR | constants.O_CREAT | (isBsd() ? O_EXLOCK : UV_FS_O_EXLOCK));
  return unlock === 'held' ? undefined : unlock;
}

/** Whether {@link holdFile} holds the file. The probe conflicts with no other reader, such as a virus scanner. */
export function isHeld(file: string): boolean {
  if (!canHoldFiles()) return false;
  try {
    const unlock = openLocked(file, isBsd() ? O_SHLOCK | constants.O_NONBLOCK : constants.O_RDONLY);
    if (unlock === 'held') return true;
    unlock?.();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
  return false;
}

function openLocked(file: string, flags: number): Unlock | 'held' | undefined {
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

function canHoldFiles(): boolean {
  return isBsd() || process.platform === 'win32';
}
