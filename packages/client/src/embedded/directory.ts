/** A directory that an opener asks for. */
import { readdirSync } from 'node:fs';
import path from 'node:path';

export interface Directory {
  /** Absolute, so that a later `chdir` changes nothing. */
  readonly path: string;
  readonly isTemporary: boolean;
  /** Whom a new server runs as. Default: the user of this process. */
  readonly user?: { readonly uid: number; readonly gid: number } | undefined;
}

/** The folder with the node's own records. Every store has it. */
export function recordsOf(directory: string): string {
  return path.join(directory, 'records');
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
