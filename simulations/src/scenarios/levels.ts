/**
 * Reads at every consistency level, at any member, amid faults. Each read must satisfy its level, and followers must
 * serve some reads.
 */
import { encodeUtf8, groupOfKey } from '@kvorum/common';
import type { Freshness } from '@kvorum/client/core';
import { defaultClientTimings } from '@kvorum/client/core';
import type { LevelFigures } from '../checkers/index.ts';
import { checkLevels } from '../checkers/index.ts';
import type { Run, Scenario } from '../run/run.ts';
import type { LevelLoadOptions } from '../workload/level-load.ts';
import { LevelLoad } from '../workload/level-load.ts';
import { calmNetwork, HALF_OPEN_US } from '../world/network.ts';
import { randomLoad, shrunkLimits, strikeAtRandom, strikes } from './chaos.ts';

const IDLE_MS_MAX = 5000;

export const everyLevel: LevelLoadOptions = {
  clients: 6,
  keys: 6,
  pauseMsMax: 200,
  levels: [
    ...(['linearizable', 'linearizable:any', 'bounded', 'sequential', 'sequential'] as const),
    ...(['causal', 'causal', 'session', 'eventual'] as const),
  ],
};

function levelsOf(
  shape: Pick<Scenario, 'name' | 'nodes' | 'replication' | 'partitions' | 'limits'>,
  options = everyLevel,
): Scenario {
  return {
    ...shape,
    summary: 'random faults while clients read at every consistency level, from any replica',
    seconds: 30,
    mixed: true,
    run(run) {
      let load: LevelLoad | undefined;
      strikeAtRandom(run, strikes, (random) => {
        load = new LevelLoad(run.world, options);
        return randomLoad(random);
      });
      if (load !== undefined) judgeLevels(run, load);
      run.finish({ okShareMin: 0.2, faultyShareMin: 0.08, okRateMin: 0.35 });
    },
  };
}

/** A scenario in which `strike` makes followers lag behind their leaders. Some reads must then be stale. */
function oldNews(
  shape: Pick<Scenario, 'name' | 'summary' | 'partitions' | 'limits'>,
  options: (run: Run) => LevelLoadOptions,
  strike: (run: Run) => void,
): Scenario {
  return {
    ...shape,
    nodes: 3,
    seconds: 20,
    run(run) {
      run.form();
      // With few keys, some groups have many writes and others almost none.
      run.startLoad({ keys: 1, counters: 1, sums: 0 });
      const load = new LevelLoad(run.world, options(run));
      const endMs = run.world.nowMs + run.durationMs;
      while (run.world.nowMs < endMs) {
        strike(run);
        run.world.runFor(run.random.int(500, 2000));
      }
      run.heal();
      const { stale } = judgeLevels(run, load);
      const isStale = Object.values(stale).some((count) => count > 0);
      run.expect(isStale, 'no read was stale: nothing tells whether one may be');
      run.finish({ okShareMin: 0.2 });
    },
  };
}

function slowLinks({ world, nemesis, random }: Run): void {
  for (const from of world.processes)
    for (const to of world.processes) if (from < to) nemesis.slowLink(from, to, random.int(5, 80));
}

/**
 * Cuts one link. Both ends still reach the third node, so every leader stays, but a follower of each end receives
 * nothing.
 */
function cutOneLink({ world, nemesis, random }: Run): void {
  world.network.healAll();
  const [a, b] = random.shuffle(world.processes) as [number, number];
  nemesis.cut(a, b);
}

/** Also makes a wall clock jump, because no guarantee may depend on wall clocks. */
function cutOneLinkAndJump(run: Run): void {
  cutOneLink(run);
  run.nemesis.jumpClock(run.random.pick(run.world.processes), run.random.int(1, 20) * run.random.pick([-1000, 1000]));
}

function cutFollowerAndResetClients(run: Run): void {
  const { world, nemesis, random } = run;
  world.network.healAll();
  const leader = run.leaderOf(1);
  nemesis.cut(leader, random.pick(world.processes.filter((process) => process !== leader)));
  nemesis.noise({ ...calmNetwork, clientReset: 0.02 });
}

/**
 * Waits until a follower has served a read, for runs that are short or whose groups may have had no followers. A client
 * learns of new members with the next layout, and tries each member again once it has forgotten that member's latency.
 */
export function awaitFollowerRead({ world }: Run, load: LevelLoad): void {
  const { layoutAgeMsMax, latencyAgeMsMax, readerMsMax } = defaultClientTimings;
  world.runUntil(() => load.byFollowers > 0, layoutAgeMsMax + latencyAgeMsMax + readerMsMax, 10);
}

export function judgeLevels(run: Run, load: LevelLoad): LevelFigures {
  load.stop();
  const ended = run.world.runUntil(() => load.idle, IDLE_MS_MAX);
  run.expect(ended, 'reads at some level were still open 5 s after the last');
  // Keys that share a group after the last split have always shared one.
  const calls = load.calls.map((call) => ({ ...call, group: groupOfKey(run.roster.layout, encodeUtf8(call.key)) }));
  const figures = checkLevels(calls);
  const { complaints, stale, wentBack } = figures;
  for (const complaint of complaints) run.expect(false, complaint);
  run.count('reads at levels', load.calls.filter(({ kind }) => kind === 'read').length);
  run.count('reads by followers', load.byFollowers);
  if (load.exported > 0) {
    run.count('groups exported', load.exported);
    // A node that exports to a client notices a dead connection only late.
    const isOpen = (process: number): boolean => (run.world.node(process)?.pendingRequests ?? 0) > 0;
    run.world.runUntil(() => !run.world.up.some(isOpen), HALF_OPEN_US[1] / 1000);
  }
  run.expect(load.byFollowers > 0, 'no read was served by a follower');
  for (const [level, count] of Object.entries(stale)) run.count(`stale ${level} reads`, count);
  run.count('eventual reads that went back', wentBack);
  return figures;
}

const READ_TIMEOUT_MS = 2000;

/** A client reaches only one node, and that node reaches no peer, so no leader is available. */
const weakerAnswers: Scenario = {
  name: 'weaker-answers',
  summary:
    'one node after another is partitioned with a client; reads that allow a fallback to a weaker level still succeed',
  nodes: 3,
  partitions: 2,
  seconds: 20,
  run(run) {
    const { nemesis, random, world } = run;
    run.form();
    run.startLoad({ keys: 1, counters: 1, sums: 0 });
    const { core, process: client } = world.client();
    const key = encodeUtf8('key');
    const read = (timeoutMs: number, freshness?: Freshness): string => {
      let told = 'no answer';
      core.submit(
        { type: 'get', key },
        timeoutMs,
        (outcome) => {
          told = outcome instanceof Error ? outcome.message : (outcome.fellBack ?? 'served');
        },
        freshness,
      );
      world.runUntil(() => told !== 'no answer', 2 * timeoutMs);
      return told;
    };
    const endMs = world.nowMs + run.durationMs;
    while (world.nowMs < endMs) {
      // After this read, the client knows the layout and has seen a revision.
      run.expect(read(READ_TIMEOUT_MS) === 'served', 'a read was not answered, though nothing was wrong');
      const alone = random.pick(world.processes);
      for (const other of world.processes) {
        if (other === alone) continue;
        nemesis.cut(alone, other);
        world.network.cut(client, other);
      }
      world.runFor(random.int(0, 1000));
      const level = random.pick(['bounded', 'sequential', 'causal', 'session'] as const);
      const freshness = level === 'bounded' ? { level, ageMsMax: 0 } : { level };
      const told = read(random.int(1000, READ_TIMEOUT_MS), { ...freshness, fallback: 'weaker' });
      run.expect(['served', 'weaker'].includes(told), `a ${level} read that takes whatever there is: ${told}`);
      if (told === 'weaker') run.count('weaker answers');
      nemesis.heal();
      run.requireProgress(5000, 'after a cut');
    }
    run.heal();
    run.finish({ okShareMin: 0.2 });
  },
};

/** A page counts as a read of every key in its range, at one revision. */
const pages: Scenario = {
  ...levelsOf({ name: 'pages-3', nodes: 3, partitions: 2 }, { ...everyLevel, keys: 12, pages: 0.6 }),
  summary:
    'random faults while clients scan pages of keys at every consistency level; each page is a consistent snapshot',
};

const exports: Scenario = {
  ...levelsOf(
    { name: 'exports-3', nodes: 3, partitions: 2, limits: () => ({ exportPageBytes: 60 }) },
    { ...everyLevel, keys: 16, exports: 0.2 },
  ),
  summary: 'random faults while clients export whole groups page by page; each export is a consistent snapshot',
};

const ofLevels: readonly Scenario[] = [
  weakerAnswers,
  pages,
  exports,
  levelsOf({ name: 'read-levels-3', nodes: 3 }),
  // Small limits make lagging members need snapshots, and cause some refusals.
  levelsOf({ name: 'read-levels-5', nodes: 5, replication: 5, partitions: 2, limits: shrunkLimits }),
  // Few reads make a run cheap, so that many more seeds can be run.
  levelsOf({ name: 'chaos-levels', nodes: 5, limits: shrunkLimits }, { ...everyLevel, keys: 3, pauseMsMax: 2000 }),
  oldNews(
    {
      name: 'slow-news',
      summary: "followers receive the leader's messages late; no read is staler than its level allows",
      partitions: 1,
    },
    () => ({ clients: 12, keys: 2, pauseMsMax: 40, levels: ['bounded'] }),
    slowLinks,
  ),
  oldNews(
    {
      name: 'late-members',
      summary:
        'a follower receives nothing from the leader; its eventual reads are stale, but return only values that were written',
      partitions: 1,
    },
    () => ({ clients: 12, keys: 2, pauseMsMax: 20, levels: ['eventual'] }),
    cutOneLink,
  ),
  oldNews(
    {
      name: 'one-leader-unheard',
      summary: 'a node receives the updates of only some groups; causal consistency holds across groups',
      partitions: 4,
    },
    // Each run uses one level, because a read at the other level would move its client away from a lagging member.
    ({ random }) => ({
      clients: 12,
      writers: 6,
      callsPerClient: 8,
      keys: 4,
      pauseMsMax: 20,
      levels: [random.pick(['sequential', 'causal'])],
    }),
    cutOneLinkAndJump,
  ),
  oldNews(
    {
      name: 'changing-readers',
      summary: 'broken connections move clients to a replica that lags; no session reads an older value than before',
      partitions: 1,
    },
    () => ({ clients: 8, writers: 2, callsPerClient: 40, keys: 2, pauseMsMax: 40, levels: ['session'] }),
    cutFollowerAndResetClients,
  ),
  oldNews(
    {
      name: 'transactions-unheard',
      summary: 'a replica misses a transaction across groups; no client sees a part of it',
      partitions: 3,
    },
    ({ random }) => ({
      clients: 8,
      writers: 3,
      callsPerClient: 8,
      deletes: 0,
      transactions: 1,
      keys: 4,
      pauseMsMax: 40,
      levels: [random.pick(['sequential', 'causal', 'session'])],
    }),
    cutOneLink,
  ),
  oldNews(
    {
      name: 'deleted-keys',
      summary:
        'keys are created and deleted; a client that has seen a deletion never sees the key again at a lagging replica',
      partitions: 1,
      // Clients evict each other's sessions, but must still remember what they have seen.
      limits: () => ({ sessionsPerGroupMax: 3 }),
    },
    ({ random }) => ({
      clients: 12,
      writers: 4,
      users: random.pick([1, 3]),
      deletes: 0.5,
      keys: 2,
      pauseMsMax: 20,
      levels: ['session'],
    }),
    cutOneLink,
  ),
];

export const readLevels = ofLevels.map((scenario): Scenario => ({
  ...scenario,
  unsuited: ({ traits }) => (traits.order === 'log' ? undefined : 'levels are about revisions, which only a log has'),
}));
