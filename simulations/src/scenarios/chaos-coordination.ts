/**
 * Transactions, watches, history, TTLs, leases and locks amid all faults and membership changes. Rounds of faults
 * alternate with calm periods, in which expiry must be punctual. At the end nothing is written any more: every deadline
 * must pass, and every watcher catch up.
 *
 * In `chaos-coordination` the keys of each transaction share a tag. In `chaos-transactions` they are in any groups, and
 * a burst of transactions comes right before each fault. `chaos-single-leader` does the same with a single leader, and
 * now and then changes that setting.
 */
import type { Limits } from '@kvorum/common';
import { METADATA_PROTOCOL } from '@kvorum/common';
import { HISTORY_AGE_MS_DEFAULT } from '@kvorum/common/internal';
import type { CalmPeriod } from '../checkers/index.ts';
import { judgeCoordination, judgeErasure, settle } from '../run/judge-coordination.ts';
import { LogRecorder } from '../run/log-recorder.ts';
import type { Run, Scenario } from '../run/run.ts';
import { CoordinationLoad } from '../workload/coordination/coordination-load.ts';
import { ADMIN_HASH } from '../workload/coordination/token-load.ts';
import { TTL_MS_MAX } from '../workload/coordination/ttl-load.ts';
import type { LevelLoadOptions } from '../workload/level-load.ts';
import { LevelLoad } from '../workload/level-load.ts';
import type { RandomStream } from '../world/random-stream.ts';
import { elastic } from './changes.ts';
import type { Strike } from './chaos.ts';
import { BURST_OPERATIONS, driftClocks, endSomeFaults, inflict, passingStrikes, shrunkLimits } from './chaos.ts';
import { loseData, randomChange } from './chaos-elastic.ts';
import { awaitFollowerRead, everyLevel, judgeLevels } from './levels.ts';
import { setHistory } from './set-history.ts';
import { randomLeaders } from './single-leader.ts';
import type { Splits } from './splits.ts';

const RECOVERY_MS_MAX = 5000;
/** Every waiting contender gets its lock within this time. */
const IDLE_MS_MAX = 30_000;
/** After the last deadline, watchers have this long to catch up. */
const CATCH_UP_MS = 1500;
/** Every run has these faults, because the features depend on time and on buffers in memory. */
const constantStrikes: readonly Strike[] = ['crash', 'crash-all', 'pause', 'clock-jump', 'client-pause'];

const transactionsAtLevels: LevelLoadOptions = {
  ...everyLevel,
  clients: 3,
  keys: 4,
  pauseMsMax: 300,
  deletes: 0,
  transactions: 0.8,
  pages: 0.2,
  exports: 0.05,
};

export const chaosCoordination: Scenario = {
  name: 'chaos-coordination',
  summary: 'transactions, watches, history, TTLs, leases and locks amid all faults and membership changes',
  nodes: 3,
  seconds: 12,
  mixed: true,
  adminHash: ADMIN_HASH,
  timings: elastic.timings,
  unsuited: ({ traits }) => (traits.order === 'log' ? undefined : 'it has no log'),
  limits: coordinationLimits,
  shape: (random) => ({ nodes: 3, spares: random.pick([0, 2]), replication: 3, partitions: random.int(1, 3) }),
  run: (run) => coordinate(run, false),
};

export const chaosTransactions: Scenario = {
  ...chaosCoordination,
  name: 'chaos-transactions',
  summary: 'transactions, guards and snapshots across groups amid all faults and membership changes',
  seconds: 3,
  // A snapshot whose release was lost must expire before the final checks.
  timings: { ...elastic.timings, exportIdleRoundsMax: 20 },
  shape: (random) => ({ nodes: 3, spares: random.pick([0, 2]), replication: 3, partitions: random.pick([2, 3, 3]) }),
  run: (run) => coordinate(run, true),
};

export const chaosSingleLeader: Scenario = {
  ...chaosTransactions,
  name: 'chaos-single-leader',
  summary: 'chaos-transactions with a single leader, while the operator changes that setting now and then',
  hasSingleLeader: true,
  run: (run) => coordinate(run, true, { changesLeaders: true }),
};

interface Variant {
  readonly changesLeaders?: boolean;
  readonly splits?: Splits;
}

export function coordinate(run: Run, spansGroups: boolean, { changesLeaders = false, splits }: Variant = {}): void {
  const { world, random } = run;
  const logs = new LogRecorder(world);
  driftClocks(run);
  run.form();
  run.startLoad({ clients: 2, pauseMs: [0, 1000] });
  const load = new CoordinationLoad(world, spansGroups, (name, by) => run.count(name, by));
  const levels = spansGroups ? new LevelLoad(world, transactionsAtLevels) : undefined;
  const inflictSome = faultsOf(run, load, splits);

  const calm: CalmPeriod[] = [];
  const endMs = world.nowMs + run.durationMs;
  while (world.nowMs < endMs || haveAllMissed(run) || splits?.isPending === true) {
    const fromMs = world.nowMs;
    world.runFor(random.int(200, spansGroups ? 1000 : 2500));
    calm.push({ fromMs, toMs: world.nowMs });
    for (let rounds = random.int(1, spansGroups || splits !== undefined ? 2 : 4); rounds > 0; rounds -= 1) {
      if (random.chance(0.3)) load.resumeStoredCursor();
      load.storeCursor();
      if (changesLeaders && random.chance(0.3)) run.operator.request(randomLeaders(run));
      inflictSome();
    }
    run.nemesis.heal();
    splits?.awaitEnd();
    run.requireProgress(RECOVERY_MS_MAX, 'between faults');
  }

  run.heal();
  splits?.complete();
  const fromMs = world.nowMs;
  // A run has only a few dozen reads at levels, and the leaders may have served them all.
  if (levels !== undefined) awaitFollowerRead(run, levels);
  load.resumeStoredCursor();
  run.load.burst(BURST_OPERATIONS);
  run.load.stop();
  load.applications.isStopping = true;
  if (levels !== undefined) judgeLevels(run, levels);
  const isIdle = world.runUntil(() => load.applications.areIdle, IDLE_MS_MAX, 50);
  run.require(isIdle, `no progress of an application within ${IDLE_MS_MAX} ms`);
  settle(run, TTL_MS_MAX + CATCH_UP_MS);
  judgeCoordination(run, load, logs, [...calm, { fromMs, toMs: world.nowMs }]);
  // Restore the default age limit. With a short one, a group keeps appending ticks, so its replicas are seldom flushed
  // at the same index.
  setHistory(run, { ageMs: HISTORY_AGE_MS_DEFAULT });
  run.finish({ okShareMin: 0.2, faultyShareMin: 0.05, okRateMin: 0.35 });
  judgeErasure(run, load, logs);
}

/**
 * Whether faults were injected and none has had an effect. A short run has few faults, so it continues in that case.
 */
function haveAllMissed({ nemesis }: Run): boolean {
  const inflicted = nemesis.deeds.filter(({ spared }) => !spared);
  return inflicted.length > 0 && !inflicted.some(({ fired }) => fired);
}

/** Returns a function that inflicts a few faults of this seed's mix, and lets them act. */
function faultsOf(run: Run, load: CoordinationLoad, splits: Splits | undefined): () => void {
  const { world, random, nemesis } = run;
  const strikes = [...constantStrikes, ...passingStrikes.filter(() => random.chance(0.4))];
  const moves = run.protocol === METADATA_PROTOCOL && (world.options.spares ?? 0) > 0;
  const mover = random.pick(world.processes);
  let victim = random.pick(run.roster.members);
  const fault = (): void => inflict(run, random.pick(strikes), victim, mover, load.applications);
  return () => {
    splits?.strike(fault, () => load.burst(random.int(1, 4)));
    if (moves && random.chance(0.6)) run.operator.request(randomChange(run, [3, 5]));
    for (let faults = random.int(1, 3); faults > 0; faults -= 1) {
      world.runFor(random.int(0, random.pick([20, 200, 600])));
      if (load.applications.spansGroups) {
        load.burst(random.int(1, 6));
        world.runFor(random.int(1, random.pick([5, 15, 50])));
      }
      const holder = load.lock.holdings.at(-1)?.app;
      if (holder !== undefined && random.chance(0.15)) nemesis.pauseClient(holder.process, random.int(1000, 4000));
      else if (moves && random.chance(0.1)) victim = loseData(run, victim);
      else fault();
    }
    world.runFor(random.int(200, 2000));
    if (random.chance(0.5)) endSomeFaults(run);
  };
}

function coordinationLimits(random: RandomStream): Partial<Limits> {
  const limits: { -readonly [Name in keyof Limits]?: number } = shrunkLimits(random);
  // The model evicts no session, and does not know the size of a reply.
  delete limits.sessionsPerGroupMax;
  delete limits.replyBytesPerSessionMax;
  if (random.chance(0.6)) limits.watchHistoryBytesPerGroupMax = random.pick([2000, 10_000, 50_000]);
  if (random.chance(0.3)) limits.watchBytesPerTurnMax = random.int(50, 500);
  if (random.chance(0.5)) limits.expiriesPerTurnMax = random.int(1, 6);
  return limits;
}
