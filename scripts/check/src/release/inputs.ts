/**
 * Which files can affect which checks. A file affects every check, unless a rule below says that fewer checks read it.
 *
 * A source file, or a file of test-support, affects the checks that can load or start it: see source-graph.ts.
 */
import path from 'node:path';
import { SourceGraph } from './source-graph.ts';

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

const SOURCE = /^(?:packages\/[^/]+|simulations)\/src\/|^test-support\/(?!package\.json$)/;
const MUTANTS_FOLDER = 'simulations/test/planted-bugs/';
const COVERAGE_PROGRAM = 'simulations/src/cli/coverage-main.ts';

export class Inputs {
  readonly #files: ReadonlySet<string>;
  readonly #graph: SourceGraph;
  readonly #mutantsText: string;
  readonly #reachedByCheck = new Map<string, ReadonlySet<string>>();

  constructor(files: readonly string[], read: (file: string) => string) {
    this.#files = new Set(files);
    this.#graph = new SourceGraph(files, read);
    this.#mutantsText = files
      .filter((file) => file.startsWith(MUTANTS_FOLDER))
      .map(read)
      .join('\n');
  }

  /** Returns a predicate of the checks that `file` can affect. */
  affectedBy(file: string): (check: string) => boolean {
    const readers = RULES.filter(({ files }) => files.test(file)).map(({ checks }) => checks);
    const isReader = (check: string): boolean => check === LINK_TEST || readers.some((checks) => checks.test(check));
    if (file.endsWith('.test.ts')) {
      const isNamedByMutant = this.#mutantsText.includes(path.posix.basename(file));
      return (check) => check === file || (check === 'mutants' && isNamedByMutant) || isReader(check);
    }
    const folder = TEST_FOLDER.exec(file)?.[0];
    if (folder !== undefined) return (check) => check.startsWith(folder) || check === 'mutants' || isReader(check);
    if (readers.length > 0) return isReader;
    // The graph lacks a file that was added after its creation.
    const isInGraph = SOURCE.test(file) && this.#files.has(file);
    return (check) => !isInGraph || isReader(check) || this.#reachedBy(check).has(file);
  }

  #reachedBy(check: string): ReadonlySet<string> {
    const reached = this.#reachedByCheck.get(check) ?? this.#findReached(check);
    this.#reachedByCheck.set(check, reached);
    return reached;
  }

  #findReached(check: string): ReadonlySet<string> {
    if (check === 'coverage' && this.#files.has(COVERAGE_PROGRAM)) return this.#graph.reachedFrom([COVERAGE_PROGRAM]);
    // These run code that is in no file of the repository, such as an example of the manual or an installed program.
    if (!this.#files.has(check) || MANUAL_TESTS.test(check) || check.includes('/test/install/')) return this.#files;
    const setup = this.#graph.referencesOf('vitest.config.ts').filter((file) => SOURCE.test(file));
    return this.#graph.reachedFrom([check, ...setup]);
  }
}
