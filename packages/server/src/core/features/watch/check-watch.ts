/**
 * Validates a watch request against the layout and the protocol. Stateless.
 */
import type { GroupReply, Layout, Limits, WatchRequest, WatchTarget } from '@kvorum/common';
import { groupOfKey, METADATA_GROUP, NO_KEY } from '@kvorum/common';
import { keyValueProblem, layoutOfRequest } from '@kvorum/common/internal';
import type { ProtocolTable } from '../../replication/replication-protocol.ts';
import { protocolOf } from '../../replication/replication-protocol.ts';
import { refusal, refusalOf, wrongGroup } from '../../messages/replies.ts';

/** Returns the refusal of an invalid request, or undefined for a valid one. */
export function checkWatch(
  request: WatchRequest,
  layout: Layout,
  protocols: ProtocolTable,
  limits: Limits,
): GroupReply | undefined {
  const { target, groups } = request;
  const protocol = protocolOf(layout);
  // Only the state machine that has locks reports its changes.
  if (protocols.get(protocol)?.traits.operations.has('lock') !== true) {
    const remedy = 'use a protocol with a log and the built-in state machine';
    return refusal('unsupported', `the cluster runs ${protocol} and does not support watches; ${remedy}`);
  }
  const problem = keysOf(target)
    .map((key) => keyValueProblem(key, 0, limits))
    .find(Boolean);
  if (problem !== undefined) return refusalOf(problem);
  if (groups.length === 0 || new Set(groups.map(({ group }) => group)).size < groups.length) {
    return refusal('bad-request', 'a watch must name at least one group, and no group twice');
  }
  const key = routingKeyOf(target);
  const routed = layoutOfRequest(layout, request);
  for (const { group } of groups) {
    if (group === METADATA_GROUP) return refusal('bad-request', 'group 0 holds the layout, not keys');
    if (group >= routed.groups.length) return wrongGroup(layout, `there is no group ${group}`);
    if (key !== undefined && groupOfKey(routed, key) !== group)
      return wrongGroup(layout, `the key is not in group ${group}`);
  }
  return undefined;
}

export function isLeaseFeed(target: WatchTarget): boolean {
  return target.type === 'lock' && target.name.length === 0;
}

/** Undefined for a target that every group has. */
function routingKeyOf(target: WatchTarget): Uint8Array | undefined {
  if (target.type === 'key') return target.key;
  return target.type === 'lock' && !isLeaseFeed(target) ? target.name : undefined;
}

/** Returns the keys whose size must be checked. The bounds of a range may be empty, and so is the lease feed's name. */
function keysOf(target: WatchTarget): Uint8Array[] {
  if (target.type === 'expiries') return [];
  if (target.type === 'key') return [target.key];
  const keys = target.type === 'range' ? [target.start, target.end ?? NO_KEY] : [target.name];
  return keys.filter(({ length }) => length > 0);
}
