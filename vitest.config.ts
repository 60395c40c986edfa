/** A test file's name says in which tier it runs, and its folder says how. See docs/testing/tests.md. */
import { defaultExclude, defineConfig } from 'vitest/config';
import { bundleThreads } from './scripts/bundle/threads.js';
import CpuBudget from './simulations/test/tiers/cpu-budget.ts';
import { tierOfRun } from './test-support/tier.ts';

const tier = tierOfRun();
const name = tier === 'ci' ? '*.ci.test.ts' : '*.test.ts';
const laterTiers = tier === 'quick' ? ['**/*.{ci,release}.test.ts'] : [];
const filesIn = (folders: string): string[] => [`{packages/*,simulations}/test/${folders}/${name}`];

// Workspace packages are tested from source, found by an export condition of their own.
const conditions = ['kvorum-source'];
const FROM_SOURCE = { ssr: { resolve: { conditions } }, resolve: { conditions } };

/**
 * Leaves the product's source to Node.js. Vitest's own loader turns every use of an import into a call of a getter,
 * which slows simulations down. They also make much short-lived garbage, hence the larger young generation.
 */
const STRIP_TYPES = new URL('scripts/register-strip-types.js', import.meta.url).href;
const nativeSource = {
  server: { deps: { external: [/\/(?:packages\/[^/]+|simulations)\/src\/.*\.ts$/] } },
  execArgv: ['--import', STRIP_TYPES, '--enable-source-maps', '--max-semi-space-size=64'],
};

// With this variable, Node.js parses all root certificates at every start, which takes longer than the rest of the
// start. The tests start many processes, and bring their own certificates. Only the project `registry` needs it.
const { NODE_EXTRA_CA_CERTS } = process.env;
delete process.env['NODE_EXTRA_CA_CERTS'];

// The threads always run as bundles, which must match the source under test.
await bundleThreads();

const projects = [
  // These mock a module, so they cannot share a process with other files.
  { name: 'mocked', include: filesIn('mocked'), isolate: true },
  // These start real servers or other programs.
  { name: 'process', include: filesIn('process') },
  {
    name: 'unit',
    include: filesIn('**'),
    exclude: ['**/test/{mocked,process,exclusive,install,upgrade}/**'],
    ...nativeSource,
  },
  // These run alone, after the others: they saturate the processors, and their calls have deadlines. `kvorum local`
  // also belongs here, because it gives each server a session, and Linux shares the processors out by session.
  { name: 'exclusive', include: filesIn('exclusive'), maxWorkers: 1, sequence: { groupOrder: 1 } },
];

/** These download packages, and build earlier releases or pack this one. They load compiled code, as users do. */
const registry = {
  name: 'registry',
  include: filesIn('{install,upgrade}'),
  env: NODE_EXTRA_CA_CERTS === undefined ? {} : { NODE_EXTRA_CA_CERTS },
  hookTimeout: 900_000,
  maxWorkers: 1,
  sequence: { groupOrder: 2 },
};

export default defineConfig({
  test: {
    pool: 'forks',
    isolate: false,
    exclude: [...defaultExclude, ...laterTiers],
    // One more than the cores of a small machine, because some tests wait.
    maxWorkers: 3,
    // For a machine that is busy with other work: what takes long there is no failure.
    testTimeout: 400_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 60_000 } },
    // Each of those has servers of its own.
    maxConcurrency: 2,
    setupFiles: ['simulations/test/tiers/cpu-meter.ts'],
    reporters: tier === 'quick' ? ['default', new CpuBudget()] : ['default'],
    projects: [...projects.map((test) => ({ extends: true, ...FROM_SOURCE, test })), { extends: true, test: registry }],
  },
});
