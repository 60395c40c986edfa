/** The chaos scenarios with two splits. Faults meet each step of a split, and the operator cancels some. */
import { ChildVoters } from '../run/child-voters.ts';
import type { Scenario } from '../run/run.ts';
import { LevelLoad } from '../workload/level-load.ts';
import { elastic } from './changes.ts';
import {
  BURST_OPERATIONS,
  chaosLearners,
  driftClocks,
  endSomeFaults,
  inflict,
  loseAndLearn,
  passingStrikes,
  randomLoad,
  shrunkLimits,
} from './chaos.ts';
import { chaosCoordination, chaosTransactions, coordinate } from './chaos-coordination.ts';
import { chaosElastic, changeAtRandom } from './chaos-elastic.ts';
import { awaitFollowerRead, everyLevel, judgeLevels } from './levels.ts';
import { QuotaLoad } from './quota-load.ts';
import { Splits } from './splits.ts';

const { unsuited } = elastic;

const keys: Scenario = {
  name: 'chaos-splits',
  summary: 'two splits amid all transient faults, while clients write keys, and read and scan them at every level',
  nodes: 3,
  seconds: 3,
  mixed: true,
  unsuited,
  limits: shrunkLimits,
  shape: (random) => ({ nodes: random.pick([3, 3, 5]), replication: 3, partitions: random.pick([1, 1, 2]) }),
  run(run) {
    const { world, random } = run;
    const splits = new Splits(run);
    driftClocks(run);
    run.form();
    const strikes = ['crash' as const, ...passingStrikes.filter(() => random.chance(0.4))];
    const mover = random.pick(world.processes);
    const fault = (): void => inflict(run, random.pick(strikes), mover, mover);
    run.startLoad({ ...randomLoad(random), pauseMs: [0, random.pick([100, 400, 1000])] });
    const levels = new LevelLoad(world, { ...everyLevel, clients: 3, pages: 0.2, exports: 0.05 });
    const endMs = world.nowMs + run.durationMs;
    while (world.nowMs < endMs || splits.isPending) {
      world.runFor(random.int(0, 800));
      if (random.chance(0.5)) fault();
      splits.strike(fault);
      world.runFor(random.int(200, 1500));
      if (random.chance(0.8)) endSomeFaults(run);
    }
    run.heal();
    splits.complete();
    run.load.burst(BURST_OPERATIONS);
    awaitFollowerRead(run, levels);
    judgeLevels(run, levels);
    run.finish({ okShareMin: 0.1, faultyShareMin: 0.02, okRateMin: 0.35 });
  },
};

const coordination: Scenario = {
  ...chaosCoordination,
  name: 'chaos-splits-coordination',
  summary: 'chaos-coordination with two splits: watches, history, TTLs, leases and locks must survive them',
  seconds: 1,
  unsuited,
  shape: (random) => ({ nodes: 3, spares: random.pick([0, 0, 2]), replication: 3, partitions: random.pick([1, 1, 2]) }),
  run: (run) => coordinate(run, false, { splits: new Splits(run) }),
};

const transactions: Scenario = {
  ...coordination,
  name: 'chaos-splits-transactions',
  summary: 'chaos-transactions with two splits, which meet intents, large transactions and snapshots',
  timings: { ...chaosTransactions.timings },
  run: (run) => coordinate(run, true, { splits: new Splits(run) }),
};

const changes: Scenario = {
  ...chaosElastic,
  name: 'chaos-splits-elastic',
  summary: 'chaos-elastic with two splits, which compete with membership changes and with healing',
  seconds: 6,
  shape: (random) => ({ ...chaosElastic.shape!(random), partitions: random.pick([1, 1, 2]) }),
  run: (run) => changeAtRandom(run, { splits: new Splits(run) }),
};

const quotas: Scenario = {
  ...changes,
  name: 'chaos-splits-quotas',
  summary: 'chaos-quotas with two splits, after which the quotas must still hold',
  run: (run) => changeAtRandom(run, { splits: new Splits(run), startFurtherLoad: () => new QuotaLoad(run) }),
};

const learners: Scenario = {
  ...chaosLearners,
  name: 'chaos-splits-learners',
  summary: 'chaos-learners with two splits: a node may return with its data from before a split',
  partitions: 1,
  seconds: 3,
  unsuited,
  run(run) {
    run.world.watch(new ChildVoters(run));
    loseAndLearn(run, new Splits(run));
  },
};

export const chaosSplits: readonly Scenario[] = [keys, coordination, transactions, changes, quotas, learners];
