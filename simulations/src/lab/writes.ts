/**
 * Measures the latency of writes on a simulated local network. Each client writes to its own key, one write at a time.
 */
import { defaultWorkload, Workload } from '../workload/workload.ts';
import { labWorld } from './lab-world.ts';

export interface Writes {
  readonly protocol: string;
  readonly nodes: number;
  readonly clients: number;
  /** The number of writes per client. */
  readonly writes: number;
  readonly seed: number;
}

const HOP_MS = 0.1;
const SYNC_MS = 0.5;
const HEARTBEAT_ROUND_MS = 100;
const STEP_MS = 1000;

/** Returns each write's latency, in milliseconds. */
export function simulateWrites({ protocol, nodes, clients, writes, seed }: Writes): number[] {
  const times = { hopMs: HOP_MS, syncMs: SYNC_MS, roundMs: HEARTBEAT_ROUND_MS };
  const world = labWorld({ protocol, nodes, seed, ...times });
  const load = new Workload(world, {
    ...defaultWorkload,
    clients,
    counters: 0,
    sums: 0,
    pauseMs: [0, 0],
    operationsMax: clients * writes,
    simple: { reads: 0, conflicts: 0 },
  });
  while (load.calls.length < clients * writes) world.runFor(STEP_MS);
  return load.calls.slice(0, clients * writes).map(({ invokedAt, returnedAt }) => (returnedAt - invokedAt) / 1000);
}
