/** A mutant that names a test is caught if that test passes without it and fails with it. */
import { fileURLToPath } from 'node:url';
import { changedSources } from './changed-sources.js';
import { testOf } from './named-test.js';
import { outputOf } from './processes.js';

const script = fileURLToPath(new URL('try-test.js', import.meta.url));

export async function byTest(mutants, _options, report) {
  const tests = mutants.map(testOf);
  const controls = await runTests(tests, {});
  for (const [place, mutant] of mutants.entries()) report({ mutant, ...(await judge(mutant, controls[place])) });
}

async function judge(mutant, control) {
  const test = testOf(mutant);
  const name = `"${test.title}" in ${test.file}`;
  if (control.state !== 'passed')
    return { status: 'stale', detail: `${name} does not pass without the mutant: ${control.message}` };
  const [{ state, message }] = await runTests([test], changedSources(mutant));
  return { status: state === 'failed' ? 'caught' : 'survived', detail: `${name}: ${message ?? state}` };
}

/** Returns the results of try-test.js. It runs in a child process, because a mutant may make a test endless. */
async function runTests(tests, sources) {
  const output = await outputOf([script], JSON.stringify({ tests, sources }));
  return output === '' ? tests.map(() => ({ message: 'Vitest crashed or did not end' })) : JSON.parse(output);
}
