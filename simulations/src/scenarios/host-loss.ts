/** Machines run several nodes each, and one machine fails. */
import { hostComplaints } from '../checkers/hosts.ts';
import type { Run, Scenario } from '../run/run.ts';
import { awaitSettled, complete, DEAD_AFTER_MS, elastic } from './changes.ts';

/** Each letter stands for one node, and names that node's host. */
const TOPOLOGIES = [
  { letters: 'aabbcc', replication: 3 },
  { letters: 'abcccc', replication: 3 },
  { letters: 'aabbccd', replication: 3 },
  { letters: 'aabbccc', replication: 5 },
];

/** Healing has done what it can this long after a node was declared dead. */
const HEALING_MS = 6000;

export const hostLoss: Scenario = {
  ...elastic,
  name: 'host-loss',
  summary:
    'a machine with several nodes loses power; every group stays available, and healing keeps it spread over hosts',
  nodes: 6,
  seconds: 2,
  shape(random) {
    const { letters, replication } = random.pick(TOPOLOGIES);
    const hosts = random.shuffle([...letters]).map((letter) => `host-${letter}`);
    return { nodes: hosts.length, hosts, replication, partitions: 6 };
  },
  run(run) {
    const { world, nemesis, random, roster } = run;
    run.form();
    checkEveryLayout(run);
    run.startLoad({ pauseMs: [0, 150] });
    world.runFor(random.int(0, run.durationMs));

    const victim = random.pick(world.processes);
    if (random.chance(0.5)) {
      // The host fails at about the time when its other nodes take over the victim's replicas.
      nemesis.crash(victim);
      world.runFor(DEAD_AFTER_MS + random.int(0, 800));
    }
    nemesis.crashHost(world.address(victim).host);
    run.requireProgress(3000, 'after the loss of a host');
    world.runFor(DEAD_AFTER_MS + HEALING_MS);
    const { epoch } = roster.layout;
    world.runFor(2000);
    run.expect(roster.layout.epoch === epoch, 'placement: planning does not end while a host is down');

    run.heal();
    awaitSettled(run);
    complete(run, { type: 'rebalance' });
    run.finish({ okShareMin: 0.5 });
  },
};

function checkEveryLayout(run: Run): void {
  let checked = run.roster.layout;
  const check = (): void => {
    for (const complaint of hostComplaints(checked, run.roster.layout)) run.expect(false, complaint);
    checked = run.roster.layout;
  };
  check();
  run.world.watch({
    onTurn() {
      if (run.roster.layout !== checked) check();
    },
  });
}
