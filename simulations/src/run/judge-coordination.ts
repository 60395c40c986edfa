/** Replays the decided logs through the model, and has the checkers compare the applications' histories with it. */
import type { LeaseId } from '@kvorum/common';
import { defaultTimings, formatLeaseId, homeOfLease } from '@kvorum/common';
import { FORGET_ROUNDS, STALE_ROUNDS } from '@kvorum/server/core/internal';
import type { CalmPeriod, LogMoment, Purge, Transaction } from '../checkers/index.ts';
import {
  creditComplaints,
  erasureComplaints,
  expiryComplaints,
  fencingComplaints,
  historyComplaints,
  intentComplaints,
  latenessMs,
  resetComplaints,
  serializabilityComplaints,
  tenureComplaints,
  hasMoreComplaints,
  watchComplaints,
  withExcusedCredits,
} from '../checkers/index.ts';
import type { GroupModel } from '../model/group-model.ts';
import { replay } from '../model/replay.ts';
import type { CoordinationLoad } from '../workload/coordination/coordination-load.ts';
import { SECRETS } from '../workload/coordination/history-load.ts';
import { authorOf } from '../workload/coordination/token-load.ts';
import type { Selection, WatchLoad } from '../workload/coordination/watch-load.ts';
import { selects } from '../workload/coordination/watch-load.ts';
import { processName } from '../world/process-name.ts';
import type { World } from '../world/world.ts';
import type { LogRecorder } from './log-recorder.ts';
import type { Run } from './run.ts';

type Models = ReadonlyMap<number, GroupModel>;

/**
 * The heartbeat rounds until an idle cluster has no commit record: a lost `finish` times out, the record becomes stale,
 * and it is forgotten after the repeated `finish`. Each of these waits may miss the round in which it begins.
 */
const CLEANUP_ROUNDS = defaultTimings.forwardRoundsMax + STALE_ROUNDS + FORGET_ROUNDS + 3;

export function judgeCoordination(
  run: Run,
  load: CoordinationLoad,
  logs: LogRecorder,
  calm: readonly CalmPeriod[],
): void {
  const models = modelsOf(run, logs);
  const wrongClocks = wrongClocksOf(run);
  const countdowns = [...models.values()].flatMap((model) =>
    withExcusedCredits(model.countdowns, model.credits, wrongClocks),
  );
  const claims = [...models.values()].flatMap((model) => model.claims);
  const tenures = [...load.leases.holdings, ...load.lock.holdings].map(({ app, lease }) => ({
    lease: formatLeaseId(lease.id),
    reliedUntilMs: app.trueMsOf(lease.heldUntilMs),
    ended: firstEndOf(lease.id, models),
  }));
  const complaints = [
    ...load.applications.complaints.list(),
    ...transactionComplaints(load.transactions.history, models),
    ...(hasOpenTransactions(run.world) ? ['left behind: a replica reports an intent or a commit record'] : []),
    ...fencingComplaints(load.lock, claims),
    ...tenureComplaints(tenures),
    ...expiryComplaints(countdowns, calm),
    ...(wrongClocks > 1 ? [] : [...models.values()].flatMap(({ credits }) => creditComplaints(credits))),
    ...load.watchers.flatMap((watcher) => complaintsOf(watcher, models)),
    ...[...models].flatMap(([group, model]) => retentionComplaints(load, group, model)),
  ];
  for (const complaint of complaints) run.expect(false, complaint);

  for (const countdown of countdowns) {
    if (countdown.hasExpired) run.count(countdown.name.startsWith('key') ? 'keys expired' : 'leases expired');
    run.longest('lateness of an expiry ms', latenessMs(countdown, calm));
  }
  const moves = [...models.keys()].flatMap((group) => logs.entriesOf(group)).filter(({ payload }) => !payload);
  run.count('groups moved', moves.length);
  for (const { intents } of models.values()) {
    for (const fate of intents.fates.values()) run.count(`intents ${fate}`);
    if (intents.deferredExpiries > 0) run.count('expiries deferred', intents.deferredExpiries);
  }
}

/** The number of nodes whose wall clock has jumped. */
function wrongClocksOf({ nemesis }: Run): number {
  const jumps = nemesis.deeds.filter(({ kind, spared }) => kind === 'clock-jump' && !spared);
  return new Set(jumps.flatMap(({ processes }) => processes)).size;
}

/** Checks that no replica stores a purged secret. The replicas must have flushed their states. */
export function judgeErasure(run: Run, load: CoordinationLoad, logs: LogRecorder): void {
  if (load.history.purges.length === 0) return;
  const { world, roster } = run;
  for (const [group, model] of modelsOf(run, logs)) {
    const secrets = model.changes.filter(({ key }) => key.startsWith(SECRETS));
    const purges = purgesOf(load, group, model);
    for (const process of world.sound.filter((each) => !roster.isOutside(each))) {
      const name = `group ${group} on ${processName(process)}`;
      for (const complaint of erasureComplaints(name, world.disk(process).stateText(group), secrets, purges))
        run.expect(false, complaint);
    }
  }
}

/** Replays each partition's decided log, and returns the models by group. */
export function modelsOf(run: Run, logs: LogRecorder): Models {
  const groups = Array.from({ length: run.world.options.partitions }, (_, place) => place + 1);
  return new Map(groups.map((group) => [group, replay(logs.entriesOf(group), run.limits)]));
}

/** Runs an idle cluster for `leastMs`, and longer while its heartbeat rounds leave it time to clean up transactions. */
export function settle({ world, longestRoundMs }: Run, leastMs: number): void {
  world.runFor(leastMs);
  world.runUntil(() => !hasOpenTransactions(world), CLEANUP_ROUNDS * longestRoundMs - leastMs, 50);
}

/** The cluster must have settled. */
export function transactionComplaints(history: readonly Transaction[], models: Models): string[] {
  const changes = [...models.values()].flatMap((model) => model.changes);
  const intents = new Map([...models].map(([group, model]) => [group, model.intents]));
  return [...serializabilityComplaints(history, changes), ...intentComplaints(intents)];
}

/** Whether a voter reports an intent or a commit record. A learner may just have installed an older state. */
export function hasOpenTransactions(world: World): boolean {
  return world.up.some((process) => {
    const groups = world.node(process)?.report().groups ?? [];
    return groups.some((group) => group['voting'] !== false && ('intents' in group || 'commitRecords' in group));
  });
}

function complaintsOf(watcher: WatchLoad, models: Models): string[] {
  if (!watcher.isSynced) return [`stalled watch ${watcher.name}: never synced`];
  return [...models].flatMap(([group, { changes, intents }]) => {
    const history = watcher.historyOf(group);
    const watched = changes.filter(({ key }) => selects(watcher.selection, key));
    return [...watchComplaints(history, watched), ...hasMoreComplaints(history, changes, intents.partBases)];
  });
}

function purgesOf({ history }: CoordinationLoad, group: number, { retention }: GroupModel): Purge[] {
  const acknowledged = history.purges.filter((each) => each.group === group).map(({ revision }) => revision);
  return retention.purges.map((purge) => ({ ...purge, isAcknowledged: acknowledged.includes(purge.revision) }));
}

function overlaps(selection: Selection, { start, end }: Purge): boolean {
  return selects(selection, start) || (selection.text >= start && (end === undefined || selection.text < end));
}

function retentionComplaints(load: CoordinationLoad, group: number, model: GroupModel): string[] {
  const { changes, retention } = model;
  const purges = purgesOf(load, group, model);
  const reads = load.history.reads.filter((read) => read.group === group);
  const recorded = changes.map((change) => ({ ...change, author: authorOf(change.key) }));
  return [
    ...load.watchers.flatMap(({ resets, selection }) => {
      const overlapping = purges.filter((purge) => overlaps(selection, purge));
      return resets.flatMap((reset) =>
        reset.group === group ? resetComplaints(reset, retention.trims, overlapping) : [],
      );
    }),
    ...reads.flatMap((read) => {
      const selected = recorded.filter(({ key }) => selects(read.selection, key));
      return historyComplaints(read, selected, retention.trims, purges);
    }),
  ];
}

/**
 * When the lease first ended in its home group or in a group where it had keys. In another group it may end earlier, if
 * that group's part of the lease was never linked.
 */
function firstEndOf(id: LeaseId, models: Models): LogMoment | undefined {
  const ends = [...models].flatMap(([group, { leaseEnds }]) =>
    leaseEnds.filter(({ lease, hadKeys }) => lease === id && (hadKeys || group === homeOfLease(id))),
  );
  return ends.map(({ at }) => at).sort((a, b) => a.decidedMs - b.decidedMs)[0];
}
