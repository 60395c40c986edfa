/** Splits that a node misses, splits that later members replay, and splits that end before their commit. */
import type { Layout } from '@kvorum/common';
import { plannedCountsOf } from '@kvorum/common/internal';
import { ChildVoters } from '../run/child-voters.ts';
import type { Run, Scenario } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import type { ReadFault } from '../world/slow-reads.ts';
import { add, awaitLayout, awaitSettled, begin, complete, DEAD_AFTER_MS, drain, elastic } from './changes.ts';
import { BURST_OPERATIONS, shrunkLimits, SILENCE_MS } from './chaos.ts';
import { hasLearnt, LEARNT_MS_MAX } from './crashes.ts';
import { Splits } from './splits.ts';

const LOAD = { keys: 12, pauseMs: [0, 200] } as const;
const HEALTHY_MS_MAX = 10_000;
/** These reads make the copy take many seconds. */
const SLOW_READS: ReadFault = { loadUs: [200_000, 300_000], cachedRecordsMax: 8, heldRecordsMax: Infinity };

const missedSplits: Scenario = {
  name: 'missed-splits',
  summary: 'a node is away during two splits; it catches up by log or by snapshot, and then a majority needs it',
  nodes: 3,
  seconds: 1,
  unsuited: elastic.unsuited,
  limits: shrunkLimits,
  shape: (random) => ({ nodes: 3, replication: 3, partitions: random.pick([1, 1, 2]) }),
  run(run) {
    const { world, random, nemesis } = run;
    const splits = new Splits(run);
    world.watch(new ChildVoters(run));
    run.form();
    run.startLoad(LOAD);
    world.runFor(run.durationMs);
    const [away, other] = random.shuffle(world.processes) as [ProcessId, ProcessId];
    if (random.chance(0.7)) nemesis.crash(away);
    else nemesis.isolate(away);
    world.runFor(SILENCE_MS);
    splits.complete();
    world.runFor(random.int(0, 1000));
    // Two of a child's three replicas may then be empty.
    if (random.chance(0.4)) nemesis.repair(other);
    nemesis.heal();
    for (let crashes = random.int(0, 2); crashes > 0; crashes -= 1) {
      world.runFor(random.int(0, 400));
      nemesis.crash(away);
      world.start(away);
    }
    run.requireWithin(HEALTHY_MS_MAX, () => hasEveryGroup(run, away), 'no progress of the node that was away');
    run.requireWithin(LEARNT_MS_MAX, () => hasLearnt(run, other), 'no progress of the learner');
    nemesis.crash(other);
    run.requireProgress(HEALTHY_MS_MAX, 'with the node that was away');
    run.load.burst(BURST_OPERATIONS);
    run.heal();
    run.finish({ okShareMin: 0.1, okRateMin: 0.35 });
  },
};

const replayedSplits: Scenario = {
  ...elastic,
  name: 'replayed-splits',
  summary: 'nodes join after two splits and replay the cuts, some of them while they already host the children',
  nodes: 3,
  spares: 2,
  partitions: 1,
  seconds: 1,
  run(run) {
    const { world, random, nemesis, roster } = run;
    const splits = new Splits(run);
    run.form();
    run.startLoad(LOAD);
    splits.complete();
    const founders = random.shuffle(roster.members);
    const spares = world.processes.filter((process) => !founders.includes(process));
    run.load.burst(BURST_OPERATIONS);
    world.runFor(run.durationMs);
    complete(run, add(run, spares));
    run.load.burst(BURST_OPERATIONS);
    begin(run, drain(run, founders.slice(1)));
    world.runFor(random.int(0, 500));
    if (random.chance(0.5)) nemesis.crash(random.pick(spares));
    run.heal();
    awaitSettled(run);
    run.load.burst(BURST_OPERATIONS);
    run.finish({ okShareMin: 0.1, okRateMin: 0.35 });
  },
};

const endedSplits: Scenario = {
  ...elastic,
  name: 'ended-splits',
  summary: 'the operator, a full disk and healing each end a split before its commit; the next split succeeds',
  nodes: 3,
  spares: 1,
  partitions: 1,
  seconds: 1,
  mixed: true,
  limits: (random) => ({ ...shrunkLimits(random), snapshotChunkBytes: 50 }),
  run(run) {
    const { world, random, nemesis, roster } = run;
    const splits = new Splits(run, [2]);
    run.form();
    run.startLoad(LOAD);
    run.load.burst(BURST_OPERATIONS);
    world.runFor(run.durationMs);
    const [slow, lost] = random.shuffle(roster.members) as [ProcessId, ProcessId];

    endSplit(run, slow, 'splits cancelled', () => run.operator.request({ type: 'cancel' }));
    endSplit(run, slow, 'splits ended by a full disk', () => nemesis.fillDisk(slow));
    nemesis.lose(lost);
    world.runFor(DEAD_AFTER_MS - 1500);
    endSplit(run, slow, 'splits ended by healing', () => undefined);
    const isHealed = ({ groups }: Layout): boolean =>
      groups.every(({ members }) => !members.includes(roster.idOf(lost)));
    awaitLayout(run, 'healing', isHealed);
    awaitSettled(run);

    run.heal();
    splits.complete();
    complete(run, { type: 'rebalance' });
    run.load.burst(BURST_OPERATIONS);
    run.finish({ okShareMin: 0.05, okRateMin: 0.35 });
  },
};

/** Starts a split that a slow disk holds up, and lets `end` act on it. It is counted if it has not committed. */
function endSplit(run: Run, slow: ProcessId, counted: string, end: () => void): void {
  const { world, nemesis } = run;
  const { partitions } = world;
  nemesis.slowReads([slow], SLOW_READS);
  begin(run, { type: 'partitions', count: 2 * partitions });
  end();
  awaitLayout(run, 'the end of the preparation', (layout) => plannedCountsOf(layout) === undefined);
  if (world.partitions === partitions) run.count(counted);
  nemesis.heal();
  awaitSettled(run);
}

function hasEveryGroup({ world }: Run, process: ProcessId): boolean {
  const node = world.node(process);
  return node?.healthy === true && node.report().groups.length === world.partitions + 1;
}

export const disturbedSplits: readonly Scenario[] = [missedSplits, replayedSplits, endedSplits];
