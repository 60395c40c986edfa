/** The cluster version that introduced each feature of a node. Commands and queries name theirs in their definitions. */
import type { Layout } from '@kvorum/common';
import { clusterVersionOf } from '@kvorum/common';

export const SINCE = {
  /** Adding, draining and healing, zones, and the groups that a node hosts without being their member. */
  changes: 2,
  /** A binary of cluster version 1 would store a restore marker as a key. */
  restoreMarker: 2,
  /** The token table, and the principals of sessions and commands. */
  tokens: 2,
  watch: 2,

  clusterSnapshots: 3,
  /** Reports of disk space between peers, the limit on an entry's tombstones, and rebuilds on a full disk. */
  diskReports: 3,
  distributedTransactions: 3,
  expiryLimits: 3,
  /** The stamps of entries, and the authors of commands. */
  history: 3,
  /** The layout lists the removed nodes, and they erase their data. */
  removedNodes: 3,
  /** After a rollback, no client of the older release could read a backup with tokens. */
  tokenBackup: 3,
  transfersFollowFlushes: 3,
  /** The coordinator asks other members before it declares a node dead. */
  witnesses: 3,

  clockProbes: 4,
  /** A purge also erases the values from stored replies and from the files. */
  erasure: 4,
  /** Entries name the cluster version, and what is overdue counts as absent. */
  overdueAbsent: 4,
  reservations: 4,

  quotas: 5,
  largeTransactions: 5,
  /** A forwarded read names its client. */
  forwardedReaders: 5,
  /** Reports of memory between peers, and the limit on sessions in an entry. */
  memoryReports: 5,
} as const;

export function supports(layout: Layout, feature: keyof typeof SINCE): boolean {
  return clusterVersionOf(layout) >= SINCE[feature];
}
