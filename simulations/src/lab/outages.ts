/** Measures, for each fault and protocol, how long no write is acknowledged and how many elections occur. */
import { roundMsFor } from 'kvorum/cluster-file';
import { levelOf } from '../run/own-level.ts';
import type { LongestOutage } from '../run/longest-outage.ts';
import { longestOutage } from '../run/longest-outage.ts';
import type { Scenario } from '../run/run.ts';
import { Run } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import type { Delay } from './lab-world.ts';
import { labTimes, slowDown } from './lab-world.ts';

export interface Outage extends LongestOutage {
  readonly fault: string;
  /** How much the term number grew. */
  readonly elections: number;
  /** The consistency level that the history satisfies; `not …` if it violates the one that the protocol promises. */
  readonly level: string;
}

interface Fault {
  readonly name: string;
  /** The title of its chart. */
  readonly caption: string;
  /** A sentence that describes the fault. */
  readonly happens: string;
  /** The range of group sizes for which the fault matches its description. */
  readonly nodesMin?: number;
  readonly nodesMax?: number;
  /**
   * Injects the fault. `home` is the leader, or any node if the protocol has none. `timeoutMs` is the election timeout.
   */
  strike(run: Run, home: ProcessId, timeoutMs: number): void;
}

/** How long each fault lasts, in election timeouts. */
export const FAULT_TIMEOUTS = 100;
const BEFORE_TIMEOUTS = 15;
/** A smaller group loses its majority with any one node. */
export const FAULT_NODES_MIN = 3;
/**
 * How long a node is cut off so that its log falls behind. The leader stays during that time, because no leadership is
 * transferred so soon after the start.
 */
const BEHIND_TIMEOUTS = 3;

const others = (run: Run, ...but: ProcessId[]): ProcessId[] =>
  run.world.processes.filter((process) => !but.includes(process));

/** The last three faults are from Ng, Haridi and Carbone, "Omni-Paxos" (EuroSys 2023), section 2. */
const faults: readonly Fault[] = [
  {
    name: 'leader killed',
    caption: 'Write outage after the leader is killed',
    happens: 'The leader loses power and stays down.',
    strike: (run, home) => run.nemesis.crash(home),
  },
  {
    name: 'follower killed',
    caption: 'Write outage after a follower is killed',
    happens: 'One follower loses power and stays down.',
    strike: (run, home) => run.nemesis.crash(others(run, home)[0] as ProcessId),
  },
  {
    name: 'leader paused',
    caption: 'Write outage while the leader is paused',
    happens: "The leader's process freezes, but its connections stay open.",
    strike: (run, home, timeoutMs) => run.nemesis.pause(home, FAULT_TIMEOUTS * timeoutMs),
  },
  {
    name: 'leader hears nobody',
    caption: 'Write outage while the leader receives nothing',
    happens: "The leader's messages arrive, but all messages from other nodes to the leader are lost.",
    strike: (run, home) => others(run, home).forEach((other) => run.nemesis.cutOneWay(other, home)),
  },
  {
    name: 'quorum loss',
    caption: 'Write outage under quorum loss',
    happens:
      'All links fail except those of one follower, so the leader loses its majority and only that follower reaches one.',
    strike(run, home) {
      const hub = others(run, home)[0];
      run.nemesis.keepOnly((a, b) => a === hub || b === hub);
    },
  },
  {
    name: 'constrained election',
    caption: 'Write outage in a constrained election',
    happens: 'The leader is isolated, and the only node that still reaches a majority has an outdated log.',
    // With three nodes, the hub and the third node would be a majority, which could elect the third node with its newer
    // log.
    nodesMin: 4,
    strike(run, home, timeoutMs) {
      const hub = others(run, home)[0] as ProcessId;
      run.nemesis.cut(hub, home);
      run.world.runFor(BEHIND_TIMEOUTS * timeoutMs);
      run.nemesis.keepOnly((a, b) => (a === hub || b === hub) && a !== home && b !== home);
    },
  },
  {
    name: 'chained',
    caption: 'Write outage in a chained partition',
    happens: 'The link between the leader and one follower fails, while both still reach the third node.',
    nodesMax: 3,
    strike(run, home) {
      const line = [home, ...others(run, home)];
      run.nemesis.keepOnly((a, b) => Math.abs(line.indexOf(a) - line.indexOf(b)) === 1);
    },
  },
];

export const faultNames = faults.map(({ name }) => name);

export function faultNamed(name: string): Fault {
  const fault = faults.find((one) => one.name === name);
  if (fault === undefined) throw new RangeError(`no fault ${name}; there is ${faultNames.join(', ')}`);
  return fault;
}

/** The group's size for this fault: `nodes`, clamped to the fault's range. */
export function nodesStruck({ nodesMin = FAULT_NODES_MIN, nodesMax = Infinity }: Fault, nodes: number): number {
  return Math.max(nodesMin, Math.min(nodes, nodesMax));
}

/** A run with one partition on all `nodes`, which are not started yet. */
export function runOfGroup(nodes: number, protocol: string, seed: number): Run {
  const shape = { nodes, replication: nodes, partitions: 1, seconds: 10 };
  const scenario: Scenario = { name: 'one group', summary: '', ...shape, run: () => undefined };
  return new Run(scenario, { seed, seconds: scenario.seconds, protocol });
}

export interface OutageOptions {
  readonly nodes: number;
  readonly clients: number;
  readonly seed: number;
  /** Default: 0.1 to 0.6 ms. */
  readonly delay?: Delay | undefined;
}

/** The election timeout that nodes use at this message delay, in milliseconds. */
export function electionTimeoutMs(delay: Delay = 0): number {
  return roundMsFor(Math.max(...[delay].flat(2)));
}

export function measureOutage(protocol: string, name: string, { nodes, clients, seed, delay }: OutageOptions): Outage {
  const fault = faultNamed(name);
  const run = runOfGroup(nodesStruck(fault, nodes), protocol, seed);
  const { world } = run;
  const timeoutMs = electionTimeoutMs(delay);
  const faultMs = FAULT_TIMEOUTS * timeoutMs;
  run.form();
  if (delay !== undefined) slowDown(world, labTimes(delay));
  run.startLoad({ clients, counters: 0, sums: 0, pauseMs: [0, 10], simple: { reads: 0.2, conflicts: 0.2 } });
  world.runFor(BEFORE_TIMEOUTS * timeoutMs);
  const termBefore = termOf(run);
  fault.strike(run, run.leaderOf(1), timeoutMs);
  const startMs = world.nowMs;
  world.runFor(faultMs);
  const outage = longestOutage(run, startMs, world.nowMs);
  const elections = termOf(run) - termBefore;
  run.nemesis.heal();
  run.load.stop();
  world.runUntil(() => run.load.idle, faultMs);
  return {
    fault: name,
    ...outage,
    elections,
    level: levelOf(run.traits, world, run.load, faultMs),
  };
}

function termOf(run: Run): number {
  return Math.max(...run.world.up.map((process) => run.world.node(process)?.group(1)?.term.number ?? 0));
}
