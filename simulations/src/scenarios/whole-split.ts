/** The run whose crash points cover a whole split: the plan, the copy, the commit, the cut and the children's start. */
import type { Story } from '../run/crash-points.ts';
import { elastic } from './changes.ts';
import { BURST_OPERATIONS } from './chaos.ts';
import { Splits } from './splits.ts';

export const wholeSplit: Story = {
  summary: 'one partition becomes two under load',
  timings: elastic.timings,
  nodes: 3,
  run(run, arm) {
    const splits = new Splits(run, [2]);
    run.form();
    run.startLoad({ clients: 3, keys: 4, counters: 2, pauseMs: [20, 150] });
    run.load.burst(12);
    run.world.runFor(100);
    arm();
    splits.complete();
    run.world.runFor(100);
    run.heal();
    run.load.burst(BURST_OPERATIONS);
    run.finish({ okShareMin: 0.1, okRateMin: 0 });
  },
};
