/** A cluster grows, shrinks and heals itself under load. */
import type { Layout } from '@kvorum/common';
import type { Run, Scenario } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import {
  add,
  awaitLayout,
  awaitSettled,
  begin,
  complete,
  COMPLETE_MS_MAX,
  DEAD_AFTER_MS,
  drain,
  elastic,
  expectBalanced,
} from './changes.ts';

const load = { pauseMs: [0, 150] } as const;

const growAndShrink: Scenario = {
  ...elastic,
  name: 'grow-and-shrink',
  summary:
    'one node grows to three and to six, then shrinks to the last three, with a kill during each change; no operation fails',
  nodes: 1,
  spares: 5,
  seconds: 10,
  // These limits make new members need a snapshot.
  limits: () => ({ retainedEntriesMax: 20, snapshotChunkBytes: 200 }),
  run(run) {
    const { world, nemesis, random } = run;
    const killOneOf = (processes: readonly ProcessId[]): void => {
      world.runFor(random.int(0, 300));
      const victim = random.pick(processes);
      nemesis.kill(victim);
      world.runFor(random.int(0, 500));
      world.start(victim);
    };
    run.form();
    run.startLoad(load);
    world.runFor(run.durationMs / 10);

    complete(run, add(run, [1, 2]));
    begin(run, { type: 'replication', factor: 3 });
    killOneOf([0, 1, 2]);
    awaitSettled(run);
    expectBalanced(run, 3);

    begin(run, add(run, [3, 4, 5]));
    killOneOf(world.processes);
    awaitSettled(run);
    expectBalanced(run, 3);

    begin(run, drain(run, [0, 1, 2]));
    killOneOf(world.processes);
    awaitSettled(run);
    complete(run, { type: 'rebalance' });
    expectBalanced(run, 3);
    run.expect(run.roster.members.join() === '3,4,5', 'a drained node is still a member');
    // An idle client must reach one node of the layout that it knows, so it must learn of the new nodes before the
    // founders stop.
    run.requireProgress(1000, 'after the drain');
    for (const drained of [0, 1, 2]) world.retire(drained);
    world.runFor(run.durationMs / 10);
    run.heal();
    run.finish({ okShareMin: 0.5, okRateMin: 1 });
  },
};

const twoDeaths: Scenario = {
  ...elastic,
  name: 'two-deaths',
  summary:
    'with a spare and no operator, three nodes survive two permanent losses in a row; the removed node returns without a vote',
  nodes: 3,
  spares: 1,
  seconds: 10,
  run(run) {
    const { world, nemesis, random, roster } = run;
    run.form();
    run.startLoad(load);
    world.runFor(random.int(500, 3000));
    const [first = 0, second = 0, third = 0] = random.shuffle(roster.members);
    nemesis.lose(first);
    awaitRemoval(run, [first]);

    nemesis.lose(second);
    run.requireProgress(2000, 'after the second loss');
    const { epoch } = roster.layout;
    world.runFor(DEAD_AFTER_MS + 2000);
    run.expect(roster.layout.epoch === epoch, 'placement: the layout changed although healing has no target');

    // The two dead founders were a majority of the first configuration. The second of them is still a member, but has
    // no quorum.
    nemesis.crash(third);
    nemesis.crash(3);
    world.runFor(500);
    const acknowledged = run.load.acknowledgedMs.length;
    world.bringBack(first);
    world.bringBack(second);
    world.runFor(1500);
    run.expect(run.load.acknowledgedMs.length === acknowledged, 'a write was acknowledged without a majority');
    run.heal();
    complete(run, { type: 'rebalance' });
    expectBalanced(run, 3);
    run.finish({ okShareMin: 0.5 });
  },
};

const flappingNode: Scenario = {
  ...elastic,
  name: 'flapping-node',
  summary: 'a node is down or partitioned most of the time, but never for as long as --dead-after; no replica moves',
  nodes: 4,
  spares: 1,
  seconds: 30,
  run(run) {
    const { world, nemesis, random, roster } = run;
    run.form();
    run.startLoad({ pauseMs: [0, 400] });
    const { epoch } = roster.layout;
    const victim = random.pick(roster.members);
    const endMs = world.nowMs + Math.max(run.durationMs, 2 * DEAD_AFTER_MS);
    while (world.nowMs < endMs) {
      if (random.chance(0.5)) nemesis.crash(victim);
      else nemesis.isolate(victim);
      world.runFor(random.int(DEAD_AFTER_MS / 2, DEAD_AFTER_MS - 1000));
      nemesis.heal();
      world.runFor(random.int(500, 1000));
    }
    run.heal();
    run.expect(roster.layout.epoch === epoch, 'placement: a flapping node changed the layout');
    run.finish({ okShareMin: 0.3 });
  },
};

const zoneLoss: Scenario = {
  ...elastic,
  name: 'zone-loss',
  summary:
    '100 nodes in three zones lose a zone; every group stays available and is rebuilt in the other zones (on demand)',
  onDemand: true,
  nodes: 100,
  zones: 3,
  partitions: 128,
  seconds: 2,
  run(run) {
    const { world, nemesis, random } = run;
    run.form();
    run.startLoad({ keys: 24, counters: 4, clients: 24 });
    expectBalanced(run, 3);
    const zone = world.zoneOf(random.pick(world.processes));
    const lost = world.processes.filter((process) => world.zoneOf(process) === zone);
    nemesis.lose(...lost);
    run.longest('progress after the loss of a zone ms', run.requireProgress(3000, 'after the loss of a zone'));
    awaitRemoval(run, lost);
    complete(run, { type: 'rebalance' });
    expectBalanced(run, 3);
    run.heal();
    run.finish({ okShareMin: 0.5 });
  },
};

/** Waits until self-healing has rebuilt the replicas of these processes and removed their nodes. */
function awaitRemoval(run: Run, lost: readonly ProcessId[]): void {
  const ids = lost.map((process) => run.roster.idOf(process));
  const isRemoved = ({ nodes }: Layout): boolean => !nodes.some(({ id }) => ids.includes(id));
  awaitLayout(run, 'self-healing', isRemoved, DEAD_AFTER_MS + COMPLETE_MS_MAX);
  awaitSettled(run);
  run.expect(
    run.roster.layout.groups.every(({ members }) => members.length === 3),
    'placement: healing changed the size of a group',
  );
}

export const elasticity: readonly Scenario[] = [growAndShrink, twoDeaths, flappingNode, zoneLoss];
