/**
 * Opens a member's replicas, and gives each the node's services: the shared budgets and, for a data group, its watches
 * and the header of its entries.
 *
 * State: the memory of the keys that large transactions hold in all groups.
 */
import type { GroupId, GroupLayout } from '@kvorum/common';
import { clusterVersionOf, METADATA_GROUP } from '@kvorum/common';
import { lineageOf } from '@kvorum/common/internal';
import type { ReplicaHost } from '../../replication/group-replica.ts';
import { GroupReplica } from '../../replication/group-replica.ts';
import type { NodeServices } from '../../replication/node-services.ts';
import { noServices } from '../../replication/node-services.ts';
import { UnknownProtocol } from '../../replication/replication-protocol.ts';
import type { ClockReading } from '../../storage/time-stamp.ts';
import type { EntryHeader } from '../../state/batch.ts';
import { uncreditedWarning } from '../uncredited-warning.ts';
import type { HostOptions, HostPorts } from './host-options.ts';
import type { ReplicaEvents } from './replica-events.ts';
import type { MemberComponents } from './member-components.ts';

interface FactoryHost extends MemberComponents {
  readonly events: ReplicaEvents;
}

export class ReplicaFactory {
  readonly #ports: HostPorts;
  readonly #options: HostOptions;
  readonly #host: FactoryHost;
  readonly #prolongations = { bytes: 0 };

  constructor(ports: HostPorts, options: HostOptions, host: FactoryHost) {
    this.#ports = ports;
    this.#options = options;
    this.#host = host;
  }

  /** Throws CorruptRecord, UnknownFormat or UnknownProtocol if the group's log or state is unusable. */
  create(layout: GroupLayout): GroupReplica {
    const { self, settings, protocols, incarnation, createMachine, measures } = this.#options;
    const { logStorage, stateStorage, clock, logger } = this.#ports;
    const { replicas, loop, events, liveness, learning, balancer } = this.#host;
    const { watches, disk, splits } = this.#host.features;
    const { metrics } = measures;
    const protocol = protocols.get(layout.protocol);
    if (protocol === undefined) throw new UnknownProtocol(layout, protocols.keys());
    const { id: group, members, configuration } = layout;
    const identity = { group, self, members, configuration, incarnation, isLearner: learning.has(group) };
    const context = { ...identity, clock, settings, metrics, logStorage, stateStorage, createMachine };
    const host: ReplicaHost = {
      wake: (id) => loop.wake(id),
      onEvent: (id, event) => events.onEvent(id, event),
      onChange: () => liveness.onReplicaChanged(),
    };
    const budgets = this.#budgetsOf(group);
    const open = (services: NodeServices): GroupReplica =>
      new GroupReplica(protocol, { ...context, ...services }, host);
    const openDataGroup = (changes: NodeServices['changes']): GroupReplica =>
      open({
        ...budgets,
        changes,
        partitions: () => this.#host.layout().groups.length - 1,
        hostedGroups: () => Math.max(1, replicas.size - (replicas.has(METADATA_GROUP) ? 1 : 0)),
        isObserved: () => watches.isWatched(group),
        shouldPaceExpiry: () => disk.shouldPaceDeletes(group),
        spareForHistory: () => disk.spareForHistory(group),
        historyShares: () => this.#countOf(group),
        prepareCut: (counts) => this.#prepareCut(group, counts),
        isPreparingSplit: () => splits.slowsFlushesOf(group),
        maySkipTo: (count) => this.#host.set.heirs.maySkipTo(group, count),
        header: (downtime) => this.#headerOf(replica, downtime),
        countsDowntime: true,
        wallMs: () => clock.wallMs(),
        suspendedMs: () => clock.suspendedMs?.() ?? 0,
        // A node that joins a group, or has lost its data, may do so when the two log times have long drifted apart.
        parentClock: () => (members.includes(self) && !identity.isLearner ? this.#parentClockOf(group) : undefined),
        sendTime: (to, body) => loop.send(to, { type: 'time', group, body }),
        logUncredited: (ms) => logger.warn(uncreditedWarning(ms), { event: 'downtime.uncredited', group }),
      });
    const replica: GroupReplica = group === METADATA_GROUP ? open(budgets) : watches.openGroup(group, openDataGroup);
    balancer.onOpened(replica);
    liveness.onReplicaChanged();
    return replica;
  }

  #prepareCut(group: GroupId, counts: readonly number[]): boolean {
    const isReady = this.#host.features.splits.prepareCut(group, counts);
    if (isReady) this.#host.set.heirs.beforeCut(group, counts);
    return isReady;
  }

  /** The clock of the nearest ancestor whose replica on this node is not empty. */
  #parentClockOf(group: GroupId): ClockReading | undefined {
    return lineageOf(this.#host.layout(), group)
      .filter((ancestor) => ancestor !== group)
      .flatMap((ancestor) => this.#host.replicas.get(ancestor)?.core.credit.readClock() ?? [])
      .at(-1);
  }

  /** The services that every group gets. */
  #budgetsOf(group: GroupId): NodeServices {
    const { replicas, workBudget, readScheduler, applyPause } = this.#host;
    const pause = applyPause.isOver ? undefined : applyPause;
    const { memory } = this.#host.features;
    return {
      ...noServices,
      workBudget,
      readScheduler,
      isDiskBehind: () => pause?.isPaused(group) === true || memory.shouldWait(group),
      mayApply: () => pause?.isPaused(group) !== true && memory.mayApply(group),
      hostedGroups: () => replicas.size,
      prolongations: this.#prolongations,
      overdueGroups: () => [...replicas.values()].filter(({ applied }) => applied.hasOverdue).length,
    };
  }

  #headerOf(
    { group, applied, term: { number } }: GroupReplica,
    { creditMs, lostMs }: Pick<EntryHeader, 'creditMs' | 'lostMs'>,
  ): EntryHeader {
    const layout = this.#host.layout();
    const { keptReplyBytesMax, sessionBytesMax } = this.#host.features.budgets.limitsOf(group) ?? {};
    return {
      wallMs: Math.max(0, Math.floor(this.#ports.clock.wallMs())),
      shares: this.#countOf(group),
      spareBytes: this.#host.features.disk.spareForHistory(group),
      clusterVersion: clusterVersionOf(layout),
      term: number,
      creditMs,
      lostMs,
      keptReplyBytesMax,
      deferred: applied.coordination?.history.trimmer.uncounted,
      sessionBytesMax,
      ignoresTags: layout.routing === 'key' ? true : undefined,
    };
  }

  /** The number of groups that share the history's budget: the count at the replica's latest cut. */
  #countOf(group: GroupId): number {
    const { formerCounts, groups } = this.#host.layout();
    return formerCounts?.[this.#host.replicas.get(group)?.applied.splits ?? 0] ?? groups.length - 1;
  }
}
