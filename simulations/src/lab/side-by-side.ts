/** Records the same fault, seed and clients under several protocols, for a page that compares them. */
import type { ComparedRun, Comparison } from '@kvorum/report';
import type { Recording } from '../report/index.ts';
import { Recorder, recordRun } from '../report/index.ts';
import { longestOutage } from '../run/longest-outage.ts';
import { levelOf } from '../run/own-level.ts';
import type { Delay } from './lab-world.ts';
import { labTimes, slowDown } from './lab-world.ts';
import { electionTimeoutMs, faultNamed, nodesStruck, runOfGroup } from './outages.ts';

/**
 * The fault starts at this fixed time in all runs, however long their bootstrap took. Times are in election timeouts.
 */
const STRIKE_TIMEOUTS = 10;
const FAULT_TIMEOUTS = 20;
const AFTERWARDS_TIMEOUTS = 5;
/** How much time the page first shows before and after the fault's start. */
const SHOWN_BEFORE_TIMEOUTS = 1;
const SHOWN_AFTER_TIMEOUTS = 6;
const CLIENTS = 3;
const load = { counters: 0, sums: 0, pauseMs: [10, 30], simple: { reads: 0.2, conflicts: 0.2 } } as const;

export interface FaultToRecord {
  readonly protocol: string;
  readonly fault: string;
  readonly nodes: number;
  readonly seed: number;
  /** The default is small enough that the clients' messages can be told apart. */
  readonly clients?: number;
  /** Default: 0.1 to 0.6 ms. */
  readonly delay?: Delay | undefined;
  /** The command that repeats the run. */
  readonly replay: string;
}

/** Builds the comparison of runs that had the same fault. */
export function besideEachOther(runs: readonly RecordedFault[], fault: string): Comparison {
  const names = runs.map(({ protocol }) => protocol).join(' beside ');
  // Some faults begin with a preparation, which takes the same time in all runs.
  const strikeMs = Math.max(...runs.map(({ struckMs }) => struckMs));
  const timeoutMs = Math.max(...runs.map((run) => run.timeoutMs));
  const us = (timeouts: number): number => (strikeMs + timeouts * timeoutMs) * 1000;
  return {
    title: `${fault.slice(0, 1).toUpperCase()}${fault.slice(1)}: ${names}`,
    summary: `${faultNamed(fault).happens} The fault lasts ${(FAULT_TIMEOUTS * timeoutMs) / 1000} s, and the election timeout is ${timeoutMs} ms. Both runs have the same seed and clients.`,
    replay: runs[0]?.recording.replay ?? '',
    opening: { fromUs: us(-SHOWN_BEFORE_TIMEOUTS), toUs: us(SHOWN_AFTER_TIMEOUTS), group: 1 },
    runs: runs.map(comparedRun),
  };
}

export interface RecordedFault {
  readonly protocol: string;
  readonly recording: Recording;
  /** When the fault was fully injected, in milliseconds. */
  readonly struckMs: number;
  /** The election timeout. */
  readonly timeoutMs: number;
  /** The longest time without an acknowledged write. */
  readonly longestMs: number;
  readonly standsStill: boolean;
}

export function recordFault(wanted: FaultToRecord): RecordedFault {
  const { protocol, fault: name, seed, clients = CLIENTS, delay, replay } = wanted;
  const fault = faultNamed(name);
  const timeoutMs = electionTimeoutMs(delay);
  const nodes = nodesStruck(fault, wanted.nodes);
  const run = runOfGroup(nodes, protocol, seed);
  const { world } = run;
  const recorder = new Recorder(nodes, protocol);
  recordRun(recorder, world, run.nemesis);
  run.form();
  if (delay !== undefined) slowDown(world, labTimes(delay));
  run.startLoad({ ...load, clients });
  world.runFor(Math.max(0, STRIKE_TIMEOUTS * timeoutMs - world.nowMs));
  fault.strike(run, run.leaderOf(1), timeoutMs);
  const struckMs = world.nowMs;
  const faultMs = FAULT_TIMEOUTS * timeoutMs;
  world.runFor(faultMs);
  const outage = longestOutage(run, struckMs, world.nowMs);
  run.nemesis.heal();
  world.runFor(AFTERWARDS_TIMEOUTS * timeoutMs);
  run.load.stop();
  world.runUntil(() => run.load.idle, faultMs);
  const level = levelOf(run.traits, world, run.load, faultMs);
  const facts = {
    scenario: `${protocol}: ${name}`,
    summary: fault.happens.slice(0, -1),
    seed,
    commit: '',
    options: { nodes, protocol },
    replay,
    simulatedUs: world.schedule.nowUs,
    calls: run.load.calls,
    verdicts: [{ name: level, passed: !level.startsWith('not '), detail: '' }],
  };
  const recording = recorder.finish(facts, run.load.origins);
  return { protocol, recording, struckMs, timeoutMs, ...outage };
}

function comparedRun({ protocol, recording, longestMs, standsStill }: RecordedFault): ComparedRun {
  const outcome = standsStill
    ? `No progress: no write is acknowledged for ${(longestMs / 1000).toFixed(1)} s`
    : `Available: the longest write outage is ${longestMs.toFixed(0)} ms`;
  return { name: protocol, outcome, isBad: standsStill, recording };
}
