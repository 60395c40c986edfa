/** The cluster, the clients and the faults of the scenarios in which transactions compete across groups. */
import { defaultClientTimings } from '@kvorum/client/core';
import { METADATA_PROTOCOL } from '@kvorum/common';
import { modelsOf, transactionComplaints } from '../run/judge-coordination.ts';
import { LogRecorder } from '../run/log-recorder.ts';
import type { Run, Scenario } from '../run/run.ts';
import { Applications } from '../workload/coordination/applications.ts';
import { TransactionLoad } from '../workload/coordination/transaction-load.ts';
import type { Strike } from './chaos.ts';
import { inflict } from './chaos.ts';

const STRIKES: readonly Strike[] = ['crash', 'crash-all', 'pause', 'isolate', 'cut', 'noise', 'client-pause'];
export const FINISH_MS_MAX = 20_000;

export const transactionCluster: Omit<Scenario, 'name' | 'summary' | 'run'> = {
  nodes: 3,
  partitions: 3,
  seconds: 3,
  mixed: true,
  unsuited: ({ name }) => (name === METADATA_PROTOCOL ? undefined : 'it has no snapshots of the cluster'),
};

export class TransactionSetup {
  readonly load = new TransactionLoad();
  readonly applications: Applications;
  readonly #run: Run;
  readonly #logs: LogRecorder;

  /** Forms the cluster and starts a plain load. The scenario starts the applications. */
  constructor(run: Run, { pauseMsMax }: { pauseMsMax: number }) {
    this.#run = run;
    this.#logs = new LogRecorder(run.world);
    run.form();
    run.startLoad({ clients: 2, pauseMs: [0, 500] });
    const options = { timings: defaultClientTimings, spansGroups: true, timeoutMs: 5000, pauseMsMax };
    this.applications = new Applications(run.world, options, (name) => run.count(name));
  }

  /** Inflicts a crash and a random fault, repeatedly for the run's duration, and then heals the cluster. */
  inflictFaults({ faultMsMax, moreStrikes = [] }: { faultMsMax: number; moreStrikes?: readonly Strike[] }): void {
    const run = this.#run;
    const { world, random } = run;
    for (const endMs = world.nowMs + run.durationMs; world.nowMs < endMs; run.nemesis.heal()) {
      world.runFor(random.int(200, 800));
      inflict(run, 'crash', 0, 0, this.applications);
      inflict(run, random.pick([...STRIKES, ...moreStrikes]), 0, 0, this.applications);
      world.runFor(random.int(200, faultMsMax));
    }
    run.heal();
  }

  stopLoads(): void {
    this.applications.isStopping = true;
    this.#run.load.burst(16);
    this.#run.load.stop();
  }

  /** Checks the transactions against the logs, and ends the run. */
  finish(): void {
    const run = this.#run;
    for (const complaint of transactionComplaints(this.load.history, modelsOf(run, this.#logs)))
      run.expect(false, complaint);
    run.finish({ okShareMin: 0.2, okRateMin: 0.35 });
  }
}

export function awaitThat(run: Run, isDone: () => boolean, what: string, everyMs = 50): void {
  run.require(run.world.runUntil(isDone, FINISH_MS_MAX, everyMs), `no progress of ${what} within ${FINISH_MS_MAX} ms`);
}
