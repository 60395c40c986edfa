/**
 * The stored record of a key: flags, its version, an optional deadline in log time, lease and original TTL, and its
 * value.
 *
 * The deadline is present with flag 1, and the lease with flag 2. With flag 4 (cluster version 4), the TTL that the key
 * was written with follows. With flag 8 (cluster version 8), the deadline as a Unix time precedes the value.
 */
import type { PageEntry, Reader, Version, Writer } from '@kvorum/common';
import { DecodeError } from '@kvorum/common';
import { extended } from '@kvorum/common/internal';
import { beginUnsealed, bodyStartOf, readSealed } from '../../storage/sealed-record.ts';

/** What ends a key: a deadline, a lease, or neither. */
export interface Lifetime {
  /** The log time at which the key expires. */
  readonly deadlineMs?: number;
  /** The lease whose end deletes the key. */
  readonly lease?: number;
  /** The TTL that this version was written with, for the history. It ends nothing, and needs cluster version 4. */
  readonly ttlMs?: number | undefined;
  /** The deadline as a Unix time, for Redis commands. It ends nothing, and needs cluster version 8. */
  readonly unixMs?: number | undefined;
}

export interface KeyRecord extends Lifetime {
  readonly version: Version;
  readonly value: Uint8Array;
}

const FORMAT = 1;
const HAS_DEADLINE = 1;
const HAS_LEASE = 2;
const HAS_TTL = 4;
const HAS_UNIX_TIME = 8;
const FLAGS = HAS_DEADLINE | HAS_LEASE | HAS_TTL | HAS_UNIX_TIME;

/** The fields of the lifetime alone, so that nothing keeps a record's value through them. Undefined if it has none. */
export function lifetimeIn({ deadlineMs, lease, ttlMs, unixMs }: Lifetime): Lifetime | undefined {
  if (deadlineMs !== undefined && unixMs !== undefined) return { deadlineMs, ttlMs, unixMs };
  const end = deadlineMs !== undefined ? { deadlineMs } : lease !== undefined ? { lease } : undefined;
  return ttlMs === undefined ? end : extended(end ?? {}, { ttlMs });
}

/** The lifetime of a new version that keeps the key's TTL or lease. */
export function keptLifetime(found: Lifetime): Lifetime | undefined {
  return (found.deadlineMs ?? found.lease) === undefined ? undefined : lifetimeIn(found);
}

/** Writes the part of a key's record that precedes the value. `sealAt` completes the record. */
export function beginKeyRecord(writer: Writer, record: Omit<KeyRecord, 'value'>): void {
  writeKeyFields(beginUnsealed(writer, FORMAT), record.version, record);
}

/** Copies the body of a record whose checksum is known to be right. Throws UnknownFormat. */
export function copyKeyRecordBody(writer: Writer, bytes: Uint8Array, start: number, end: number): void {
  writer.part(bytes, bodyStartOf(bytes, start, 'a value', FORMAT), end);
}

/** The offset of the value in a record whose checksum is known to be right. Throws UnknownFormat. */
export function valueStartOf(bytes: Uint8Array, start: number): number {
  let at = bodyStartOf(bytes, start, 'a value', FORMAT);
  // The version is a number, and each flag announces another.
  for (let numbers = 2 * (bytes[at++] as number) + 1; numbers !== 0; numbers &= numbers - 1)
    while ((bytes[at++] as number) >= 0x80);
  return at;
}

/** Writes the part of a record's body that precedes the value. */
export function writeKeyFields(writer: Writer, version: Version, lifetime: Lifetime | undefined): void {
  if (lifetime === undefined) {
    writer.u8(0).uint(version);
    return;
  }
  const { deadlineMs, lease, ttlMs, unixMs } = lifetime;
  const flags = (deadlineMs === undefined ? 0 : HAS_DEADLINE) | (lease === undefined ? 0 : HAS_LEASE);
  const notes = (ttlMs === undefined ? 0 : HAS_TTL) | (unixMs === undefined ? 0 : HAS_UNIX_TIME);
  writer.u8(flags | notes).uint(version);
  if (deadlineMs !== undefined) writer.uint(deadlineMs);
  if (lease !== undefined) writer.uint(lease);
  if (ttlMs !== undefined) writer.uint(ttlMs);
  if (unixMs !== undefined) writer.uint(unixMs);
}

/**
 * A key that is due but not removed yet has no time left. It is kept, so that members at the same revision export the
 * same keys.
 */
export function withLifetime(entry: PageEntry, { deadlineMs, lease }: Lifetime = {}, logMs: number): PageEntry {
  const { key, version, value } = entry;
  if (deadlineMs !== undefined) return { key, version, value, expiresInMs: Math.max(0, Math.ceil(deadlineMs - logMs)) };
  return lease === undefined ? entry : { key, version, value, lease };
}

/** Throws CorruptRecord or UnknownFormat. */
export function decodeKeyRecord(record: Uint8Array): KeyRecord {
  return readSealed(record, 'a value', FORMAT, readKeyRecord);
}

/** Reads a record's body, to the reader's end. */
export function readKeyRecord(reader: Reader): KeyRecord {
  const flags = reader.u8();
  if ((flags & ~FLAGS) !== 0) throw new DecodeError(`unknown flags ${flags}`);
  const version = reader.uint();
  if (flags === 0) return { version, value: reader.raw(reader.remaining) };
  const deadline = flags & HAS_DEADLINE ? { deadlineMs: reader.uint() } : undefined;
  const lease = flags & HAS_LEASE ? { lease: reader.uint() } : undefined;
  const ttl = flags & HAS_TTL ? { ttlMs: reader.uint() } : undefined;
  const unixTime = flags & HAS_UNIX_TIME ? { unixMs: reader.uint() } : undefined;
  return { version, ...deadline, ...lease, ...ttl, ...unixTime, value: reader.raw(reader.remaining) };
}
