/**
 * The command that claims a lock, and the query for a lock's state. A lock is a FIFO queue of claims, of which the first `permits`
 * hold it. A claim is a lease, and leaves the queue when that lease ends. Lock names are routed and authorised like keys.
 */
import type { Reader, Writer } from '../codec.ts';
import { LOCK_PERMITS_MAX, LOCK_VALUE_BYTES_MAX } from '../limits.ts';
import type { CommandDefinition, Definition, KeyLimits, Problem } from './definitions.ts';
import { badRequest, integerProblem, tooLarge } from './definitions.ts';
import { anyBytes, readKind } from './fields.ts';
import type { LeaseId } from './lease-id.ts';
import { leaseIdProblem } from './lease-id.ts';
import { leaseTtlProblem } from './leases.ts';
import type { Version } from './records.ts';

/** Grants the lease and appends it to the queue of the lock named `key`. @internal */
export interface LockCommand {
  readonly type: 'lock';
  readonly key: Uint8Array;
  /** Its home is the group of the name. */
  readonly lease: LeaseId;
  readonly ttlMs: number;
  readonly permits: number;
  /** Shown to observers while the claim holds the lock. */
  readonly value: Uint8Array;
  /** If false and no permit is free, nothing is created. */
  readonly waits: boolean;
}

/** @internal */
export interface ClaimResult {
  readonly type: 'claim';
  /** The fencing token, which is the revision of the command; 0 if no claim was created. */
  readonly token: Version;
  readonly isHeld: boolean;
  readonly version?: undefined;
}

/** Replaces the result of a claim that holds the lock, if the command has an idempotency key. @internal */
export interface AcquiredResult {
  readonly type: 'acquired';
  readonly token: Version;
  /** The lease of the first command that acquired the lock with this key. */
  readonly lease: LeaseId;
  readonly version?: undefined;
}

/** @internal */
export interface LockStateQuery {
  readonly type: 'lock-state';
  readonly key: Uint8Array;
  /** The claim to report on; 0 for none. */
  readonly token: Version;
}

/** @internal */
export interface LockStateAnswer {
  readonly type: 'lock-state';
  /** 0 if the lock has no claims. */
  readonly permits: number;
  /** In queue order. */
  readonly holders: readonly { readonly token: Version; readonly value: Uint8Array }[];
  readonly waiting: number;
  readonly claim: 'held' | 'waiting' | 'gone';
}

const claimStates = ['held', 'waiting', 'gone'] as const;

export const lockCommand: CommandDefinition<LockCommand> = {
  tag: 12,
  write: (writer, { lease, ttlMs, permits, value, waits }) =>
    void writer.uint(lease).uint(ttlMs).uint(permits).bytes(value).bool(waits),
  read: (reader, key) => ({
    type: 'lock',
    key,
    lease: reader.uint(),
    ttlMs: reader.uint(),
    permits: reader.uint(),
    value: reader.bytes(anyBytes),
    waits: reader.bool(),
  }),
  payloadBytes: ({ value }) => value.length,
  problem: ({ key, lease, ttlMs, permits, value }, limits) =>
    nameProblem(key, limits) ??
    leaseIdProblem(lease) ??
    leaseTtlProblem(ttlMs) ??
    integerProblem('the number of permits', permits, 1, LOCK_PERMITS_MAX) ??
    (value.length > LOCK_VALUE_BYTES_MAX ? tooLarge("lock's value", value.length, LOCK_VALUE_BYTES_MAX) : undefined),
};

export const lockStateQuery: Definition<LockStateQuery> = {
  tag: 3,
  write: (writer, { token }) => void writer.uint(token),
  read: (reader, key) => ({ type: 'lock-state', key, token: reader.uint() }),
  problem: ({ key, token }, limits) =>
    nameProblem(key, limits) ?? integerProblem('a fencing token', token, 0, Number.MAX_SAFE_INTEGER),
};

export function writeLockState(writer: Writer, { permits, holders, waiting, claim }: LockStateAnswer): void {
  writer.uint(permits).list(holders, (w, { token, value }) => w.uint(token).bytes(value));
  writer.uint(waiting).u8(claimStates.indexOf(claim));
}

export function readLockState(reader: Reader): LockStateAnswer {
  return {
    type: 'lock-state',
    permits: reader.uint(),
    holders: reader.list(LOCK_PERMITS_MAX, (r) => ({ token: r.uint(), value: r.bytes(anyBytes) })),
    waiting: reader.uint(),
    claim: readKind(reader, claimStates),
  };
}

function nameProblem({ length }: Uint8Array, { keyBytesMax }: KeyLimits): Problem | undefined {
  if (length === 0) return badRequest("the lock's name is empty");
  return length > keyBytesMax ? tooLarge("lock's name", length, keyBytesMax) : undefined;
}
