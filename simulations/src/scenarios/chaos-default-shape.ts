/** The chaos of transactions on the default shape of three nodes: one partition with a single leader. */
import type { Scenario } from '../run/run.ts';
import { elastic } from './changes.ts';
import { chaosTransactions, coordinate } from './chaos-coordination.ts';
import { Splits } from './splits.ts';

const whole: Scenario = {
  ...chaosTransactions,
  name: 'chaos-default',
  summary: 'chaos-transactions on the default shape of three nodes: one partition with a single leader',
  hasDefaultShape: true,
  unsuited: elastic.unsuited,
  shape: (random) => ({ nodes: 3, spares: random.pick([0, 2]), replication: 3, partitions: 1 }),
};

const split: Scenario = {
  ...whole,
  name: 'chaos-splits-default',
  summary: 'chaos-default with two splits, the first of which ends the single leader',
  seconds: 1,
  run(run) {
    coordinate(run, true, { splits: new Splits(run) });
    run.expect(run.roster.layout.singleLeader === undefined, 'placement: the default single leader outlived a split');
  },
};

export const chaosDefaultShape: readonly Scenario[] = [whole, split];
