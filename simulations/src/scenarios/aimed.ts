/**
 * Faults that are timed to do the most harm, under heavy load: during an election, during a snapshot transfer, while
 * entries are sent but not yet decided, and while only some clients still reach the old leader.
 */
import type { Run, Scenario } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import { processName } from '../world/process-name.ts';
import type { Stroke } from './strokes.ts';
import { GROUP, leaveBehind, strikeAgainAndAgain } from './strokes.ts';

/** The interval at which the condition for a fault is tested, in milliseconds. */
const LOOK_MS = 0.2;
const MOMENT_MS_MAX = 1500;
/** Elections count as over once no leader or ballot has changed for this long. */
const SETTLE_MS = 400;
/** How long the leader is watched after an isolated member returns. The return must cause no election. */
const RETURN_MS = 600;
/** The delay of a request for a snapshot, which is long enough for an election in between. */
const REQUEST_MS = 700;
/** The number of clients that only read. They are the workload's first clients. */
const READERS = 4;
/** The number of operations in flight when a leader is isolated. */
const BURST = 24;

const strokes: readonly Stroke[] = [
  /** Readers reach only the old leader and writers only its successor, so that a stale read shows at once. */
  function splitClients(run, leader) {
    const { nemesis, world, random } = run;
    const readers = run.load.processes.slice(0, READERS);
    const writers = run.load.processes.slice(READERS);
    nemesis.cutClients(readers, (_, process) => process === leader);
    nemesis.cutClients(writers, (_, process) => process !== leader);
    world.runFor(random.int(300, 800));
    if (random.chance(0.5)) noisy(run);
    nemesis.isolate(leader);
    world.runFor(random.int(300, 800));
  },

  /** A second node crashes while the new leader's first promises and accepts are in flight. */
  function crashDuringElection(run, leader) {
    const { nemesis, world, random } = run;
    const others = random.shuffle(world.processes.filter((process) => process !== leader));
    const [slow = 0, victim = 0] = others;
    if (random.chance(0.6)) nemesis.slowDisk(slow, random.int(5, 150));
    const ballot = highestBallot(run);
    if (random.chance(0.5)) nemesis.crash(leader);
    else nemesis.isolate(leader);
    world.runUntil(() => highestBallot(run) > ballot, MOMENT_MS_MAX, LOOK_MS);
    world.runFor(random.int(0, 30) / 10);
    nemesis.crash(random.chance(0.5) ? slow : victim);
    if (random.chance(0.5)) nemesis.isolate(random.pick(others));
    world.runFor(random.int(0, 200));
    world.startAll();
  },

  /** Slow disks make the new leader take long to decide the entries that it inherited. */
  function slowSuccessor(run, leader) {
    const { nemesis, world, random } = run;
    run.load.burst(BURST);
    for (const process of world.processes) if (process !== leader) nemesis.slowDisk(process, random.int(20, 200));
    world.runFor(random.int(0, 20) / 10);
    if (random.chance(0.5)) nemesis.crash(leader);
    else nemesis.isolate(leader);
    world.runFor(random.int(300, 900));
  },

  /** A leader is isolated for a while after it has sent entries to only some followers. */
  function cutInBurst(run, leader) {
    const { nemesis, world, random } = run;
    const [other = 0] = random.shuffle(world.processes.filter((process) => process !== leader));
    if (random.chance(0.5)) nemesis.cut(leader, other);
    if (random.chance(0.5)) nemesis.slowDisk(leader, random.int(5, 100));
    run.load.burst(BURST);
    world.runFor(random.int(2, 50) / 10);
    nemesis.isolate(leader);
    world.runFor(random.int(100, 700));
    world.network.healAll();
    world.runFor(random.int(0, 40) / 10);
    if (random.chance(0.6)) nemesis.crash(leader);
    world.runFor(random.int(0, 100));
    world.startAll();
  },

  powerLossAfterCut,

  /** A node crashes, or the leader is isolated, during a snapshot transfer to a replica that was down. */
  function strikeAtSnapshot(run, leader) {
    const { nemesis, world, random } = run;
    const { away } = leaveBehind(run, leader, MOMENT_MS_MAX);
    if (random.chance(0.4)) nemesis.slowDisk(away, random.int(5, 50));
    startAndFetch(run, away);
    world.runFor(random.int(0, 80) / 10);
    const strike = random.int(0, 3);
    if (strike === 0) nemesis.crash(away);
    if (strike === 1) nemesis.crash(leader);
    if (strike === 2) nemesis.isolate(leader);
    if (strike === 3) nemesis.crashAll(1);
    world.runFor(random.int(0, 300));
    world.startAll();
  },

  /**
   * A leader offers a snapshot, but has promised its successor's ballot by the time the request for the snapshot
   * arrives.
   */
  function snapshotOfDeposedLeader(run, leader) {
    const { nemesis, world } = run;
    // With three nodes, no majority would be left to elect a successor without the leader and the lagging member.
    if (world.processes.length < 5) return;
    const { away } = leaveBehind(run, leader, MOMENT_MS_MAX);
    const ofLeader = (a: ProcessId, b: ProcessId): boolean => a === leader || b === leader;
    const ofAway = (a: ProcessId, b: ProcessId): boolean => a === away || b === away;
    nemesis.keepOnly((a, b) => !ofAway(a, b) || ofLeader(a, b));
    nemesis.slowLink(away, leader, REQUEST_MS);
    startAndFetch(run, away);
    nemesis.keepOnly((a, b) => ofAway(a, b) === ofLeader(a, b));
    world.runFor(REQUEST_MS / 2);
    world.network.healAll();
    nemesis.keepOnly((a, b) => !ofAway(a, b) || ofLeader(a, b));
    world.runFor(2 * REQUEST_MS);
  },

  /** Clients cannot reach the leader, so their requests are forwarded, while a node restarts repeatedly. */
  function forward(run, leader) {
    const { nemesis, world, random } = run;
    nemesis.cutClients(run.load.processes, (_, process) => process !== leader);
    noisy(run);
    world.runFor(random.int(100, 400));
    const livesMs = Array.from({ length: random.int(1, 4) }, () => random.int(5, 150));
    nemesis.storm(random.chance(0.5) ? leader : random.pick(world.processes), livesMs);
    world.runFor(random.int(200, 800));
  },

  /**
   * One link of the leader is cut. The leader keeps its majority, and the member at the other end forwards requests
   * through a third node.
   */
  function cutOneLink(run) {
    const { nemesis, world, random } = run;
    const leader = settledLeader(run);
    if (leader === undefined) return;
    const expectSameLeader = watchLeader(run, leader);
    const other = random.pick(world.processes.filter((process) => process !== leader));
    nemesis.cut(leader, other);
    nemesis.cutClients(run.load.processes, (_, process) => process === other);
    world.runFor(random.int(300, 900));
    expectSameLeader('while one of its links was cut');
  },

  /** A member that was cut off comes back. */
  function returnOfMember(run) {
    const { nemesis, world, random } = run;
    const leader = settledLeader(run);
    if (leader === undefined) return;
    const expectSameLeader = watchLeader(run, leader);
    nemesis.isolate(random.pick(world.processes.filter((process) => process !== leader)));
    world.runFor(random.int(300, 1200));
    world.network.healAll();
    world.runFor(RETURN_MS);
    expectSameLeader('when a member returned');
  },
];

/**
 * A leader without a majority sends a member, in one append, decided entries that it missed and entries that will never
 * be decided. The successor truncates that append, and the member then loses power.
 */
function powerLossAfterCut(run: Run, leader: ProcessId): void {
  const { nemesis, world, random } = run;
  // With three nodes, no majority would be left to elect a successor without the leader and the lagging member.
  if (world.processes.length < 5) return;
  const away = random.pick(world.processes.filter((process) => process !== leader));
  const isOfPair = (process: ProcessId): boolean => process === leader || process === away;
  nemesis.cutClients(run.load.processes, (_, process) => process === leader);
  nemesis.isolate(away);
  world.runFor(random.int(50, 300));
  nemesis.isolate(leader);
  world.runFor(random.int(10, 100));
  const ballot = highestBallot(run);
  world.network.healAll();
  nemesis.keepOnly((a, b) => isOfPair(a) === isOfPair(b));
  world.runUntil(() => highestBallot(run) > ballot, MOMENT_MS_MAX, LOOK_MS);
  world.network.healAll();
  world.runFor(random.int(0, 200));
  nemesis.crash(away);
  world.runFor(random.int(0, 100));
  world.startAll();
}

function aimedAt(nodes: number, chosen = strokes): Scenario {
  return {
    name: `aimed-${nodes}`,
    summary: 'under heavy load, faults are timed to hit elections, snapshot transfers and log replication',
    nodes,
    replication: nodes,
    partitions: 1,
    seconds: 20,
    mixed: true,
    limits: (random) => ({
      retainedEntriesMax: random.int(0, 12),
      snapshotChunkBytes: random.int(40, 600),
      entryCommandsMax: random.int(1, 4),
      messageEntryBytesMax: random.int(60, 400),
      acceptsInFlightMax: random.int(1, 8),
      sessionWindowMax: random.int(2, 64),
    }),
    run(run) {
      const load = { clients: 10, readers: READERS, pauseMs: [0, 60] } as const;
      strikeAgainAndAgain(run, { load, quietMs: [200, 700], strokes: chosen, okRateMin: 0.9 });
    },
  };
}

const truncatedAppend: Scenario = {
  ...aimedAt(5, [powerLossAfterCut]),
  name: 'truncated-append',
  summary: 'a member loses power after a new leader has truncated its log; the dropped entries do not come back',
  seconds: 4,
  // The default limits keep an append whole, and keep it in the log.
  limits: () => ({}),
};

export const aimed: readonly Scenario[] = [aimedAt(3), aimedAt(5), truncatedAppend];

/** Starts the lagging node, and runs until it requests a snapshot. */
function startAndFetch({ world }: Run, away: ProcessId): void {
  let fetches = false;
  const stop = world.watch({
    onNote: (line) => (fetches ||= line.startsWith(`${processName(away)}: requests a snapshot`)),
  });
  world.start(away);
  world.runUntil(() => fetches, 2 * MOMENT_MS_MAX, LOOK_MS);
  stop();
}

function noisy({ nemesis, random }: Run): void {
  nemesis.noise({
    delayUs: [100, random.pick([1000, 5000, 50_000])],
    loss: random.int(0, 5) / 100,
    duplication: random.int(0, 20) / 100,
    clientReset: 0,
    clientDuplication: random.int(0, 10) / 100,
  });
}

function highestBallot({ world }: Run): number {
  return Math.max(0, ...world.up.map((process) => world.node(process)?.group(GROUP)?.term.number ?? 0));
}

/** Returns the leader if all nodes agree on it, and still do after `SETTLE_MS`. */
function settledLeader({ world }: Run): ProcessId | undefined {
  const seen = (): string => world.processes.map((process) => world.node(process)?.group(GROUP)?.leader).join();
  const ballot = (): string => world.processes.map((p) => world.node(p)?.group(GROUP)?.term.number).join();
  world.runFor(SETTLE_MS);
  const before = `${seen()} ${ballot()}`;
  world.runFor(SETTLE_MS);
  const [first = 0, ...others] = world.processes.map((process) => world.node(process)?.group(GROUP)?.leader);
  const isSettled = before === `${seen()} ${ballot()}` && first !== 0 && others.every((leader) => leader === first);
  return isSettled ? world.processOf(first) : undefined;
}

/**
 * Starts to watch a leader that no node has a reason to depose. The returned function ends the watch, and expects that
 * the leader still leads, unless it has transferred leadership itself.
 */
function watchLeader(run: Run, leader: ProcessId): (when: string) => void {
  const { world } = run;
  let madeRoom = false;
  const stop = world.watch({
    onNote: (line) => (madeRoom ||= line.startsWith(`${processName(leader)}: transfers leadership `)),
  });
  return (when) => {
    stop();
    run.expect(madeRoom || world.node(leader)?.group(GROUP)?.serves === true, `the leader was deposed ${when}`);
  };
}
