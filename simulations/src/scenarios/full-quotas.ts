/** A scenario in which no fault slows the writers down, so that they fill a quota before their keys are flushed. */
import type { Scenario } from '../run/run.ts';
import { QuotaLoad } from './quota-load.ts';

export const fullQuotas: Scenario = {
  name: 'full-quotas',
  summary: 'no faults; greedy writers fill two nested quotas between two flushes, and both quotas hold',
  nodes: 3,
  partitions: 3,
  seconds: 2,
  // Other scenarios flush after a few dozen keys.
  limits: () => ({ flushBytes: 2 ** 20 }),
  unsuited: ({ traits }) => (traits.order === 'log' ? undefined : 'it has no log'),
  run(run) {
    run.form();
    run.awaitLeadersAtHome();
    run.startLoad();
    const quotas = new QuotaLoad(run);
    run.world.runFor(run.durationMs);
    quotas.finish();
    run.finish({ okShareMin: 0.2 });
  },
};
