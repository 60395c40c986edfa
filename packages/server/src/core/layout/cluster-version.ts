/**
 * The cluster version: which log commands, peer messages and disk formats the nodes may use. It is a field of the
 * layout, so the metadata group decides it.
 *
 * Invariants: the version only grows; a node sends and stores nothing that a binary of the cluster's version cannot
 * read. Each version has its own peer protocol, so the handshake of a link proves which version the peer supports.
 */
import type { Layout } from '@kvorum/common';
import { clusterVersionOf } from '@kvorum/common';
import { UnknownFormat } from '../storage/storage-ports.ts';

export interface ClusterVersion {
  readonly number: number;
  /** The lowest peer protocol that members accept. */
  readonly peerProtocol: number;
  /** The format of the members' data directories. */
  readonly dataFormat: number;
}

/** Release b16603c. */
export const OLDEST_VERSION: ClusterVersion = { number: 1, peerProtocol: 9, dataFormat: 4 };
/** Release 0.2.0. */
const VERSION_2: ClusterVersion = { number: 2, peerProtocol: 10, dataFormat: 5 };
/** Release 0.3.0. */
const VERSION_3: ClusterVersion = { number: 3, peerProtocol: 11, dataFormat: 6 };
/** Release 0.4.0. */
const VERSION_4: ClusterVersion = { number: 4, peerProtocol: 12, dataFormat: 7 };
/** Release 0.5.0. */
const VERSION_5: ClusterVersion = { number: 5, peerProtocol: 13, dataFormat: 8 };
/** Release 0.6.0. */
const VERSION_6: ClusterVersion = { number: 6, peerProtocol: 14, dataFormat: 9 };
/** Release 0.7.0. */
const VERSION_7: ClusterVersion = { number: 7, peerProtocol: 15, dataFormat: 10 };
/** Release 0.8.0. New clusters start here. */
export const NEWEST_VERSION: ClusterVersion = { number: 8, peerProtocol: 16, dataFormat: 11 };

const VERSIONS = [OLDEST_VERSION, VERSION_2, VERSION_3, VERSION_4, VERSION_5, VERSION_6, VERSION_7, NEWEST_VERSION];

/** Throws {@link UnknownFormat} if this binary does not support the layout's version. */
export function versionOf(layout: Layout): ClusterVersion {
  const number = clusterVersionOf(layout);
  const version = VERSIONS.find((each) => each.number === number);
  if (version === undefined) throw new UnknownFormat(`cluster ${layout.clusterId}`, number, NEWEST_VERSION.number);
  return version;
}

/** Why a binary that supports versions up to `supported` cannot be a member at `version`; undefined if it can. */
export function whyTooOld(version: number, supported = NEWEST_VERSION.number): string | undefined {
  if (version <= supported) return undefined;
  return (
    `the cluster has cluster version ${version}, and this node's binary supports only ${supported}; ` +
    'install the release of Kvorum that the other nodes run'
  );
}
