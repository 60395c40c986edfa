/** What other packages may use of this folder. The tables and most codecs stay inside this package. */
export type { BasicCommand } from './basic-commands.ts';
export { parseCounter } from './basic-commands.ts';
export type { CommandBlock, NumberedCommand } from './command-block.ts';
export { CommandCursor, decodeCommands, encodeCommands, readCommandBlock, writeCommandBlock } from './command-block.ts';
export type { Command } from './commands.ts';
export {
  applyCommand,
  applyEncodedCommand,
  commandBytes,
  CommandSpan,
  isBasicType,
  NO_KEY,
  readCommand,
  writeCommand,
} from './commands.ts';
export type { Problem } from './definitions.ts';
export { rangeEndBytesMax, sizeProblem } from './definitions.ts';
export type { DeleteRangeCommand, RangeDeleted } from './delete-range.ts';
export type { Expiry, KeyLifetime, TtlAnswer, TtlQuery } from './expiry.ts';
export { KEEP_EXPIRY, NO_EXPIRY } from './expiry.ts';
export type { FenceCommand } from './fence.ts';
export { FENCE_REVISION_JUMP } from './fence.ts';
export { readFound, readKind, writeFound } from './fields.ts';
export type { GetBlock } from './get-block.ts';
export { encodeGets, getBytes, GetCursor, readQueries, writeQueries } from './get-block.ts';
export type { Idempotency, IdempotentCommand, WrappedCommand } from './idempotency.ts';
export { IDEMPOTENCY_DIGEST_BYTES, withIdempotency } from './idempotency.ts';
export type { LeaseId } from './lease-id.ts';
export { drawLeaseId, formatLeaseId, homeOfLease, parseLeaseId } from './lease-id.ts';
export type { LeasePart, LeaseResult, LeaseStatus, RenewedLease } from './lease-results.ts';
export type { LeaseCommand } from './leases.ts';
export type { AcquiredResult, ClaimResult, LockCommand, LockStateAnswer, LockStateQuery } from './locks.ts';
export type { OperationType } from './operations.ts';
export { allOperationTypes, isQuery, operationProblem, operationTypes, routingKey, unwrapped } from './operations.ts';
export type { Answer, BasicAnswer, Query } from './queries.ts';
export { answerQuery, readQuery, writeQuery } from './queries.ts';
export type { KeyRange, OrderedRecords, PageEntry, Records, Version, Versioned } from './records.ts';
export { keysWith } from './records.ts';
export type { RestoreMarker } from './restore-marker.ts';
export {
  changesRestoreMarker,
  decodeRestoreMarker,
  encodeRestoreMarker,
  RESTORE_MARKER_KEY,
} from './restore-marker.ts';
export type { CommandResult, FailureCode } from './results.ts';
export { failureText, readCommandResult, writeCommandResult } from './results.ts';
export type { Page, ScanDetail, ScanQuery } from './scan.ts';
export { ANY_PAGE, PAGE_BYTES_MAX, PAGE_BYTES_READ_MAX, PAGE_KEYS_MAX, readPage, writePage } from './scan.ts';
export { crossPartition, groupsOfPrefix, sharePartition, tagProblem } from './tag-rule.ts';
export type { Committed, FailedCheck, Rejected, StepResult } from './transaction-results.ts';
export type { AtomicCommand, TransactionCheck, TransactionOperation } from './transactions.ts';
