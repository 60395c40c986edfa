/** A scenario in which writers fill a quota before any of their keys is flushed. */
import type { Scenario } from '../run/run.ts';
import { QuotaLoad } from './quota-load.ts';

export const fullQuotas: Scenario = {
  name: 'full-quotas',
  summary: 'no faults; greedy writers fill two nested quotas between two flushes, and both quotas hold',
  nodes: 3,
  partitions: 3,
  seconds: 2,
  // The simulator's usual limit would cause a flush after a few dozen keys.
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
