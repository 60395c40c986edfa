/** The rules of `npm run check:release`: which part runs a test file, and which checks a file affects. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { surfaceOf } from '../../../scripts/check/src/compatibility/surfaces.ts';
import { Inputs, MANUAL_TESTS } from '../../../scripts/check/src/release/inputs.ts';
import { partsOf } from '../../../scripts/check/src/release/parts.ts';
import { SourceGraph } from '../../../scripts/check/src/release/source-graph.ts';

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
    tarball: 'packages/kvorum/test/install/tarball.release.test.ts',
    proxies: 'packages/server/test/process/proxies.release.test.ts',
    named: 'packages/server/test/named.test.ts',
    chaos: 'simulations/test/chaos.test.ts',
    compatibility: 'compatibility',
    coverage: 'coverage',
    mutants: 'mutants',
  };
  const ALL = Object.keys(CHECKS);
  /** These checks depend on all source code. */
  const BROAD = ['links', 'recipes', 'tarball', 'compatibility', 'mutants'];
  const FILES = {
    ...Object.fromEntries([CHECKS.links, CHECKS.recipes, CHECKS.tarball].map((file) => [file, ''])),
    [CHECKS.proxies]: `import { start } from '@kvorum/test-support/start';`,
    [CHECKS.named]: `import { core } from '../src/core.ts';\nimport type { Flags } from '../src/flags.ts';`,
    [CHECKS.chaos]: `import { core } from '@kvorum/server/core';`,
    'packages/kvorum/src/main.ts': `await import('@kvorum/server');`,
    'packages/maelstrom/src/main.ts': '',
    'packages/server/package.json': JSON.stringify({
      name: '@kvorum/server',
      exports: { '.': { 'kvorum-source': './src/index.ts' }, './core': { 'kvorum-source': './src/core.ts' } },
    }),
    'packages/server/src/core.ts': `// Unlike './flags.ts'.`,
    'packages/server/src/flags.ts': '',
    'packages/server/src/index.ts': `new URL('../dist/bundle/thread.cjs', import.meta.url);`,
    'simulations/src/cli/coverage-main.ts': `new URL('worker.js', import.meta.url);`,
    'simulations/src/cli/worker.ts': '',
    'simulations/test/planted-bugs/bugs.js': `test: { file: '${CHECKS.named}' }`,
    'test-support/package.json': '{ "name": "@kvorum/test-support" }',
    'test-support/setup.ts': '',
    'test-support/start.ts': `path.join(root, 'packages/kvorum/bin/kvorum.js');`,
    'vitest.config.ts': `new URL('test-support/setup.ts', import.meta.url);`,
  };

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
    ['packages/maelstrom/src/main.ts', BROAD],
    ['packages/server/src/core.ts', [...BROAD, 'proxies', 'named', 'chaos']],
    ['packages/server/src/flags.ts', [...BROAD, 'proxies']],
    ['packages/server/src/added-meanwhile.ts', ALL],
    ['packages/server/package.json', ALL],
    ['simulations/src/cli/worker.ts', [...BROAD, 'proxies', 'coverage']],
    ['test-support/start.ts', [...BROAD, 'proxies']],
    ['test-support/setup.ts', [...BROAD, 'proxies', 'named', 'chaos']],
    ['unknown/file', ALL],
  ])('%s', (file, expected) => {
    const affects = new Inputs(Object.keys(FILES), (name) => FILES[name]).affectedBy(file);
    expect(new Set(ALL.filter((name) => affects(CHECKS[name])))).toEqual(new Set(expected));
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
      'simulations/test/lab/levels/example.test.ts',
      'simulations/test/lab/levels/run-levels-file.release.test.ts',
      'test-support/servers/proxies.ts',
    ]);
  });

  it("the helpers of another workspace's tests", () => {
    const readers = filesWith('/test/');
    expect(readers.filter((file) => !/^simulations\/test\/(?:docs\.|exhaustive|planted-bugs)/.test(file))).toEqual([]);
  });

  it('the programs that each part needs', () => {
    const PATTERN_BY_PACKAGE = {
      age: "'age(-keygen)?', \\[",
      busybox: "'busybox'",
      chromium: 'CHROMIUM',
      curl: "'curl'",
      'etcd-client': "'etcdctl'",
      'etcd-server': "\\('etcd'",
      gcc: "\\('g?cc'",
      haproxy: "'haproxy'",
      iproute2: "'ip'",
      nftables: "'nft'",
      nginx: "'nginx'",
      openssl: "'openssl'",
      prometheus: "'promtool'",
      'redis-server': "'redis-server'",
      'redis-tools': "'redis-cli'",
      'ruby-sidekiq': "'sidekiq'",
      seaweedfs: "'weed'",
      strace: "'strace'",
      wine: "'wine'",
    };
    const files = filesWith('.');
    const textOf = (file: string) => readFileSync(path.join(root, file), 'utf8');
    const importsOf = (file: string) => (textOf(file).match(/from '.*'/g) ?? []).join('\n');
    const graph = new SourceGraph(files, (file) => (file.endsWith('.json') ? textOf(file) : importsOf(file)));
    const users = Object.entries(PATTERN_BY_PACKAGE).map(([name, pattern]) => ({ name, files: filesWith(pattern) }));
    const unlisted = partsOf(files).flatMap(({ name: part, checks, needs }) => {
      // The last release's tests need what today's need.
      const tests =
        part === 'compatibility' ? files.filter((file) => file.endsWith('.test.ts') && surfaceOf(file)) : checks;
      const reached = graph.reachedFrom(tests);
      const used = users.filter(({ files }) => files.some((file) => reached.has(file)));
      return used.filter(({ name }) => !needs.includes(name)).map(({ name }) => `${part} needs ${name}`);
    });
    expect(unlisted).toEqual([]);
  });
});
