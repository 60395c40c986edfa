/** Replays the decided logs through the model, and has the checkers compare the applications' histories with it. */
import type { LeaseId } from '@kvorum/common';
import { formatLeaseId, homeOfLease } from '@kvorum/common';
import type { CalmPeriod, LogMoment, Transaction } from '../checkers/index.ts';
import {
  expiryComplaints,
  fencingComplaints,
  historyComplaints,
  intentComplaints,
  latenessMs,
  resetComplaints,
  serializabilityComplaints,
  tenureComplaints,
  watchComplaints,
} from '../checkers/index.ts';
import type { GroupModel } from '../model/group-model.ts';
import { replay } from '../model/replay.ts';
import type { CoordinationLoad } from '../workload/coordination/coordination-load.ts';
import { authorOf } from '../workload/coordination/token-load.ts';
import type { WatchLoad } from '../workload/coordination/watch-load.ts';
import { selects } from '../workload/coordination/watch-load.ts';
import type { World } from '../world/world.ts';
import type { LogRecorder } from './log-recorder.ts';
import type { Run } from './run.ts';

type Models = ReadonlyMap<number, GroupModel>;

export function judgeCoordination(
  run: Run,
  load: CoordinationLoad,
  logs: LogRecorder,
  calm: readonly CalmPeriod[],
): void {
  const models = modelsOf(run, logs);
  const countdowns = [...models.values()].flatMap((model) => model.countdowns);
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

/** By group. */
export function modelsOf(run: Run, logs: LogRecorder): Models {
  const groups = Array.from({ length: run.world.options.partitions }, (_, place) => place + 1);
  return new Map(groups.map((group) => [group, replay(logs.entriesOf(group), run.limits)]));
}

/** The cluster must have been idle for a while. */
export function transactionComplaints(history: readonly Transaction[], models: Models): string[] {
  const changes = [...models.values()].flatMap((model) => model.changes);
  const intents = new Map([...models].map(([group, model]) => [group, model.intents]));
  return [...serializabilityComplaints(history, changes), ...intentComplaints(intents)];
}

/** Whether a voter reports an intent or a commit record. A learner may just have installed an older state. */
export function hasOpenTransactions(world: World): boolean {
  const groups = world.up.flatMap((process) => world.node(process)?.report().groups ?? []);
  return groups.some((group) => group['voting'] !== false && ('intents' in group || 'commitRecords' in group));
}

function complaintsOf(watcher: WatchLoad, models: Models): string[] {
  if (!watcher.isSynced) return [`stalled watch ${watcher.name}: never synced`];
  return [...models].flatMap(([group, { changes }]) =>
    watchComplaints(
      watcher.historyOf(group),
      changes.filter(({ key }) => selects(watcher.selection, key)),
    ),
  );
}

function retentionComplaints(load: CoordinationLoad, group: number, { changes, retention }: GroupModel): string[] {
  const resets = load.watchers.flatMap((watcher) => watcher.resets).filter((reset) => reset.group === group);
  const reads = load.history.reads.filter((read) => read.group === group);
  const recorded = changes.map((change) => ({ ...change, author: authorOf(change.key) }));
  return [
    ...resets.flatMap((reset) => resetComplaints(reset, retention.trims)),
    ...reads.flatMap((read) => {
      const selected = recorded.filter(({ key }) => selects(read.selection, key));
      return historyComplaints(read, selected, retention.trims);
    }),
  ];
}

/** A part without keys may end before its lease does, if it was never linked. */
function firstEndOf(id: LeaseId, models: Models): LogMoment | undefined {
  const ends = [...models].flatMap(([group, { leaseEnds }]) =>
    leaseEnds.filter(({ lease, hadKeys }) => lease === id && (hadKeys || group === homeOfLease(id))),
  );
  return ends.map(({ at }) => at).sort((a, b) => a.decidedMs - b.decidedMs)[0];
}
