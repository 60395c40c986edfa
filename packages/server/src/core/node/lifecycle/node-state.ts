/**
 * The role of a node in its cluster. Each of the five states holds only its own data, so no two can be true at once.
 * `entering` is set while the transition to the next state is being persisted.
 */
import type { Address, CheckInState, Layout, NodeId, ReplyBody } from '@kvorum/common';
import { clusterVersionOf } from '@kvorum/common';
import type { HostedGroups } from '../member/hosted-groups.ts';
import type { CheckIn, Formation } from '../../cluster/membership/formation.ts';
import { NEWEST_VERSION, whyTooOld } from '../../layout/cluster-version.ts';

export type NodeState =
  /** The bootstrap node, which collects the founders of a new cluster. */
  | { readonly type: 'new'; readonly clusterId: string; readonly formation: Formation; readonly entering: boolean }
  /** The node sends join requests to `bootstrap`. */
  | { readonly type: 'joining'; readonly bootstrap: Address; readonly entering: boolean }
  /** The cluster is complete without this node, which waits to be added. */
  | { readonly type: 'spare'; readonly bootstrap: Address; readonly layout: Layout; readonly entering: boolean }
  /** A layout has listed this node. */
  | { readonly type: 'member'; readonly groups: HostedGroups }
  /** The node is stopping, and takes part in nothing. */
  | { readonly type: 'stopping' };

type CheckedIn = Extract<ReplyBody, { type: 'checked-in' }>;

/** Returns the reply to a join request. */
export function answerCheckIn(state: NodeState, checkIn: CheckIn): CheckedIn {
  const clusterId = clusterIdOf(state);
  const answer = (node: NodeId, outcome: CheckInState): CheckedIn => ({
    type: 'checked-in',
    clusterId,
    node,
    state: outcome,
  });
  if (state.type === 'stopping') return answer(0, { type: 'rejected', reason: 'this node is shutting down' });
  if (state.type === 'joining' || state.type === 'spare') {
    return answer(0, { type: 'elsewhere', address: state.bootstrap });
  }
  if (state.type === 'new') {
    // Even a node with data gets this answer. The bootstrap node may have lost its own data, so it must not reject
    // anyone.
    const { formation } = state;
    const { wanted, protocol } = formation;
    const present = formation.roster.length;
    return answer(formation.find(checkIn.instance)?.id ?? 0, { type: 'forming', present, wanted, protocol });
  }
  if (checkIn.clusterId !== undefined && checkIn.clusterId !== clusterId) {
    const reason =
      `this is cluster ${clusterId}, but the node's data directory belongs to cluster ${checkIn.clusterId}; ` +
      'only if that cluster no longer needs the node, start it with an empty --data-dir to join this cluster, or point -s at a node of ' +
      'its own cluster';
    return answer(0, { type: 'rejected', reason });
  }
  const { layout } = state.groups;
  const node = layout.nodes.find((entry) => entry.instance === checkIn.instance);
  return node === undefined ? answer(0, { type: 'spare', layout }) : answer(node.id, { type: 'member', layout });
}

/** The rejection of a node whose binary is too old for this cluster; undefined for any other node. */
export function rejectOutdated(state: NodeState, checkIn: CheckIn): CheckedIn | undefined {
  const version = versionToJoin(state, checkIn);
  const reason = version === undefined ? undefined : whyTooOld(version, checkIn.clusterVersionMax);
  if (reason === undefined) return undefined;
  return { type: 'checked-in', clusterId: clusterIdOf(state), node: 0, state: { type: 'rejected', reason } };
}

/**
 * The cluster version that the sender must support; undefined to skip the check. A bootstrap node checks only the nodes
 * that it would count as founders, because it may itself be a member of an older cluster and have lost its data.
 */
function versionToJoin(state: NodeState, checkIn: CheckIn): number | undefined {
  if (state.type === 'member') return clusterVersionOf(state.groups.layout);
  const isFounder = state.type === 'new' && state.formation.counts(checkIn, state.clusterId);
  return isFounder ? NEWEST_VERSION.number : undefined;
}

function clusterIdOf(state: NodeState): string {
  switch (state.type) {
    case 'new':
      return state.clusterId;
    case 'member':
      return state.groups.layout.clusterId;
    case 'spare':
      return state.layout.clusterId;
    case 'joining':
    case 'stopping':
      return '';
  }
}
