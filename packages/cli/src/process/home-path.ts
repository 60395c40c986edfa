/**
 * "~" in file names. No shell expands it at the prompt, in a script, or after the "@" of @FILE.
 */
import { homedir } from 'node:os';
import { sep } from 'node:path';
import { UsageError } from '../text/words.ts';

/** Replaces a leading "~" path segment with the home directory. "~user" and "./~" are ordinary names. @internal */
export function expandHome(path: string, home?: string): string {
  const startsAtHome = path === '~' || path.startsWith('~/') || path.startsWith(`~${sep}`);
  if (!startsAtHome) return path;
  const directory = home ?? homeDirectory();
  if (directory === undefined)
    throw new UsageError('this user has no home directory for "~"; set HOME, or write the whole path');
  return directory + path.slice(1);
}

/** Undefined without HOME and an entry among the system's users, as in a container with an arbitrary user id. */
export function homeDirectory(): string | undefined {
  try {
    return homedir();
  } catch {
    return undefined;
  }
}
