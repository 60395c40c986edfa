/** Determines the version of the source that is running. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { bundledSource } from './bundled.ts';
import type { Source } from './source-version.ts';

/** The root of the project. */
export const ROOT = new URL('../../../', import.meta.url);

/** The paths that can affect a run. */
const PATHS = ['package.json', 'package-lock.json', 'packages', 'simulations'];

export function sourceNow(): Source {
  // An installed program may lie inside the repository of another project.
  if (bundledSource !== undefined) return bundledSource;
  try {
    const commit = git('rev-parse', '--short', 'HEAD').trim();
    const changed = git('diff', 'HEAD', '--', ...PATHS);
    const added = git('ls-files', '--others', '--exclude-standard', '--', ...PATHS)
      .split('\n')
      .filter(Boolean);
    const hashes = added.length === 0 ? '' : git('hash-object', '--', ...added);
    if (changed === '' && added.length === 0) return { commit, changes: '' };
    const fingerprint = createHash('sha256')
      .update(`${changed}\n${added.join('\n')}\n${hashes}`)
      .digest('hex');
    return { commit, changes: fingerprint.slice(0, 12) };
  } catch {
    return { commit: undefined, changes: '' };
  }
}

/** Describes the version in one phrase. */
export function sourceText({ commit, changes }: Source): string {
  if (commit === undefined) return 'unknown';
  return changes === '' ? commit : `${commit} with local changes ${changes}`;
}

function git(...words: string[]): string {
  return execFileSync('git', words, {
    cwd: fileURLToPath(ROOT),
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
    maxBuffer: 256 * 1024 * 1024,
  });
}
