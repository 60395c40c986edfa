/**
 * The power fails while a node writes something that others rely on: an entry that completes a majority, a log
 * truncation, a flush or a snapshot. The failures occur at the node's crash points. Their circumstances are drawn anew
 * each time: slow disks, duplicated frames, or a leader with a bare majority.
 */
import type { Run, Scenario } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import { calmNetwork } from '../world/network.ts';
import type { Stroke } from './strokes.ts';
import { leaveBehind, strikeAgainAndAgain } from './strokes.ts';

/** The number of operations in flight when the power fails. */
const BURST = 24;
/** The longest wait for the condition at which a fault is aimed. */
const MOMENT_MS_MAX = 600;

const points = [
  'log commit: asked',
  'log commit: written',
  'log commit: reported',
  'state commit: asked',
  'state commit: written',
  'state commit: reported',
  'frame: sent',
  'reply: sent',
  'turn: ended',
] as const;

const snapshotPoints = [
  'snapshot part: asked',
  'snapshot part: written',
  'snapshot end: asked',
  'snapshot end: written',
  'snapshot end: reported',
  'state commit: written',
] as const;

const strokes: readonly Stroke[] = [
  /** A member of a bare majority crashes while it persists entries, and the leader then fails too. */
  function bareMajority(run, leader) {
    const { nemesis, world, random } = run;
    const others = random.shuffle(world.processes.filter((process) => process !== leader));
    const needed = others.slice(0, others.length / 2);
    const victim = random.pick([leader, ...needed]);
    noisy(run);
    for (const process of others) if (!needed.includes(process)) nemesis.cut(leader, process);
    nemesis.slowDisk(victim, random.int(10, 200));
    if (random.chance(0.5)) nemesis.slowDisk(random.pick(needed), random.int(5, 100));
    run.load.burst(BURST);
    world.runFor(random.int(1, 40));
    nemesis.crash(victim);
    if (random.chance(0.7)) nemesis.isolate(leader);
    else nemesis.crash(leader);
    world.runFor(random.int(1, 60));
    meetWithout(run, leader);
    world.start(victim);
    world.runFor(random.int(300, 800));
  },

  /** A new leader truncates a log, and a crash soon afterwards makes the node read that log from disk. */
  function afterCut(run, leader) {
    const { nemesis, world, random } = run;
    const others = random.shuffle(world.processes.filter((process) => process !== leader));
    const [reached = 0, ...away] = others;
    for (const process of away) nemesis.cut(leader, process);
    nemesis.slowDisk(random.pick([leader, reached]), random.int(20, 1200));
    run.load.burst(BURST);
    world.runFor(random.int(1, 60));
    nemesis.isolate(leader);
    nemesis.isolate(reached);
    world.runFor(random.int(10, 500));
    if (random.chance(0.5)) world.network.healAll();
    else meetWithout(run, leader);
    world.runFor(random.int(20, 600));
    world.network.healAll();
    world.runFor(random.int(0, 400));
    if (random.chance(0.5)) nemesis.crash(leader);
    else nemesis.crashAll(random.int(1, 30));
    world.runFor(random.int(10, 60));
  },

  /**
   * The new leader lacks the last decided entries, and learns that they are decided long before its slow disk has
   * written them.
   */
  function slowSuccessor(run, leader) {
    const { nemesis, world, random } = run;
    const others = random.shuffle(world.processes.filter((process) => process !== leader));
    const [successor = 0] = others;
    // With three nodes, the remaining two could form no majority without the successor's slow disk.
    if (others.length < 4) return;
    nemesis.cut(leader, successor);
    world.runFor(random.int(5, 60));
    nemesis.slowDisk(successor, random.int(10, 80));
    nemesis.crash(leader);
    world.runFor(random.int(300, 900));
  },

  /** A node crashes while it commits to its log or flushes its applied state. */
  function atFlush(run) {
    const { nemesis, world, random } = run;
    const victim = random.pick(world.processes);
    nemesis.slowDisk(victim, random.int(1, 300));
    if (random.chance(0.5)) run.load.burst(BURST);
    nemesis.crashAt(victim, random.pick(points), random.chance(0.5) ? 0 : random.int(1, 150));
    // On the slowest disk, the next flush takes longer to arrive than any other crash point.
    world.runUntil(() => world.node(victim) === undefined, 4 * MOMENT_MS_MAX);
    if (random.chance(0.3)) nemesis.crashAll(random.int(1, 20));
    world.runFor(random.int(10, 100));
    world.start(victim);
    world.runFor(random.int(0, 300));
  },

  /** A node crashes while it installs a snapshot. */
  function atSnapshot(run, leader) {
    const { nemesis, world, random } = run;
    const { away, needsSnapshot } = leaveBehind(run, leader, 2 * MOMENT_MS_MAX);
    noisy(run);
    nemesis.slowDisk(away, random.int(1, 200));
    const moment = random.chance(0.7) ? random.pick(snapshotPoints) : undefined;
    const afterMs = random.pick([0, 0, random.int(1, 20)]);
    const isAimed = moment !== undefined && needsSnapshot;
    if (isAimed) nemesis.crashAt(away, moment, afterMs);
    world.start(away);
    // On the slowest disk, a snapshot takes seconds to reach its end.
    world.runUntil(() => world.node(away) === undefined, (isAimed ? 8 : 2) * MOMENT_MS_MAX);
    if (random.chance(0.5)) nemesis.isolate(leader);
    world.start(away);
    world.runFor(random.int(0, 400));
  },
];

function powerAt(nodes: number): Scenario {
  return {
    name: `power-${nodes}`,
    summary:
      'nodes lose power during log appends, truncations, flushes and snapshot installs; nothing acknowledged is lost',
    nodes,
    replication: nodes,
    partitions: 1,
    seconds: 20,
    limits: (random) => ({
      retainedEntriesMax: random.pick([0, random.int(1, 12), 200]),
      snapshotChunkBytes: random.int(40, 600),
      entryCommandsMax: random.int(1, 4),
      messageEntryBytesMax: random.int(100, 2000),
      acceptsInFlightMax: random.int(1, 8),
      // States are flushed constantly, so that the power can fail during a flush.
      flushBytes: random.int(1, 1000),
    }),
    run(run) {
      const load = { clients: 8, readers: 2, pauseMs: [0, 80] } as const;
      strikeAgainAndAgain(run, { load, quietMs: [100, 500], strokes, okRateMin: 0.75 });
    },
  };
}

export const power: readonly Scenario[] = [powerAt(3), powerAt(5)];

/** Heals all links except those of the former leader. */
function meetWithout({ nemesis, world }: Run, leader: ProcessId): void {
  world.network.healAll();
  nemesis.isolate(leader);
}

/** Adds network noise with many duplicated frames. */
function noisy({ nemesis, random }: Run): void {
  nemesis.noise({
    ...calmNetwork,
    delayUs: [100, random.pick([600, 3000])],
    loss: random.int(0, 3) / 100,
    duplication: random.int(0, 40) / 100,
  });
}
