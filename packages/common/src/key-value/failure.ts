/** The `failed` result, which any command can have. A code's index is its tag, so new codes are appended. */
import type { ErrorCode } from '../errors/errors.ts';
import type { Problem } from '../errors/problem.ts';
import type { ErrorReason } from '../errors/reasons.ts';
import type { Layout } from '../layout/layout.ts';
import {
  LEASE_KEYS_MAX,
  LEASED_BYTES_PER_GROUP_MAX,
  LEASES_PER_GROUP_MAX,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_READ_BYTES_MAX,
} from '../settings/limits.ts';
import { shareOf } from '../settings/shares.ts';
import type { ResultDefinition } from './definitions.ts';
import { anyBytes, readKind } from '../encoding/fields.ts';

/** The command was executed but changed nothing, because of the data that it found. */
export interface Failed {
  readonly type: 'failed';
  readonly code: FailureCode;
  readonly version?: undefined;
  /** Explains an `out-of-range`. @internal */
  readonly breach?: BoundBreach;
}

/** An `add` that would have taken a counter from `value` past its `min` or `max`. @internal */
export interface BoundBreach {
  readonly key: Uint8Array;
  readonly value: bigint;
  readonly delta: bigint;
  readonly bound: bigint;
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
  'limit-exceeded': leaseLimitsText(),
  'permits-mismatch': 'the lock is in use with another number of permits; all contenders must use the same number',
  'idempotency-conflict':
    'the idempotency key was already used for a different request, which was executed; this one changed nothing; a repeat needs the same arguments',
} satisfies Partial<Record<ErrorCode, string>>;

export type FailureCode = keyof typeof failureTexts;

/**
 * The kinds of failures, by tag. An `out-of-range` with a breach is encoded as a kind of its own, with the last tag, so
 * that codes can still be appended.
 */
const failureKinds: (FailureCode | 'breach')[] = Object.keys(failureTexts) as FailureCode[];
failureKinds[255] = 'breach';

/** A code of a failure has one cause, so logs and sessions store no reason. */
const failureReasons: Partial<Record<FailureCode, ErrorReason>> = {
  'too-large': 'result-size',
  'limit-exceeded': 'leases',
};

/** What the caller of a failed command is told. @internal */
export function problemOfFailure({ code, breach }: Failed, layout?: Layout): Problem {
  const message = breach === undefined ? failureText(code, layout) : breachText(breach);
  return { code, message, reason: failureReasons[code] };
}

/** The error message of a failed command. It names the limits of the cluster that has this layout. */
export function failureText(code: FailureCode, layout?: Layout): string {
  return code === 'limit-exceeded' ? leaseLimitsText(layout) : failureTexts[code];
}

function leaseLimitsText(layout?: Layout): string {
  const share = (limit: number): number => (layout === undefined ? limit : shareOf(limit, layout.groups.length - 1));
  return (
    `a partition has at most ${share(LEASES_PER_GROUP_MAX)} leases and lock claims and ` +
    `${share(LEASED_BYTES_PER_GROUP_MAX)} bytes of leased key names, and a lease at most ${share(LEASE_KEYS_MAX)} keys ` +
    'per partition; nothing was changed; end unused leases and locks, or use fewer keys per lease'
  );
}

/** The error message of an `out-of-range` whose cause is known. */
function breachText({ value, delta, bound }: BoundBreach): string {
  const sum = value + delta;
  return `adding ${delta} to ${value} gives ${sum}, which is ${sum < bound ? 'below min' : 'above max'} ${bound}; nothing was changed`;
}

export const failedResult: ResultDefinition<Failed> = {
  tag: 4,
  write: (writer, { code, breach }) => {
    writer.u8(failureKinds.indexOf(breach === undefined ? code : 'breach'));
    if (breach !== undefined) writer.bytes(breach.key).i64(breach.value).i64(breach.delta).i64(breach.bound);
  },
  read: (reader) => {
    const kind = readKind(reader, failureKinds);
    if (kind !== 'breach') return { type: 'failed', code: kind };
    const breach = { key: reader.bytes(anyBytes), value: reader.i64(), delta: reader.i64(), bound: reader.i64() };
    return { type: 'failed', code: 'out-of-range', breach };
  },
  outcome: () => 'refused',
};
