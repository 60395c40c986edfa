/**
 * The run whose crash points cover whole moves: the request, the copy, the stop-sign, the next configuration and the
 * cleanup.
 */
import type { Story } from '../run/crash-points.ts';
import { add, awaitSettled, begin, drain, elastic, expectBalanced } from './changes.ts';

export const wholeMove: Story = {
  summary: 'a spare is added and the leader of the data group is drained, which moves both groups',
  timings: elastic.timings,
  nodes: 3,
  spares: 1,
  run(run, arm) {
    const { world } = run;
    run.form();
    // The run is short, so only short pauses make operations overlap with every seed.
    run.startLoad({ clients: 3, keys: 1, counters: 1, pauseMs: [5, 25] });
    // Long enough for the log to be trimmed, so that the new member needs a snapshot.
    world.runFor(300);
    const leader = run.leaderOf(1);
    arm();
    begin(run, add(run, [3]));
    begin(run, drain(run, [leader]));
    awaitSettled(run);
    world.runFor(100);
    run.load.stop();
    run.heal();
    begin(run, { type: 'rebalance' });
    awaitSettled(run);
    expectBalanced(run, 3);
    run.finish({ okShareMin: 0.1, okRateMin: 0 });
  },
};
