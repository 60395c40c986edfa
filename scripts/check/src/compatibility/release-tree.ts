/**
 * A release's files from git, in which the public entry points and the programs are links to those of this checkout.
 * The tree lies inside the checkout, so imports by package name resolve to the checkout too, `@kvorum/test-support`
 * included.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { isInternalPackage } from './public-tests.ts';

interface Manifest {
  readonly exports?: Record<string, { readonly 'kvorum-source'?: string }>;
}

/** Paths from the root of the tree. */
export interface ReleaseTree {
  readonly files: readonly string[];
  /** The sources of the public entry points. */
  readonly entryPoints: readonly string[];
  /** The release's own files that differ in this checkout, or are missing from it. */
  readonly changed: readonly string[];
}

const BUILD = ['bin', 'bundle', 'dist', 'node_modules', 'package.json'];
/** An installation from git uses these, so they belong to the build too. */
const ROOT_MANIFESTS = ['package.json', 'package-lock.json'];

export function writeReleaseTree(commit: string, root: string): ReleaseTree {
  const archive = path.join(root, 'source.tar');
  try {
    execFileSync('git', ['archive', '--output', archive, commit]);
  } catch (cause) {
    throw new Error(`release ${commit} is not in the git history; run "git fetch --unshallow"`, { cause });
  }
  execFileSync('tar', ['-xf', archive, '-C', root]);
  const files = readdirSync(root, { recursive: true, encoding: 'utf8' }).sort();

  const packages = readdirSync(path.join(root, 'packages')).map((name) => path.join('packages', name));
  const entryPoints = packages.flatMap((folder) => entryPointsOf(root, folder));
  const built = packages.flatMap((folder) => BUILD.map((name) => path.join(folder, name)));
  const linked = [...entryPoints, ...built, ...ROOT_MANIFESTS];
  for (const file of linked) {
    rmSync(path.join(root, file), { recursive: true, force: true });
    if (existsSync(file)) symlinkSync(path.resolve(file), path.join(root, file));
  }
  // A test that has only moved, as to another tier, is unchanged.
  const diff = execFileSync('git', ['diff', '--name-only', '-M100%', '--diff-filter=ar', '-z', commit]);
  const isLinked = (file: string): boolean => linked.some((link) => `${file}/`.startsWith(`${link}/`));
  const changed = diff
    .toString()
    .split('\0')
    .filter((file) => file !== '' && !isLinked(file));
  return { files, entryPoints, changed };
}

function entryPointsOf(root: string, folder: string): string[] {
  const { exports = {} } = JSON.parse(readFileSync(path.join(root, folder, 'package.json'), 'utf8')) as Manifest;
  return Object.entries(exports).flatMap(([subpath, { 'kvorum-source': source }]) => {
    const specifier = path.join('@kvorum', path.basename(folder), subpath);
    return source === undefined || isInternalPackage(specifier) ? [] : [path.join(folder, source)];
  });
}
