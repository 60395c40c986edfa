/** For Kvorum's own packages. These names may change in any release. */
export type { TokenMerge } from './access/access-protocol.ts';
export type { HashedToken, TokenSet } from './access/token-set.ts';
export {
  fingerprintOf,
  readTokenSet,
  revocationsOf,
  REVOKED_TOKENS_MAX,
  SEEDED_TOKENS_MAX,
  writeTokenSet,
} from './access/token-set.ts';
export type { SkippedToken } from './access/tokens.ts';
export type { Failed } from './key-value/failure.ts';
export { problemOfFailure } from './key-value/failure.ts';
export { describeClientMismatch, describeOldServer } from './client-protocol/release-mismatch.ts';
export { withoutAlias } from './keys/key-aliases.ts';
export type { ClientAccount, ClientFilter, ClientGroup, ClientList, SharedResource } from './access/clients.ts';
export {
  busiestFirst,
  CLIENT_NAME_HEADER,
  clientNameProblem,
  ownClientNames,
  toClientName,
  unlistedAccount,
} from './access/clients.ts';
export { extended } from './structures/extended.ts';
export type { Holder } from './structures/holdings.ts';
export { Holdings } from './structures/holdings.ts';
export { CLOCK_OFFSET_MS_MAX, CLOCK_REMEDY, describeClockOffset } from './status/clock-offset.ts';
export type { Symptom } from './errors/errors.ts';
export { readHandshakeRefusal, REFUSAL_HEADER } from './client-protocol/handshake-refusal.ts';
export {
  DISK_REFUSAL,
  hasPhrase,
  QUOTA_REFUSAL,
  readPhrase,
  reasonInText,
  withoutCursorAdvice,
} from './errors/error-texts.ts';
export { errorOf, overLimit } from './errors/problem.ts';
export type { LimitCode } from './errors/reasons.ts';
export { errorReasons, reasonCodes } from './errors/reasons.ts';
export { LEASE_HELD_SHARE } from './key-value/leases.ts';
export { isSpaceRefusal } from './errors/errors.ts';
export type { ViolationReporter } from './invariants.ts';
export {
  checkInvariant,
  invariant,
  InvariantViolation,
  isStrictMode,
  reportViolationsTo,
  strictInvariant,
  withStrictMode,
} from './invariants.ts';
export { isLoopback, nodeNames } from './ids.ts';
export { definitionOfCommand, definitionOfResult } from './key-value/commands.ts';
export {
  ATTACHMENT_ID_BYTES,
  attachmentIdBeside,
  attachmentIdOf,
  EVENT_NONCE_BYTES,
  hiddenKinds,
  KEYSPACE_EVENTS_KEY,
  REDIS_DATABASE_1_KEY,
  hiddenPrefixes,
  isEvent,
  isHidden,
  isOfKind,
  isSaved,
  keyOfId,
  kindPrefixOf,
  linkOf,
  NAMED_PREFIX_BYTES,
  nameStartOf,
  SAVED_HIDDEN_KEYS,
  UNLINKED_NOTES,
  visibleParts,
} from './keys/hidden-keys.ts';
export { keyValueProblem, limitsFor } from './key-value/definitions.ts';
export type { KeyScope } from './keys/hidden-keys.ts';
export type { HistoryLimits, KeyVersion, RetentionRecord } from './keys/retained-pages.ts';
export {
  decodeRetention,
  encodeRetention,
  retainedHeadKeyOf,
  RETENTION_RECORDS,
  retentionKeyOf,
} from './keys/retained-pages.ts';
export type {
  HistoryAnswer,
  HistoryHoldCommand,
  HistoryPolicy,
  HistoryPolicyResult,
  HistoryPosition,
  HistoryQuery,
  HistorySetCommand,
  InheritedHistory,
  PastChange,
} from './key-value/history.ts';
export {
  AUTHOR_BYTES_MAX,
  DEFAULT_HISTORY_POLICY,
  pastChangeBytes,
  pastKinds,
  MOVED_KEYS,
  READ_HISTORY_POLICY,
  readHistoryPolicy,
  readInheritedHistory,
  writeHistoryPolicy,
  writeInheritedHistory,
} from './key-value/history.ts';
export type { ChangeDetails, HistoryOmission, HistoryReach, PastExpiry } from './key-value/history-details.ts';
export { NEVER, readOmissions, readPastExpiry, writeOmissions, writePastExpiry } from './key-value/history-details.ts';
export type { ListedHolder, ListedLock, LockListAnswer, LockListQuery } from './key-value/lock-list.ts';
export { listedLockBytes } from './key-value/lock-list.ts';
export { lockLabelProblem } from './key-value/locks.ts';
export { definitionOf, queryTypes, scopeOf } from './key-value/operations.ts';
export type { Followed, PageRun } from './key-value/page-run.ts';
export { pagesIn, runFor, runPagesOf, withinShare } from './key-value/page-run.ts';
export type { DecidePartsCommand, EndPartsCommand, PartCommand } from './key-value/parts.ts';
export { PARTS_HOME } from './key-value/parts.ts';
export type { PurgeCommand, PurgeNamesCommand } from './key-value/purge.ts';
export type { RecordBackupCommand } from './key-value/record-backup.ts';
export { BACKUP_RECORD_GROUP } from './key-value/record-backup.ts';
export type { BackupStatus, RevertReach } from './status/status.ts';
export { definitionOfAnswer, isAnswer } from './key-value/queries.ts';
export { pageOf } from './key-value/scan.ts';
export { hasWholeTag } from './key-value/tag-rule.ts';
export { keyAfter } from './keys/records.ts';
export { isSlackCheck, SLACK_ID_START } from './key-value/slack-check.ts';
export { batchesOfPlans, failedPlans, joinPlans, type Plan } from './key-value/plans.ts';
export type { ChainCheck, Steps } from './key-value/transactions.ts';
export { extendedOverheadOf, groupsOfSteps, stepBytes } from './key-value/transactions.ts';
export {
  bucketPrefixOf,
  bucketPrefixOfEntry,
  isEntryKey,
  isEntryOf,
  isIndexKey,
  isRecordOf,
} from './keys/index-keys.ts';
export type { Coverage, IndexCheck, IndexOperation } from './key-value/index-steps.ts';
export {
  coverageBytes,
  isIndexStep,
  readCoverage,
  readIndexOperation,
  writeCoverage,
  writeIndexStep,
} from './key-value/index-steps.ts';
export type {
  IndexCleanCommand,
  IndexRegisterCommand,
  IndexRegistered,
  IndexState,
  IndexUnregisterCommand,
} from './key-value/index-registration.ts';
export type {
  IndexAnswer,
  IndexEntriesAnswer,
  IndexEntriesQuery,
  IndexEntry,
  IndexEntryDetail,
  IndexEntryQuery,
  IndexListAnswer,
  IndexListQuery,
  IndexMark,
  IndexMarksAnswer,
  IndexMarksQuery,
  IndexQuery,
  ListedIndex,
} from './key-value/index-queries.ts';
export { indexEntryBytes, isIndexQuery } from './key-value/index-queries.ts';
export type {
  DecideCommand,
  Decision,
  DistributedCommand,
  Fates,
  FinishCommand,
  ForgetCommand,
  IntentId,
  Owners,
  PrepareCommand,
  ResolveCommand,
  Settled,
  TransactionOutcome,
  TwoPhaseCommand,
  Verdict,
} from './key-value/two-phase.ts';
export type { ReserveCommand, Reserved } from './key-value/reserve.ts';
export { RESERVED_KEYS_MAX } from './key-value/reserve.ts';
export { readDataGroup, readKindAndGroup, valueBytesOf, writeKindAndGroup } from './key-value/two-phase.ts';
export type { Computation } from './layout/computation.ts';
export {
  CLUSTER_VERSION_MAX,
  intendedMembers,
  needsRaise,
  newcomersOf,
  releaseOf,
  SERVED_VERSION_MIN,
} from './layout/layout.ts';
export { leaderOrder, leaderRanking } from './layout/leader-order.ts';
export { dataGroups, rangeOf } from './layout/partitions.ts';
export type { Counts, GroupAddress, Routed } from './layout/splits.ts';
export {
  addressOf,
  ancestorOf,
  commitSplit,
  countsOf,
  countsProblem,
  firstSplitsOf,
  heirsOf,
  isSplitting,
  layoutAfter,
  layoutOfRequest,
  lineageOf,
  plannedCountsOf,
  SPLIT_FACTOR_MAX,
  splitBytes,
  SPLITS_MAX,
  splitsOf,
} from './layout/splits.ts';
export { computePlacement } from './layout/planner.ts';
export { canonicalHost } from './layout/canonical-host.ts';
export { Topology } from './layout/topology.ts';
export {
  HISTORY_AGE_MS_DEFAULT,
  HISTORY_AGE_MS_MAX,
  HISTORY_AGE_MS_MIN,
  HISTORY_BYTES_DEFAULT,
  HISTORY_BYTES_MAX,
  HISTORY_BYTES_MIN,
  HISTORY_HOLD_MS,
  HISTORY_PREFIXES_MAX,
  KEPT_PREFIXES_MS,
  HISTORY_SKEW_MS_MAX,
  INDEX_ENTRIES_PER_RECORD_MAX,
  INTENT_BYTES_PER_GROUP_MAX,
  EXTENDED_TRANSACTION_BYTES_MAX,
  EXTENDED_TRANSACTION_STEPS_MAX,
  INTENTS_PER_GROUP_MAX,
  RESERVATION_MS,
  LOCK_LABEL_BYTES_MAX,
  TRANSACTION_PARTS_MAX,
} from './settings/limits.ts';
export type { PooledBuffer, PoolPolicy } from './transport/buffer-pool.ts';
export { BufferPool } from './transport/buffer-pool.ts';
export { CLIENT_RECORD_POLL_MS, PartialRecords } from './transport/partial-records.ts';
export { atReceiptRate, DELAY_NOTICE, readAsClient, RECEIPT_INTERVAL_MS, sendReceipt } from './transport/receipts.ts';
export { encodeAll, tryDecode } from './encoding/codec.ts';
export type {
  GroupStatus,
  LatencyCounts,
  NodeStatus,
  OutsiderStatus,
  PeerStatus,
  Damage,
  ErasureStatus,
  ScrubStatus,
  QuotaStatus,
  ReplicaFigures,
  StatusEvent,
  TransactionAttempts,
  Unchecked,
  Vitals,
} from './status/status.ts';
export { fieldsOf, refusesGrowth, SENTINEL_NAME_DEFAULT, statusFieldsOf } from './status/status.ts';
export type { Alignment } from './text/text-table.ts';
export { textTable } from './text/text-table.ts';
export { shareOf } from './settings/shares.ts';
export { roundTripMsMax, timingsFor } from './settings/timings.ts';
export { readLargeCommits, writeLargeCommits } from './watch/watch-codec.ts';
export type { LargeCommit } from './watch/watch-protocol.ts';
export { floorReasons, isCaughtUp, LARGE_COMMITS_MAX } from './watch/watch-protocol.ts';
export type { Restriction } from './errors/restriction.ts';
export {
  ACCESS_DENIED,
  explainRestriction,
  isRefusedCall,
  NO_DURABILITY,
  restrictionOf,
} from './errors/restriction.ts';
export type { SystemError } from './errors/system-error.ts';
export { nameSystemError } from './errors/system-error.ts';
export { pluralize } from './text/pluralize.ts';
export { readSize, showSize } from './text/size.ts';
export type { GroupUse, QuotaUseAnswer, QuotaUseQuery } from './key-value/quota-use.ts';
export type { UsageAnswer, UsageQuery, UsageRow, Use } from './key-value/usage.ts';
export { addUse, noUse, SEPARATOR_BYTES_MAX, SEPARATORS_MAX } from './key-value/usage.ts';
export type { Quota } from './layout/layout.ts';
export { readQuotas, writeQuotas } from './layout/quotas.ts';
export { changedQuotas, filledShareOf, QUOTA_WARNING_SHARE } from './key-value/quota-rules.ts';
export type { RestoreStatus } from './key-value/restore-marker.ts';
export { SUBLEASES_PER_REPLY_MAX, NARROW } from './key-value/width.ts';
export { hasRule } from './settings/features.ts';
export { describeDamage, describeRebuild, isRebuildRecent, scrubStatusOf } from './status/scrub-status.ts';
export { clientAdvice, inTermsOfFlags, inTermsOfOptions } from './errors/client-advice.ts';
export { hideTokens } from './errors/hide-tokens.ts';
export { isRunFolderName, RUN_FOLDER_PREFIX } from './transport/run-folder-name.ts';
export { socketPath } from './transport/socket-path.ts';
export type {
  Access,
  Challenge,
  Ending,
  Grant,
  Proof,
  ReferenceOptions,
  RedisLogin,
  Report,
  Request,
} from './embedded/embedded-protocol.ts';
export {
  ACCESS_FILE,
  directoryIdOf,
  FIRST_REFERENCE_DESCRIPTOR,
  LOOPBACK,
  networkId,
  provenText,
  SERVER_SOCKET,
} from './embedded/embedded-protocol.ts';
export { authorityOf, EMBEDDED_ADDRESS, EMBEDDED_NAME } from './ids.ts';
export { readLine, sendLine } from './embedded/json-lines.ts';
