/**
 * "~" in file names. No shell expands it at the prompt, in a script, or after the "@" of @FILE.
 */
import { homedir } from 'node:os';
import { sep } from 'node:path';

/** Replaces a leading "~" path segment with the home directory. "~user" and "./~" are ordinary names. @internal */
export function expandHome(path: string, home?: string): string {
  const startsAtHome = path === '~' || path.startsWith('~/') || path.startsWith(`~${sep}`);
  return startsAtHome ? (home ?? homedir()) + path.slice(1) : path;
}
