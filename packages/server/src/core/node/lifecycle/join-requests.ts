/**
 * Answers the join requests of other nodes. A bootstrap node adds the sender to its roster; a member proposes the
 * sender's new address, or the replacement that it asks for, or notes a spare. Stateless.
 *
 * Invariant: a node whose binary is too old is rejected before its request changes a roster or a layout.
 */
import type { CheckInState, ReplyBody } from '@kvorum/common';
import { needsRaise } from '@kvorum/common/internal';
import type { ControlPlane } from '../../cluster/changes/control-plane.ts';
import { describeWait, NEWEST_VERSION } from '../../layout/cluster-version.ts';
import { isRetired } from '../../layout/roster.ts';
import type { CheckIn } from '../../cluster/membership/formation.ts';
import type { NodeOptions } from '../node-options.ts';
import type { Bootstrap } from './bootstrap.ts';
import type { Joiner } from './join.ts';
import type { LocalNode } from './local-node.ts';
import { answerCheckIn, rejectOutdated } from './node-state.ts';

export interface JoinRequestHost {
  readonly options: Pick<NodeOptions, 'seeds' | 'onRejected'>;
  readonly local: LocalNode;
  readonly joiner: Joiner;
  readonly bootstrap: Bootstrap;
  readonly control: ControlPlane;
}

export function answerJoinRequest(host: JoinRequestHost, request: CheckIn, reply: (body: ReplyBody) => void): void {
  const { options, local, joiner, bootstrap } = host;
  const { state, identity, contacts } = local;
  noteOutdatedSpare(host, request);
  const outdated = rejectOutdated(state, request);
  if (outdated !== undefined) return reply(outdated);

  const { target } = joiner;
  const isFromSelf = request.instance === identity.instance && contacts.isOwn(request.address);
  const hasSeedList = options.seeds !== undefined && contacts.seedName === undefined;
  if (isFromSelf && state.type !== 'member' && hasSeedList && target !== undefined) {
    return options.onRejected(contacts.describeAlias(target));
  }

  if (state.type === 'new') return bootstrap.onJoinRequest(state, request, reply);
  const isSameCluster = request.clusterId === undefined || request.clusterId === identity.clusterId;
  const refused = isSameCluster ? updateLayout(host, request) : undefined;
  if (refused === undefined) reply(answerCheckIn(local.state, request));
  else reply({ type: 'checked-in', clusterId: identity.clusterId, node: 0, state: refused });
}

/** Records a spare of an older release for the status, whether or not the cluster still accepts it. */
function noteOutdatedSpare({ local, control }: JoinRequestHost, request: CheckIn): void {
  const { instance, address, zone, clusterId, volunteers, clusterVersionMax = NEWEST_VERSION.number } = request;
  const isOwnSpare = volunteers === true && clusterId === local.identity.clusterId;
  if (isOwnSpare && clusterVersionMax < NEWEST_VERSION.number) control.onOutdatedSpare({ instance, address, zone });
}

/** Proposes the layout change that the request calls for, if any. Returns the refusal of a replacement. */
function updateLayout(
  { local, control }: JoinRequestHost,
  { instance, address, zone, replaces, volunteers }: CheckIn,
): CheckInState | undefined {
  const { groups } = local;
  if (groups === undefined) return undefined;
  const isMember = groups.layout.nodes.some((node) => node.instance === instance);
  const sender = zone === undefined ? { instance, address } : { instance, address, zone };
  if (!isMember && replaces !== undefined) {
    if (needsRaise(groups.layout)) return { type: 'not-yet', reason: describeWait(groups.layout) };
    return groups.replaceNode(replaces, sender);
  }
  if (!isMember && (volunteers === true || isRetired(groups.layout, instance))) control.onSpare(sender);
  groups.noteAddress(instance, address);
  return undefined;
}
