/** Scenarios without lasting failures: bootstrap and steady load, also on a slow network. */
import { defaultTimings } from '@kvorum/common';
import type { Run, Scenario } from '../run/run.ts';
import { calmNetwork } from '../world/network.ts';
import type { World } from '../world/world.ts';

export const formation: Scenario = {
  name: 'formation',
  summary: 'nodes start in any order, and some crash and restart during bootstrap; exactly one cluster forms',
  nodes: 5,
  replication: 3,
  seconds: 5,
  run(run) {
    const { world, random } = run;
    for (const process of random.shuffle(world.processes)) {
      world.start(process);
      world.runFor(random.int(0, 300));
      if (random.chance(0.4)) {
        run.nemesis.crash(process);
        run.count('crashes during formation');
      }
    }
    world.runFor(random.int(0, 500));
    world.startAll();
    const formed = world.runUntil(() => run.allHealthy(), 3000);
    const nodes = world.processes.flatMap((process) => world.node(process) ?? []);
    const clusters = new Set(nodes.flatMap(({ clusterId }) => clusterId || []));
    const ids = nodes.flatMap(({ id }) => id || []);
    run.expect(clusters.size <= 1, `nodes are of ${clusters.size} clusters`);
    run.expect(new Set(ids).size === ids.length, 'two nodes have the same id');
    run.require(formed, 'the cluster did not form within 3 s of the last start');
    run.startLoad();
    world.runFor(run.durationMs);
    run.finish({ okShareMin: 0.54, okRateMin: 0.98 });
  },
};

/** The longest gap between two heartbeats is two rounds, because the nodes' rounds are not aligned. */
const HEARTBEAT_MS_MAX = 2 * defaultTimings.heartbeatRoundMs;

export const steadyLoad: Scenario = {
  name: 'steady-load',
  summary:
    'no faults; heartbeats arrive in time, every operation succeeds, and leaders are stable and spread over the nodes',
  nodes: 3,
  seconds: 20,
  run(run) {
    run.form();
    run.awaitLeadersAtHome();
    const longestSilenceMs = watchSilence(run.world);
    run.world.runFor(1000);
    const silenceMs = longestSilenceMs();
    run.expect(silenceMs <= HEARTBEAT_MS_MAX, `a node heard nothing of another one for ${silenceMs.toFixed(0)} ms`);
    const before = leaders(run.world);
    run.startLoad();
    run.world.runFor(run.durationMs);
    run.expect(leaders(run.world).join() === before.join(), 'a leader changed without a fault');
    run.expect(new Set(before.map((name) => name.split('/')[0])).size > 1, 'one node leads every group');
    run.finish({ okShareMin: 0.58, okRateMin: 1 });
  },
};

/**
 * The frames that an idle node sends per round. It probes about six nodes that share its groups and one other node, and
 * answers as many probes. Probing all nodes would take 200 frames.
 */
const FRAMES_PER_ROUND_MAX = 15;

export const manyNodes: Scenario = {
  name: 'many-nodes',
  summary: '100 nodes; an idle node exchanges heartbeats with only a few others, and all nodes serve requests',
  nodes: 100,
  replication: 3,
  partitions: 100,
  seconds: 2,
  run(run) {
    const { world } = run;
    run.form();
    let frames = 0;
    const stop = world.network.watch(() => {
      frames += 1;
    });
    const rounds = 20;
    world.runFor(rounds * defaultTimings.heartbeatRoundMs);
    stop();
    const perRound = frames / rounds / world.processes.length;
    run.expect(perRound <= FRAMES_PER_ROUND_MAX, `an idle node sends ${perRound.toFixed(1)} frames in a round`);
    run.startLoad();
    world.runFor(run.durationMs);
    run.finish({ okShareMin: 0.54, okRateMin: 0.98 });
  },
};

/**
 * Starts to watch the links. The returned function gives the longest time so far for which a node received nothing from
 * a peer, in milliseconds.
 */
function watchSilence({ network, processes, schedule }: World): () => number {
  const pairs = processes.flatMap((from) => processes.filter((to) => to !== from).map((to) => `${from}-${to}`));
  const heardUs = new Map(pairs.map((pair) => [pair, schedule.nowUs]));
  let longestUs = 0;
  const hear = (pair: string): void => {
    const beforeUs = heardUs.get(pair);
    if (beforeUs === undefined) return;
    longestUs = Math.max(longestUs, schedule.nowUs - beforeUs);
    heardUs.set(pair, schedule.nowUs);
  };
  const stop = network.watch((from, to, _frame, _sentUs, fate) => {
    if (fate === 'delivered') hear(`${from}-${to}`);
  });
  return () => {
    stop();
    for (const pair of pairs) hear(pair);
    return longestUs / 1000;
  };
}

/** The leader of each group with its ballot number, as the leaders themselves report it. */
function leaders(world: World): string[] {
  const names: string[] = [];
  for (let group = 0; group <= world.options.partitions; group += 1) {
    for (const process of world.up) {
      const view = world.node(process)?.group(group);
      if (view?.serves === true) names.push(`${process}/${view.term.number}`);
    }
  }
  return names;
}

export const littleUnflushed: Scenario = {
  name: 'little-unflushed',
  summary: 'the limit on unflushed state is tiny, which forces constant flushes; writes continue',
  nodes: 3,
  partitions: 1,
  seconds: 10,
  limits: () => ({ unflushedBytesMax: 400 }),
  run(run) {
    run.form();
    run.startLoad();
    run.world.runFor(run.durationMs);
    run.finish({ okShareMin: 0.58, okRateMin: 1 });
  },
};

/** Within this time, the heartbeat rounds have adapted to the slow replies. */
const ADAPTED_MS = 10_000;

/** A scenario in which `slow` delays the network. Once the nodes have adapted, none may be suspected any more. */
function slowAnswers(name: string, summary: string, okShareMin: number, slow: (run: Run) => void): Scenario {
  return {
    name,
    summary,
    nodes: 3,
    partitions: 2,
    seconds: 20,
    run(run) {
      run.form();
      slow(run);
      run.world.runFor(ADAPTED_MS);
      // A leader that was elected before may still transfer its group to the preferred member.
      const elections: string[] = [];
      const isElection = (line: string): boolean =>
        /leads group \d+ with/.test(line) && !line.endsWith('transferred leadership');
      run.world.watch({ onNote: (line) => (isElection(line) ? void elections.push(line) : undefined) });
      run.startLoad();
      run.world.runFor(run.durationMs);
      run.expect(elections.length === 0, `a leader was elected though all nodes are up: ${elections.join('; ')}`);
      run.heal();
      // A few operations may fail, because new clients must also learn how long replies take.
      run.finish({ okShareMin, okRateMin: 0.95 });
    },
  };
}

export const distantNodes = slowAnswers(
  'distant-nodes',
  'every message between nodes takes 320 ms; leaders are stable and the cluster stays available',
  0.01,
  ({ world, nemesis }) => {
    for (const from of world.processes)
      for (const to of world.processes) if (from !== to) nemesis.slowLink(from, to, 320);
  },
);

export const busyMachine = slowAnswers(
  'busy-machine',
  'messages are delayed by up to 100 ms, as on an overloaded CPU; leaders are stable and the cluster stays available',
  0.05,
  ({ nemesis }) => nemesis.noise({ ...calmNetwork, delayUs: [100, 100_000] }),
);
