/** Replays the decided logs through the model, and has the checkers compare the applications' histories with it. */
import type { LeaseId } from '@kvorum/common';
import { formatLeaseId, homeOfLease } from '@kvorum/common';
import type { CalmPeriod, LogMoment } from '../checkers/index.ts';
import {
  expiryComplaints,
  fencingComplaints,
  latenessMs,
  serializabilityComplaints,
  tenureComplaints,
  watchComplaints,
} from '../checkers/index.ts';
import type { GroupModel } from '../model/group-model.ts';
import { replay } from '../model/replay.ts';
import type { CoordinationLoad } from '../workload/coordination/coordination-load.ts';
import type { WatchLoad } from '../workload/coordination/watch-load.ts';
import type { LogRecorder } from './log-recorder.ts';
import type { Run } from './run.ts';

type Models = ReadonlyMap<number, GroupModel>;

export function judgeCoordination(
  run: Run,
  load: CoordinationLoad,
  logs: LogRecorder,
  calm: readonly CalmPeriod[],
): void {
  const groups = Array.from({ length: run.world.options.partitions }, (_, place) => place + 1);
  const models: Models = new Map(groups.map((group) => [group, replay(logs.entriesOf(group), run.limits)]));
  const countdowns = [...models.values()].flatMap((model) => model.countdowns);
  const claims = [...models.values()].flatMap((model) => model.claims);
  const tenures = [...load.leases.holdings, ...load.lock.holdings].map(({ app, lease }) => ({
    lease: formatLeaseId(lease.id),
    reliedUntilMs: app.trueMsOf(lease.heldUntilMs),
    ended: firstEndOf(lease.id, models),
  }));
  const complaints = [
    ...load.applications.complaints.list(),
    ...serializabilityComplaints(load.transactions.history),
    ...fencingComplaints(load.lock, claims),
    ...tenureComplaints(tenures),
    ...expiryComplaints(countdowns, calm),
    ...load.watchers.flatMap((watcher) => complaintsOf(watcher, models)),
  ];
  for (const complaint of complaints) run.expect(false, complaint);

  for (const countdown of countdowns) {
    if (countdown.hasExpired) run.count(countdown.name.startsWith('key') ? 'keys expired' : 'leases expired');
    run.longest('lateness of an expiry ms', latenessMs(countdown, calm));
  }
  const moves = groups.flatMap((group) => logs.entriesOf(group)).filter(({ payload }) => payload === undefined);
  run.count('groups moved', moves.length);
}

function complaintsOf(watcher: WatchLoad, models: Models): string[] {
  if (!watcher.isSynced) return [`stalled watch ${watcher.name}: never synced`];
  return [...models].flatMap(([group, { changes }]) =>
    watchComplaints(
      watcher.historyOf(group),
      changes.filter(({ key }) => watcher.selects(key)),
    ),
  );
}

/** A part without keys may end before its lease does, if it was never linked. */
function firstEndOf(id: LeaseId, models: Models): LogMoment | undefined {
  const ends = [...models].flatMap(([group, { leaseEnds }]) =>
    leaseEnds.filter(({ lease, hadKeys }) => lease === id && (hadKeys || group === homeOfLease(id))),
  );
  return ends.map(({ at }) => at).sort((a, b) => a.decidedMs - b.decidedMs)[0];
}
