/**
 * Describes a change by comparing the layouts before and after it. Pure functions.
 */
import type { Layout, NodeId } from '@kvorum/common';
import { formatAddress } from '@kvorum/common';
import { commitSplit, intendedMembers, leaderOrder, Topology } from '@kvorum/common/internal';
import type { ChangePlan, NodePlan } from '../cluster.ts';
import { emptyNodesAdvice } from '../status/split-advice.ts';
import type { Survey } from '../status/survey.ts';

export function describePlan({ layout: before, statuses }: Survey, after: Layout): ChangePlan {
  const isDown = (id: NodeId): boolean => hasNode(before, id) && !statuses.has(id);
  const present = before.groups.map(({ members }) => likelyLeaderOrder(before, members, isDown));
  const final = commitSplit(after).groups.map((group) => likelyLeaderOrder(after, intendedMembers(group), isDown));
  const nodes = [...before.nodes.filter(({ id }) => !hasNode(after, id)), ...after.nodes]
    .sort((a, b) => a.id - b.id)
    .map(({ id, address, zone, leaving }): NodePlan => {
      const count = (counts: (members: readonly NodeId[]) => boolean): NodePlan['replicas'] => ({
        before: present.filter(counts).length,
        after: final.filter(counts).length,
      });
      const stays = leaving === undefined && hasNode(after, id);
      return {
        id,
        address: formatAddress(address),
        zone,
        action: stays ? (hasNode(before, id) ? 'keep' : 'add') : 'remove',
        down: isDown(id),
        replicas: count((members) => members.includes(id)),
        leaders: count((members) => members[0] === id),
      };
    });
  const moves = after.groups.flatMap(({ id, members, move }) =>
    move === undefined || move.state === 'cancelled' ? [] : [{ group: id, from: members, to: move.members }],
  );
  const hasNewMark = after.nodes.some(
    ({ id, leaving }) => leaving !== before.nodes.find((node) => node.id === id)?.leaving,
  );
  const changed = hasNewMark || intentOf(before) !== intentOf(after);
  const advice = nodes.some(({ action }) => action === 'add') ? emptyNodesAdvice(after) : undefined;
  return { changed, nodes, moves, ...majorityHostsOf(after), ...(advice !== undefined && { advice }) };
}

/** The hosts that hold a majority once the layout's moves are complete, as a field to spread into a plan. */
export function majorityHostsOf({ nodes, groups }: Layout): Pick<ChangePlan, 'majorityHosts'> {
  const majorityHosts = new Topology(nodes).majorityHosts(groups.map(intendedMembers));
  return majorityHosts.length === 0 ? {} : { majorityHosts };
}

export function hasNode({ nodes }: Layout, node: NodeId): boolean {
  return nodes.some(({ id }) => id === node);
}

/** With a single leader, the next member in the ranking stands in for one that is down. */
function likelyLeaderOrder(
  layout: Layout,
  members: readonly NodeId[],
  isDown: (id: NodeId) => boolean,
): readonly NodeId[] {
  const order = leaderOrder(layout, members);
  if (layout.singleLeader === undefined) return order;
  return [...order.filter((id) => !isDown(id)), ...order.filter(isDown)];
}

/** A fingerprint of the cluster's target state. Unlike the epoch, it stays the same while a change proceeds. */
function intentOf({ nodes, groups, goal, singleLeader }: Layout): string {
  const staying = nodes.filter(({ leaving }) => leaving === undefined).map(({ id }) => id);
  const aims = [goal?.rebalance, goal?.replication, goal?.partitions];
  return JSON.stringify([staying, groups.map(intendedMembers), aims, singleLeader]);
}
