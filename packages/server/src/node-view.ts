/**
 * What probes and metrics read of a node. The one place that knows how its status is made up.
 */
import type { NodeId } from '@kvorum/common';
import type { GroupHealth, Service } from './adapters/http/probes.ts';
import type { Node } from './core/index.ts';

export interface NodeView extends Service {
  readonly node: NodeId;
  readonly clusterId: string;
  readonly state: 'forming' | 'spare' | 'member' | 'removed';
  /** Why the node does not get into its cluster. */
  readonly joinProblem?: string | undefined;
  readonly groups: readonly GroupHealth[];
}

export function viewOf(node: Node): NodeView {
  return node.status() as unknown as NodeView;
}
