/** A task, which describes one run, and its outcome. Both are plain data, because they are sent between processes. */
import type { Deed } from '../faults/nemesis.ts';
import type { RunOptions, Scenario } from '../run/run.ts';
import { Reached } from '../run/reached.ts';
import { runScenario } from '../run/run.ts';

/**
 * A smaller group loses its majority with one node. It then correctly makes no progress, which the checks would report
 * as a bug.
 */
export const NODES_MIN = 3;

export interface Task {
  readonly scenario: string;
  readonly options: RunOptions;
  /** Whether to run twice, and require the same trace hash. */
  readonly repeat: boolean;
  /** Whether to return the faults and the trace even if the run passes. */
  readonly detailed: boolean;
  /** Whether to record the run's coverage. */
  readonly reached?: boolean;
}

export interface Outcome {
  /** The violations. Empty if the run passed. */
  readonly complaints: readonly string[];
  readonly traceHash: string;
  readonly simulatedMs: number;
  /** Wall time of the run, without its repetition. */
  readonly tookMs: number;
  readonly checkedOperations: number;
  /** The numbers of faults that had an effect, by kind. */
  readonly faults: Readonly<Record<string, number>>;
  /** The number of all faults, including omitted and ineffective ones. Undefined if the run did not finish. */
  readonly numberedFaults: number | undefined;
  readonly counts: Readonly<Record<string, number>>;
  /** Coverage marks; the ones that were not hit are there with 0. */
  readonly marks: Readonly<Record<string, number>>;
  /** When the run first reached each coverage item, in milliseconds. Empty unless the task asked for it. */
  readonly reached: Readonly<Record<string, number>>;
  readonly repeated: boolean;
  readonly sameHash: boolean;
  /** These two are empty unless the run failed or the task is `detailed`. */
  readonly deeds: readonly Deed[];
  readonly trace: readonly string[];
}

export const NOT_REPEATABLE = 'not repeatable';

export function performTask(scenario: Scenario, task: Task): Outcome {
  const startedMs = performance.now();
  const { watched, reached } = watching(scenario, task.options.branches?.at(-1)?.atMs ?? 0);
  const result = runScenario(task.reached === true ? watched : scenario, task.options);
  const tookMs = performance.now() - startedMs;
  const complaints = [...result.complaints];
  const second = task.repeat ? runScenario(scenario, task.options).traceHash : result.traceHash;
  const sameHash = second === result.traceHash;
  if (!sameHash) complaints.push(`${NOT_REPEATABLE}: the trace hash was ${result.traceHash}, then ${second}`);
  const detailed = task.detailed || complaints.length > 0;
  return {
    complaints,
    traceHash: result.traceHash,
    simulatedMs: result.simulatedMs,
    tookMs,
    checkedOperations: result.figures?.checkedOperations ?? 0,
    faults: countFaults(result.deeds),
    numberedFaults: result.deeds.length,
    counts: finite(result.counts),
    marks: result.marks,
    reached: reached(),
    repeated: task.repeat,
    sameHash,
    deeds: detailed ? result.deeds : [],
    trace: detailed ? result.trace : [],
  };
}

/** Wraps the scenario, so that its run records its coverage from `fromMs` on. */
function watching(
  scenario: Scenario,
  fromMs: number,
): { readonly watched: Scenario; readonly reached: () => Outcome['reached'] } {
  let reached: Reached | undefined;
  const run: Scenario['run'] = (run) => {
    reached = new Reached(run.world, fromMs);
    try {
      scenario.run(run);
    } finally {
      reached.noteMarks();
    }
  };
  return { watched: { ...scenario, run }, reached: () => reached?.firstMs ?? {} };
}

/** An outcome without complaints or figures. */
export const emptyOutcome: Outcome = {
  complaints: [],
  traceHash: 'none',
  simulatedMs: 0,
  tookMs: 0,
  checkedOperations: 0,
  faults: {},
  numberedFaults: undefined,
  counts: {},
  marks: {},
  reached: {},
  repeated: false,
  sameHash: true,
  deeds: [],
  trace: [],
};

/** The outcome of a run that did not finish. */
export function unfinished({ repeat }: Pick<Task, 'repeat'>, complaint: string): Outcome {
  return { ...emptyOutcome, complaints: [complaint], repeated: repeat, sameHash: !repeat };
}

function countFaults(deeds: readonly Deed[]): Record<string, number> {
  const faults: Record<string, number> = {};
  for (const { kind, fired } of deeds) if (fired) faults[kind] = (faults[kind] ?? 0) + 1;
  return faults;
}

/** Drops the infinite duration of an operation that never returned. A complaint already reports that operation. */
function finite(counts: Readonly<Record<string, number>>): Record<string, number> {
  return Object.fromEntries(Object.entries(counts).filter(([, value]) => Number.isFinite(value)));
}
