/** A test file's name says in which tier it runs, and its folder says how. See docs/testing/tests.md. */
import { fileURLToPath } from 'node:url';
import { defaultExclude, defineConfig } from 'vitest/config';
import { bundleThreads } from './scripts/bundle/threads.js';
import CpuBudget from './simulations/test/tiers/cpu-budget.ts';
import { restingTests } from './simulations/test/tiers/resting-tests.ts';
import { tierOfRun } from './test-support/tier.ts';

const tier = tierOfRun();
const name = tier === 'ci' ? '*.ci.test.ts' : '*.test.ts';
const laterTiers = tier === 'quick' ? ['**/*.{ci,release}.test.ts'] : [];
/** Whether this is `npm test` without a filter. */
const isWholeQuickTier = tier === 'quick' && process.argv.at(-1) === 'run';
const resting = isWholeQuickTier ? restingTests(fileURLToPath(new URL('.', import.meta.url))) : [];
const filesIn = (folders: string): string[] => [`{packages/*,simulations}/test/${folders}/${name}`];

// Workspace packages are tested from source, found by an export condition of their own.
const conditions = ['kvorum-source'];
const FROM_SOURCE = { ssr: { resolve: { conditions } }, resolve: { conditions } };

const V8_FLAGS = [
  // Simulations make much short-lived garbage, and the other workers leave no processor free for helper threads.
  '--max-semi-space-size=64',
  '--single-threaded-gc',
  // With type feedback from the first call on, V8 discards less optimized code.
  '--no-lazy-feedback-allocation',
  // Quick tests end before inlining repays the time that its compilation takes.
  ...(tier === 'quick' ? ['--no-turbo-inlining'] : []),
];

/**
 * Leaves the product's source to Node.js. Vitest's own loader turns every use of an import into a call of a getter,
 * which slows simulations down.
 */
const STRIP_TYPES = new URL('scripts/register-strip-types.js', import.meta.url).href;
const nativeSource = {
  server: { deps: { external: [/\/(?:packages\/[^/]+|simulations)\/src\/.*\.ts$/] } },
  execArgv: ['--import', STRIP_TYPES, '--enable-source-maps', ...V8_FLAGS],
};

/** The path is absolute because the compatibility check runs with another root. */
const BYTE_EQUALITY = fileURLToPath(new URL('test-support/byte-equality.ts', import.meta.url));
const STRICT_TESTS = fileURLToPath(new URL('test-support/strict-tests.ts', import.meta.url));

// With this variable, Node.js parses all root certificates at every start, which takes longer than the rest of the
// start. The tests start many processes, and bring their own certificates. Only those that download need it.
const { NODE_EXTRA_CA_CERTS } = process.env;
delete process.env['NODE_EXTRA_CA_CERTS'];

// A client that names no server would connect to the developer's own cluster.
delete process.env['KVORUM_URL'];

// The threads always run as bundles, which must match the source under test.
await bundleThreads();

/** The options of every project. With `extends`, each project would run this file, and so the bundling, again. */
const shared = {
  pool: 'forks',
  isolate: false,
  exclude: [...defaultExclude, ...laterTiers, ...resting],
  sequence: { groupOrder: 2 },
  // For a machine that is busy with other work: what takes long there is no failure.
  testTimeout: 400_000,
  hookTimeout: 300_000,
  expect: { poll: { timeout: 60_000 } },
  // Each of those has servers of its own.
  maxConcurrency: 2,
  setupFiles: ['simulations/test/tiers/cpu-meter.ts', BYTE_EQUALITY, STRICT_TESTS],
};

const projects = [
  // These mock a module, so they cannot share a process with other files.
  { name: 'mocked', include: filesIn('mocked'), isolate: true },
  // These start real servers or other programs.
  { name: 'process', include: filesIn('process'), ...nativeSource },
  {
    name: 'unit',
    include: filesIn('**'),
    exclude: [...shared.exclude, '**/test/{mocked,process,exclusive,install,upgrade}/**'],
    ...nativeSource,
  },
  // These run alone, after the others: they saturate the processors, and their calls have deadlines. `kvorum local`
  // also belongs here, because it gives each server a session, and Linux shares the processors out by session.
  { name: 'exclusive', include: filesIn('exclusive'), maxWorkers: 1, sequence: { groupOrder: 3 }, ...nativeSource },
];

/** These download packages, and build earlier releases or pack this one. They load compiled code, as users do. */
const downloading = [
  // The first test that needs a release waits for its build. These run first, because the build leaves a processor to
  // the other steps of CI.
  { name: 'upgrade', include: filesIn('upgrade'), maxWorkers: 2, testTimeout: 900_000, sequence: { groupOrder: 1 } },
  // Packing writes into the checkout.
  { name: 'install', include: filesIn('install/**'), maxWorkers: 1, sequence: { groupOrder: 4 } },
];
const forDownloads = { env: NODE_EXTRA_CA_CERTS === undefined ? {} : { NODE_EXTRA_CA_CERTS }, hookTimeout: 900_000 };

export default defineConfig({
  test: {
    ...shared,
    // One more than the cores of a small machine, because some tests wait. A project's own would override the flag.
    maxWorkers: 3,
    tags: [{ name: 'release', description: 'A slow case in a file of an earlier tier.', skip: tier !== 'release' }],
    reporters: tier === 'quick' ? ['default', new CpuBudget()] : ['default'],
    projects: [
      ...projects.map((project) => ({ ...FROM_SOURCE, test: { ...shared, ...project } })),
      ...downloading.map((project) => ({ test: { ...shared, ...forDownloads, ...project } })),
    ],
  },
});
