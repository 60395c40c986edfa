/**
 * Adds and marks the nodes of a layout. Stateless; only `nextEpoch` changes the epoch.
 *
 * Invariant: a node id is never used twice, because `nodeIds` is recorded before any node is removed.
 */
import type { Address, Layout, NodeId, NodeLayout } from '@kvorum/common';
import { EPOCH_MAX } from '@kvorum/common';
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
  return { ...layout, nodes: [...layout.nodes, node], nodeIds: { founders, last: node.id } };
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

/** Evaluates `isDown` once for each node. A node added later counts as up: the failure detector does not know it yet. */
export function sampleDown({ nodes }: Layout, isDown: IsDown): IsDown {
  const down = new Set(nodes.map(({ id }) => id).filter((id) => isDown(id)));
  return (node) => down.has(node);
}
