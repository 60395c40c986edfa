/**
 * Reports the progress of changes in the log and in the metrics, by comparing each adopted layout with the one before.
 * Every member reports nodes and whole changes; a move is logged by the nodes that it involves.
 *
 * State: the metrics, and the hosts that were warned of.
 * A member that skips layouts reports only their net effect.
 */
import type { Counter, Gauge, GroupLayout, Layout, Logger, Metrics, Move, NodeId, NodeLayout } from '@kvorum/common';
import { formatAddress, hostsOf, nodeName } from '@kvorum/common';
import { intendedMembers, isSplitting, nodeNames, plannedCountsOf, Topology } from '@kvorum/common/internal';
import { removalOf } from '../../layout/roster.ts';
import { hasCommittedSplit } from '../../layout/split.ts';

const whyLeaving: Readonly<Record<NonNullable<NodeLayout['leaving']>, string>> = {
  drained: 'is being drained; its replicas move to other nodes',
  dead: 'has been down for longer than --dead-after; its replicas are rebuilt on other nodes',
  lost: 'was declared lost; its replicas are rebuilt on other nodes',
};

export class ChangeLog {
  readonly #logger: Logger;
  readonly #moves: ReadonlyMap<Move['state'], Gauge>;
  readonly #spares: Gauge;
  readonly #partitions: Gauge;
  readonly #preparing: Gauge;
  readonly #cutting: Gauge;
  readonly #shadowBytes: Gauge;
  readonly #completed: Counter;
  readonly #healed: Counter;
  #majorityHosts: readonly string[] = [];

  constructor(logger: Logger, metrics: Metrics) {
    this.#logger = logger;
    const states = ['planned', 'copying', 'cancelled'] as const;
    this.#moves = new Map(states.map((state) => [state, metrics.gauge('moves', { state })]));
    this.#spares = metrics.gauge('spares');
    this.#partitions = metrics.gauge('partitions');
    this.#preparing = metrics.gauge('splitting', { stage: 'preparing' });
    this.#cutting = metrics.gauge('splitting', { stage: 'cutting' });
    this.#shadowBytes = metrics.gauge('split_copied_bytes');
    this.#completed = metrics.counter('moves_completed_total');
    this.#healed = metrics.counter('nodes_declared_dead_total');
  }

  collect(layout: Layout, spares: number, shadowBytes: number): void {
    const { groups } = layout;
    for (const [state, gauge] of this.#moves) gauge.set(groups.filter(({ move }) => move?.state === state).length);
    this.#spares.set(spares);
    this.#partitions.set(groups.length - 1);
    this.#preparing.set(Number(plannedCountsOf(layout) !== undefined));
    this.#cutting.set(Number(isCutting(layout)));
    this.#shadowBytes.set(shadowBytes);
  }

  /** Warns when another host holds the majority of a group, or will after the change in progress. */
  warnOfMajorityHosts({ nodes, groups, epoch }: Layout): void {
    const hosts = new Topology(nodes).majorityHosts(groups.map(intendedMembers));
    if (hosts.some((host) => !this.#majorityHosts.includes(host))) {
      this.#logger.warn(
        `the majority of some groups is placed on host ${hosts.join(' or ')}, whose loss would cost a quorum; see "kvorum cluster status"`,
        { event: 'host.majority', epoch },
      );
    }
    this.#majorityHosts = hosts;
  }

  onLayout(before: Layout, layout: Layout, self: NodeId): void {
    this.warnOfMajorityHosts(layout);
    // Only the old `--replace` changes the nodes of a layout without `nodeIds`, and it has its own messages.
    if (layout.nodeIds === undefined) return;
    const { epoch } = layout;
    for (const node of layout.nodes) {
      const former = before.nodes.find(({ id }) => id === node.id);
      this.#onNode(former, node, epoch);
    }
    for (const group of layout.groups) this.#onGroup(before.groups[group.id] ?? group, group, self, epoch);
    for (const { id, instance } of before.nodes)
      if (!layout.nodes.some((node) => node.id === id))
        this.#onRemoved(id, id === self ? nextStep(layout, instance) : '', epoch);
    this.#logSplit(before, layout);
    if (layout.failure !== undefined && layout.failure !== before.failure) {
      this.#logger.warn(`the change was stopped: ${layout.failure}`, { event: 'change.stopped', epoch });
    } else if (before.goal !== undefined && layout.goal === undefined && layout.failure === undefined) {
      this.#logger.info(`the change is complete; the cluster's size is ${layout.nodes.length}`, {
        event: 'change.complete',
        epoch,
      });
    }
  }

  #logSplit(before: Layout, layout: Layout): void {
    const { epoch } = layout;
    const count = layout.groups.length - 1;
    const hasCommitted = layout.groups.length > before.groups.length;
    if (hasCommitted) {
      const message = `the split from ${before.groups.length - 1} into ${count} partitions has committed`;
      this.#logger.info(message, { event: 'split.committed', epoch });
    }
    if ((hasCommitted || isCutting(before)) && !isCutting(layout))
      this.#logger.info(`all ${count} partitions serve`, { event: 'split.complete', epoch });
    const planned = plannedCountsOf(layout)?.at(-1);
    if (planned !== undefined && planned !== before.goal?.partitions)
      this.#logger.info(`the nodes prepare a split from ${count} into ${planned} partitions`, {
        event: 'split.started',
        epoch,
      });
  }

  #onNode(before: NodeLayout | undefined, { id, address, leaving }: NodeLayout, epoch: number): void {
    const peer = nodeName(id);
    if (before === undefined)
      this.#logger.info(`${peer} at ${formatAddress(address)} was added`, { event: 'node.added', epoch, peer });
    if (leaving === before?.leaving) return;
    if (leaving === undefined)
      return this.#logger.info(`${peer} stays in the cluster`, { event: 'node.stays', epoch, peer });
    if (leaving === 'dead') this.#healed.add(1);
    const level = leaving === 'drained' ? 'info' : 'warn';
    this.#logger[level](`${peer} ${whyLeaving[leaving]}`, { event: `node.${leaving}`, epoch, peer });
  }

  #onRemoved(node: NodeId, remark: string, epoch: number): void {
    const peer = nodeName(node);
    this.#logger.info(`${peer} was removed from the cluster${remark}`, { event: 'node.removed', epoch, peer });
  }

  #onGroup(before: GroupLayout, after: GroupLayout, self: NodeId, epoch: number): void {
    const { id: group, members, move, configuration, recovery } = after;
    const isNext = configuration !== before.configuration;
    const isRecovered = isNext && recovery !== undefined && recovery.revision !== before.recovery?.revision;
    const hasMoved = members.length !== before.members.length || members.some((id) => !before.members.includes(id));
    if (isNext && hasMoved && !isRecovered) this.#completed.add(1);
    if (!hostsOf(before).includes(self) && !hostsOf(after).includes(self)) return;
    if (isRecovered) {
      const message = `group ${group} was recovered on ${nodeNames(members)}; acknowledged writes may have been lost`;
      this.#logger.warn(message, { event: 'group.recovered', epoch, group });
    } else if (isNext && hasMoved) {
      this.#logger.info(`group ${group} has moved to ${nodeNames(members)}`, { event: 'move.complete', epoch, group });
    } else if (isNext) {
      this.#logger.info(`group ${group} stays on ${nodeNames(members)}`, { event: 'move.cancelled', epoch, group });
    }
    if (move?.state === 'copying' && (isNext || before.move?.state !== 'copying')) {
      const message = `group ${group} is moving from ${nodeNames(members)} to ${nodeNames(move.members)}`;
      this.#logger.info(message, { event: 'move.started', epoch, group });
    }
  }
}

function isCutting(layout: Layout): boolean {
  return isSplitting(layout) && hasCommittedSplit(layout);
}

function nextStep(layout: Layout, instance: string): string {
  return removalOf(layout, instance) === 'dead'
    ? '; this server waits as a spare'
    : '; this server can be stopped, and until then it directs clients to the members';
}
