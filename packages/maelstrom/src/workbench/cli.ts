/**
 * `kvorum-maelstrom test`: one run with processes, or many on virtual time.
 */
import { accessSync, constants as access, existsSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { inspect } from 'node:util';
import { CommanderError } from 'commander';
import { systemClock } from '../node/stdio.ts';
import { loadProgram } from '../programs/index.ts';
import type { TestFlags } from './flags.ts';
import { parseFlags } from './flags.ts';
import type { Operation } from './history.ts';
import { killNodes, processHost, simulatedHost } from './hosts.ts';
import { reportOf } from './report.ts';
import { RunAborted, runWorkload } from './run.ts';
import { RunRecorder } from './run-recorder.ts';
import type { Summary } from './summary.ts';
import { jsonOf, summarise, textOf } from './summary.ts';
import { VirtualClock } from './virtual-clock.ts';
import type { Workload } from './workload.ts';
import { workloads } from './workloads/index.ts';

/** The exit statuses, which match those of Maelstrom's harness. */
const exits = { valid: 0, invalid: 1, unknown: 2, flags: 254, aborted: 255 };

/** The interval at which a series of runs reports its progress. */
const PROGRESS_MS = 5000;

const program = fileURLToPath(new URL('../../bin/kvorum-maelstrom.js', import.meta.url));

/** Returns the exit status. */
export async function test(argv: readonly string[]): Promise<number> {
  let flags: TestFlags;
  try {
    flags = parseFlags(argv);
    // Report unwritable files and invalid flags of the nodes before anything starts.
    for (const file of [flags.json, flags.report])
      if (file !== undefined) accessSync(existsSync(file) ? file : path.dirname(file), access.W_OK);
    if (flags.bin === undefined) await loadProgram(programOf(flags), flags.args);
  } catch (error) {
    if (!(error instanceof CommanderError)) process.stderr.write(`error: ${(error as Error).message}\n`);
    return error instanceof CommanderError && error.exitCode === 0 ? exits.valid : exits.flags;
  }
  const workload = workloads[flags.workload] as Workload;
  try {
    return flags.seeds === undefined
      ? await runProcesses(workload, flags)
      : await runSeeds(workload, flags, flags.seeds);
  } catch (error) {
    if (!(error instanceof RunAborted)) throw error;
    process.stderr.write(`The run was aborted: ${error.message}\n`);
    return exits.aborted;
  }
}

function programOf({ program: given, workload }: TestFlags): string {
  return given ?? (workloads[workload] as Workload).program;
}

/** Returns the handler for the nodes' log lines, which prints them with `--log-stderr`. */
function logOf({ logStderr }: TestFlags): (id: string, line: string) => void {
  return (id, line) => void (logStderr && process.stderr.write(`${id}: ${line}\n`));
}

async function runProcesses(workload: Workload, flags: TestFlags): Promise<number> {
  const onLog = logOf(flags);
  const startNode =
    flags.bin === undefined
      ? processHost(process.execPath, [program, programOf(flags), ...flags.args], onLog)
      : processHost(path.resolve(flags.bin), flags.args, onLog);
  killNodesBeforeExit();
  const recorder = recorderFor(flags);
  const result = await runWorkload(workload, flags.run, systemClock, startNode, recorder);
  const summary = summarise(workload, result, flags.availability, flags.linkBytesMax);
  process.stdout.write(textOf(summary));
  writeFiles(workload, flags, { seed: flags.run.seed, operations: result.operations, summary, recorder });
  return exitOf(summary);
}

function killNodesBeforeExit(): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const)
    process.on(signal, () => void killNodes().then(() => process.exit(128 + constants.signals[signal])));
  process.on('uncaughtException', (error) => {
    void killNodes().then(() => {
      process.stderr.write(`${inspect(error)}\n`);
      process.exit(1);
    });
  });
}

/** Stops at the first seed that is not valid, and says how to repeat it. */
async function runSeeds(workload: Workload, flags: TestFlags, seeds: number): Promise<number> {
  const setUp = await loadProgram(programOf(flags), flags.args);
  let operations = 0;
  let partitions = 0;
  let least = 1;
  let toldMs = systemClock.monotonicMs();
  for (let seed = flags.run.seed; seed < flags.run.seed + seeds; seed += 1) {
    const clock = new VirtualClock();
    const recorder = recorderFor(flags);
    const startNode = simulatedHost(clock, seed, setUp, logOf(flags));
    const run = runWorkload(workload, { ...flags.run, seed }, clock, startNode, recorder);
    const result = await clock.run(run).catch((error: unknown) => {
      if (error instanceof RunAborted) throw new RunAborted(`seed ${seed}: ${error.message}`);
      throw error;
    });
    const summary = summarise(workload, result, flags.availability, flags.linkBytesMax);
    operations += result.operations.length;
    partitions += result.partitions ?? 0;
    least = Math.min(least, summary.okShare);
    if (summary.valid === true && seeds > 1) {
      if (systemClock.monotonicMs() - toldMs < PROGRESS_MS) continue;
      toldMs = systemClock.monotonicMs();
      process.stderr.write(`${seed - flags.run.seed + 1} of ${seeds} runs are valid\n`);
      continue;
    }
    process.stdout.write(`${textOf(summary)}Seed ${seed}: repeat it with --seeds 1 --seed ${seed}\n`);
    writeFiles(workload, flags, { seed, operations: result.operations, summary, recorder });
    return exitOf(summary);
  }
  if (flags.report !== undefined) process.stdout.write('No run is drawn, as all are valid: --seeds 1 draws one\n');
  process.stdout.write(
    `${seeds} runs, ${operations} operations, ${partitions} partitions, at least ${(100 * least).toFixed(1)} % ok in each\nValid\n`,
  );
  return exits.valid;
}

interface Ended {
  readonly seed: number;
  readonly operations: readonly Operation[];
  readonly summary: Summary;
  readonly recorder: RunRecorder | undefined;
}

function recorderFor({ report, run }: TestFlags): RunRecorder | undefined {
  return report === undefined ? undefined : new RunRecorder(run.nodes);
}

function writeFiles(workload: Workload, flags: TestFlags, { seed, operations, summary, recorder }: Ended): void {
  const { json, report, reportWindow, seeds, run } = flags;
  if (json !== undefined) writeFile(json, jsonOf(summary, operations));
  if (report === undefined || recorder === undefined) return;
  const isSimulated = seeds !== undefined;
  const drawn = {
    name: flags.workload,
    workload,
    options: { ...run, seed },
    isSimulated,
    replay: replayOf(flags, seed),
  };
  writeFile(report, reportOf({ ...drawn, operations, summary, recorder }, reportWindow));
}

/** A failed write is reported, but does not fail the run. */
function writeFile(file: string, text: string): void {
  try {
    writeFileSync(file, text);
  } catch (error) {
    process.stderr.write(`error: ${(error as Error).message}\n`);
  }
}

/** The command that repeats the run. It appends the seed's flags, which override earlier occurrences. */
function replayOf({ argv, args, seeds }: TestFlags, seed: number): string {
  const own = argv.slice(0, argv.length - args.length);
  const end = own.indexOf('--');
  const seedFlags = seeds === undefined ? [] : ['--seeds', '1', '--seed', String(seed)];
  const words = [...own.slice(0, end < 0 ? undefined : end), ...seedFlags, ...(args.length > 0 ? ['--', ...args] : [])];
  return ['npx kvorum-maelstrom test', ...words.map(quoted)].join(' ');
}

function quoted(word: string): string {
  return /^[\w./:=,-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

function exitOf({ valid }: Summary): number {
  return valid === 'unknown' ? exits.unknown : valid ? exits.valid : exits.invalid;
}
