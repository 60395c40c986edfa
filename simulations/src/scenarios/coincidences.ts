/**
 * Scenarios that each repeat one coincidence of faults, with the limits under which it matters. A random mix of faults
 * produces such a coincidence only once in many runs.
 */
import type { Scenario } from '../run/run.ts';
import { calmNetwork } from '../world/network.ts';
import type { Stroke } from './strokes.ts';
import { leaveBehind, strikeAgainAndAgain } from './strokes.ts';

/** The longest wait for the moment at which a fault is aimed. */
const MOMENT_MS_MAX = 2000;
const RECOVERY_MS_MAX = 3000;

/** With this many keys, a lost write is seldom overwritten before a client or a checker sees the loss. */
const load = { clients: 8, keys: 40, pauseMs: [0, 60] } as const;

function repeating(shape: Pick<Scenario, 'name' | 'summary' | 'limits'>, stroke: Stroke): Scenario {
  return {
    ...shape,
    nodes: 3,
    partitions: 1,
    seconds: 4,
    unsuited: ({ traits }) => (traits.order === 'log' ? undefined : 'it has no log'),
    run: (run) => strikeAgainAndAgain(run, { load, quietMs: [200, 400], strokes: [stroke], okRateMin: 0.75 }),
  };
}

const queuedCommits = repeating(
  {
    name: 'queued-commits',
    summary: 'the follower that completes a majority loses power between two commits; no acknowledged write is lost',
  },
  ({ nemesis, world, random }, leader) => {
    const [needed = 0, other = 0] = random.shuffle(world.processes.filter((process) => process !== leader));
    nemesis.cut(leader, other);
    nemesis.slowDisk(needed, random.int(20, 60));
    world.runFor(random.int(60, 150));
    nemesis.crash(needed);
    world.network.healAll();
    nemesis.isolate(leader);
    world.start(needed);
    world.runFor(random.int(500, 800));
  },
);

const compactedLog = repeating(
  {
    name: 'compacted-log',
    summary: 'a node loses power soon after it has compacted its log; it restarts with no gap between state and log',
    limits: (random) => ({ retainedEntriesMax: 0, flushBytes: random.int(1000, 8000) }),
  },
  ({ nemesis, world, random }) => {
    const victim = random.pick(world.processes);
    // The slow disk lets the node apply further entries during the flush.
    nemesis.slowDisk(victim, random.int(5, 20));
    nemesis.crashAt(victim, 'state commit: reported', random.int(10, 80));
    world.runUntil(() => world.node(victim) === undefined, MOMENT_MS_MAX);
  },
);

const repeatedParts = repeating(
  {
    name: 'repeated-parts',
    summary: 'parts of a throttled snapshot are lost and requested again; the follower installs every record',
    limits: () => ({
      retainedEntriesMax: 10,
      flushBytes: 1000,
      snapshotChunkBytes: 200,
      snapshotBytesPerSecond: 20_000,
    }),
  },
  (run, leader) => {
    const { away, needsSnapshot } = leaveBehind(run, leader, MOMENT_MS_MAX);
    if (needsSnapshot) run.count('snapshots needed');
    run.expect('snapshots needed' in run.counts, 'no follower has needed a snapshot');
    run.nemesis.noise({ ...calmNetwork, loss: 0.15 });
    run.world.start(away);
    run.world.runFor(1000);
  },
);

const lostAccepts = repeating(
  {
    name: 'lost-accepts',
    summary: 'all accepts in flight are lost while the connections stay open; the group resumes without another fault',
    limits: () => ({ acceptsInFlightMax: 1 }),
  },
  (run) => {
    run.nemesis.noise({ ...calmNetwork, loss: 1 });
    run.load.burst(load.clients);
    run.world.runFor(run.random.int(5, 20));
    run.nemesis.heal();
    run.requireProgress(RECOVERY_MS_MAX, 'after the loss of accepts');
  },
);

const overwrittenProposals = repeating(
  {
    name: 'overwritten-proposals',
    summary: "a deposed leader finds other entries in place of its proposals; no client gets another's result",
    limits: () => ({ entryCommandsMax: 1 }),
  },
  (run, leader) => {
    const { nemesis, world, random } = run;
    // Half of the clients wait for the old leader, and the others fill its successor's log.
    const waiting = run.load.processes.slice(run.load.processes.length / 2);
    nemesis.cutClients(run.load.processes, (client, process) => waiting.includes(client) === (process === leader));
    world.runFor(random.int(300, 600));
    nemesis.isolate(leader);
    world.runFor(random.int(10, 40));
    // The pause keeps the leader from noticing that it has lost its quorum.
    const pauseMs = random.int(200, 400);
    nemesis.pause(leader, pauseMs);
    // The leader's clients are paused too, or they would give up on it.
    for (const client of waiting) nemesis.pauseClient(client, pauseMs + 50);
    world.network.healAll();
    world.runFor(pauseMs + 200);
  },
);

export const coincidences: readonly Scenario[] = [
  queuedCommits,
  compactedLog,
  repeatedParts,
  lostAccepts,
  overwrittenProposals,
];
