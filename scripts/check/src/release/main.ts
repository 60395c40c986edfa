/** `npm run check:release`: see docs/testing/tests.md. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { installAdvice, missingOf } from '../programs.ts';
import { print, runStep, summaryOf } from '../step.ts';
import type { Lane, Part } from './parts.ts';
import { partsOf } from './parts.ts';
import { FOLDER, readResults, RESULTS_FILE } from './results.ts';
import { runPart } from './run-part.ts';
import { WorkingTree } from './working-tree.ts';

const REAPER = fileURLToPath(new URL('reaper.js', import.meta.url));

const tree = new WorkingTree();
const parts = partsOf(tree.files);

const USAGE = `Usage: npm run check:release [-- PART... | --status]

Runs the named parts in full, or else every check that has not passed with the present files.
With --status, only prints what has passed, and the times.

${parts.map(({ name, summary }) => `  ${name.padEnd(14)} ${summary}`).join('\n')}`;

function remainingOf({ checks }: Part): string[] {
  const results = readResults();
  return checks.filter((check) => results.get(check)?.passedKey !== tree.keyOf(check));
}

/** Marks the processes that start from now on, and has them killed when this one ends. */
function startReaper(): void {
  const id = randomUUID();
  const args = [REAPER, `RELEASE_CHECK_ID=${id}`];
  spawn(process.execPath, args, { detached: true, stdio: ['pipe', 'ignore', 'ignore'] }).unref();
  process.env['RELEASE_CHECK_ID'] = id;
}

/** Returns whether the build succeeded. */
async function run(chosen: readonly Part[], checksOf: (part: Part) => readonly string[]): Promise<boolean> {
  const missing = missingOf([...new Set(chosen.flatMap(({ needs }) => needs))]);
  if (missing.length > 0) print(`Some parts cannot run. ${installAdvice(missing)}`);
  mkdirSync(FOLDER, { recursive: true });
  startReaper();
  // Every part builds first. Only after a successful build do their builds change nothing, so that they can overlap.
  const build = await runStep({ name: 'build', script: ['build'] });
  print(summaryOf(build));
  if (!build.passed) return false;

  const summaries: string[] = [];
  async function runLane(lane: Lane): Promise<void> {
    for (const part of chosen.filter((each) => each.lane === lane)) {
      const lacking = part.needs.filter((name) => missing.includes(name));
      const summary =
        lacking.length > 0
          ? `NOT RUN: ${part.name}. ${installAdvice(lacking)}`
          : await runPart(part, checksOf(part), tree);
      print(summary);
      summaries.push(summary);
    }
  }
  async function runForeground(): Promise<void> {
    await runLane('deadlines');
    await Promise.all([runLane('main'), runLane('installs')]);
  }
  await Promise.all([runForeground(), runLane('background')]);
  print(`\nThis run took ${minutes(process.uptime())}:\n${summaries.join('\n')}\n`);
  return true;
}

function printStatus(): void {
  const results = readResults();
  const laneSeconds = { deadlines: 0, main: 0, installs: 0, background: 0 };
  for (const part of parts) {
    const { name, lane, checks } = part;
    const seconds = checks.reduce((sum, check) => sum + (results.get(check)?.partSeconds ?? 0), 0);
    laneSeconds[lane] += seconds;
    const passed = `${checks.length - remainingOf(part).length} of ${checks.length} passed`;
    print(`${name.padEnd(14)} ${lane.padEnd(10)} ${passed.padStart(17)} ${minutes(seconds).padStart(9)}`);
  }
  const { deadlines, main, installs, background } = laneSeconds;
  const lanes = Object.entries(laneSeconds).map(([lane, seconds]) => `${lane} ${minutes(seconds)}`);
  print(`Total: ${minutes(Math.max(deadlines + Math.max(main, installs), background))} (${lanes.join(', ')})`);
  print(`The time of each test file is in ${RESULTS_FILE}.`);
  if (process.getuid?.() !== 0) print('Without root, the tests of full and failing disks are skipped.');
  print(`${parts.filter(hasPassed).length} of ${parts.length} parts have passed.`);
}

function hasPassed(part: Part): boolean {
  return remainingOf(part).length === 0;
}

function minutes(seconds: number): string {
  return `${(seconds / 60).toFixed(1)} min`;
}

async function main(args: readonly string[]): Promise<boolean> {
  if (args.includes('--help') || args.includes('-h')) {
    print(USAGE);
    return true;
  }
  if (args.includes('--status')) {
    printStatus();
    return parts.every(hasPassed);
  }
  const unknown = args.filter((name) => !parts.some((part) => part.name === name));
  if (unknown.length > 0) {
    print(`There is no part ${unknown.join(', ')}.\n\n${USAGE}`);
    return false;
  }

  const checksOf = args.length === 0 ? remainingOf : ({ name, checks }: Part) => (args.includes(name) ? checks : []);
  const chosen = parts.filter((part) => checksOf(part).length > 0);
  const isBuilt = chosen.length === 0 || (await run(chosen, checksOf));
  printStatus();
  // A file may also have changed after the checks that it affects had passed.
  const changed = tree.changedFiles().at(0);
  if (changed !== undefined) print(`${changed} changed during the run. Run the check again.`);
  return isBuilt && changed === undefined && chosen.every(hasPassed);
}

process.exitCode = (await main(process.argv.slice(2))) ? 0 : 1;
