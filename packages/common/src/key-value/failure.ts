/** The result that any command can have: it failed. A code's index is its tag, so new ones are appended. */
import type { ErrorCode } from '../errors.ts';
import {
  LEASE_KEYS_MAX,
  LEASE_PARTS_MAX,
  LEASED_BYTES_PER_GROUP_MAX,
  LEASES_PER_GROUP_MAX,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_READ_BYTES_MAX,
} from '../limits.ts';
import type { ResultDefinition } from './definitions.ts';
import { readKind } from './fields.ts';

/** The command was executed and changed nothing, for a reason that lies in the data. */
export interface Failed {
  readonly type: 'failed';
  readonly code: FailureCode;
  readonly version?: undefined;
}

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
    'the idempotency key was already used for a different request, which was executed; this one changed nothing; a repeat needs the same arguments',
} satisfies Partial<Record<ErrorCode, string>>;

export type FailureCode = keyof typeof failureTexts;

const failureCodes = Object.keys(failureTexts) as FailureCode[];

/** The error message of a failed command. */
export function failureText(code: FailureCode): string {
  return failureTexts[code];
}

export const failedResult: ResultDefinition<Failed> = {
  tag: 4,
  write: (writer, { code }) => void writer.u8(failureCodes.indexOf(code)),
  read: (reader) => ({ type: 'failed', code: readKind(reader, failureCodes) }),
  outcome: () => 'refused',
};
