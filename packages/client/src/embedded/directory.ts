/** A directory that an opener asks for. */
import { readdirSync, realpathSync, statSync } from 'node:fs';
import path from 'node:path';

export interface Directory {
  /** Absolute, so that a later `chdir` changes nothing. */
  readonly path: string;
  readonly isTemporary: boolean;
  /** Whom a new server runs as. Default: the user of this process. */
  readonly user?: { readonly uid: number; readonly gid: number } | undefined;
  /** Whether root runs the server itself if `user` cannot, as when that user may not run root's Node.js. */
  readonly mayRunAsRoot?: boolean;
  /** Loads the library's copy of the server, in base64. It is needed only where the package's files are missing. */
  readonly importPackedServer?: () => Promise<string | undefined>;
}

/** Returns the path itself if it cannot be resolved. */
export function realPathOf(directory: string): string {
  try {
    return realpathSync.native(directory);
  } catch {
    return directory;
  }
}

/** The folder with the node's own records. Every store has it. */
function recordsOf(directory: string): string {
  return path.join(directory, 'records');
}

/**
 * Whom root must start a store's server as, if the store is another user's. A server that runs as root would lock that
 * user's application out, and leave files that it cannot read.
 */
export function ownerToActAs(directory: string): Directory['user'] {
  if (process.getuid?.() !== 0) return undefined;
  try {
    const { uid, gid } = statSync(recordsOf(directory));
    return uid === 0 ? undefined : { uid, gid };
  } catch {
    return undefined;
  }
}

/** Throws the system's error if the directory exists, but cannot be read. */
export function holdsStore(directory: string): boolean {
  try {
    return readdirSync(recordsOf(directory)).some((name) => name.startsWith('journal-'));
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return false;
    throw error;
  }
}
