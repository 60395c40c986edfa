/**
 * Adds, marks and removes the nodes of a layout. Stateless; only `nextEpoch` changes the epoch.
 *
 * Invariant: a node id is never used twice, because `nodeIds` is recorded before any node is removed.
 */
import type { Address, Layout, NodeId, NodeLayout } from '@kvorum/common';
import { EPOCH_MAX, NODES_MAX } from '@kvorum/common';
import { canonicalHost, Topology } from '@kvorum/common/internal';
import type { IsDown } from './moves.ts';
import { without } from './moves.ts';

/** A server that waits to become a member. */
export interface Spare {
  readonly instance: string;
  readonly address: Address;
  readonly zone?: string | undefined;
}

export function nodeIdsOf({ nodeIds, nodes }: Layout): NonNullable<Layout['nodeIds']> {
  return nodeIds ?? { founders: nodes.length, last: Math.max(...nodes.map(({ id }) => id)) };
}

/** Turns an edited copy of `layout` into its successor. */
export function nextEpoch(layout: Layout, edited: Layout, step = 1): Layout {
  return { ...edited, epoch: Math.min(layout.epoch + step, EPOCH_MAX), nodeIds: edited.nodeIds ?? nodeIdsOf(layout) };
}

export function isMember({ nodes }: Layout, { instance }: Spare): boolean {
  return nodes.some((node) => node.instance === instance);
}

/** Adds the spare as a node without replicas, under the next id. */
export function addNode(layout: Layout, { instance, address, zone }: Spare): Layout {
  const { founders, last } = nodeIdsOf(layout);
  const node = { id: last + 1, address, instance, ...(zone !== undefined && zone !== '' && { zone }) };
  const grown = { ...without(layout, 'removed'), nodes: [...layout.nodes, node], nodeIds: { founders, last: node.id } };
  const removed = layout.removed?.filter((former) => former.instance !== instance) ?? [];
  return removed.length === 0 ? grown : { ...grown, removed };
}

/** Removes these leaving nodes, and records why. A single leader stays in force without its preferred node. */
export function removeNodes(layout: Layout, ids: ReadonlySet<NodeId>): Layout {
  if (ids.size === 0) return layout;
  const unnamed = ids.has(layout.singleLeader?.preferred ?? 0) && { singleLeader: {} };
  const shrunk = { ...layout, ...unnamed, nodes: layout.nodes.filter(({ id }) => !ids.has(id)) };
  const latest = layout.nodes.flatMap(({ id, instance, leaving: reason }) =>
    ids.has(id) && reason ? { instance, reason } : [],
  );
  return { ...shrunk, removed: [...(layout.removed ?? []), ...latest].slice(-NODES_MAX) };
}

/** Makes a replacement the preferred single leader, if the node that it replaces was that. */
export function inheritPreference(layout: Layout, lost: NodeId, replacement: NodeId): Layout {
  return layout.singleLeader?.preferred === lost ? { ...layout, singleLeader: { preferred: replacement } } : layout;
}

/** Why the node with this data directory was removed; undefined if the layout has no record of that. */
export function removalOf({ removed }: Layout, instance: string): NodeLayout['leaving'] {
  return removed?.find((former) => former.instance === instance)?.reason;
}

/** Whether only an operator may make this former member a member again. A node that self-healing removed is a spare. */
export function isRetired(layout: Layout, instance: string): boolean {
  return (removalOf(layout, instance) ?? 'dead') !== 'dead';
}

/** The spares that fit within `NODES_MAX`: those of the `zones` first, then by fewest `peers` on their host. */
export function usableSpares(
  layout: Layout,
  spares: readonly Spare[],
  zones: readonly Spare['zone'][] = [],
  peers: readonly NodeId[] = [],
): Spare[] {
  const topology = new Topology(layout.nodes);
  return spares
    .filter((spare) => !isMember(layout, spare))
    .map((spare) => ({
      spare,
      zoneRank: Number(!zones.includes(spare.zone)),
      hostRank: topology.nodesOn(canonicalHost(spare.address.host), peers).length,
    }))
    .sort((a, b) => a.zoneRank - b.zoneRank || a.hostRank - b.hostRank)
    .slice(0, NODES_MAX - layout.nodes.length)
    .map(({ spare }) => spare);
}

/** Sets or clears the `leaving` mark of the matching nodes. Returns the same layout if none changes. */
export function markNodes(
  layout: Layout,
  leaving: NodeLayout['leaving'],
  matches: (node: NodeLayout) => boolean,
): Layout {
  const changes = (node: NodeLayout): boolean => node.leaving !== leaving && matches(node);
  if (!layout.nodes.some(changes)) return layout;
  const mark = (node: NodeLayout): NodeLayout => (leaving ? { ...node, leaving } : without(node, 'leaving'));
  return { ...layout, nodes: layout.nodes.map((node) => (changes(node) ? mark(node) : node)) };
}

export function leavingNodes({ nodes }: Layout): ReadonlySet<NodeId> {
  return new Set(nodes.filter(({ leaving }) => leaving !== undefined).map(({ id }) => id));
}

/** The nodes that may gain replicas. */
export function targetNodes({ nodes }: Layout, isDown: IsDown): ReadonlySet<NodeId> {
  return new Set(nodes.filter(({ id, leaving }) => leaving === undefined && !isDown(id)).map(({ id }) => id));
}

/**
 * Evaluates `isDown` once for each node. A node added later counts as up: the failure detector does not know it yet.
 */
export function sampleDown({ nodes }: Layout, isDown: IsDown): IsDown {
  const down = new Set(nodes.map(({ id }) => id).filter((id) => isDown(id)));
  return (node) => down.has(node);
}
