/**
 * The stored record of a key: flags that tell what it has, its version, a deadline in log time and the lease it hangs on, and
 * its value.
 */
import type { PageEntry, Reader, Version, Writer } from '@kvorum/common';
import { DecodeError } from '@kvorum/common';
import { beginUnsealed, readSealed } from '../../storage/sealed-record.ts';

/** What ends a key: a deadline, a lease, or neither. */
export interface Lifetime {
  /** The log time at which the key is gone. */
  readonly deadlineMs?: number;
  /** The lease that the key is gone with. */
  readonly lease?: number;
}

export interface KeyRecord extends Lifetime {
  readonly version: Version;
  readonly value: Uint8Array;
}

const FORMAT = 1;
const HAS_DEADLINE = 1;
const HAS_LEASE = 2;
const FLAGS = HAS_DEADLINE | HAS_LEASE;

/** All that stands before the value; `sealAt` ends the record. */
export function beginKeyRecord(writer: Writer, { version, deadlineMs, lease }: Omit<KeyRecord, 'value'>): void {
  beginUnsealed(writer, FORMAT);
  writer.u8((deadlineMs === undefined ? 0 : HAS_DEADLINE) | (lease === undefined ? 0 : HAS_LEASE)).uint(version);
  if (deadlineMs !== undefined) writer.uint(deadlineMs);
  if (lease !== undefined) writer.uint(lease);
}

/** A key that is due but not removed yet has no time left. It is kept, so that members at the same revision export the same keys. */
export function withLifetime(entry: PageEntry, { deadlineMs, lease }: Lifetime = {}, logMs: number): PageEntry {
  const { key, version, value } = entry;
  if (deadlineMs !== undefined) return { key, version, value, expiresInMs: Math.max(0, Math.ceil(deadlineMs - logMs)) };
  return lease === undefined ? entry : { key, version, value, lease };
}

/** Throws CorruptRecord or UnknownFormat. */
export function decodeKeyRecord(record: Uint8Array): KeyRecord {
  return readSealed(record, 'a value', FORMAT, readKeyRecord);
}

function readKeyRecord(reader: Reader): KeyRecord {
  const flags = reader.u8();
  if ((flags & ~FLAGS) !== 0) throw new DecodeError(`unknown flags ${flags}`);
  const version = reader.uint();
  if (flags === 0) return { version, value: reader.raw(reader.remaining) };
  const deadline = flags & HAS_DEADLINE ? { deadlineMs: reader.uint() } : undefined;
  const lease = flags & HAS_LEASE ? { lease: reader.uint() } : undefined;
  return { version, ...deadline, ...lease, value: reader.raw(reader.remaining) };
}
