/** Runs a workload in virtual time. */
import type { MaelstromNode } from '../../src/index.ts';
import { simulatedHost } from '../../src/workbench/hosts.ts';
import type { NetworkWatcher } from '../../src/workbench/network.ts';
import { partitionShapes } from '../../src/workbench/partitions.ts';
import type { RunOptions, RunResult } from '../../src/workbench/run.ts';
import { runWorkload } from '../../src/workbench/run.ts';
import { VirtualClock } from '../../src/workbench/virtual-clock.ts';
import type { Workload } from '../../src/workbench/workload.ts';

export const usual: RunOptions = {
  nodes: ['n0', 'n1', 'n2'],
  seed: 1,
  timeLimitMs: 10_000,
  rate: 40,
  workers: 6,
  latency: { ms: 5, distribution: 'exponential' },
  partitions: partitionShapes,
  nemesisIntervalMs: 1500,
  topology: 'grid',
  keyCount: 4,
  txnLengthMax: 4,
  writesPerKeyMax: 16,
  consistencyModels: ['strict-serializable'],
};

export function simulate(
  workload: Workload,
  setUp: (node: MaelstromNode) => void,
  changes: Partial<RunOptions> = {},
  watcher?: NetworkWatcher,
): Promise<RunResult> {
  const options = { ...usual, ...changes };
  const clock = new VirtualClock();
  return clock.run(runWorkload(workload, options, clock, simulatedHost(clock, options.seed, setUp), watcher));
}
