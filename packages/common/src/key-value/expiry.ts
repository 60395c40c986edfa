/**
 * When a key expires: the option of a write that sets it, and the query that reads it. A key has a TTL or a lease,
 * never both.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import { KEY_TTL_MS_MAX } from '../settings/limits.ts';
import type { AnswerDefinition, Definition } from './definitions.ts';
import { integerProblem, keyValueProblem } from './definitions.ts';
import { readKind, readOptionalUint, writeOptionalUint } from '../encoding/fields.ts';
import type { Problem } from '../errors/problem.ts';
import type { LeaseId } from './lease-id.ts';
import { leaseIdProblem } from './lease-id.ts';
import type { Version } from '../keys/records.ts';

/** @internal */
export type Expiry =
  /** The key never expires. */
  | { readonly type: 'none' }
  /** The key keeps the TTL or lease that it has. */
  | { readonly type: 'keep' }
  | { readonly type: 'ttl'; readonly ttlMs: number }
  /** The key expires at a log time of its group, which the history has reported, and at the latest after `ttlMs`. */
  | { readonly type: 'past-deadline'; readonly ttlMs: number; readonly deadlineMs: number }
  /** Like `ttl`. The key also stores `unixMs`, the same deadline by the sender's clock. */
  | { readonly type: 'unix-deadline'; readonly ttlMs: number; readonly unixMs: number }
  /** A new key gets this TTL, and an existing one keeps its expiry. */
  | { readonly type: 'initial-ttl'; readonly ttlMs: number }
  /** The key is deleted when the lease ends. The lease must have a sublease in the key's group. */
  | { readonly type: 'lease'; readonly lease: LeaseId };

/** @internal */
export const NO_EXPIRY: Expiry = { type: 'none' };
/** @internal */
export const KEEP_EXPIRY: Expiry = { type: 'keep' };

const expiryTypes = ['none', 'keep', 'ttl', 'lease', 'initial-ttl', 'past-deadline', 'unix-deadline'] as const;

export function writeExpiry(writer: Writer, expiry: Expiry): void {
  writer.u8(expiryTypes.indexOf(expiry.type));
  if ('ttlMs' in expiry) writer.uint(expiry.ttlMs);
  if (expiry.type === 'past-deadline') writer.uint(expiry.deadlineMs);
  if (expiry.type === 'unix-deadline') writer.uint(expiry.unixMs);
  if (expiry.type === 'lease') writer.uint(expiry.lease);
}

export function readExpiry(reader: Reader): Expiry {
  const type = readKind(reader, expiryTypes);
  if (type === 'ttl' || type === 'initial-ttl') return { type, ttlMs: reader.uint() };
  if (type === 'past-deadline') return { type, ttlMs: reader.uint(), deadlineMs: reader.uint() };
  if (type === 'unix-deadline') return { type, ttlMs: reader.uint(), unixMs: reader.uint() };
  if (type === 'lease') return { type, lease: reader.uint() };
  return type === 'none' ? NO_EXPIRY : KEEP_EXPIRY;
}

export function expiryProblem(expiry: Expiry): Problem | undefined {
  if ('ttlMs' in expiry) return integerProblem('a TTL in milliseconds', expiry.ttlMs, 1, KEY_TTL_MS_MAX);
  return expiry.type === 'lease' ? leaseIdProblem(expiry.lease) : undefined;
}

/** @internal */
export interface TtlQuery {
  readonly type: 'ttl';
  readonly key: Uint8Array;
}

/** @internal */
export interface KeyLifetime {
  readonly version: Version;
  /** A whole number, at least 0. Undefined for a key that never expires. */
  readonly expiresInMs: number | undefined;
  readonly lease: LeaseId | undefined;
}

/** @internal */
export interface TtlAnswer {
  readonly type: 'ttl';
  /** Undefined for an absent key. */
  readonly found: KeyLifetime | undefined;
}

export const ttlQuery: Definition<TtlQuery> = {
  tag: 2,
  displayName: 'reading a TTL',
  scope: 'key',
  write: () => undefined,
  read: (_, key) => ({ type: 'ttl', key }),
  problem: ({ key }, limits) => keyValueProblem(key, 0, limits),
};

export const ttlAnswer: AnswerDefinition<TtlAnswer> = {
  write: (writer, { found }) => {
    writer.bool(found !== undefined);
    if (found === undefined) return;
    writeOptionalUint(writer.uint(found.version), found.expiresInMs);
    writeOptionalUint(writer, found.lease);
  },
  read: (reader) => {
    const found = reader.bool()
      ? { version: reader.uint(), expiresInMs: readOptionalUint(reader), lease: readOptionalUint(reader) }
      : undefined;
    return { type: 'ttl', found };
  },
  payloadBytes: () => 0,
  outcome: ({ found }) => (found === undefined ? 'not_found' : 'ok'),
};
