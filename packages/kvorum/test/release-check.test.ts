/** The rules of `npm run check:release`: which part runs a test file, and which checks a file affects. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { affectedBy, MANUAL_TESTS } from '../../../scripts/check/src/release/inputs.ts';
import { partsOf } from '../../../scripts/check/src/release/parts.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));

it('gives every test file to exactly one part', () => {
  const folders = ['', 'process/', 'exclusive/', 'upgrade/', 'install/', 'new/'];
  const files = ['packages/server', 'packages/redis', 'packages/new', 'simulations'].flatMap((workspace) =>
    folders.flatMap((folder) => ['a', 'b.ci', 'c.release'].map((name) => `${workspace}/test/${folder}${name}.test.ts`)),
  );
  const ofTests = partsOf([...files, 'README.md']).filter(({ script }) => script === undefined);
  expect(ofTests.flatMap(({ checks }) => checks).sort()).toEqual(files.sort());
});

describe('the checks that a file affects', () => {
  const CHECKS = {
    links: 'simulations/test/docs.test.ts',
    recipes: 'packages/kvorum/test/recipes.release.test.ts',
    tarball: 'packages/kvorum/test/install/tarball.ci.test.ts',
    proxies: 'packages/server/test/process/proxies.release.test.ts',
    named: 'packages/server/test/named.test.ts',
    chaos: 'simulations/test/chaos.test.ts',
    compatibility: 'compatibility',
    mutants: 'mutants',
  };
  const ALL = Object.keys(CHECKS);

  it.each([
    ['docs/guide/locks.md', ['links', 'recipes']],
    ['CHANGELOG.md', ['links', 'recipes']],
    ['docs/operations/network.md', ['links', 'recipes', 'proxies']],
    ['packages/http/README.md', ['links', 'recipes', 'tarball']],
    [CHECKS.proxies, ['links', 'proxies']],
    [CHECKS.named, ['links', 'named', 'mutants']],
    ['packages/server/test/core/helper.ts', ['links', 'proxies', 'named', 'mutants']],
    ['scripts/check/src/compatibility/last-release.ts', ['links', 'compatibility']],
    ['simulations/test/tiers/cpu-meter.ts', ALL],
    ['simulations/src/main.ts', ALL],
    ['test-support/until.ts', ALL],
    ['unknown/file', ALL],
  ])('%s', (file, expected) => {
    const affects = affectedBy(file, `test: { file: '${CHECKS.named}' }`);
    expect(ALL.filter((name) => affects(CHECKS[name]))).toEqual(expected);
  });
});

// An unpacked source archive has no list of tracked files.
describe.runIf(existsSync(path.join(root, '.git')))('the rules cover what the tests read:', () => {
  const THIS_CHECK = /\/(?:release|compatibility)-check\./;

  /** The files of tests that have a match outside comments. */
  function filesWith(pattern: string): string[] {
    const search = ['grep', '-lE', '-e', pattern, '--and', '--not', '-e', '^ *(/?\\*|//)'];
    const folders = ['packages/*/test/*', 'simulations/test', 'test-support'];
    const files = execFileSync('git', [...search, '--', ...folders], { cwd: root, encoding: 'utf8' });
    return files.split('\n').filter((file) => file !== '' && !THIS_CHECK.test(file));
  }

  it('the manual', () => {
    const readers = filesWith("(README|CHANGELOG)\\.md|(['`]|\\.\\./)(benchmarks|docs|examples|site)/");
    // The first four and the last have rules of their own. The others read simulations/examples.
    expect(readers.filter((file) => !MANUAL_TESTS.test(file))).toEqual([
      'packages/kvorum/test/install/every-package.ts',
      'packages/kvorum/test/install/installed-package.ts',
      'packages/kvorum/test/install/platforms/package-managers.release.test.ts',
      'packages/redis/test/exclusive/bad-machine/http-activity.ts',
      'simulations/test/levels/example.test.ts',
      'simulations/test/levels/run-levels-file.release.test.ts',
      'test-support/servers/proxies.ts',
    ]);
  });

  it("the helpers of another workspace's tests", () => {
    const readers = filesWith('/test/');
    expect(readers.filter((file) => !/^simulations\/test\/(?:docs\.|exhaustive|planted-bugs)/.test(file))).toEqual([]);
  });
});
