import { defineConfig } from 'vitest/config';
import { bundleThreads } from './scripts/bundle/threads.js';
import DurationReporter from './simulations/test/duration-reporter.ts';
import SampleReporter from './simulations/test/sample-reporter.ts';
import { sampleSize } from './simulations/test/sample.ts';

// Workspace packages are tested from source, found by an export condition of their own.
const conditions = ['kvorum-source'];

const ofPackage = (name: string, files: readonly string[]): string[] =>
  files.map((file) => `packages/${name}/test/${file}.test.ts`);
const onServers = (names: readonly string[]): string[] =>
  names.map((name) => `packages/server/test/process/${name}.test.ts`);
const ofSimulations = (names: readonly string[]): string[] => names.map((name) => `simulations/test/${name}.test.ts`);

const PROCESS_TESTS = 'packages/*/test/process/**/*.test.ts';
/** These mock a module, so they cannot share a process with other files. */
const REPLACES_MODULES = [
  'packages/server/test/acceptance/peer-transport.test.ts',
  'packages/server/test/node-memory.test.ts',
  'packages/cli/test/process-tree.test.ts',
];
/**
 * These run one at a time. `kvorum local` gives each server a session of its own, and Linux shares the processors out by session, so
 * its servers would starve all other tests. The Redis tests saturate the processors themselves, and their calls have deadlines.
 */
const EXCLUSIVE_TESTS = [
  ...ofPackage('kvorum', ['released-data']),
  ...ofPackage('local', ['process/control', 'process/local-cluster']),
  ...ofPackage('redis', ['process/failover', 'process/histories']),
];
/** Many simulated runs each. They are a project of their own so that `npm test -w simulations` stays short. */
const SAMPLED_TESTS = ofSimulations([
  'chaos',
  'crash-points',
  'exhaustive/exhaustive',
  'gallery',
  'move-crash-points',
  'scenarios',
  'transaction-crash-points',
]);

/** `npm test` leaves these to CI: they are slow, or need a browser, strace, Prometheus or proxies. */
const SLOW_TESTS = [
  ...onServers([
    'bad-flags',
    'bad-frames',
    'bank',
    'cold-reads',
    'copies',
    'damaged-data',
    'data-directory',
    'disk-rebuild',
    'disk-reserve',
    'dns',
    'durability',
    'elasticity',
    'faults',
    'formation',
    'full-disk',
    'http-history',
    'logs',
    'many-connections',
    'much-load',
    'one-after-the-other',
    'partial-partitions',
    'prometheus',
    'protocols',
    'proxies',
    'real-machines',
    'resources',
    'secured-access',
    'secured-backup',
    'secured-data',
    'secured-operations',
    'seed-name',
    'seeds',
    'silent-connections',
    'six-nodes',
    'slow-consumer',
    'slow-links',
    'sync',
    'volumes',
  ]),
  ...ofPackage('cli', ['process']),
  ...ofPackage('client', ['cluster/can-stop', 'watch/watcher-model']),
  ...ofPackage('consensus', ['registers/all-orders']),
  ...ofPackage('dashboard', ['process/browser', 'process/cluster-view']),
  ...ofPackage('http', ['bad-input']),
  ...ofPackage('kvorum', [
    'process/deploy',
    'process/examples',
    'process/import',
    'process/lock-signals',
    'process/mutex',
    'process/restore-interrupted',
    'released-data',
  ]),
  ...ofPackage('local', ['process/control']),
  ...ofPackage('maelstrom', ['process/workbench', 'workbench/availability', 'workbench/report', 'workbench/spreading']),
  ...ofPackage('redis', ['process/failover', 'process/histories', 'process/libraries', 'process/queues']),
  ...ofPackage('server', [
    'adapters/lsm-tree/deletes',
    'adapters/lsm-tree/in-parts',
    'adapters/origin-in-browser',
    'adapters/threaded-tree',
    'adapters/write-ahead-log/damage',
  ]),
  ...ofSimulations([
    'behaviours',
    'chaos',
    'checkers/differential',
    'cli/shrink',
    'cli/simulate',
    'cli/worker-process',
    'exhaustive/exhaustive',
    'lab/outages',
    'lab/processors',
    'levels/litmus',
    'nemesis',
    'playground/page',
    'report/comparison',
    'report/page',
    'report/page-speed',
    'world/formation-restarts',
    'world/seeds',
  ]),
];
const leftOut = sampleSize() === 'quick' ? SLOW_TESTS : [];

/** Seconds that one file may take on 2 idle cores. */
function fileBudget(project: string): number {
  const factor = { quick: 1, change: 3, all: Infinity }[sampleSize()];
  return factor * (['processes', 'exclusive'].includes(project) ? 30 : 15);
}

/**
 * Leaves the product's source to Node.js. Vitest's own loader turns every use of an import into a call of a getter, which slows
 * simulations down. They also make much short-lived garbage, hence the larger young generation.
 */
const STRIP_TYPES = new URL('scripts/register-strip-types.js', import.meta.url).href;
const nativeSource = {
  server: { deps: { external: [/\/(?:packages\/[^/]+|simulations)\/src\/.*\.ts$/] } },
  execArgv: ['--import', STRIP_TYPES, '--enable-source-maps', '--max-semi-space-size=64'],
};

// With this variable, Node.js parses all root certificates at every start, which takes longer than the rest of the start. The tests
// start many processes, and bring their own certificates.
delete process.env['NODE_EXTRA_CA_CERTS'];

// The threads always run as bundles, which must match the source under test.
await bundleThreads();

export default defineConfig({
  ssr: { resolve: { conditions } },
  resolve: { conditions },
  test: {
    pool: 'forks',
    isolate: false,
    // For a machine that is busy with other work: what takes long there is no failure.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 60_000 } },
    // Each of those has servers of its own.
    maxConcurrency: 2,
    reporters: ['default', new SampleReporter(leftOut.length), new DurationReporter(fileBudget)],
    projects: [
      {
        extends: true,
        test: {
          name: 'core',
          ...nativeSource,
          include: ['packages/*/test/**/*.test.ts', 'simulations/test/**/*.test.ts'],
          exclude: [PROCESS_TESTS, ...REPLACES_MODULES, ...SAMPLED_TESTS, ...EXCLUSIVE_TESTS, ...leftOut],
          maxWorkers: 2,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          name: 'sampled',
          ...nativeSource,
          include: SAMPLED_TESTS,
          exclude: leftOut,
          maxWorkers: 2,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          name: 'isolated',
          include: REPLACES_MODULES,
          isolate: true,
          maxWorkers: 2,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          name: 'processes',
          include: [PROCESS_TESTS],
          exclude: [...EXCLUSIVE_TESTS, ...leftOut],
          // They wait more than they compute.
          maxWorkers: 3,
          sequence: { groupOrder: 1 },
        },
      },
      {
        extends: true,
        test: {
          name: 'exclusive',
          include: EXCLUSIVE_TESTS,
          exclude: leftOut,
          maxWorkers: 1,
          sequence: { groupOrder: 2 },
        },
      },
    ],
  },
});
