/**
 * Splits the partitions twice during a run, and aims faults at the steps of each split.
 *
 * State: the counts of partitions that the splits are to give, and the number of attempts so far.
 */
import type { Layout } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import { plannedCountsOf, splitsOf } from '@kvorum/common/internal';
import type { Run } from '../run/run.ts';
import { SweepLoad } from '../workload/sweep-load.ts';
import type { ProcessId } from '../world/network.ts';
import type { RandomStream } from '../world/random-stream.ts';
import { awaitLayout, begin, COMPLETE_MS_MAX, isSettled } from './changes.ts';

const FACTORS = [
  [2, 2],
  [2, 2],
  [2, 3],
  [3, 2],
] as const;
/** A run continues for this many attempts, so that most splits happen amid faults. */
const ATTEMPTS_MAX = 6;
const STEP_MS_MAX = 2000;
const SWEEP_MS_MAX = 15_000;
/** A late duplicate of a request to cancel, or healing, may end a split in a healthy cluster too. */
const CANCELS_MAX = 3;
const RESETS = 4;
const CRASH_POINTS = ['shadow commit', 'cut commit'].flatMap((commit) =>
  ['asked', 'written', 'reported'].map((moment) => `${commit}: ${moment}`),
);

/** The steps that are visible from outside, in their order. */
export const STEPS = ['plan', 'commit', 'cut', 'start', 'finish'] as const;
type Step = (typeof STEPS)[number];

export class Splits {
  /** The count after each split. */
  readonly #counts: readonly number[];
  readonly #run: Run;
  readonly #random: RandomStream;
  readonly #sweeps: SweepLoad;
  #attempts = 0;

  /** The seed chooses the factors by default. */
  constructor(run: Run, factors?: readonly number[]) {
    this.#run = run;
    this.#random = run.world.random.stream('splits');
    this.#sweeps = new SweepLoad(run.world);
    let count = run.world.options.partitions;
    this.#counts = (factors ?? this.#random.pick(FACTORS)).map((factor) => (count *= factor));
  }

  /** Whether the run should continue, to let `strike` begin another split. */
  get isPending(): boolean {
    return this.#attempts < ATTEMPTS_MAX && splitsOf(this.#run.roster.layout) < this.#counts.length;
  }

  /**
   * Asks for the next split unless one is in progress, and waits for one of its steps. The split then meets a crash, a
   * request to cancel, lost replies, or the scenario's own `fault`. `burst` starts operations, which meet the commit
   * and that step.
   */
  strike(fault: () => void, burst = (): void => void this.#run.load.burst(this.#random.int(1, 12))): void {
    const { world, roster, operator, nemesis } = this.#run;
    const random = this.#random;
    const count = roster.layout.goal?.partitions ?? this.#counts[splitsOf(roster.layout)];
    if (count === undefined) return;
    this.#attempts += 1;
    if (random.chance(0.4)) nemesis.crashAt(random.pick(roster.members), random.pick(CRASH_POINTS), 0);
    if (roster.layout.goal?.partitions === undefined) operator.request({ type: 'partitions', count });
    this.#atProposal(burst);
    const step = random.chance(0.2) ? 'plan' : random.pick(STEPS);
    if (!world.runUntil(() => hasReached(this.#run, step, count), STEP_MS_MAX)) return;
    burst();
    if (step === 'plan' && random.chance(0.3)) return operator.request({ type: 'cancel' });
    if (step === 'plan' && random.chance(0.6)) return this.#loseReplies(count);
    world.runFor(random.int(0, random.pick([0, 5, 100])));
    if (random.chance(0.4)) return fault();
    this.#run.count(`crashes at a split's ${step}`);
    if (random.chance(0.2)) return nemesis.crashAll(random.int(0, 300));
    const victim = this.#leaderOrMember();
    nemesis.crash(victim);
    world.runFor(random.int(0, 600));
    if (random.chance(0.7)) world.start(victim);
  }

  /** Requires that the split in progress ends, if there is one. The faults must have ended. */
  awaitEnd(): void {
    awaitLayout(this.#run, 'the end of the split', ({ goal }) => goal?.partitions === undefined);
  }

  /** Makes the splits that are still missing, and checks the sweeps. The faults must have ended. */
  complete(): void {
    const run = this.#run;
    this.awaitEnd();
    run.count('splits amid faults', splitsOf(run.roster.layout));
    for (const count of this.#counts) {
      for (let cancels = 0; run.world.partitions < count; cancels += 1) {
        run.require(cancels <= CANCELS_MAX, `no progress: the split failed: ${run.roster.layout.failure}`);
        // An earlier change may wait for a node that never returns.
        if (!run.world.runUntil(() => isSettled(run.roster.layout), STEP_MS_MAX)) begin(run, { type: 'cancel' });
        awaitLayout(run, 'the end of the change', isSettled);
        // The operator may ask a node that is cut off, several times.
        begin(run, { type: 'partitions', count }, COMPLETE_MS_MAX);
        this.awaitEnd();
      }
    }
    this.#judgeSweeps();
  }

  #judgeSweeps(): void {
    const [run, sweeps] = [this.#run, this.#sweeps];
    sweeps.isStopping = true;
    run.requireWithin(SWEEP_MS_MAX, () => sweeps.isIdle, 'no progress of a sweep');
    for (const complaint of sweeps.complaints.list()) run.expect(false, complaint);
    run.count('scans continued in heirs', sweeps.continued);
  }

  /** Acts when the coordinator next proposes a layout during a preparation, which is usually the commit. */
  #atProposal(act: () => void): void {
    const { world } = this.#run;
    const stop = world.watch({
      onTurn: (process) => {
        const node = world.node(process);
        const { serves = false, log } = node?.group(METADATA_GROUP) ?? {};
        const isProposing = serves && log !== undefined && log.logLength > log.decidedIndex;
        if (!isProposing || node?.layout === undefined || plannedCountsOf(node.layout) === undefined) return;
        stop();
        world.schedule.after(0, act);
      },
    });
  }

  /**
   * Lets the clients' writes run but loses the replies, so that the clients repeat the writes after the cut. If a
   * parent then loses its leader, they learn the new layout before they get an answer.
   */
  #loseReplies(count: number): void {
    const { world, nemesis } = this.#run;
    for (const client of world.clients.processes)
      for (const process of world.processes) world.network.slowDown(process, client, 1000 * STEP_MS_MAX);
    world.runUntil(() => hasReached(this.#run, 'start', count), STEP_MS_MAX);
    world.network.healAll();
    const leader = this.#random.chance(0.7) ? this.#leaderOf(1) : undefined;
    if (leader !== undefined) nemesis.crash(leader);
    // The first reset drops the delayed replies, and makes a client ask for the layout. The next ones make it retry.
    for (let resets = 0; resets < RESETS; resets += 1) {
      for (const process of world.processes) world.network.breakConnections(process);
      world.runFor(this.#random.int(20, 120));
    }
    if (leader !== undefined) world.start(leader);
  }

  #leaderOrMember(): ProcessId {
    const { world, roster } = this.#run;
    return this.#leaderOf(this.#random.int(0, world.partitions)) ?? this.#random.pick(roster.members);
  }

  #leaderOf(group: number): ProcessId | undefined {
    const { world } = this.#run;
    return world.up.find((process) => world.node(process)?.group(group)?.serves === true);
  }
}

/** Whether the split to `count` partitions has reached the step in any group, or has passed it. */
export function hasReached({ world, roster: { layout } }: Run, step: Step, count: number): boolean {
  if (layout.groups.length - 1 < count) return step === 'plan' && plannedCountsOf(layout) !== undefined;
  const anyChild = (holds: (process: ProcessId, child: number) => boolean): boolean =>
    world.processes.some((process) => childrenOf(layout).some((child) => holds(process, child)));
  if (step === 'cut') return anyChild((process, child) => world.disk(process).appliedIndex(child) > 0);
  if (step === 'start') return anyChild((process, child) => world.node(process)?.group(child)?.serves === true);
  return step !== 'finish' || layout.goal?.partitions === undefined;
}

/** The groups that the last split has added. */
function childrenOf(layout: Layout): number[] {
  return layout.groups.map(({ id }) => id).filter((id) => id > (layout.formerCounts?.at(-1) ?? Infinity));
}
