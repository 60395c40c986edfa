/**
 * The rotating sample of the release check. The mutants that need a search or a test are dealt out to `TURNS` turns,
 * and the number of commits selects the turn. So a commit always has the same sample, and `TURNS` commits in a row
 * cover all.
 *
 * A change of timing makes seeds stale. If a short search finds no new seed, the mutant is deferred to a longer one,
 * and the sample still passes. It fails if over a quarter of the simulated mutants are deferred, because it then
 * proves too little.
 */
import { spawnSync } from 'node:child_process';
import { root } from './compiled.js';

export const TURNS = 8;
export const SAMPLE_BUDGET_SECONDS = 20;
const DEFERRED_SHARE_MAX = 1 / 4;

/** Returns undefined outside of a git repository. */
export function turnOfCommit() {
  const { status, stdout } = spawnSync('git', ['rev-list', '--count', 'HEAD'], { cwd: root, encoding: 'utf8' });
  return status === 0 ? (Number(stdout) % TURNS) + 1 : undefined;
}

export function hasTurn(mutant, mutants, turn) {
  return (mutants.indexOf(mutant) % TURNS) + 1 === turn;
}

/** The results that fail a run. Only a sample defers mutants. */
export function failuresOf(results) {
  const searched = results.filter(({ method, status }) => method === 'simulation' && status !== 'skipped');
  const deferred = searched.filter(({ status }) => status === 'deferred');
  const failed = results.filter(({ status }) => status === 'survived' || status === 'stale');
  return deferred.length > searched.length * DEFERRED_SHARE_MAX ? [...failed, ...deferred] : failed;
}
