import { readdirSync } from 'node:fs';
import path from 'node:path';
import { defineConfig } from 'vitest/config';
import SampleReporter from './simulations/test/sample-reporter.ts';
import { sampleName, sampleOf } from './simulations/test/sample.ts';

// Workspace packages are tested from source, found by an export condition of their own.
const conditions = ['kvorum-source'];

const PROCESS_TESTS = 'packages/*/test/process/**/*.test.ts';
/** Those with bounds on real time, which would tell nothing beside others. */
const TIMED_TESTS = [
  ...[
    'failover',
    'formation-time',
    'many-connections',
    'much-load',
    'partial-partitions',
    'six-nodes',
    'slow-consumer',
  ].map((name) => `packages/server/test/process/${name}.test.ts`),
  'simulations/test/report/page-speed.test.ts',
];
const BROWSER_TESTS = ['page', 'page-speed', 'comparison'].map((name) => `simulations/test/report/${name}.test.ts`);
/** It replaces a module, which must not be seen by others: they share one process and what it has loaded. */
const REPLACES_MODULES = 'packages/server/test/acceptance/peer-transport.test.ts';
/** Many runs of one kind, of which `npm test` makes a sample: see simulations/test/sample.ts. */
const SAMPLED_TESTS = [
  'simulations/test/planted-bugs/planted-bugs.test.ts',
  'simulations/test/crash-points.test.ts',
  'simulations/test/scenarios.test.ts',
  'simulations/test/chaos.test.ts',
  'simulations/test/exhaustive/exhaustive.test.ts',
  'simulations/test/gallery.test.ts',
];

// Wherever the tests are started from.
const onServers = readdirSync(new URL('packages', import.meta.url), { recursive: true, encoding: 'utf8' })
  .map((file) => file.replaceAll(path.sep, '/'))
  .filter((file) => /^[^/]+\/test\/process\/[^/]+\.test\.ts$/.test(file))
  .map((file) => `packages/${file}`);
/** A minute of many nodes that are cut off. */
const LONG_TESTS = ['packages/maelstrom/test/workbench/availability.test.ts'];
/** CI has all its combinations of faults for every change. */
const always = sampleName().startsWith('change') ? ['packages/server/test/process/faults.test.ts'] : [];
const sampled = [...onServers, ...BROWSER_TESTS, ...LONG_TESTS].filter((file) => !always.includes(file)).sort();
// Some files make a sample of their own by the same number: with a common divisor they would always make the same ones.
const { chosen, meta } = sampleOf('files of tests that take long', sampled, { quick: 15, change: 7 });
const leftOut = sampled.filter((file) => !chosen.includes(file));

export default defineConfig({
  ssr: { resolve: { conditions } },
  resolve: { conditions },
  test: {
    pool: 'forks',
    isolate: false,
    // For a machine that is busy with other work: what takes long there is no failure.
    testTimeout: 120_000,
    // Each of those has servers of its own.
    maxConcurrency: 2,
    reporters: ['default', new SampleReporter([meta.sample])],
    projects: [
      {
        extends: true,
        test: {
          name: 'core',
          include: ['packages/*/test/**/*.test.ts', 'simulations/test/**/*.test.ts'],
          exclude: [PROCESS_TESTS, REPLACES_MODULES, ...SAMPLED_TESTS, ...TIMED_TESTS, ...leftOut],
          maxWorkers: 2,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: { name: 'sampled', include: SAMPLED_TESTS, maxWorkers: 2, sequence: { groupOrder: 0 } },
      },
      {
        extends: true,
        test: {
          name: 'isolated',
          include: [REPLACES_MODULES],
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
          exclude: [...TIMED_TESTS, ...leftOut],
          // They wait more than they compute.
          maxWorkers: 3,
          sequence: { groupOrder: 1 },
        },
      },
      {
        extends: true,
        test: {
          name: 'timed',
          include: TIMED_TESTS,
          exclude: leftOut,
          maxWorkers: 1,
          sequence: { groupOrder: 2 },
        },
      },
    ],
  },
});
