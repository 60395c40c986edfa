/** One node's answer to a status request, and what several answers say together. Pure functions. */
import type { Layout, NodeId, NodeLayout } from '@kvorum/common';
import { formatAddress, KvorumError, nodeName } from '@kvorum/common';
import type { OutsiderStatus } from '@kvorum/common/internal';
import type { NodeStatus } from './node-status.ts';

/** The status of a node, or the reason why there is none. @internal */
export interface NodeAnswer {
  readonly id: NodeId;
  readonly address: string;
  readonly status: NodeStatus | undefined;
  readonly trouble: string | undefined;
  /** The status of another server that answers at the node's address, such as one on an empty data directory. */
  readonly displacedBy?: NodeStatus;
}

export interface Survey {
  readonly layout: Layout;
  /** The status of each member that answers. */
  readonly statuses: ReadonlyMap<NodeId, NodeStatus>;
}

export type Target = Pick<NodeLayout, 'id' | 'address'>;

/** The nodes to ask. A layout is a roster. */
export interface Roster extends Pick<Layout, 'clusterId'> {
  readonly nodes: readonly Target[];
}

/** Accepts a status only from exactly the node that was asked. */
export function answerOf({ clusterId }: Roster, { id, address }: Target, reply: NodeStatus | KvorumError): NodeAnswer {
  const node = { id, address: formatAddress(address) };
  if (reply instanceof KvorumError)
    return { ...node, status: undefined, trouble: reply.message.replace(`${node.address}: `, '') };
  if (reply.clusterId === clusterId && reply.node === id) return { ...node, status: reply, trouble: undefined };
  const trouble = `${whoIs(reply, clusterId)} answers at its address`;
  return { ...node, status: undefined, trouble, displacedBy: reply };
}

/** Names a server that answered in place of the expected node. */
function whoIs({ clusterId, node }: NodeStatus, expectedClusterId: string): string {
  if (clusterId === expectedClusterId) return node === 0 ? 'a server that waits as a spare' : nodeName(node);
  return clusterId === '' ? 'a server without a cluster' : `cluster ${clusterId}`;
}

/** The status of whichever server of the cluster has answered. */
export function serverOf({ clusterId }: Roster, { status, displacedBy }: NodeAnswer): NodeStatus | undefined {
  return status ?? (displacedBy?.clusterId === clusterId ? displacedBy : undefined);
}

export function statusesOf(answers: readonly NodeAnswer[]): Map<NodeId, NodeStatus> {
  return new Map(answers.flatMap(({ id, status }) => (status === undefined ? [] : [[id, status] as const])));
}

/** The running servers that the members report as spares or as removed, without those that have since joined. */
export function outsidersOf(
  answers: readonly NodeAnswer[],
  kind: 'spares' | 'outdatedSpares' | 'removed',
): OutsiderStatus[] {
  const found = new Map(answers.flatMap(({ status }) => status?.[kind] ?? []).map((node) => [node.address, node]));
  for (const { address, status } of answers) if (status !== undefined) found.delete(address);
  return [...found.values()];
}
