/** A slow snapshot transfer, whose senders crash or are cut off, or whose receiver restarts. */
import type { Scenario } from '../run/run.ts';
import { setHistory } from './set-history.ts';

/**
 * Keeps the state small enough for the throttled transfer, and makes the group trim its history during the transfer.
 */
const HISTORY_BYTES = 1500;

export const interruptedTransfer: Scenario = {
  name: 'interrupted-transfer',
  summary: 'crashes and partitions interrupt a snapshot transfer; the follower installs a consistent snapshot',
  nodes: 3,
  partitions: 1,
  seconds: 6,
  limits: () => ({ retainedEntriesMax: 10, flushBytes: 1000, snapshotChunkBytes: 60, snapshotBytesPerSecond: 4000 }),
  run(run) {
    const { world, nemesis, random } = run;
    run.form();
    setHistory(run, { bytes: HISTORY_BYTES });
    // With this many keys, an error in the transfer is not overwritten before a check sees it.
    run.startLoad({ pauseMs: [0, 30], keys: 60 });
    for (const endMs = world.nowMs + run.durationMs; world.nowMs < endMs;) {
      const leader = run.leaderOf(1);
      const [away, sender] = random.shuffle(world.processes.filter((process) => process !== leader)) as [
        number,
        number,
      ];
      nemesis.crash(away);
      world.runFor(800);
      world.start(away);
      world.runFor(random.int(150, 450));
      if (random.chance(0.6)) nemesis.cut(away, sender);
      else nemesis.crash(random.pick([leader, sender, away]));
      world.runFor(1000);
      run.heal();
      world.runFor(500);
    }
    run.finish({ okShareMin: 0.3, faultyShareMin: 0.1 });
  },
};
