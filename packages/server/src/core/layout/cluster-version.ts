/**
 * The cluster version: which log commands, peer messages and disk formats the nodes may use. It is a field of the
 * layout, so the metadata group decides it. A cluster that is older than the previous release raises itself: see
 * version-raise.ts.
 *
 * Invariants: the version only grows; a node sends and stores nothing that a binary of the cluster's version cannot
 * read, until it begins that raise. Each release has its own peer protocol, so the handshake of a link proves which
 * version the peer supports.
 */
import type { GroupLayout, Layout } from '@kvorum/common';
import { clusterVersionOf, METADATA_GROUP } from '@kvorum/common';
import { CLUSTER_VERSION_MAX, needsRaise, nodeNames, releaseOf, SERVED_VERSION_MIN } from '@kvorum/common/internal';
import { UnknownFormat } from '../storage/storage-ports.ts';

export interface ClusterVersion {
  readonly number: number;
  /** The lowest peer protocol that members accept. */
  readonly peerProtocol: number;
  /** The format of the members' data directories. */
  readonly dataFormat: number;
}

/** The peer protocol and the directory format of cluster version 1. Each later version has the next numbers. */
const FIRST_PEER_PROTOCOL = 9;
export const FIRST_RELEASED_FORMAT = 4;

function versionNumbered(number: number): ClusterVersion {
  return { number, peerProtocol: FIRST_PEER_PROTOCOL + number - 1, dataFormat: FIRST_RELEASED_FORMAT + number - 1 };
}

/** The version of the previous release, to which a cluster can roll back. */
export const PREVIOUS_VERSION = versionNumbered(SERVED_VERSION_MIN);
/** New clusters start here. */
export const NEWEST_VERSION = versionNumbered(CLUSTER_VERSION_MAX);

/** Throws {@link UnknownFormat} if this binary does not support the layout's version. */
export function versionOf(layout: Layout): ClusterVersion {
  const number = clusterVersionOf(layout);
  if (number > NEWEST_VERSION.number)
    throw new UnknownFormat(`cluster ${layout.clusterId}`, number, NEWEST_VERSION.number);
  const version = versionNumbered(number);
  // Only the peers that take part in the raise may link.
  return needsRaise(layout) ? { ...version, peerProtocol: NEWEST_VERSION.peerProtocol } : version;
}

/** Why a binary that supports versions up to `supported` cannot be a member at `version`; undefined if it can. */
export function whyTooOld(version: number, supported = NEWEST_VERSION.number): string | undefined {
  if (version <= supported) return undefined;
  return (
    `the cluster has cluster version ${version}, which needs release ${releaseOf(version)} or later, and this node runs ` +
    `release ${releaseOf(supported)}; install the release of Kvorum that the other nodes run`
  );
}

/** Why a member whose layout needs the raise serves nothing yet, with both remedies. */
export function describeWait(layout: Layout): string {
  const version = clusterVersionOf(layout);
  const members = (layout.groups[METADATA_GROUP] as GroupLayout).members.toSorted((a, b) => a - b);
  const [previous, current] = [releaseOf(PREVIOUS_VERSION.number), releaseOf(NEWEST_VERSION.number)];
  return (
    `the data has cluster version ${version}, of release ${releaseOf(version)}, and this node of release ${current} waits ` +
    `until the cluster has raised that to ${SERVED_VERSION_MIN}; start ${current} on a majority of ${nodeNames(members)}, ` +
    'not counting a node that has lost its data, or run "kvorum server salvage" if those are lost. ' +
    `To upgrade without downtime instead, run ${previous} on every node and finalize first`
  );
}
