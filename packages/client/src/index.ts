export type {
  AddResult,
  Bytes,
  CallOptions,
  CasResult,
  Client,
  CloseOptions,
  ConnectOptions,
  DeleteResult,
  Expectation,
  GetManyOptions,
  GetOptions,
  GetResult,
  KeyResult,
  Namespace,
  NamespaceOptions,
  MaybeLargeRedisValue,
  PutResult,
  RangeOptions,
  ScanOptions,
  ScanResult,
  ServedBy,
  Servers,
  TlsOptions,
} from './client/client.ts';
export { connect, createClient, createClientOver } from './client/connect.ts';
export { catchUpWith } from './client/internal-calls.ts';
export { formatToken, parseToken } from './calls/options/session-token.ts';
export type { ExpiryOptions, Guard, GuardOptions, IdempotencyOptions, WriteOptions } from './calls/key-value.ts';
export { createIdempotencyKey, idempotencyKeyFrom } from './keys/writes/idempotency-key.ts';
export type { KeyExpiry, TouchResult, TtlResult } from './keys/writes/key-expiry.ts';
export type { DeletePrefixOptions, DeletePrefixResult, PrefixDeletion } from './keys/writes/prefix-deletion.ts';
export type {
  Atomic,
  AtomicOperationResult,
  AtomicResult,
  BucketAtomic,
  BucketTransaction,
  Check,
  CounterOptions,
  IndexedBucketTransaction,
  KeyState,
  StepOptions,
  Transaction,
  TransactionOptions,
  TransactionRead,
  Transactions,
} from './records/transactions/transactions.ts';
export type {
  Bucket,
  BucketCasResult,
  BucketChange,
  BucketEntry,
  BucketEvent,
  BucketExpectation,
  BucketHistoryEntry,
  BucketHistoryOptions,
  BucketMirror,
  BucketOptions,
  BucketRangeOptions,
  BucketResult,
  BucketScanOptions,
  BucketWatchOptions,
  SchemaBucketOptions,
  FilterOptions,
  PageOptions,
  RecordPage,
  UpdateOptions,
} from './records/buckets/buckets.ts';
export type { Buckets } from './records/open-bucket.ts';
export type {
  BucketIndex,
  IndexBound,
  IndexDefinition,
  IndexDefinitions,
  IndexedBucket,
  IndexPageOptions,
  IndexRangeOptions,
  IndexResult,
  IndexScalar,
  IndexScanOptions,
  IndexValue,
  IndexValueOf,
  MultiValueIndexDefinition,
  ReindexOptions,
  ReindexResult,
  TransactionIndex,
  UniqueBucketIndex,
  UniqueIndexName,
} from './records/indexes/indexes.ts';
export type { IndexDuplicate } from './records/indexes/unique-violation-error.ts';
export type { ReindexProgress } from './records/indexes/reindex-progress.ts';
export { UniqueViolationError } from './records/indexes/unique-violation-error.ts';
export type { Codec } from './records/buckets/codecs.ts';
export { bytes, json, richJson, text } from './records/buckets/codecs.ts';
export { DELETE, type Deletion } from './records/buckets/deletion.ts';
export type { MigrateOptions, MigrationProgress, MigrationStep } from './records/buckets/migrations.ts';
export { InvalidValueError } from './records/buckets/invalid-value-error.ts';
export type { SchemaIssue, SchemaResult, StandardSchema } from './records/buckets/standard-schema.ts';
export type {
  CreatedToken,
  EnforceResult,
  RevokeResult,
  TokenReport,
  TokenRequest,
  Tokens,
} from './cluster/access/access.ts';
export type {
  History,
  HistoryEntry,
  HistoryOptions,
  RevertedKey,
  RevertOptions,
  RevertPrefixOptions,
  RevertPrefixResult,
  RevertProgress,
  RevertResult,
} from './calls/history-calls.ts';
export type {
  QuotaAdministration,
  QuotaLimits,
  QuotaUsage,
  Usage,
  UsageEntry,
  UsageOptions,
  UsageReport,
} from './cluster/usage/usage.ts';
export type { HistoryAdministration, HistoryChange, HistorySettings, PurgeResult } from './history/history.ts';
export { handOverLease } from './coordination/leases/lease-handle.ts';
export { hideTokens } from './calls/options/secret.ts';
export type { BackupKind } from './backup/check-backup.ts';
export type { BackupOptions, BackupTokenOptions, RestoreOptions, TakeBackupOptions } from './backup/backup.ts';
export type {
  ChangeOptions,
  ChangePlan,
  ChangeProgress,
  ChangeRequest,
  ClusterChanges,
  ClusterOptions,
  GroupMove,
  GroupRecoveryPlan,
  MoveProgress,
  NodePlan,
  RecoveryPlan,
  SplitPlan,
  SplitProgress,
  StopBlocker,
  StopVerdict,
} from './cluster/cluster.ts';
export type { PurgeHolder, PurgeOptions } from './history/purge.ts';
export type { CallTrace } from './calls/boundary/tracing.ts';
export { IncompleteRestoreError, type RestoreOmission } from './backup/omissions.ts';
export { type BackupSource, type BackupSummary, verifyBackup } from './backup/verify-backup.ts';
export type { Difference, Verification } from './backup/verify.ts';
export type { FinalizeResult } from './cluster/cluster.ts';
export type {
  Mirror,
  MirrorChange,
  MirrorEntry,
  MirrorOptions,
  WaitForOptions,
  Watch,
  WatchEvent,
  Watching,
  WatchKeyEvent,
  WatchOptions,
  WatchPoint,
  WatchPutEvent,
  WatchRemoveEvent,
  WatchResetEvent,
  WatchResumedEvent,
  WatchStaleEvent,
  WatchStartOptions,
  WatchStatusEvent,
  WatchSyncedEvent,
} from './coordination/watch/watch.ts';
export { DEFAULT_TIMEOUT_MS, keyBytes, valueBytes } from './calls/options/arguments.ts';
export { DEFAULT_SERVER, parseSeed } from './calls/options/seeds.ts';
export { EventStream } from './calls/connections/event-stream.ts';
export type { ConnectionEvent, Fallback, ReadLevel } from './core/index.ts';
export { fallbacks, levelNames, parseLevel } from './core/index.ts';
export type { GroupStatus, NodeStatus, RestoreStatus } from './cluster/status/node-status.ts';
export { parseNodeStatus } from './cluster/status/node-status.ts';
export { SystemClock } from './adapters/system-clock.ts';
export { SystemRandom } from './adapters/system-random.ts';
export { WsDialer } from './adapters/ws-dialer.ts';
export type { DialCredentials, WsDialerOptions } from './adapters/ws-dialer.ts';
export type {
  Address,
  ErrorCode,
  ErrorReason,
  Layout,
  Outcome,
  Role,
  SecurityStatus,
  TokenInfo,
  Version,
} from '@kvorum/common';
export type { SkippedToken } from '@kvorum/common/internal';
export { KvorumError, limits } from '@kvorum/common';
export type {
  Lease,
  LeaseClient,
  LeaseDetails,
  LeaseInfo,
  LeaseOptions,
  Leases,
  RequestOptions,
} from './coordination/leases/leases.ts';
export type {
  BreakLockOptions,
  ListLocksOptions,
  LockHolderInfo,
  LockInfo,
  LockPage,
  Locks,
} from './coordination/locks/lock-directory.ts';
export type {
  AcquireOptions,
  Election,
  HeldLock,
  Leadership,
  Lock,
  LockClient,
  LockHolder,
  LockOptions,
  LockState,
} from './coordination/locks/locks.ts';
