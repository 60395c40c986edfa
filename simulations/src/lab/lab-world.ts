/** A simulated cluster without faults, in which hops and syncs take fixed times. */
import { settingsWith } from '@kvorum/common';
import { calmNetwork } from '../world/network.ts';
import type { WorldOptions } from '../world/world.ts';
import { World } from '../world/world.ts';

type DelayMatrix = readonly (readonly number[])[];

/**
 * A one-way delay in milliseconds. A number applies between any two processes. A matrix applies between nodes, and
 * clients then have no delay.
 */
export type Delay = number | DelayMatrix;

export interface LabWorldOptions extends LabTimes {
  readonly protocol: string;
  readonly nodes: number;
  /** Default: 1. */
  readonly partitions?: number;
  /** The number of members of each group. Default: all nodes. */
  readonly replication?: number | undefined;
  readonly seed: number;
  /** Gives the duration of a node's next turn, in microseconds. By default, CPU time is not simulated. */
  readonly turnUs?: WorldOptions['turnUs'];
}

export interface LabTimes {
  /** The one-way delay between any two processes, once the cluster has formed. */
  readonly hopMs: number;
  /** Extra delays between nodes, with one row per sender. */
  readonly linksMs?: DelayMatrix | undefined;
  readonly syncMs: number;
  /** The length of a heartbeat round. It must exceed a round trip. */
  readonly roundMs: number;
}

const ROUNDS_MAX = 50;
/** A heartbeat round lasts this many hops, which leaves ample time for a round trip. */
const HOPS_PER_ROUND = 20;
const ROUND_MS_MIN = 100;
const SYNC_MS = 0.5;
/** Longer than any measurement, so that no session expires. */
const SESSION_IDLE_MS = 24 * 60 * 60 * 1000;

export function labTimes(delay: Delay): LabTimes {
  const [hopMs, linksMs] = typeof delay === 'number' ? [delay, undefined] : [0, delay];
  const roundMs = Math.max(ROUND_MS_MIN, HOPS_PER_ROUND * Math.max(hopMs, ...(linksMs ?? []).flat()));
  return { hopMs, linksMs, syncMs: SYNC_MS, roundMs };
}

/** Creates the world and forms its cluster. Throws if the nodes do not become healthy. */
export function labWorld(options: LabWorldOptions): World {
  const { protocol, nodes, partitions = 1, replication = nodes, seed, turnUs, syncMs, roundMs } = options;
  const timings = { heartbeatRoundMs: roundMs, electionTimeoutMs: roundMs, sessionIdleMs: SESSION_IDLE_MS };
  const world = new World({
    seed,
    nodes,
    partitions,
    replication,
    protocol,
    settings: settingsWith({ timings }),
    turnUsMax: 0,
    ...(turnUs && { turnUs }),
    commitUs: [syncMs * 1000, syncMs * 1000],
  });
  world.startInOrder();
  const isFormed = (): boolean => world.processes.every((process) => world.node(process)?.healthy === true);
  for (let round = 0; !isFormed(); round += 1) {
    if (round === ROUNDS_MAX) throw new Error(`${protocol}: ${nodes} nodes do not serve`);
    world.runFor(roundMs);
  }
  slowDown(world, options);
  return world;
}

export function slowDown({ network }: World, { hopMs, linksMs = [] }: Pick<LabTimes, 'hopMs' | 'linksMs'>): void {
  network.faults = { ...calmNetwork, delayUs: [hopMs * 1000, hopMs * 1000] };
  linksMs.forEach((row, from) => row.forEach((ms, to) => network.slowDown(from, to, ms * 1000)));
}
