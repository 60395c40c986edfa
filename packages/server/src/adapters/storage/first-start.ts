/**
 * Undoes a first start that has failed before its node ran. Such a node has promised nothing to anybody.
 *
 * Invariants: only files with Kvorum's names are removed, only those that were not there before, and only by the owner
 * of the lock. They go in the reverse order of their creation, so an interrupted removal looks like an interrupted
 * start.
 */
import { existsSync, readdirSync, rmdirSync, rmSync, unlinkSync } from 'node:fs';
import path from 'node:path';
import { retryIfHeldSync } from '@kvorum/client/held-files/internal';
import { namesIn } from './subdirectories.ts';

const PARTS = ['records', 'state', 'log'];
const FILES = ['SCRUB', 'FORMAT.new', 'FORMAT', 'NEW'];
const GIT_IGNORE = '.gitignore';

/**
 * Notes which of the directory and its ancestors are missing. The result removes those again while they are empty, and
 * never throws.
 */
export function noteMissingDirectories(directory: string): () => void {
  const missing: string[] = [];
  for (let each = directory; !existsSync(each) && each !== path.dirname(each); each = path.dirname(each))
    missing.push(each);
  return () =>
    attempt(() => {
      for (const each of missing.filter((made) => existsSync(made))) {
        if (each === directory && readdirSync(each).join() === GIT_IGNORE) unlinkSync(path.join(each, GIT_IGNORE));
        rmdirSync(each);
      }
    });
}

/**
 * Notes the contents of a locked directory. The result removes what a first start has added. It does nothing in a
 * directory that holds data, or that cannot be listed. Neither throws.
 */
export function noteContents(directory: string): () => void {
  const before = attempt(() => (holdsData(directory) ? undefined : new Set(storageFilesIn(directory))));
  if (before === undefined) return () => undefined;
  return () =>
    attempt(() => {
      const added = storageFilesIn(directory).filter((file) => !before.has(file));
      for (const file of added) retryIfHeldSync(() => rmSync(file, { recursive: true, force: true }));
    });
}

/** Data without FORMAT may be a copy in progress, or a part that another server uses. */
function holdsData(directory: string): boolean {
  return namesIn(directory).includes('FORMAT') || PARTS.some((part) => namesIn(path.join(directory, part)).length > 0);
}

/** A part may have been there as a mount point or a link, so its files are listed too. */
function storageFilesIn(directory: string): string[] {
  const names = readdirSync(directory);
  const present = (wanted: string[]): string[] =>
    wanted.filter((name) => names.includes(name)).map((name) => path.join(directory, name));
  return [
    ...present(PARTS).flatMap((part) => [...readdirSync(part).map((name) => path.join(part, name)), part]),
    ...present(FILES),
  ];
}

function attempt<Result>(action: () => Result): Result | undefined {
  try {
    return action();
  } catch {
    // The next start accepts what is left.
    return undefined;
  }
}
