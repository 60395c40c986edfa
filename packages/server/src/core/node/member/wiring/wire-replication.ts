/** Layer 2 of a member's components: those that copy, flush and pace its replicas, and those that judge its fitness. */
import type { GroupId } from '@kvorum/common';
import { ApplyPause } from '../../../cluster/membership/apply-pause.ts';
import { RebuildGuard } from '../../../cluster/membership/rebuild-guard.ts';
import { judgePeer } from '../../../cluster/peers/peer-health.ts';
import { QuietRounds } from '../../../cluster/peers/quiet-rounds.ts';
import type { FlusherHost } from '../../../hosting/flusher.ts';
import { Flusher } from '../../../hosting/flusher.ts';
import { SharedTicks } from '../../../hosting/shared-ticks.ts';
import { GroupLimits } from '../../../support/group-limits.ts';
import { ReadScheduler } from '../../../scheduling/read-scheduler.ts';
import { SnapshotReceiver } from '../../../hosting/transfer/snapshot-receiver.ts';
import { SnapshotSender } from '../../../hosting/transfer/snapshot-sender.ts';
import { WorkBudget } from '../../../scheduling/work-budget.ts';
import { DiskFitness } from '../disk-fitness.ts';
import { DiskStallLog } from '../disk-stall-log.ts';
import { NodeFitness } from '../node-fitness.ts';
import type { SharedHost } from './shared-host.ts';
import type { MembershipComponents } from './wire-membership.ts';
import type { Wiring } from './wiring.ts';

/** Each incarnation numbers its snapshot transfers and its disk shortages within its own range of this size. */
const TRANSFERS_PER_INCARNATION = 2 ** 20;

/** The components of layers 1 and 2. */
export type ReplicationComponents = MembershipComponents & ReturnType<typeof wireReplication>;

export function wireReplication(
  { ports, options, loop, upcalls }: Wiring,
  shared: SharedHost,
  earlier: MembershipComponents,
) {
  const { learning, heartbeats, liveness, diskSpeed } = earlier;
  const { self, clock, settings, replicas, layout } = shared;
  const { metrics, checkpointDuration } = options.measures;

  const transferHost = {
    ...shared,
    othersOf: (group: GroupId) => replicas.get(group)?.hosts.filter((node) => node !== self) ?? [],
    onInstalled: (group: GroupId) => {
      upcalls.features().splits.onInstalled(group);
      replicas.get(group)?.input({ type: 'snapshot-installed' });
    },
  };
  const firstTransfer = options.incarnation * TRANSFERS_PER_INCARNATION;
  const sender = new SnapshotSender(ports.stateStorage, transferHost, settings, metrics);
  const receiver = new SnapshotReceiver(ports, transferHost, firstTransfer, settings, metrics);

  const flusherHost: FlusherHost = {
    self,
    replicas,
    retainFrom: (group) => sender.retainFrom(group),
    onWritten: (mutation) => sender.onFlushed(mutation),
    mirror: (replica, flush, bytes) => upcalls.features().splits.mirror(replica, flush, bytes),
  };
  const flusher = new Flusher(clock, ports.stateStorage, flusherHost, settings, checkpointDuration);
  const workBudget = new WorkBudget(clock, settings.limits, (group) => loop.wake(group));
  const groupLimits = new GroupLimits(settings.limits, { partitions: () => layout().groups.length - 1 });
  const readScheduler = new ReadScheduler(clock, ports.stateStorage, settings, () => groupLimits.allShares);

  const rebuildHost = {
    ...shared,
    flusher,
    isLearner: () => !learning.isEmpty,
    rebuild: () => options.onRebuild?.(),
  };
  const rebuildGuard = new RebuildGuard(ports, rebuildHost, firstTransfer);
  const applyPause = new ApplyPause(ports, {
    ...shared,
    hasObstacle: () => rebuildGuard.obstacle !== undefined,
    wake: (group) => loop.wake(group),
  });

  const disk = new DiskFitness(ports, { ...shared, diskSpeed, flusher });
  const diskStallLog = new DiskStallLog(ports.logger, disk);
  const fitness = new NodeFitness(clock, settings.timings, {
    ...shared,
    answers: (node) => liveness.answers(node),
    copiedBytesOf: (group) => receiver.receivedBytesOf(group),
  });
  const isUntroubled = (nowMs: number): boolean => {
    const troubled = heartbeats.peersWith((peer) => peer.backlog.isDelayed || judgePeer(peer, nowMs).mustStepDown);
    return troubled.size === 0 && !disk.isImpaired && !disk.isLow && !receiver.isFetching && fitness.isLevel;
  };
  const quietRounds = new QuietRounds({ clock, replicas, isUntroubled });

  return {
    sender,
    receiver,
    flusher,
    workBudget,
    readScheduler,
    rebuildGuard,
    applyPause,
    disk,
    diskStallLog,
    fitness,
    quietRounds,
    sharedTicks: new SharedTicks(shared),
  };
}
