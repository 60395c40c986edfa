/** Replays the decided logs through the model, and has the checkers compare the applications' histories with it. */
import type { LeaseId } from '@kvorum/common';
import { defaultTimings, formatLeaseId, homeOfLease } from '@kvorum/common';
import { countsOf, splitsOf } from '@kvorum/common/internal';
import { FORGET_ROUNDS, STALE_ROUNDS } from '@kvorum/server/core/internal';
import type { CalmPeriod, LogMoment, Purge, Transaction } from '../checkers/index.ts';
import {
  creditComplaints,
  erasureComplaints,
  expiryComplaints,
  fencingComplaints,
  historyComplaints,
  intentComplaints,
  isPurged,
  latenessMs,
  ownerOf,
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
import type { GroupRead } from '../workload/coordination/history-load.ts';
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
  const splits = splitsOf(run.roster.layout);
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
    ...load.watchers.flatMap((watcher) => complaintsOf(run, watcher, models)),
    // Each split justifies one reset.
    ...load.watchers.flatMap((watcher) => unjustifiedResets(load, watcher, models).slice(splits)),
    ...[...Array.from({ length: splits }, (_, earlier) => modelsOf(run, logs, earlier)), models].flatMap((each, at) =>
      load.history.reads
        .filter(({ address }) => address.splits === at)
        .flatMap((read) => readComplaints(load, read, each, models)),
    ),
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

/** Checks that no replica stores a purged secret once it has flushed its state. */
export function judgeErasure(run: Run, load: CoordinationLoad, logs: LogRecorder): void {
  if (load.history.purges.length === 0) return;
  const { world, roster } = run;
  awaitFlushes(world);
  for (const [group, model] of modelsOf(run, logs)) {
    const secrets = model.changes.filter(({ key }) => key.startsWith(SECRETS));
    const purges = purgesOf(load, group, model);
    // The history from before a split stays with the parent.
    const storing = [group, ...model.retention.inheritances.map(({ parent }) => parent)];
    for (const process of world.sound.filter((each) => !roster.isOutside(each))) {
      const name = `group ${storing.join(' or ')} on ${processName(process)}`;
      const stored = storing.map((each) => world.disk(process).stateText(each)).join();
      for (const complaint of erasureComplaints(name, stored, secrets, purges)) run.expect(false, complaint);
    }
  }
}

/**
 * Runs until the disks have the effects of all entries decided so far. A real node flushes as part of an erasure, but a
 * simulated one has no files to erase, and may keep a few changes in memory up to their age limit.
 */
function awaitFlushes(world: World): void {
  const replicas = world.up.flatMap((process) =>
    (world.node(process)?.report().groups ?? []).map(({ group, decidedIndex = 0 }) => ({
      process,
      group,
      decidedIndex,
    })),
  );
  const areFlushed = (): boolean =>
    replicas.every(({ process, group, decidedIndex }) => world.disk(process).appliedIndex(group) >= decidedIndex);
  world.runUntil(areFlushed, 2 * defaultTimings.flushAgeMsMax, 50);
}

/** Replays the decided log of each partition that existed after `splits` splits, and returns the models by group. */
export function modelsOf({ roster: { layout }, limits }: Run, logs: LogRecorder, splits = splitsOf(layout)): Models {
  const groups = Array.from({ length: countsOf(layout)[splits] ?? 0 }, (_, place) => place + 1);
  const modelOf = (group: number): GroupModel =>
    replay(logs.entriesOf(group), { group, splits }, layout.routing, limits);
  return new Map(groups.map((group) => [group, modelOf(group)]));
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

function complaintsOf({ roster: { layout } }: Run, watcher: WatchLoad, models: Models): string[] {
  if (!watcher.isSynced) return [`stalled watch ${watcher.name}: never synced`];
  const partitioning = { routing: layout.routing, counts: countsOf(layout) };
  return [...models].flatMap(([group, { changes, loggedChanges, intents }]) => {
    const watched = changes.filter(({ key }) => selects(watcher.selection, key));
    const ofKeys = watcher.historyOf(group, ({ key }) => ownerOf(partitioning, key) === group);
    const ofSender = watcher.historyOf(group, (change) => change.group === group);
    return [...watchComplaints(ofKeys, watched), ...hasMoreComplaints(ofSender, loggedChanges, intents.partBases)];
  });
}

function purgesOf({ history }: CoordinationLoad, group: number, { retention }: GroupModel): Purge[] {
  const isAcknowledged = (revision: number): boolean => {
    const loggedBy = retention.inheritances.find((inherited) => revision < inherited.revision)?.parent ?? group;
    return history.purges.some((purge) => purge.group === loggedBy && purge.revision === revision);
  };
  return retention.purges.map((purge) => ({ ...purge, isAcknowledged: isAcknowledged(purge.revision) }));
}

function overlaps(selection: Selection, { start, end }: Purge): boolean {
  return selects(selection, start) || (selection.text >= start && (end === undefined || selection.text < end));
}

/** A purge concerns a watch of other keys only if it may have erased the key of a change that the watch must read. */
function unjustifiedResets(load: CoordinationLoad, { resets, selection }: WatchLoad, models: Models): string[] {
  return resets.flatMap((reset) => {
    const model = models.get(reset.group) as GroupModel;
    const unread = model.forgettableBy(reset.atMs).filter(({ revision }) => revision > reset.revision);
    const concerns = (purge: Purge): boolean =>
      overlaps(selection, purge) || unread.some((change) => isPurged(change, [purge]));
    return resetComplaints(reset, model.retention.trims, purgesOf(load, reset.group, model).filter(concerns));
  });
}

/** `models` are those of the read's count of partitions, and `latest` those of the last count. */
function readComplaints(load: CoordinationLoad, read: GroupRead, models: Models, latest: Models): string[] {
  const { group } = read.address;
  const model = models.get(group) as GroupModel;
  const selected = model.changes.filter(({ key }) => selects(read.selection, key));
  const recorded = selected.map((change) => ({ ...change, author: authorOf(change.key) }));
  const trims = [...model.retention.trims];
  const purges = purgesOf(load, group, model);
  // An ancestor may trim or purge the changes that it stores for this group.
  for (const { parent, revision } of model.retention.inheritances) {
    const { retention } = latest.get(parent) as GroupModel;
    for (const { at, mayLack } of retention.trims)
      trims.push({ at, mayLack: Math.min(mayLack, revision), mustLack: 0 });
    for (const purge of retention.purges)
      purges.push({ ...purge, revision: Math.min(purge.revision, revision), isAcknowledged: false });
  }
  return historyComplaints(read, recorded, trims, purges);
}

/**
 * When the lease first ended in its home group or in a group where it had keys or its claim. In another group it may
 * end earlier, if that group's part of the lease was never linked.
 */
function firstEndOf(id: LeaseId, models: Models): LogMoment | undefined {
  const ends = [...models].flatMap(([group, { leaseEnds }]) =>
    leaseEnds.filter(({ lease, wasInUse }) => lease === id && (wasInUse || group === homeOfLease(id))),
  );
  return ends.map(({ at }) => at).sort((a, b) => a.decidedMs - b.decidedMs)[0];
}
