/** The results of commands, and their encoding in replies and in stored sessions. A type's or code's index is its tag, so new ones are appended. */
import type { Reader, Writer } from '../codec.ts';
import type { ErrorCode } from '../errors.ts';
import {
  LEASE_KEYS_MAX,
  LEASE_PARTS_MAX,
  LEASED_BYTES_PER_GROUP_MAX,
  LEASES_PER_GROUP_MAX,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_READ_BYTES_MAX,
} from '../limits.ts';
import type { RangeDeleted } from './delete-range.ts';
import { readKind, readOptionalBytes, writeOptionalBytes } from './fields.ts';
import type { LeaseResult } from './lease-results.ts';
import { readLeaseResult, writeLeaseResult } from './lease-results.ts';
import type { AcquiredResult, ClaimResult } from './locks.ts';
import type { Version } from './records.ts';
import type { Committed, Rejected } from './transaction-results.ts';
import { readCommitted, readRejected, writeCommitted, writeRejected } from './transaction-results.ts';

export type CommandResult =
  | { readonly type: 'written'; readonly version: Version }
  /** Nothing was written; this is what the key has. Version 0 and no value: absent. */
  | { readonly type: 'mismatch'; readonly version: Version; readonly value: Uint8Array | undefined }
  /** `existed` is false when there was nothing to delete. */
  | { readonly type: 'deleted'; readonly existed: boolean; readonly version: Version }
  /** The counter after the addition. */
  | { readonly type: 'added'; readonly version: Version; readonly value: bigint }
  /** It was executed and changed nothing, for a reason that lies in the data. */
  | { readonly type: 'failed'; readonly code: FailureCode; readonly version?: undefined }
  | Committed
  | Rejected
  | RangeDeleted
  | LeaseResult
  | ClaimResult
  | AcquiredResult
  /** The group's revision after a fence. */
  | { readonly type: 'fenced'; readonly version: Version };

const resultTypes = [
  'written',
  'mismatch',
  'deleted',
  'added',
  'failed',
  'committed',
  'rejected',
  'range-deleted',
  'lease',
  'renewed',
  'revoked',
  'leases',
  'claim',
  'fenced',
  'acquired',
] as const;

const failureTexts = {
  'not-a-number': 'the value is not a decimal number, so nothing can be added to it',
  'out-of-range': 'the sum does not fit into a signed 64-bit number or the given min and max; nothing was added',
  'lease-expired': 'the lease has expired, was revoked or never existed; nothing was changed',
  forbidden: 'the lease belongs to another token; nothing was changed',
  'lock-lost': 'the lock is not held with this fencing token; nothing was changed',
  'too-large':
    `the transaction returns more than ${TRANSACTION_BYTES_MAX} bytes of values, or looks at more than ${TRANSACTION_READ_BYTES_MAX}; ` +
    'nothing was changed; read fewer keys',
  'limit-exceeded':
    `a partition has at most ${LEASES_PER_GROUP_MAX} leases and lock claims and ${LEASED_BYTES_PER_GROUP_MAX} bytes of leased key names, ` +
    `and a lease at most ${LEASE_KEYS_MAX} keys per partition and keys in ${LEASE_PARTS_MAX} partitions besides its home; nothing was changed`,
  'permits-mismatch': 'the lock is in use with another number of permits; all contenders must use the same number',
  'idempotency-conflict':
    'the idempotency key was already used for a different request; nothing was changed; use a new key for each request',
} satisfies Partial<Record<ErrorCode, string>>;

export type FailureCode = keyof typeof failureTexts;

const failureCodes = Object.keys(failureTexts) as FailureCode[];

/** The error message of a failed command. */
export function failureText(code: FailureCode): string {
  return failureTexts[code];
}

export function writeCommandResult(writer: Writer, result: CommandResult): void {
  writer.u8(resultTypes.indexOf(result.type));
  switch (result.type) {
    case 'written':
    case 'fenced':
      return void writer.uint(result.version);
    case 'mismatch':
      return writeOptionalBytes(writer.uint(result.version), result.value);
    case 'deleted':
      return void writer.uint(result.version).bool(result.existed);
    case 'added':
      return void writer.uint(result.version).i64(result.value);
    case 'failed':
      return void writer.u8(failureCodes.indexOf(result.code));
    case 'committed':
      return writeCommitted(writer, result);
    case 'rejected':
      return writeRejected(writer, result);
    case 'range-deleted':
      return writeOptionalBytes(writer.uint(result.count), result.next);
    case 'claim':
      return void writer.uint(result.token).bool(result.isHeld);
    case 'acquired':
      return void writer.uint(result.token).uint(result.lease);
    default:
      return writeLeaseResult(writer, result);
  }
}

export function readCommandResult(reader: Reader): CommandResult {
  const type = readKind(reader, resultTypes);
  switch (type) {
    case 'written':
    case 'fenced':
      return { type, version: reader.uint() };
    case 'mismatch':
      return { type, version: reader.uint(), value: readOptionalBytes(reader) };
    case 'deleted':
      return { type, version: reader.uint(), existed: reader.bool() };
    case 'added':
      return { type, version: reader.uint(), value: reader.i64() };
    case 'failed':
      return { type, code: readKind(reader, failureCodes) };
    case 'committed':
      return readCommitted(reader);
    case 'rejected':
      return readRejected(reader);
    case 'range-deleted':
      return { type, count: reader.uint(), next: readOptionalBytes(reader) };
    case 'claim':
      return { type, token: reader.uint(), isHeld: reader.bool() };
    case 'acquired':
      return { type, token: reader.uint(), lease: reader.uint() };
    default:
      return readLeaseResult(reader, type);
  }
}
