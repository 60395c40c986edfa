/**
 * Membership changes amid all other faults. Each seed picks its cluster, its changes and its faults. Afterwards the
 * cluster must heal itself where it can, and a rebalance must leave it even.
 *
 * Invariant: at most one member at a time, the victim, has lost data, and only while every group has three members or
 * more. So no group loses its quorum permanently.
 */
import type { NodeId } from '@kvorum/common';
import { hostsOf } from '@kvorum/common';
import type { RoutineChange } from '../faults/operator.ts';
import type { Run, Scenario } from '../run/run.ts';
import { LevelLoad } from '../workload/level-load.ts';
import type { ProcessId } from '../world/network.ts';
import { REPETITION_US } from '../world/network.ts';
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
import {
  BURST_OPERATIONS,
  driftClocks,
  endSomeFaults,
  inflict,
  passingStrikes,
  randomLoad,
  shrunkLimits,
  SILENCE_MS,
} from './chaos.ts';
import { awaitFollowerRead, everyLevel, judgeLevels } from './levels.ts';
import { awaitLearnt, cutOneLink, leaveAndReturn } from './outages.ts';
import { QuotaLoad } from './quota-load.ts';
import type { Splits } from './splits.ts';

const PROCESSES = 6;
/** The replication factor at the end of a run. */
const REPLICATION = 3;
const FULL_DISK_REPORT_MS = 2000;
const losses = ['permanent-loss', 'permanent-loss', 'wiped-disk', 'torn-write', 'bit-flip', 'stale-data'] as const;

export const chaosElastic: Scenario = {
  ...elastic,
  name: 'chaos-elastic',
  summary:
    'nodes are added, drained, lost and repaired, removed ones return, and changes are cancelled, amid all other faults and reads at every level',
  nodes: 3,
  seconds: 30,
  mixed: true,
  limits: shrunkLimits,
  shape: (random) => {
    const nodes = random.pick([1, 3, 3, 3, 4, 5]);
    const zones = random.chance(0.5) ? random.int(2, 3) : undefined;
    return { nodes, spares: PROCESSES - nodes, zones, replication: REPLICATION, partitions: random.int(1, 4) };
  },
  run: (run) => changeAtRandom(run),
};

export const chaosQuotas: Scenario = {
  ...chaosElastic,
  name: 'chaos-quotas',
  summary: 'greedy writers keep two nested quotas full, amid the changes and faults of chaos-elastic',
  run: (run) => changeAtRandom(run, { startFurtherLoad: () => new QuotaLoad(run) }),
};

interface Variant {
  readonly startFurtherLoad?: () => { finish(): void };
  readonly splits?: Splits;
}

export function changeAtRandom(run: Run, { startFurtherLoad, splits }: Variant = {}): void {
  const { world, random } = run;
  driftClocks(run);
  run.form();
  const isReplicated = world.options.replication >= REPLICATION;
  const losesData = isReplicated && random.chance(0.6);
  const factors = losesData ? [3, 5] : [1, 3, 3, 5];
  // If the only member changed its address, clients could not find it.
  const strikes = passingStrikes.filter((kind) => random.chance(0.3) && (losesData || kind !== 'new-address'));
  const mover = random.pick(world.processes);
  const further = startFurtherLoad?.();
  run.startLoad(randomLoad(random));
  run.load.burst(BURST_OPERATIONS);
  const levels = isReplicated ? new LevelLoad(world, { ...everyLevel, keys: 3, pauseMsMax: 1000 }) : undefined;

  let victim = random.pick(run.roster.members);
  const endMs = world.nowMs + run.durationMs;
  const loseSome = (): void => {
    if (losesData) victim = loseData(run, victim);
  };
  while (world.nowMs < endMs || splits?.isPending === true) {
    splits?.strike(loseSome);
    run.operator.request(randomChange(run, factors));
    // A move takes a few heartbeat rounds, so short delays aim the faults at its steps.
    for (let faults = random.int(1, 3); faults > 0; faults -= 1) {
      world.runFor(random.int(0, random.pick([20, 200, 600])));
      if (random.chance(0.3)) run.load.burst(random.int(4, 16));
      if (random.chance(0.1)) run.operator.request({ type: 'cancel' });
      else if (losesData && random.chance(0.15)) victim = loseData(run, victim);
      else if (strikes.length > 0) inflict(run, random.pick(strikes), victim, mover);
    }
    world.runFor(random.int(200, 2000));
    if (!world.sound.includes(0)) redirectStrays(run);
    if (random.chance(0.8)) endSomeFaults(run);
    world.runFor(random.int(0, 1500));
    if (random.chance(0.15) && !hasLoss(run, victim)) random.pick([cutOneLink, leaveAndReturn, leaveAndReturn])(run);
  }

  run.heal();
  restore(run);
  if (splits !== undefined) {
    splits.complete();
    complete(run, { type: 'rebalance' });
  }
  // Faults may have kept the first burst from being answered, so send another.
  run.load.burst(BURST_OPERATIONS);
  if (levels !== undefined) {
    // The replication factor may have been 1 for the whole run.
    awaitFollowerRead(run, levels);
    judgeLevels(run, levels);
  }
  further?.finish();
  expectBalanced(run, REPLICATION);
  run.finish({ okShareMin: 0.2, faultyShareMin: 0.05, okRateMin: 0.35 });
}

/** A random membership change, which the cluster may refuse. */
export function randomChange(run: Run, factors: readonly number[]): RoutineChange {
  const { world, roster, random } = run;
  const some = (processes: readonly ProcessId[]): ProcessId[] =>
    random.shuffle(processes).slice(0, random.pick([1, 1, 2, 3]));
  const outside = world.processes.filter((process) => roster.isOutside(process));
  const dice = random.int(0, 9);
  if (dice === 0) return { type: 'rebalance' };
  if (dice <= 2) return { type: 'replication', factor: random.pick(factors) };
  const grows = random.int(1, PROCESSES - REPLICATION) <= outside.length;
  return grows ? add(run, some(outside)) : drain(run, some(roster.members));
}

/** The nodes in the layout that will never serve again. */
function lostNodes({ world, roster }: Run): NodeId[] {
  const sound = world.sound.map((process) => roster.idOf(process));
  // A spare that has just been added does not know its id yet.
  const intact = world.up.filter((process) => !world.disk(process).damaged);
  const running = intact.map((process) => world.node(process)?.report().instance);
  return roster.layout.nodes
    .filter(({ id, instance }) => !sound.includes(id) && !running.includes(instance))
    .map(({ id }) => id);
}

/**
 * Whether the cluster has yet to recover from the last loss of data. A damaged node outside the cluster counts too,
 * because it could still be added.
 */
function hasLoss(run: Run, victim: ProcessId): boolean {
  const { world } = run;
  return lostNodes(run).length > 0 || world.disk(victim).tearsOnce || world.up.some((up) => world.disk(up).damaged);
}

/** Makes a member lose data, unless the cluster has yet to recover from the last loss. Returns the victim. */
export function loseData(run: Run, last: ProcessId): ProcessId {
  const { world, roster, nemesis, random } = run;
  const loss = random.pick(losses);
  const [victim = last, witness = last] = random.shuffle(roster.members);
  if (hasLoss(run, last) || world.sound.length <= REPLICATION + 1) return last;
  if (loss === 'permanent-loss') nemesis.lose(victim);
  else if (loss === 'wiped-disk') nemesis.wipe(victim, witness);
  else if (loss === 'torn-write') nemesis.tearWrite(victim);
  else if (loss === 'bit-flip') nemesis.flipBit(victim);
  else restartStale(run, victim);
  return victim;
}

/** A stale data directory is detected only if peers have seen later writes, so the other faults end first. */
function restartStale(run: Run, victim: ProcessId): void {
  const { world, nemesis, random } = run;
  nemesis.heal();
  world.runFor(SILENCE_MS);
  const disk = world.disk(victim);
  const putBack = disk.copy(false);
  const { commitCount } = disk;
  run.operator.request(randomChange(run, [REPLICATION]));
  run.load.burst(BURST_OPERATIONS);
  const heardMs = 2 * run.longestRoundMs;
  const hasWritten = world.runUntil(() => disk.commitCount > commitCount, heardMs);
  world.runFor(heardMs + random.int(0, 800));
  if (hasWritten && random.chance(0.5)) nemesis.putBack(victim, putBack);
  else nemesis.repair(victim);
  world.runFor(SILENCE_MS);
  world.start(victim);
  world.runFor(SILENCE_MS);
  awaitLearnt(run, victim);
}

/**
 * Points stranded spares at a running member, as an operator would. A spare knows no member if its `-s` node was lost
 * before it answered.
 */
function redirectStrays({ world, roster }: Run): void {
  const member = roster.members.find((each) => world.up.includes(each));
  if (member === undefined) return;
  for (const process of world.up.filter((up) => world.node(up)?.clusterId === '')) {
    world.wipe(process, member);
    world.start(process);
  }
}

/** Lets the cluster heal itself where it has enough nodes, then does the rest as an operator would. */
function restore(run: Run): void {
  const { world, roster } = run;
  for (const process of world.up) if (world.disk(process).damaged) world.retire(process);
  // Duplicates of the operator's requests may still arrive, and so may reports of a full disk, which count for a while.
  world.runFor(REPETITION_US[1] / 1000 + FULL_DISK_REPORT_MS);
  redirectStrays(run);
  const lost = lostNodes(run);
  const staying = (): number => roster.layout.nodes.filter(({ id, leaving }) => !leaving && !lost.includes(id)).length;
  const { groups, goal } = roster.layout;
  const sizes = groups.flatMap(({ members, move }) => [members.length, move?.members.length ?? 0]);
  if (staying() >= Math.max(goal?.replication ?? 0, ...sizes)) {
    awaitLayout(
      run,
      'self-healing',
      (layout) => !layout.groups.flatMap(hostsOf).some((host) => lost.includes(host)),
      DEAD_AFTER_MS + COMPLETE_MS_MAX,
    );
  }
  begin(run, { type: 'cancel' });
  const outside = world.up.filter((process) => roster.isOutside(process));
  // Otherwise the cluster could take a returned node back during the final checks.
  const returned = outside.filter(
    (process) => roster.idOf(process) !== 0 && world.node(process)?.report().state === 'spare',
  );
  if (staying() < REPLICATION) begin(run, add(run, outside));
  else if (world.options.zones !== undefined && returned.length > 0) begin(run, add(run, returned));
  begin(run, { type: 'replication', factor: REPLICATION });
  if (lost.length > 0) begin(run, { type: 'drain', nodes: lost });
  begin(run, { type: 'rebalance' });
  awaitSettled(run);
}
