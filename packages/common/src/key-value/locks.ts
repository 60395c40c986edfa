/**
 * The command that claims a lock, and the query for a lock's state. A lock is a FIFO queue of claims, of which the
 * first `permits` hold it. A claim is a lease, and leaves the queue when that lease ends. Lock names are routed and
 * authorised like keys.
 */
import { encodeUtf8 } from '../encoding/codec.ts';
import { ancestorOf } from '../layout/splits.ts';
import { LOCK_LABEL_BYTES_MAX, LOCK_PERMITS_MAX, LOCK_VALUE_BYTES_MAX } from '../settings/limits.ts';
import type {
  AnswerDefinition,
  CommandDefinition,
  Definition,
  KeyLimits,
  ResultDefinitions,
  Target,
} from './definitions.ts';
import { badRequest, integerProblem, tooLarge } from './definitions.ts';
import { anyBytes, readKind } from '../encoding/fields.ts';
import type { Problem } from '../errors/problem.ts';
import type { LeaseId } from './lease-id.ts';
import { homeOfLease, leaseIdProblem } from './lease-id.ts';
import { homeProblem, leaseTtlProblem } from './leases.ts';
import type { Version } from '../keys/records.ts';

/** Grants the lease and appends it to the queue of the lock named `key`. @internal */
export interface LockCommand {
  readonly type: 'lock';
  readonly key: Uint8Array;
  /** The claim's lease. Its home is the group that had the lock's name when the claim was created. */
  readonly lease: LeaseId;
  readonly ttlMs: number;
  readonly permits: number;
  /** Shown to observers while the claim holds the lock. */
  readonly value: Uint8Array;
  /** If false and no permit is free, nothing is created. */
  readonly waits: boolean;
  /** Names the claimant in listings, and may be empty. */
  readonly label?: string | undefined;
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

/** The bits of the byte after a claim's value. */
const WAITS = 1;
const HAS_LABEL = 2;

const onLock = { displayName: 'a lock or an election', scope: 'key' } as const;

export const lockCommand: CommandDefinition<LockCommand> = {
  ...onLock,
  tag: 12,
  write: (writer, { lease, ttlMs, permits, value, waits, label }) => {
    writer.uint(lease).uint(ttlMs).uint(permits).bytes(value);
    writer.u8((waits ? WAITS : 0) | (label === undefined ? 0 : HAS_LABEL));
    if (label !== undefined) writer.text(label);
  },
  read: (reader, key) => {
    const claim = { lease: reader.uint(), ttlMs: reader.uint(), permits: reader.uint(), value: reader.bytes(anyBytes) };
    const flags = reader.uint(WAITS | HAS_LABEL);
    const labelled = (flags & HAS_LABEL) !== 0 && { label: reader.text(anyBytes) };
    return { type: 'lock', key, ...claim, waits: (flags & WAITS) !== 0, ...labelled };
  },
  payloadBytes: ({ value, label = '' }) => value.length + encodeUtf8(label).length,
  problem: ({ key, lease, ttlMs, permits, value, label = '' }, limits) =>
    nameProblem(key, limits) ??
    leaseIdProblem(lease) ??
    leaseTtlProblem(ttlMs) ??
    lockLabelProblem(label) ??
    integerProblem('the number of permits', permits, 1, LOCK_PERMITS_MAX) ??
    (value.length > LOCK_VALUE_BYTES_MAX
      ? tooLarge('value-size', "lock's value", value.length, LOCK_VALUE_BYTES_MAX)
      : undefined),
  targetProblem: ({ lease }, target) => (descendsFromHome(lease, target) ? undefined : homeProblem(lease, target)),
  grows: () => true,
};

export const lockResults: ResultDefinitions<ClaimResult | AcquiredResult> = {
  claim: {
    tag: 12,
    write: (writer, { token, isHeld }) => void writer.uint(token).bool(isHeld),
    read: (reader) => ({ type: 'claim', token: reader.uint(), isHeld: reader.bool() }),
    outcome: ({ token }) => (token === 0 ? 'mismatch' : 'ok'),
  },
  acquired: {
    tag: 14,
    write: (writer, { token, lease }) => void writer.uint(token).uint(lease),
    read: (reader) => ({ type: 'acquired', token: reader.uint(), lease: reader.uint() }),
  },
};

export const lockStateQuery: Definition<LockStateQuery> = {
  ...onLock,
  tag: 3,
  write: (writer, { token }) => void writer.uint(token),
  read: (reader, key) => ({ type: 'lock-state', key, token: reader.uint() }),
  problem: ({ key, token }, limits) =>
    nameProblem(key, limits) ?? integerProblem('a fencing token', token, 0, Number.MAX_SAFE_INTEGER),
};

export const lockStateAnswer: AnswerDefinition<LockStateAnswer> = {
  write: (writer, { permits, holders, waiting, claim }) => {
    writer.uint(permits).list(holders, (w, { token, value }) => w.uint(token).bytes(value));
    writer.uint(waiting).u8(claimStates.indexOf(claim));
  },
  read: (reader) => ({
    type: 'lock-state',
    permits: reader.uint(),
    holders: reader.list(LOCK_PERMITS_MAX, (r) => ({ token: r.uint(), value: r.bytes(anyBytes) })),
    waiting: reader.uint(),
    claim: readKind(reader, claimStates),
  }),
  payloadBytes: ({ holders }) => holders.reduce((sum, { value }) => sum + value.length, 0),
};

/** A label is one line of text. @internal */
export function lockLabelProblem(label: string): Problem | undefined {
  if (/[\p{Cc}\p{Cs}\p{Zl}\p{Zp}]/u.test(label))
    return badRequest("the lock's label has a control character or an unpaired surrogate; use one line of text");
  const { length } = encodeUtf8(label);
  return length > LOCK_LABEL_BYTES_MAX
    ? tooLarge('value-size', "lock's label", length, LOCK_LABEL_BYTES_MAX)
    : undefined;
}

/** Whether splits may have moved a claim of this lease from its home to the group. */
function descendsFromHome(lease: LeaseId, { group, layout }: Target): boolean {
  return (layout.formerCounts ?? []).some(
    (_, splits, counts) => ancestorOf(counts, group, splits) === homeOfLease(lease),
  );
}

function nameProblem({ length }: Uint8Array, { keyBytesMax }: KeyLimits): Problem | undefined {
  if (length === 0) return badRequest("the lock's name is empty");
  return length > keyBytesMax ? tooLarge('key-size', "lock's name", length, keyBytesMax) : undefined;
}
