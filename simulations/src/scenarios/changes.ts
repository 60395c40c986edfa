/**
 * What the scenarios with membership changes share: their settings, the operator's steps, and the checks of a settled
 * cluster.
 */
import type { ClusterChange, Layout } from '@kvorum/common';
import { METADATA_PROTOCOL, nodeName } from '@kvorum/common';
import { leaderOrder } from '@kvorum/common/internal';
import { SYNC_WINDOW_MS } from '@kvorum/server/core/internal';
import { placementComplaints } from '../checkers/index.ts';
import type { RoutineChange } from '../faults/operator.ts';
import { RECOVERY_JUMP } from '../run/configurations.ts';
import type { Run, Scenario } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import { processName } from '../world/process-name.ts';

export const DEAD_AFTER_MS = 6000;
const LEADER_TRANSFER_PAUSE_MS = 2000;
/** A healthy cluster accepts a change within this time, and completes it within `COMPLETE_MS_MAX`. */
const ACCEPTED_MS_MAX = 8000;
export const COMPLETE_MS_MAX = 30_000;
/** Within this time, removed replicas are deleted and leadership returns to the preferred leaders. */
const TIDY_MS_MAX = 10_000;
/**
 * How long a node may remember a slow disk. The node keeps one figure of its sync times per second. Heartbeat rounds
 * add each figure and later drop it, and each round may come a second late.
 */
const SLOW_DISK_MEMORY_MS_MAX = SYNC_WINDOW_MS + 4000;
const LOOK_MS = 10;

export const elastic = {
  timings: {
    deadAfterMs: DEAD_AFTER_MS,
    fullDiskPauseMs: DEAD_AFTER_MS,
    leaderTransferPauseMs: LEADER_TRANSFER_PAUSE_MS,
    leaderFailureMemoryMs: LEADER_TRANSFER_PAUSE_MS,
    lateReplyRounds: 50,
  },
  unsuited: ({ name }) => (name === METADATA_PROTOCOL ? undefined : 'its groups cannot change their members'),
} satisfies Partial<Scenario>;

export function add({ world }: Run, processes: readonly ProcessId[]): RoutineChange {
  return { type: 'add', addresses: processes.map((process) => world.address(process)) };
}

export function drain({ roster }: Run, processes: readonly ProcessId[]): RoutineChange {
  return { type: 'drain', nodes: processes.map((process) => roster.idOf(process)) };
}

/** Requires that the cluster accepts the change. Returns the layout with which it has answered. */
export function begin(run: Run, change: ClusterChange, limitMs = ACCEPTED_MS_MAX): Layout {
  const outcome = run.operator.insist(change, limitMs);
  const refusal = typeof outcome === 'string' ? outcome : undefined;
  run.require(refusal === undefined, `no progress: ${change.type} was refused: ${refusal}`);
  const accepted = outcome as Layout;
  awaitLayout(run, `epoch ${accepted.epoch}`, ({ epoch }) => epoch >= accepted.epoch);
  return accepted;
}

export function awaitLayout(
  run: Run,
  what: string,
  holds: (layout: Layout) => boolean,
  limitMs = COMPLETE_MS_MAX,
): void {
  const isReached = run.world.runUntil(() => holds(run.roster.layout), limitMs, LOOK_MS);
  run.require(isReached, `no progress towards ${what} within ${limitMs} ms: ${describeLayout(run.roster.layout)}`);
}

export function isSettled({ goal, groups, nodes }: Layout): boolean {
  return goal === undefined && groups.every(({ move }) => move === undefined) && nodes.every(({ leaving }) => !leaving);
}

/** Waits for the end of the change in progress, which may take only a few layouts per group and node. */
export function awaitSettled(run: Run): void {
  const { epoch, groups, nodes } = run.roster.layout;
  const startMs = run.world.nowMs;
  awaitLayout(run, 'the end of the change', isSettled, COMPLETE_MS_MAX);
  run.longest('change complete after ms', run.world.nowMs - startMs);
  // A group may finish one move and make another. Each move takes three layouts: planned, started and established.
  const layoutsMax = 6 * groups.length + nodes.length;
  const layouts = run.roster.layout.epoch - epoch;
  run.expect(layouts <= layoutsMax, `placement: the change took ${layouts} layouts, more than ${layoutsMax}`);
}

export function complete(run: Run, change: ClusterChange): void {
  const accepted = begin(run, change);
  awaitSettled(run);
  const { failure } = run.roster.layout;
  // A change that has nothing to do leaves the layout alone, with the failure of an earlier change.
  const hadNothingToDo = isSettled(accepted) && failure === accepted.failure;
  run.require(failure === undefined || hadNothingToDo, `no progress: ${change.type} failed: ${failure}`);
}

/**
 * Checks a healthy cluster after a rebalance: its layout is even, its nodes follow that layout, and nothing changes any
 * more.
 */
export function expectBalanced(run: Run, replication: number): void {
  const { world, roster } = run;
  const { layout } = roster;
  for (const complaint of placementComplaints(layout, replication)) run.expect(false, complaint);
  const startMs = world.nowMs;
  const hadSlowDisk = slowDisks(run).length > 0;
  expectNoneBy(run, startMs + TIDY_MS_MAX, misplacedReplicas);
  // A node gets no leadership while it remembers that its disk was slow.
  expectNoneBy(run, startMs + SLOW_DISK_MEMORY_MS_MAX, slowDisks);
  const leadersFromMs = hadSlowDisk ? world.nowMs : startMs;
  expectNoneBy(run, leadersFromMs + TIDY_MS_MAX, misplacedLeaders);
  begin(run, { type: 'rebalance' });
  world.runFor(LEADER_TRANSFER_PAUSE_MS);
  run.expect(
    roster.layout.epoch === layout.epoch,
    `placement: a balanced cluster changed: ${describeLayout(roster.layout)}`,
  );
  run.count(
    'configurations established',
    layout.groups.reduce((sum, { configuration = 0 }) => sum + (configuration % RECOVERY_JUMP), 0),
  );
}

/** Expects that there are no complaints by the time `untilMs`. */
function expectNoneBy(run: Run, untilMs: number, complaintsOf: (run: Run) => string[]): void {
  run.world.runUntil(() => complaintsOf(run).length === 0, untilMs - run.world.nowMs, 10 * LOOK_MS);
  for (const complaint of complaintsOf(run)) run.expect(false, complaint);
}

/** Lists the differences between the layout and the members' replicas and disks. */
function misplacedReplicas({ world, roster }: Run): string[] {
  return roster.members.flatMap((process) =>
    roster.layout.groups.flatMap(({ id, members, configuration = 0 }) => {
      const name = `placement: ${processName(process)}`;
      const replica = world.node(process)?.group(id);
      if (!members.includes(roster.idOf(process)))
        return replica || world.disk(process).holds(id) ? [`${name} keeps an orphan of group ${id}`] : [];
      const isCurrent = replica?.log?.configuration?.number === configuration;
      return isCurrent ? [] : [`${name} is not in configuration ${configuration} of group ${id}`];
    }),
  );
}

function misplacedLeaders({ world, roster }: Run): string[] {
  return roster.members.flatMap((process) =>
    roster.layout.groups
      .filter(({ members }) => leaderOrder(roster.layout, members)[0] === roster.idOf(process))
      .filter(({ id }) => !world.node(process)?.group(id)?.serves)
      .map(({ id }) => `placement: ${processName(process)} is the preferred leader of group ${id} and does not lead`),
  );
}

function slowDisks({ world, roster }: Run): string[] {
  return roster.members
    .filter((process) => world.node(process)?.report().slowDisk !== undefined)
    .map((process) => `placement: ${processName(process)} still reports a slow disk`);
}

function describeLayout({ epoch, nodes, groups, goal }: Layout): string {
  const names = nodes.map(({ id, leaving }) => `${nodeName(id)}${leaving ? ` (${leaving})` : ''}`);
  const moves = groups.flatMap(({ id, members, move }) =>
    move ? [`group ${id} ${move.state} from ${members.join()} to ${move.members.join()}`] : [],
  );
  return [`epoch ${epoch}`, names.join(', '), `goal ${JSON.stringify(goal)}`, ...moves].join('; ');
}
