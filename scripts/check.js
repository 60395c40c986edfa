/**
 * `npm run check`: the one list of what CI checks. CI passes `--after-tests`, because it runs the README's test command itself.
 * `npm run check:static` passes `--static`.
 *
 * The tests run alone. The other steps run in two lanes, one for each core. A step's output is printed in one piece when it ends,
 * and a failed step does not stop the others.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants, setPriority } from 'node:os';
import { parseArgs, stripVTControlCharacters } from 'node:util';

/** Budgets are for 2 idle cores. A step over its budget gets a notice and does not fail. */
const BUILD = { script: 'build', budgetSeconds: 90 };
const TESTS = { script: 'test', budgetSeconds: 720 };
/** For a step that starts Node.js many times and needs no network. With this variable, every start parses all root certificates. */
const NO_EXTRA_CERTIFICATES = { NODE_EXTRA_CA_CERTS: undefined };
/** These start real servers, which have timeouts. */
const WITH_SERVERS = [
  { script: 'test:upgrade', budgetSeconds: 180 },
  { script: 'check:install', budgetSeconds: 240 },
  { script: 'check:api', budgetSeconds: 60, env: NO_EXTRA_CERTIFICATES },
];
/** These only compute, so they run at low priority and cannot starve the servers. */
const COMPUTING = [
  { script: 'check:static', budgetSeconds: 180 },
  { script: 'simulate:change', budgetSeconds: 180 },
];
/** The linters make much short-lived garbage. A step that builds or runs the program must not get this: V8 rejects a code cache made with other flags. */
const LARGE_YOUNG_GENERATION = { NODE_OPTIONS: `--max-semi-space-size=64 ${process.env.NODE_OPTIONS ?? ''}` };
/** The parts of `check:static`, which share its budget. */
const STATIC = [
  { script: 'lint:code', budgetSeconds: Infinity, env: LARGE_YOUNG_GENERATION },
  { script: 'lint:format', budgetSeconds: Infinity, env: LARGE_YOUNG_GENERATION },
  { script: 'check:allocations', budgetSeconds: Infinity },
];

const { values: flags } = parseArgs({ options: { 'after-tests': { type: 'boolean' }, static: { type: 'boolean' } } });
process.env.SAMPLE ||= 'change';
const results = [];

await run(BUILD);
await (flags.static ? runLane(STATIC) : runAll());
process.stdout.write(`\n${results.map(summaryLine).join('\n')}\n`);
// A CI service may show only the end of the output.
for (const { failures } of results) process.stdout.write(failures);
process.exitCode = results.every(({ passed }) => passed) ? 0 : 1;

async function runAll() {
  if (!flags['after-tests']) await run(TESTS);
  // Every step builds first. Only after a successful build do their builds change nothing, so that they can overlap.
  if (!results[0].passed) return runLane([...WITH_SERVERS, ...COMPUTING]);
  await Promise.all([runLane(WITH_SERVERS), runLane(COMPUTING, constants.priority.PRIORITY_LOW)]);
}

async function runLane(steps, priority) {
  for (const step of steps) await run(step, { buffered: true, priority });
}

async function run(step, { buffered = false, priority } = {}) {
  const startedMs = performance.now();
  process.stdout.write(`Started: npm run ${step.script}\n`);
  const stdio = buffered ? ['ignore', 'pipe', 'pipe'] : 'inherit';
  const child = spawn('npm', ['run', '--silent', step.script], { stdio, env: { ...process.env, ...step.env } });
  if (priority !== undefined && child.pid !== undefined) setPriority(child.pid, priority);
  const output = [];
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk) => output.push(chunk));
  const [status] = await once(child, 'close').catch((error) => {
    process.stdout.write(`Could not start npm run ${step.script}: ${error.message}\n`);
    return [];
  });
  const failures = status === 0 ? '' : failuresIn(stripVTControlCharacters(Buffer.concat(output).toString()));
  const result = {
    ...step,
    failures,
    passed: status === 0,
    seconds: Math.round((performance.now() - startedMs) / 1000),
  };
  results.push(result);
  if (buffered) process.stdout.write(`\nOutput of npm run ${step.script}:\n${Buffer.concat(output)}`);
  process.stdout.write(`${summaryLine(result)}\n`);
}

/** The first lines of each failed test. */
function failuresIn(output) {
  const lines = (output.match(/^ FAIL .*(?:\n.*){0,4}/gm) ?? []).slice(0, 4).flatMap((failure) => failure.split('\n'));
  return lines.map((line) => `${line.slice(0, 200)}\n`).join('');
}

function summaryLine({ script, passed, seconds, budgetSeconds }) {
  const notice = seconds > budgetSeconds ? `, over its budget of ${budgetSeconds} s` : '';
  return `${passed ? 'Passed' : 'FAILED'}: npm run ${script}, ${seconds} s${notice}`;
}
