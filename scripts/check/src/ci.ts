/**
 * `npm run check`: the one list of what CI checks. CI passes `--after-tests`, because it runs the README's test command
 * itself.
 *
 * The steps after `npm test` run in four lanes. A step's output is printed in one piece, and a failed step does not
 * stop the others.
 */
import { constants } from 'node:os';
import { parseArgs } from 'node:util';
import { installAdvice, missingOf } from './programs.ts';
import type { Result, Step } from './step.ts';
import { print, runStep, summaryOf } from './step.ts';

/**
 * The environment of ESLint, which makes much short-lived garbage. A step that builds or runs the program must not
 * get it: V8 rejects a code cache made with other flags.
 */
const LARGE_YOUNG_GENERATION = { NODE_OPTIONS: `--max-semi-space-size=64 ${process.env['NODE_OPTIONS'] ?? ''}` };
/** The release check runs these and all other scenarios, with more seeds. */
const SCENARIOS = [
  'chaos-3',
  'chaos-limits',
  'chaos-coordination',
  'chaos-transactions',
  'chaos-splits',
  'recover-split',
  'downtime',
  'aimed-3',
  'power-3',
].join();

/** The first of two lanes that start real servers, which have timeouts. */
const TESTS: readonly Step[] = [{ name: 'tests of CI', script: ['test:ci'] }];
/** With this variable, each of the step's many processes would parse all root certificates. */
const API: readonly Step[] = [{ name: 'API', script: ['check:api'], env: { NODE_EXTRA_CA_CERTS: undefined } }];
/** The first of two lanes that only compute. They run at low priority, so they cannot starve the servers. */
const LINTING: readonly Step[] = [{ name: 'lint', script: ['lint:code'], env: LARGE_YOUNG_GENERATION }];
const COMPUTING: readonly Step[] = [
  { name: 'format', script: ['lint:format'] },
  { name: 'allocations', script: ['check:allocations'] },
  { name: "the commit's seed", script: ['simulate', '--seed', 'commit', '--scenario', SCENARIOS] },
];

const results: Result[] = [];

async function runLane(steps: readonly Step[], priority?: number): Promise<void> {
  for (const step of steps) {
    print(`Started: ${step.name}`);
    const result = await runStep({ ...step, priority });
    results.push(result);
    print(`\nOutput of ${step.name} (npm run ${step.script[0]}):\n${result.output}`);
  }
}

async function check(isAfterTests: boolean): Promise<boolean> {
  const missing = missingOf(['chromium', 'curl', 'openssl', 'redis-server', 'strace']);
  if (missing.length > 0) {
    print(`The checks need programs that are missing. ${installAdvice(missing)}`);
    return false;
  }
  // Every step builds first. Only after a successful build do their builds change nothing, so that they can overlap.
  await runLane([{ name: 'build and types', script: ['build'] }]);
  if (results.every(({ passed }) => passed)) {
    if (!isAfterTests) await runLane([{ name: 'quick tests', script: ['test'] }]);
    const { PRIORITY_LOW } = constants.priority;
    await Promise.all([runLane(TESTS), runLane(API), runLane(LINTING, PRIORITY_LOW), runLane(COMPUTING, PRIORITY_LOW)]);
  }
  // A CI service may show only the end of the output.
  print(results.map(summaryOf).join('\n'));
  const seed = /^first seed (\d+), derived from commit/m.exec(results.map(({ output }) => output).join('\n'))?.[1];
  if (seed !== undefined)
    print(`To repeat the commit's seed: npm run simulate -- --seed ${seed} --scenario ${SCENARIOS}`);
  return results.every(({ passed }) => passed);
}

const { values } = parseArgs({ options: { 'after-tests': { type: 'boolean', default: false } } });
process.exitCode = (await check(values['after-tests'])) ? 0 : 1;
