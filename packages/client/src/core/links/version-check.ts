/**
 * The client's one check of the cluster version. Nodes of the previous release also serve a cluster that was never
 * finalized, and this client may only show and finalize that. Nodes of this release hand out no such layout. Stateless.
 */
import type { ReplyBody, RequestBody } from '@kvorum/common';
import { clusterVersionOf } from '@kvorum/common';
import { CLUSTER_VERSION_MAX, needsRaise, releaseOf, SERVED_VERSION_MIN } from '@kvorum/common/internal';

const FOR_ANY_VERSION: ReadonlySet<RequestBody['type']> = new Set(['layout', 'status', 'finalize', 'credit', 'cancel']);

/**
 * Whether a cached layout of too old a version forbids the request. The node is then asked for its own, as the cache
 * may be stale.
 */
export function needsNewerLayout({ type }: RequestBody): boolean {
  return !FOR_ANY_VERSION.has(type);
}

/** The refusal of such a request, given the node's answer to `layout`; undefined if the request may be sent. */
export function versionRefusal(answer: ReplyBody): ReplyBody | undefined {
  if (answer.type === 'refused') return answer;
  if (answer.type !== 'layout' || answer.layout === undefined || !needsRaise(answer.layout)) return undefined;
  const version = clusterVersionOf(answer.layout);
  const message =
    `the cluster has cluster version ${version}, of release ${releaseOf(version)}, and a client of release ` +
    `${releaseOf(CLUSTER_VERSION_MAX)} needs ${SERVED_VERSION_MIN}; run release ${releaseOf(SERVED_VERSION_MIN)} on ` +
    'every member, then run "kvorum cluster finalize"';
  return { type: 'refused', code: 'unsupported-version', message, leader: 0, epoch: answer.layout.epoch };
}
