/**
 * `kvorum cluster set leaders single`: one node leads every group that it hosts, one other node stands in while it is
 * unwell, and the groups move no more often than that needs.
 */
import type { NodeId } from '@kvorum/common';
import { defaultTimings, nodeName } from '@kvorum/common';
import type { RoutineChange } from '../faults/operator.ts';
import type { Run, Scenario } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import { awaitLayout, complete, drain, elastic } from './changes.ts';
import { BURST_OPERATIONS } from './chaos.ts';
import { LEADER_CRASH_OUTAGE_MS_MAX } from './crashes.ts';

const { leaderTransferPauseMs, leaderWarmUpMs } = defaultTimings;
/** An election, and the transfers to a stand-in that may just have ended its warm-up. */
const GATHERED_MS_MAX = leaderWarmUpMs + 1000;
/** The time within which the peers notice a node that still answers, but is unwell. */
const NOTICED_MS_MAX = 15_000;
/** The peers remember a slow disk or late replies for a while. */
const RETURN_MS_MAX = 60_000;
/** To the winner of an election, from there to the stand-in, and back. */
const MOVES_PER_FAULT_MAX = 3;
const FLAPS = 8;
/** The probation after the third failure outlasts the remaining flaps. */
const RETURNS = 2;
const LOOK_MS = 20;

/** Each function returns once the node has lost its groups, or is about to. */
const faults = {
  kill(run, victim) {
    run.nemesis.kill(victim);
    run.longest('longest gap ms', run.requireProgress(LEADER_CRASH_OUTAGE_MS_MAX, 'after the leader died'));
  },
  shutdown: ({ world }, victim) => world.shutDown(victim),
  isolation: ({ nemesis }, victim) => nemesis.isolate(victim),
  'slow disk'({ nemesis, world }, victim) {
    nemesis.slowDisk(victim, 300);
    world.runFor(NOTICED_MS_MAX);
  },
} satisfies Record<string, (run: Run, victim: ProcessId) => void>;

const cluster = {
  nodes: 3,
  seconds: 3,
  turnUsMax: 100,
  shape: (random) => ({ nodes: random.pick([3, 3, 5]), replication: 3, partitions: random.int(3, 5) }),
  unsuited: ({ traits }) => (traits.leader === 'one' ? undefined : 'it has no leaders'),
} satisfies Partial<Scenario>;

const failover: Scenario = {
  ...cluster,
  name: 'single-leader',
  summary:
    'the single leader is killed, stopped, cut off, or has a slow disk; one other node stands in until it is well',
  // A short memory makes each fault count as the node's first.
  timings: { leaderFailureMemoryMs: leaderWarmUpMs },
  run(run) {
    const { random, world } = run;
    const { leader, standIn } = begin(run);
    const moves = countMoves(run);
    for (const [name, inflict] of random.shuffle(Object.entries(faults))) {
      moves.clear();
      run.load.burst(BURST_OPERATIONS);
      inflict(run, processOf(run, leader));
      run.longest('stand-in leads all after ms', requireLeader(run, standIn, GATHERED_MS_MAX, `after the ${name}`));
      run.load.burst(BURST_OPERATIONS);
      world.runFor(random.int(0, run.durationMs));
      run.heal();
      requireLeader(run, leader, RETURN_MS_MAX, `once the ${name} is over`);
      world.runFor(leaderTransferPauseMs);
      const most = Math.max(...moves.values());
      run.expect(
        most <= MOVES_PER_FAULT_MAX || isDisruptive(run.protocol),
        `placement: a group changed its leader ${most} times for one ${name}`,
      );
    }
    run.setLeaders(undefined);
    run.load.burst(BURST_OPERATIONS);
    run.finish({ okShareMin: 0.5 });
  },
};

const flapping: Scenario = {
  ...cluster,
  name: 'single-leader-flaps',
  summary: "the single leader's links keep failing; it gets its groups back twice, and then only once it is stable",
  unsuited: (protocol) =>
    isDisruptive(protocol.name)
      ? 'a node that was cut off deposes the leader when it returns'
      : cluster.unsuited(protocol),
  run(run) {
    const { nemesis, world } = run;
    const { leader, standIn } = begin(run);
    const returns = new Map<number, number>();
    for (let flap = 0; flap < FLAPS; flap += 1) {
      nemesis.isolate(processOf(run, leader));
      run.load.burst(BURST_OPERATIONS);
      world.runFor(1000);
      nemesis.heal();
      world.runFor(leaderTransferPauseMs + 1000);
      for (const group of ledBy(run, leader)) returns.set(group, (returns.get(group) ?? 0) + 1);
    }
    const most = Math.max(0, ...returns.values());
    run.expect(most === RETURNS, `placement: a group returned ${most} times in ${FLAPS} flaps`);
    const strays = hostedBy(run, standIn).filter((group) => !ledBy(run, standIn).includes(group));
    run.expect(strays.length === 0, `placement: ${nodeName(standIn)} does not lead groups ${strays.join()}`);
    run.heal();
    requireLeader(run, leader, 64 * leaderWarmUpMs, 'once it is stable');
    run.finish({ okShareMin: 0.5 });
  },
};

const removal: Scenario = {
  ...elastic,
  name: 'single-leader-leaves',
  summary: 'the preferred node is replaced, and its successor is drained; one node leads after each step',
  nodes: 4,
  partitions: 4,
  seconds: 3,
  timings: { ...elastic.timings, deadAfterMs: 0 },
  run(run) {
    const { nemesis, random, roster, world } = run;
    run.form();
    const victim = random.pick(world.processes);
    const lost = roster.idOf(victim);
    run.setLeaders({ preferred: lost });
    run.startLoad({ pauseMs: [0, 300] });
    nemesis.wipe(victim, random.pick(world.processes.filter((process) => process !== victim)), lost);
    run.load.burst(BURST_OPERATIONS);
    awaitLayout(run, 'the replacement', ({ nodes }) => nodes.every(({ id }) => id !== lost));
    run.requireWithin(RETURN_MS_MAX, () => roster.members.includes(victim), 'the new node is no member');
    requireLeader(run, roster.idOf(victim), RETURN_MS_MAX, 'in place of the node that it replaced');
    complete(run, drain(run, [victim]));
    const { singleLeader, nodes } = roster.layout;
    run.expect(JSON.stringify(singleLeader) === '{}', `placement: the setting is ${JSON.stringify(singleLeader)}`);
    requireLeader(run, Math.min(...nodes.map(({ id }) => id)), GATHERED_MS_MAX, 'after the drain');
    run.heal();
    run.finish({ okShareMin: 0.3 });
  },
};

export const singleLeader: readonly Scenario[] = [failover, flapping, removal];

/** Mostly `single`, with or without a preferred node. The cluster may refuse the change. */
export function randomLeaders({ random, roster }: Run): RoutineChange {
  if (random.chance(0.25)) return { type: 'leaders', singleLeader: undefined };
  return {
    type: 'leaders',
    singleLeader: random.pick([{}, ...roster.layout.nodes.map(({ id }) => ({ preferred: id }))]),
  };
}

/** Whether a member can depose a working leader on its own. See docs/lab/comparison.md. */
function isDisruptive(protocol: string): boolean {
  return protocol === 'multi-paxos';
}

/** Forms a cluster with a single leader, which is named in half of the runs, and starts a load. */
function begin(run: Run): { readonly leader: NodeId; readonly standIn: NodeId } {
  const { random, world } = run;
  run.form();
  const preferred = random.chance(0.5) ? random.int(1, world.options.nodes) : undefined;
  run.setLeaders({ preferred });
  run.startLoad({ clients: 4, keys: 8, pauseMs: [0, 1000] });
  const leader = preferred ?? 1;
  requireLeader(run, leader, leaderTransferPauseMs, 'after the setting');
  return { leader, standIn: leader === 1 ? 2 : 1 };
}

/** Requires that the node leads every group that it hosts within the limit. Returns the time taken. */
function requireLeader(run: Run, node: NodeId, limitMs: number, when: string): number {
  const startMs = run.world.nowMs;
  const leadsAll = (): boolean => ledBy(run, node).length === hostedBy(run, node).length;
  const hasGathered = leadsAll() || run.world.runUntil(leadsAll, limitMs, LOOK_MS);
  const share = `${ledBy(run, node).length} of its ${hostedBy(run, node).length} groups`;
  run.require(hasGathered, `placement: ${nodeName(node)} leads only ${share} ${when}`);
  return run.world.nowMs - startMs;
}

/** Keeps count of how often each group gets another leader. */
function countMoves({ world }: Run): Map<number, number> {
  const moves = new Map<number, number>();
  const leaders = new Map<number, { readonly process: ProcessId; readonly term: number }>();
  world.watch({
    onTurn: (process) => {
      for (let group = 0; group <= world.options.partitions; group += 1) {
        const replica = world.node(process)?.group(group);
        const former = leaders.get(group);
        // A leader that is cut off serves for a moment beside its successor.
        if (replica?.serves !== true || replica.term.number < (former?.term ?? 0)) continue;
        leaders.set(group, { process, term: replica.term.number });
        if (former !== undefined && former.process !== process) moves.set(group, (moves.get(group) ?? 0) + 1);
      }
    },
  });
  return moves;
}

function hostedBy({ roster }: Run, node: NodeId): number[] {
  return roster.layout.groups.filter(({ members }) => members.includes(node)).map(({ id }) => id);
}

function ledBy(run: Run, node: NodeId): number[] {
  return hostedBy(run, node).filter((group) => run.world.node(processOf(run, node))?.group(group)?.serves === true);
}

function processOf({ roster }: Run, node: NodeId): ProcessId {
  return roster.processOf(node) as ProcessId;
}
