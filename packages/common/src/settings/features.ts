/**
 * What depends on a cluster version. A _rule_ is selected by the version that a log entry or a layout names, so a new
 * one waits for the finalize. A rule for entries is permanent: replicas replay an old log from different positions, and
 * must read it alike. Stateless.
 */

/** The cluster version that introduced each rule. */
const RULE_SINCE = {
  /** Replicas can move, so a node may host groups that its stored layout does not assign to it. */
  changes: 2,

  /** An entry that has done too much work leaves its other commands unexecuted. */
  boundedEntries: 4,
  /** A purge also erases the values from stored replies and from the files. */
  erasure: 4,
  /** The groups have a hidden key space. */
  hiddenKeys: 4,
  /** Entries name the cluster version, and what is overdue counts as absent. */
  overdueAbsent: 4,
  /** The result of an add that is out of range names the key and the bound. */
  rangeBreaches: 4,
  /** The history records replaced values, TTLs, transactions and excluded prefixes. */
  undo: 4,

  /**
   * The copies of an expired key's name count as work, and the work of an entry also bounds the expiry of the leases
   * that it names.
   */
  boundedExpiry: 5,
  /** The history gets replaced values at the flush, so a write need not read them. */
  deferredHistory: 5,

  /** The pages of deleted collections are retained. */
  retainedPages: 6,
  /** A lease can span every partition. */
  wideLeases: 6,

  /** TTLs count downtime: entries carry credits and their leader's term. */
  downtimeCredits: 8,
  /** The history records the deadlines of values. */
  pastDeadlines: 8,
  /** The limits on which replicas agree follow the count of partitions (shares.ts). */
  sharedLimits: 8,
  /** A key with a TTL also stores its deadline as a Unix time, which Redis commands report and compare. */
  unixDeadlines: 8,
  /** A purge of the whole history waits for the removal of expired keys, as the purge of a range does. */
  wholePurgeWaits: 8,

  /** A purge also erases the names of deleted keys, and the changes of the index entries that name its keys. */
  purgedNames: 9,
  /** The applied state stores the lost downtime, so that a replica snapshot carries it. */
  storedLostTime: 9,
  /** A restore begins only in an empty group, which then refuses other clients. */
  exclusiveRestores: 9,
  /** A restore can remove the tokens of an earlier restore without revoking them for good. */
  withdrawnTokens: 9,
  /** A transaction can require that the previous command of its request has committed. */
  chainChecks: 9,
  /** A put can keep the index entries of its record without naming them. */
  keptCoverage: 9,
  /** The loss of an index's marker changes the `since` of its registration. */
  markerLossInterrupts: 9,
} as const;

/** A layout or an entry's header. One that names no version has version 1. */
type Versioned = { readonly clusterVersion?: number | undefined } | undefined;

/** Whether an entry's header or a stored layout was written under the rule. @internal */
export function hasRule(stored: Versioned, rule: keyof typeof RULE_SINCE): boolean {
  return (stored?.clusterVersion ?? 1) >= RULE_SINCE[rule];
}
