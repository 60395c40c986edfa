/** Compares the results of the last release's tests with the expected differences. */
import { surfaceOf, SURFACES } from './surfaces.ts';

export interface Difference {
  /** The path from the root of the release. */
  readonly file: string;
  /** The test's title, after those of its suites, joined by ` > `. */
  readonly title: string;
  /** A part of the failure's message or diff, so that the entry excuses no other failure of the test. */
  readonly failure: string;
  readonly reason:
    | 'corrected wrong result'
    | 'refusal became a success'
    | 'added field'
    | 'replaced default'
    | 'removed support'
    | 'intended change that breaks no program';
  /** What this build does instead. */
  readonly change: string;
}

/** The titles of a file's tests that fail with the same excerpt. The file's path starts in `packages`. */
type Failures = readonly [file: string, failure: string, ...titles: string[]];

/** Returns a function that lists the differences which one change causes. */
export function differencesFor(reason: Difference['reason']) {
  return (change: string, ...failures: readonly Failures[]): Difference[] =>
    failures.flatMap(([file, failure, ...titles]) =>
      titles.map((title) => ({ file: `packages/${file}`, title, failure, reason, change })),
    );
}

export interface TestResult {
  readonly title: string;
  /** The messages of its failures. Empty if the test passed. */
  readonly failures: readonly string[];
}

export interface FileResult {
  readonly file: string;
  /** The failures outside any test: in loading the file, or in a suite's hook. */
  readonly errors: readonly string[];
  /** Without the skipped tests. */
  readonly tests: readonly TestResult[];
}

export function isChosen(file: string, filters: readonly string[]): boolean {
  return filters.length === 0 || filters.some((filter) => file.includes(filter));
}

export function testsOf(surface: string, results: readonly FileResult[]): TestResult[] {
  return results.filter(({ file }) => surfaceOf(file) === surface).flatMap(({ tests }) => tests);
}

/**
 * The reasons why the check fails. Each has its subject on the first line. The `skipped` files equal the current tests.
 */
export function problemsOf(
  results: readonly FileResult[],
  differences: readonly Difference[],
  filters: readonly string[],
  skipped: readonly string[] = [],
): string[] {
  const problems: string[] = [];
  const unseen = new Set(differences.filter(({ file }) => isChosen(file, filters)));
  for (const { file, errors, tests } of results) {
    for (const error of errors) problems.push(`${file}\nThe file failed outside its tests: ${error}`);
    for (const { title, failures } of tests) {
      const listed = differences.filter((each) => each.file === file && each.title === title);
      for (const message of failures) {
        const expected = listed.find(({ failure }) => message.includes(failure));
        if (expected === undefined) problems.push(`${file} > ${title}\n${message}`);
        else unseen.delete(expected);
      }
    }
  }
  for (const { file, title } of unseen)
    problems.push(`${file} > ${title}\nThis expected difference did not occur. Correct or remove its entry.`);
  return [...problems, ...gapsOf(results, filters, skipped)];
}

function gapsOf(results: readonly FileResult[], filters: readonly string[], skipped: readonly string[]): string[] {
  if (filters.length === 0) {
    const covered = skipped.map(surfaceOf);
    const untested = SURFACES.filter(({ name }) => testsOf(name, results).length === 0 && !covered.includes(name));
    return untested.map(({ name }) => `${name}\nNo test of this surface ran.`);
  }
  return filters
    .filter((filter) => !results.some(({ file, tests }) => file.includes(filter) && tests.length > 0))
    .map((filter) => `${filter}\nNo test ran in a file whose path contains this filter.`);
}
