/**
 * The rule that says which imports and files of a test are public.
 *
 * A test is removed from its file if it uses one of these, directly or through a function, a hook or a helper of its
 * package:
 * - An import from an `/internal` or `/core` entry point, or from test-support/core.
 * - An import from a source file that is no entry point, except for constants in capitals and two utilities.
 * - A path from `import.meta.url` to anything but a program in `bin`, an entry point, a manifest, a fixture, the docs
 *   or another file of the tests.
 * - A string that `LEFT_OUT` in last-release.ts lists with a reason. Today's version of the test must cover its other
 *   cases.
 */
import path from 'node:path';
import type { Pruned } from './prune.ts';
import { prune } from './prune.ts';

/**
 * Tests build their inputs and expectations with these, which keep the release's code: constants, and two utilities.
 */
const TEST_TOOL = /^(?:[A-Z][A-Z\d_]+|RandomStream|inPairs)$/;
const TEST_FOLDER = /^packages\/[^/]+\/test\//;
const PUBLIC_FILE = /^(?:docs\/|fixtures\/|packages\/[^/]+\/(?:bin\/|test\/|package\.json$))/;

/** The tests of a file that contain a string literal, and must not run against this build. */
export interface LeftOut {
  readonly file: string;
  /** The whole literal, without its quotes. */
  readonly literal: string;
  readonly reason: string;
}

export interface PublicFile extends Pruned {
  /** The release's files and folders that the file imports or names, apart from the internal ones. */
  readonly uses: readonly string[];
}

export function isInternalPackage(specifier: string): boolean {
  return /^@kvorum\/[^/]+\/(?:internal|core)(?:\/|$)/.test(specifier);
}

/**
 * Removes the uses of internals from test files and from the helpers that they import, and returns both kinds by path.
 * All paths start at the root of the release.
 */
export function publicTestsOf(
  files: readonly string[],
  entryPoints: readonly string[],
  read: (file: string) => string,
  leftOut: readonly LeftOut[],
): Map<string, PublicFile> {
  const pruned = new Map<string, PublicFile>();
  const visited = new Set<string>();

  function visit(file: string): void {
    if (visited.has(file)) return;
    visited.add(file);
    const uses: string[] = [];
    const isInternal = (relative: string, isInternalTarget: (target: string) => boolean): boolean => {
      const target = path.posix.join(path.posix.dirname(file), relative);
      if (isInternalTarget(target)) return true;
      uses.push(target);
      return false;
    };
    const result = prune(read(file), {
      isImport: (specifier, name) =>
        specifier.startsWith('.')
          ? isInternal(specifier, (target) => isInternalExport(target, name))
          : isInternalPackage(specifier),
      isFile: (relative) => isInternal(relative, (target) => !isPublicFile(target)),
      isLeftOut: (literal) => leftOut.some((each) => each.file === file && each.literal === literal),
    });
    pruned.set(file, { ...result, uses });
  }

  function isInternalExport(file: string, name: string): boolean {
    if (!TEST_FOLDER.test(file)) return !entryPoints.includes(file) && !TEST_TOOL.test(name);
    visit(file);
    return pruned.get(file)?.removedExports.includes(name) ?? false;
  }

  function isPublicFile(file: string): boolean {
    return PUBLIC_FILE.test(file) || entryPoints.includes(file.replace(/\/dist\/(.*)\.js$/, '/src/$1.ts'));
  }

  for (const file of files) visit(file);
  return pruned;
}

/** Whether the test file, or anything that it uses through its helpers, is among the `changed` files. */
export function usesChanged(
  file: string,
  pruned: ReadonlyMap<string, PublicFile>,
  changed: readonly string[],
): boolean {
  const snapshots = path.posix.join(path.posix.dirname(file), '__snapshots__', path.posix.basename(file));
  const used = new Set([file, snapshots]);
  for (const each of used) for (const next of pruned.get(each)?.uses ?? []) used.add(next);
  return [...used].some((prefix) => changed.some((each) => each.startsWith(prefix)));
}
