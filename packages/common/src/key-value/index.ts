/** The names of this folder that other packages may use. The tables and most codecs stay inside this package. */
export type { BasicCommand } from './basic-commands.ts';
export { parseCounter } from './basic-commands.ts';
export type { CommandBlock, NumberedCommand } from './command-block.ts';
export { CommandCursor, decodeCommands, encodeCommands, readCommandBlock, writeCommandBlock } from './command-block.ts';
export type { Command, CommandResult } from './commands.ts';
export {
  applyCommand,
  commandBytes,
  CommandSpan,
  isBasicType,
  NO_KEY,
  readCommand,
  readCommandResult,
  writeCommand,
  writeCommandResult,
} from './commands.ts';
export { rangeEndBytesMax, sizeProblem } from './definitions.ts';
export type { DeleteRangeCommand, RangeDeleted } from './delete-range.ts';
export type { Expiry, KeyLifetime, TtlAnswer, TtlQuery } from './expiry.ts';
export { KEEP_EXPIRY, NO_EXPIRY } from './expiry.ts';
export type { FailureCode } from './failure.ts';
export { failureText } from './failure.ts';
export type { FenceCommand } from './fence.ts';
export { FENCE_REVISION_JUMP } from './fence.ts';
export { readKind } from '../encoding/fields.ts';
export { readFound, writeFound } from '../keys/records.ts';
export type { GetBlock } from './get-block.ts';
export { encodeGets, getBytes, GetCursor, readQueries, writeQueries } from './get-block.ts';
export type { Idempotency, IdempotentCommand, WrappedCommand } from './idempotency.ts';
export { IDEMPOTENCY_DIGEST_BYTES, withIdempotency } from './idempotency.ts';
export type { LeaseId } from './lease-id.ts';
export { drawLeaseId, formatLeaseId, homeOfLease, parseLeaseId } from './lease-id.ts';
export type { LeaseCommand, Sublease, LeaseResult, LeaseStatus, RenewedLease } from './leases.ts';
export type { AcquiredResult, ClaimResult, LockCommand, LockStateAnswer, LockStateQuery } from './locks.ts';
export type { OperationType } from './operations.ts';
export { allOperationTypes, isQuery, operationProblem, operationTypes, routingKey, unwrapped } from './operations.ts';
export type { Answer, BasicAnswer, Query } from './queries.ts';
export { answerQuery, readQuery, writeQuery } from './queries.ts';
export type { KeyRange, OrderedRecords, PageEntry, Records, Version, Versioned } from '../keys/records.ts';
export { keysWith } from '../keys/records.ts';
export type { RestoreMarker } from './restore-marker.ts';
export {
  changesRestoreMarker,
  decodeRestoreMarker,
  encodeRestoreMarker,
  RESTORE_MARKER_KEY,
} from './restore-marker.ts';
export type { Page, ScanDetail, ScanQuery } from './scan.ts';
export { ANY_PAGE, PAGE_BYTES_MAX, PAGE_BYTES_READ_MAX, PAGE_KEYS_MAX, readPage, writePage } from './scan.ts';
export { crossPartition, groupsOfPrefix, sharePartition, tagProblem } from './tag-rule.ts';
export type {
  AtomicCommand,
  Committed,
  FailedCheck,
  Rejected,
  StepResult,
  TransactionCheck,
  TransactionOperation,
} from './transactions.ts';
