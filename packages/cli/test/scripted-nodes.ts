/**
 * Node statuses for the states that a running cluster does not stay in, such as two leaders of one group.
 */
import { vi } from 'vitest';
import type { Client, NodeStatus } from '@kvorum/client';
import { parseNodeStatus } from '@kvorum/client';
import type { Layout } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';

export const layout: Layout = {
  clusterId: 'feedc0de',
  epoch: 1,
  routing: 'tag',
  nodes: [1, 2, 3].map((id) => ({ id, address: { host: '127.0.0.1', port: 7000 + id }, instance: `i${id}` })),
  groups: [0, 1, 2].map((id) => ({ id, members: [1, 2, 3], protocol: 'sequence-paxos' })),
};

export interface Facts {
  readonly leading?: boolean;
  readonly leader?: number;
  readonly ballot?: number;
  readonly suspects?: readonly number[];
  readonly learner?: boolean;
  /** Further fields of the status, and of its groups by id. */
  readonly fields?: object;
  readonly groupFields?: Readonly<Record<number, object>>;
  /** For a stranger at the address of the node. */
  readonly node?: number;
  readonly clusterId?: string;
}

/** By node id. Absent nodes do not answer. */
export type Answers = Readonly<Record<number, Facts>>;

export const allUp: Answers = { 1: { leading: true }, 2: {}, 3: {} };

/** Makes the client see a layout, and the answers of its nodes. */
export function scriptNodes(client: Client, answers: Answers, seen = layout): Client {
  vi.spyOn(client, 'layout', 'get').mockReturnValue(seen);
  vi.spyOn(client, 'ready').mockResolvedValue(seen);
  vi.spyOn(client, 'inspect').mockImplementation(({ host, port }) => {
    const facts = answers[port - 7000];
    return facts === undefined
      ? Promise.reject(new KvorumError('unavailable', `${host}:${port}: connection refused`))
      : Promise.resolve(statusOf(port - 7000, facts));
  });
  return client;
}

function statusOf(id: number, facts: Facts): NodeStatus {
  const { leading = false, leader = 1, ballot = 4, suspects = [], learner = false } = facts;
  const { node = id, clusterId = layout.clusterId } = facts;
  const groups = layout.groups.map((group) => ({
    group: group.id,
    members: group.members,
    leader,
    leading,
    ballot,
    decidedIndex: 10 + group.id,
    appliedIndex: 10 + group.id,
    learner,
    ...facts.groupFields?.[group.id],
  }));
  const nodes = layout.nodes.map((node) => ({ id: node.id, suspected: suspects.includes(node.id) }));
  return parseNodeStatus(
    JSON.stringify({ node, clusterId, state: 'member', release: '0.8.0', epoch: 1, nodes, groups, ...facts.fields }),
  ) as NodeStatus;
}
