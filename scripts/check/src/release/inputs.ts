/**
 * Which files can affect which checks. A file affects every check, unless a rule below says that fewer checks read it.
 *
 * All source code affects every check. That includes the simulator's: the program `kvorum` bundles it, and tests of
 * real servers use its checkers.
 */
import path from 'node:path';

const anyOf = (...patterns: RegExp[]): RegExp => new RegExp(patterns.map(({ source }) => source).join('|'));

/** The tests that read Markdown, the site, examples or benchmarks. release-check.test.ts looks for missing ones. */
export const MANUAL_TESTS = anyOf(
  /^packages\/consensus\/test\/transcripts\//,
  /^packages\/http\/test\/openapi\./,
  /^packages\/kvorum\/test\/(?:install\/|process\/)?(?:example|open-directories\.|recipes\.|recovery\.|site\.|soak-)/,
  /^packages\/maelstrom\/test\/workbench\/cli\./,
  /^packages\/redis\/test\/alternatives\./,
  /^packages\/server\/test\/(?:log-events|process\/monitoring-files)\./,
  /^simulations\/test\/docs\./,
);

/** This test reads every file. */
const LINK_TEST = 'simulations/test/docs.test.ts';

/** The checks for which a file counts if its path matches `files`. A file may match several rules. */
const RULES: readonly { readonly files: RegExp; readonly checks: RegExp }[] = [
  { files: /\.md$|^(?:benchmarks|docs|examples|site)\//, checks: MANUAL_TESTS },
  // The tarballs contain these.
  { files: /^packages\/[^/]+\/README\.md$/, checks: /^packages\/kvorum\/test\/install\// },
  // Each package manager runs the first program of this page.
  { files: /^README\.md$/, checks: /\/package-managers\.release\./ },
  // The tests take the configurations of proxies from this page.
  { files: /^docs\/operations\/network\.md$/, checks: /\/(?:bad-machine|proxies|sentinel)\.release\./ },
  // The exhaustive search uses these helpers.
  { files: /^packages\/consensus\/test\/(?!.*\.test\.ts$)/, checks: /^simulations\/test\/exhaustive\// },
  { files: /^scripts\/check\/src\/compatibility\//, checks: /^compatibility$|\/compatibility-check\./ },
];

/** Matches the test folder of a file. vitest.config.ts loads the files of `tiers` for every test. */
const TEST_FOLDER = /^(?:packages\/[^/]+|simulations)\/test\/(?!tiers\/cpu-)/;

/** Returns a predicate of the checks that `file` can affect. `mutantsText` is the source code of all mutants. */
export function affectedBy(file: string, mutantsText: string): (check: string) => boolean {
  const readers = RULES.filter(({ files }) => files.test(file)).map(({ checks }) => checks);
  const isReader = (check: string): boolean => check === LINK_TEST || readers.some((checks) => checks.test(check));
  if (file.endsWith('.test.ts')) {
    const isNamedByMutant = mutantsText.includes(path.posix.basename(file));
    return (check) => check === file || (check === 'mutants' && isNamedByMutant) || isReader(check);
  }
  const folder = TEST_FOLDER.exec(file)?.[0];
  if (folder !== undefined) return (check) => check.startsWith(folder) || check === 'mutants' || isReader(check);
  return readers.length > 0 ? isReader : () => true;
}
