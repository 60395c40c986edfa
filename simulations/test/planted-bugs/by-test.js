/** A mutant that names a test is caught if that test passes without it and fails with it. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { changedSources } from './changed-sources.js';

const script = fileURLToPath(new URL('try-test.js', import.meta.url));

export function byTest(mutants, { budget }, report) {
  for (const mutant of mutants) report({ mutant, ...judge(mutant, budget) });
}

function judge(mutant, budget) {
  const { test } = mutant;
  const name = `"${test.title}" in ${test.file}`;
  const control = runTest(test, {}, budget);
  if (control.state !== 'passed')
    return { status: 'stale', detail: `${name} does not pass without the mutant: ${control.message}` };
  const { state, message } = runTest(test, changedSources(mutant), budget);
  return { status: state === 'failed' ? 'caught' : 'survived', detail: `${name}: ${message ?? state}` };
}

/** Returns the result of try-test.js. It runs in a child process, because a mutant may make the test endless. */
function runTest(test, sources, seconds) {
  const { stdout, status, error } = spawnSync(process.execPath, [script], {
    input: JSON.stringify({ ...test, sources }),
    encoding: 'utf8',
    stdio: ['pipe', 'pipe', 'inherit'],
    timeout: seconds * 1000,
    killSignal: 'SIGKILL',
  });
  if (error !== undefined || stdout === '') return { message: error?.message ?? `Vitest exited with ${status}` };
  return JSON.parse(stdout);
}
