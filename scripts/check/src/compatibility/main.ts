/** `npm run check:compatibility`: runs the last release's tests against this build. See docs/testing/tests.md. */
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { print } from '../step.ts';
import { EXPECTED_DIFFERENCES } from './differences.ts';
import { LAST_RELEASE, LEFT_OUT } from './last-release.ts';
import { publicTestsOf, usesChanged } from './public-tests.ts';
import { writeReleaseTree } from './release-tree.ts';
import { runTests } from './run-tests.ts';
import { surfaceOf, SURFACES } from './surfaces.ts';
import { isChosen, problemsOf, testsOf } from './verdict.ts';

const USAGE = `Usage: npm run check:compatibility [-- FILTER...]

Runs the tests of release ${LAST_RELEASE} that use only public interfaces against this build.
It skips the files that equal the current tests, helpers included.
With filters, runs all files whose path contains one of them, such as http/test/keys.`;

const ADVICE = `
Fix each break. List a difference that is no break in scripts/check/src/compatibility/differences.ts.
To read a test, run: git show ${LAST_RELEASE}:FILE`;

/** Returns the files to run, and those that equal the current tests. */
function writeTests(root: string, filters: readonly string[]): { files: string[]; skipped: string[] } {
  const { files, entryPoints, changed } = writeReleaseTree(LAST_RELEASE, root);
  const candidates = files.filter((file) => file.endsWith('.test.ts') && surfaceOf(file) !== undefined);
  const chosen = candidates.filter((file) => isChosen(file, filters));
  const read = (file: string): string => readFileSync(path.join(root, file), 'utf8');
  const pruned = publicTestsOf(chosen, entryPoints, read, LEFT_OUT);
  for (const [file, { text }] of pruned) writeFileSync(path.join(root, file), text);
  const withTests = chosen.filter((file) => pruned.get(file)?.hasTests);
  const isDue = (file: string): boolean => filters.length > 0 || usesChanged(file, pruned, changed);
  return { files: withTests.filter(isDue), skipped: withTests.filter((file) => !isDue(file)) };
}

async function check(root: string, filters: readonly string[]): Promise<boolean> {
  const { files, skipped } = writeTests(root, filters);
  print(`Running ${files.length} files, and skipping ${skipped.length} that equal the current tests.`);
  // Given no files, Vitest would run all.
  const run = files.length === 0 ? { results: [], unhandledErrors: 0 } : await runTests(root, files);
  const problems = problemsOf(run.results, EXPECTED_DIFFERENCES, filters, skipped);
  if (run.unhandledErrors > 0) problems.push(`Unhandled errors\nVitest reports ${run.unhandledErrors} above.`);

  print(`Tests of release ${LAST_RELEASE} against this build:`);
  for (const { name } of SURFACES) {
    const tests = testsOf(name, run.results);
    print(`  ${name}: ${tests.length} ran, ${tests.filter(({ failures }) => failures.length > 0).length} differ`);
  }
  for (const problem of problems) print(`\n UNEXPECTED ${problem}`);
  print(problems.length === 0 ? 'No unexpected difference.' : ADVICE);
  return problems.length === 0;
}

async function main(filters: readonly string[]): Promise<number> {
  const flag = filters.find((filter) => filter.startsWith('-'));
  if (flag !== undefined) {
    print(USAGE);
    return ['--help', '-h'].includes(flag) ? 0 : 1;
  }
  mkdirSync('.kvorum', { recursive: true });
  const root = mkdtempSync(path.resolve('.kvorum', 'compatibility-'));
  // A test that runs as root starts a program as another user.
  chmodSync(root, 0o755);
  try {
    return (await check(root, filters)) ? 0 : 1;
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

process.exitCode = await main(process.argv.slice(2));
