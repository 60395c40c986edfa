/**
 * Scenarios for protocols that replicate each key separately. Clients at every node compete for the same few keys. Each
 * protocol has one scenario with a random mix of faults, and one in which the power fails while writes have reached
 * only some members.
 */
import { METADATA_GROUP } from '@kvorum/common';
import { ELECTION_TIMEOUT_MS } from '../run/run.ts';
import type { Run, Scenario } from '../run/run.ts';
import type { World } from '../world/world.ts';
import type { WorkloadOptions } from '../workload/workload.ts';
import { calmNetwork } from '../world/network.ts';
import type { RandomStream } from '../world/random-stream.ts';
import { passingStrikes, strikeAtRandom, strikes } from './chaos.ts';
import type { Stroke } from './strokes.ts';
import { strikeAgainAndAgain } from './strokes.ts';

function registersOf(name: string, protocol: string): Scenario[] {
  const shape = { nodes: 3, partitions: 1, protocol };
  return [
    {
      ...shape,
      name,
      seconds: 30,
      summary: `random faults while clients at all nodes write the same few keys, replicated by ${protocol}`,
      mixed: true,
      run(run) {
        strikeAtRandom(run, strikes, contendedLoad);
        run.finish({ okShareMin: 0.2, faultyShareMin: 0.08, okRateMin: 0.35 });
      },
    },
    {
      ...shape,
      name: `${name}-power`,
      seconds: 10,
      summary: `nodes lose power while writes have reached only some replicas of ${protocol}`,
      run(run) {
        const load = { clients: 9, readers: 5, keys: 2, pauseMs: [0, 40] } as const;
        strikeAgainAndAgain(run, { load, quietMs: [0, 100], strokes, okShareMin: 0.2, okRateMin: 0.85 });
      },
    },
  ];
}

/** How long the load on a broadcast protocol continues after the faults have healed. */
const HEALED_MS = 5000;

/** A broadcast protocol needs every member for every write, so its scenario has only transient faults. */
function broadcastOf(protocol: string): Scenario {
  return {
    name: `registers-${protocol}`,
    nodes: 3,
    partitions: 1,
    protocol,
    seconds: 30,
    summary: `random transient faults while clients at all nodes write the same few keys, replicated by ${protocol}`,
    mixed: true,
    run(run) {
      strikeAtRandom(run, passingStrikes, contendedLoad);
      // One member may have been down throughout, so that nothing was written yet.
      run.world.runFor(HEALED_MS);
      run.finish({ okShareMin: 0.05, faultyShareMin: 0, okRateMin: 0.15 });
    },
  };
}

/**
 * Counts leadership transfers, and the elections that no transfer has caused. During a transfer, reordered frames may
 * make another member start an election too.
 */
function electionsIn(world: World): { readonly unasked: number; readonly transfers: number } {
  const sumOf = (name: 'elections_started_total' | 'leader_transfers_total', cause?: string): number =>
    world.processes
      .map((process) => world.metrics(process).value(name, cause === undefined ? {} : { cause }) ?? 0)
      .reduce((sum, value) => sum + value, 0);
  const causes = ['no-leader', 'silent', 'unable'].map((cause) => sumOf('elections_started_total', cause));
  return { unasked: causes.reduce((sum, started) => sum + started, 0), transfers: sumOf('leader_transfers_total') };
}

/**
 * The heartbeat rounds after which a Raft leader without a majority has stepped down, including the round in progress.
 */
const CUT_OFF_ROUNDS_MAX = 4;

const returningMember: Scenario = {
  name: 'returning-member',
  nodes: 5,
  replication: 5,
  partitions: 1,
  protocol: 'raft',
  seconds: 20,
  summary:
    'Raft nodes are partitioned and rejoin; a returning follower causes no election, and an isolated leader steps down',
  run(run) {
    run.form();
    // Writes are so rare that an isolated member may miss none.
    run.startLoad({ clients: 3, keys: 1, counters: 1, pauseMs: [0, 800] });
    const { nemesis, world, random } = run;
    const endMs = world.nowMs + run.durationMs;
    while (world.nowMs < endMs) {
      run.load.burst(40);
      world.runFor(100);
      const leader = run.leaderOf(1);
      const away = random.pick(world.processes);
      const isFollower = away !== leader && away !== run.leaderOf(METADATA_GROUP);
      const elections = electionsIn(world);
      nemesis.isolate(away);
      world.runFor(CUT_OFF_ROUNDS_MAX * ELECTION_TIMEOUT_MS);
      const leadsOn = away === leader && world.node(leader)?.group(1)?.serves === true;
      run.expect(!leadsOn, 'a leader without a majority leads on');
      world.runFor(random.int(0, 2000));
      world.network.healAll();
      world.runFor(random.int(300, 1000));
      const { unasked, transfers } = electionsIn(world);
      const isCalm = unasked === elections.unasked || transfers !== elections.transfers;
      run.expect(!isFollower || isCalm, 'there was an election though no leader was away');
    }
    run.heal();
    run.finish({ okShareMin: 0.85 });
  },
};

export const protocols: readonly Scenario[] = [
  ...registersOf('registers-abd', 'abd'),
  ...registersOf('registers-paxos', 'paxos-register'),
  ...registersOf('registers-fast-paxos', 'fast-paxos'),
  ...registersOf('registers-fast-paxos-uncoordinated', 'fast-paxos-uncoordinated'),
  ...registersOf('registers-that-converge', 'last-writer-wins'),
  broadcastOf('broadcast'),
  broadcastOf('broadcast-local-reads'),
  returningMember,
];

function contendedLoad(random: RandomStream): Partial<WorkloadOptions> {
  return {
    clients: 6,
    keys: random.int(1, 3),
    counters: 1,
    pauseMs: [0, random.pick([100, 300, 1000])],
    timeoutMs: random.pick([200, 1000, 5000]),
  };
}

const strokes: readonly Stroke[] = [
  /** All nodes lose power, and with it everything that they have sent but not persisted. */
  function powerLoss(run) {
    const { nemesis, world, random } = run;
    hinder(run);
    world.runFor(random.int(10, 60));
    nemesis.crashAll(random.int(1, 30));
    world.runFor(random.int(200, 500));
  },

  /** A node restarts in the middle of an operation, before the other nodes have finished that operation. */
  function quickRestarts(run) {
    const { nemesis, world, random } = run;
    hinder(run);
    world.runFor(random.int(10, 60));
    const livesMs = Array.from({ length: random.int(1, 3) }, () => random.int(5, 150));
    nemesis.storm(random.pick(world.processes), livesMs);
    world.runFor(random.int(200, 500));
  },

  /** One member's messages reach only one of its two peers, and with a delay. */
  function halfWritten(run) {
    const { nemesis, world, random } = run;
    const [a, b, c] = random.shuffle(world.processes) as [number, number, number];
    nemesis.cutOneWay(a, b);
    nemesis.slowLink(a, c, random.int(5, 50));
    world.runFor(random.int(100, 400));
  },
];

/** Makes the network lose, duplicate and reorder frames, and slows some disks. */
function hinder({ nemesis, world, random }: Run): void {
  nemesis.noise({ ...calmNetwork, delayUs: [100, random.int(1000, 20_000)], loss: 0.1, duplication: 0.1 });
  for (const process of world.processes) nemesis.slowDisk(process, random.pick([1, 5, 50]));
}
