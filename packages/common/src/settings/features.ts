/** The one table of features. Commands and queries name their cluster version in their definitions. Stateless. */

/** The cluster version that introduced each feature. @internal */
export const SINCE = {
  /** Adding, draining and healing, zones, and the groups that a node hosts without being their member. */
  changes: 2,
  idempotencyKeys: 2,
  /** The marker of an unfinished restore, which a binary of cluster version 1 would store as a key. */
  restoreMarker: 2,
  /** The token table, and the principals of sessions and commands. */
  tokens: 2,
  ttls: 2,
  watch: 2,

  clusterSnapshots: 3,
  /** Reports of disk space between peers, the limit on an entry's tombstones, and rebuilds on a full disk. */
  diskReports: 3,
  distributedTransactions: 3,
  expiryLimits: 3,
  /** The headers of entries, and the authors of commands. */
  history: 3,
  leaseFeed: 3,
  /** The listing of locks, and the labels of their claims. */
  lockDirectory: 3,
  /** The layout lists the removed nodes, and they erase their data. */
  removedNodes: 3,
  /** Backups with tokens, which no client of an older release could read after a rollback. */
  tokenBackup: 3,
  transfersFollowFlushes: 3,
  /** The coordinator asks other members before it declares a node dead. */
  witnesses: 3,

  /** An entry that has done too much work leaves its other commands unexecuted. */
  boundedEntries: 4,
  clockProbes: 4,
  /** A purge also erases the values from stored replies and from the files. */
  erasure: 4,
  hiddenKeys: 4,
  /** Entries name the cluster version, and what is overdue counts as absent. */
  overdueAbsent: 4,
  /** The result of an add that is out of range names the key and the bound. */
  rangeBreaches: 4,
  reservations: 4,
  /** The history records replaced values, TTLs, transactions and excluded prefixes. */
  undo: 4,

  /**
   * The copies of an expired key's name count as work, and the work of an entry also bounds the expiry of the leases
   * that it names.
   */
  boundedExpiry: 5,
  /** The history gets replaced values at the flush, so a write need not read them. */
  deferredHistory: 5,
  /** Quotas, and the queries of usage. */
  quotas: 5,
  /** One stored Redis cursor serves many pages of a SCAN. */
  scanRuns: 5,
  largeTransactions: 5,
  /** A forwarded read names its client. */
  forwardedReaders: 5,
  /** Reports of memory between peers, and the limit on sessions in an entry. */
  memoryReports: 5,
  /** A commit across groups can yield to a reservation. */
  yielding: 5,

  /** The entries that several leaders propose for one cause share a sync. */
  syncWaves: 6,
  /** Members tell each other about their Redis ports, and so name the same one to Sentinel clients. */
  redisReports: 6,
  /** Nodes compare the speed of their disks. */
  syncTimes: 6,
  /** Peers tell a node that it is erratic. */
  complaints: 6,
  /** A cluster snapshot is announced to the leaders, may pause them for longer, and outlives its connection. */
  resumableSnapshots: 6,
  /** A damaged node asks its peers to scrub, and rebuilds from them. */
  damageRebuilds: 6,
  /** The receiver of a replica snapshot chooses the size of its parts. */
  sizedParts: 6,
  /** Gateways retain the pages of deleted collections. An older gateway would free them as ownerless. */
  retainedPages: 6,
  /** A transaction or a lease can span every partition. */
  wideTransactions: 6,
  /** The cluster records its last backup, and the interval at which it expects one. */
  backupRecord: 6,
  /** A name in a named space can be as long as an ordinary key. An older gateway would free its pages as ownerless. */
  longNames: 6,
  /** A watch can follow only expiries, from which gateways make Redis's keyspace events. */
  expiryFeed: 6,
  /** Redis values above the limit on a value lie in chunks. An older gateway would misread them. */
  longValues: 6,
  /** Redis streams have consumer groups, and count their removed entries. An older gateway would misread them. */
  consumerGroups: 6,
  /** Restores and imports write the Redis forms of this version, which `hasRedisFormat3` recognizes. */
  redisFormat3: 6,
  /** A count of keys can summarize their TTLs, for Redis's INFO. */
  ttlCounts: 6,

  /** The layout can ask for one node to lead all its groups. */
  singleLeader: 7,
  /** A decision rides on the next frame, unless the follower has asked for it. */
  decisionRequests: 7,

  /** The history records the deadlines of values, and a put can name the deadline that a revert restores. */
  pastDeadlines: 8,
  /** TTLs count downtime: entries carry credits and their leader's term, and stored logs have a time stamp. */
  downtimeCredits: 8,
  /** A lease records the namespace that granted it, and a namespace lists only its own leases. */
  leaseNamespaces: 8,
  /** A command carries its token's prefixes, which must cover the owners of the attachments that it names. */
  pageRights: 8,
  /** A key with a TTL also stores its deadline as a Unix time, which Redis commands report and compare. */
  unixDeadlines: 8,
  /** A purge of the whole history waits for the removal of expired keys, as the purge of a range does. */
  wholePurgeWaits: 8,
} as const;

/** @internal */
export type FeatureName = keyof typeof SINCE;

/**
 * Whether the cluster version of a layout or a log entry has the feature. One that names no version has version 1.
 *
 * @internal
 */
export function supports(
  versioned: { readonly clusterVersion?: number | undefined } | undefined,
  feature: FeatureName,
): boolean {
  return (versioned?.clusterVersion ?? 1) >= SINCE[feature];
}
