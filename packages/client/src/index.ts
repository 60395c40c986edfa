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
} from './api/client.ts';
export { catchUpWith, connect, createClient, createClientOver } from './api/connect.ts';
export { formatToken, parseToken } from './api/options/session-token.ts';
export type { ExpiryOptions, Guard, GuardOptions, IdempotencyOptions, WriteOptions } from './api/key-value.ts';
export { createIdempotencyKey, idempotencyKeyFrom } from './api/writes/idempotency-key.ts';
export type { KeyExpiry, TouchResult, TtlResult } from './api/writes/key-expiry.ts';
export type { DeletePrefixOptions, DeletePrefixResult, PrefixDeletion } from './api/writes/prefix-deletion.ts';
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
} from './api/transactions/transactions.ts';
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
  UpdateOptions,
} from './api/buckets/buckets.ts';
export type { Buckets } from './api/open-bucket.ts';
export type {
  BucketIndex,
  IndexBound,
  IndexDefinition,
  IndexDefinitions,
  IndexedBucket,
  IndexPageOptions,
  IndexResult,
  IndexScalar,
  IndexScanOptions,
  IndexValue,
  IndexValueOf,
  ReindexOptions,
  ReindexResult,
  TransactionIndex,
  UniqueBucketIndex,
  UniqueIndexName,
} from './api/indexes/indexes.ts';
export type { IndexDuplicate } from './api/indexes/unique-violation-error.ts';
export { UniqueViolationError } from './api/indexes/unique-violation-error.ts';
export type { Codec } from './api/buckets/codecs.ts';
export { bytes, json, richJson, text } from './api/buckets/codecs.ts';
export { DELETE, type Deletion } from './api/buckets/deletion.ts';
export { InvalidValueError } from './api/buckets/invalid-value-error.ts';
export type { SchemaIssue, SchemaResult, StandardSchema } from './api/buckets/standard-schema.ts';
export type {
  CreatedToken,
  EnforceResult,
  RevokeResult,
  TokenReport,
  TokenRequest,
  Tokens,
} from './api/access/access.ts';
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
} from './api/history-calls.ts';
export type {
  QuotaAdministration,
  QuotaLimits,
  QuotaUsage,
  Usage,
  UsageEntry,
  UsageOptions,
  UsageReport,
} from './api/usage/usage.ts';
export type { HistoryAdministration, HistoryChange, HistorySettings, PurgeResult } from './api/history/history.ts';
export { handOverLease } from './api/leases/lease-handle.ts';
export { hideTokens } from './api/options/secret.ts';
export type { BackupKind } from './api/backup/check-backup.ts';
export type { BackupOptions, BackupTokenOptions, RestoreOptions, TakeBackupOptions } from './api/backup/backup.ts';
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
  StopBlocker,
  StopVerdict,
} from './api/cluster/cluster.ts';
export type { PurgeHolder, PurgeOptions } from './api/cluster/purge.ts';
export type { GroupState, GroupView } from './api/cluster/group-views.ts';
export { viewGroups } from './api/cluster/group-views.ts';
export type { NodeAnswer } from './api/cluster/survey.ts';
export { askNode } from './api/cluster/survey.ts';
export type { CallTrace } from './api/calls/tracing.ts';
export { IncompleteRestoreError, type RestoreOmission } from './api/backup/omissions.ts';
export { type BackupSource, type BackupSummary, verifyBackup } from './api/backup/verify-backup.ts';
export type { Difference, Verification } from './api/backup/verify.ts';
export type { FinalizeResult } from './api/cluster/cluster.ts';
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
} from './api/watch/watch.ts';
export { DEFAULT_TIMEOUT_MS, keyBytes, valueBytes } from './api/options/arguments.ts';
export { DEFAULT_SERVER, parseSeed } from './api/options/seeds.ts';
export { EventStream } from './api/connections/event-stream.ts';
export type { ConnectionEvent, Fallback, ReadLevel } from './core/index.ts';
export { fallbacks, levelNames, parseLevel } from './core/index.ts';
export type { GroupStatus, NodeStatus, RestoreStatus } from './api/cluster/node-status.ts';
export { parseNodeStatus } from './api/cluster/node-status.ts';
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
} from './api/leases/leases.ts';
export type {
  BreakLockOptions,
  ListLocksOptions,
  LockHolderInfo,
  LockInfo,
  LockPage,
  Locks,
} from './api/locks/lock-directory.ts';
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
} from './api/locks/locks.ts';
