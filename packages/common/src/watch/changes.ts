/**
 * The changes that a watch delivers, and their encoding. Stateless.
 *
 * Invariants: an encoded change does not depend on its neighbours, so a server encodes a list once for all its
 * watchers; a kind's index in `changeKinds` is its tag on the wire.
 */
import { DecodeError, Reader, Writer } from '../encoding/codec.ts';
import type { Version } from '../keys/records.ts';
import { readKind } from '../encoding/fields.ts';
import { FRAME_BYTES_MAX } from '../settings/limits.ts';

/**
 * The changes of one transaction, range deletion or lease share a revision. `key` is the lock's name for a claim.
 *
 * @internal
 */
export type Change = { readonly revision: Version; readonly key: Uint8Array } &
  /** The key's new version is the revision. */
  (
    | { readonly type: 'put'; readonly value: Uint8Array }
    | { readonly type: 'delete' }
    /** The key's TTL or lease ran out. */
    | { readonly type: 'expired' }
    /** The claim with this fencing token holds the lock now. */
    | { readonly type: 'granted'; readonly token: Version; readonly value: Uint8Array }
    /** The claim has ended, whether it held the lock or waited for it. */
    | { readonly type: 'released'; readonly token: Version }
  );

/** @internal */
export const changeKinds = ['put', 'delete', 'expired', 'granted', 'released'] as const;

function writeChange(writer: Writer, change: Change): void {
  writer.u8(changeKinds.indexOf(change.type)).uint(change.revision).bytes(change.key);
  if ('token' in change) writer.uint(change.token);
  if ('value' in change) writer.bytes(change.value);
}

/** @internal */
export function encodeChanges(changes: readonly Change[]): Uint8Array {
  const writer = new Writer();
  for (const change of changes) writeChange(writer, change);
  return writer.finish();
}

/**
 * Keys and values are views of `bytes`. Never throws for the changes of a decoded reply, which were checked. @internal
 */
export function decodeChanges(bytes: Uint8Array): Change[] {
  const reader = new Reader(bytes);
  const changes: Change[] = [];
  while (reader.remaining > 0) changes.push(readChange(reader));
  return changes;
}

function readChange(reader: Reader): Change {
  const type = readKind(reader, changeKinds);
  const revision = reader.uint();
  const key = reader.bytes(FRAME_BYTES_MAX);
  switch (type) {
    case 'put':
      return { type, revision, key, value: reader.bytes(FRAME_BYTES_MAX) };
    case 'delete':
    case 'expired':
      return { type, revision, key };
    case 'granted':
      return { type, revision, key, token: reader.uint(), value: reader.bytes(FRAME_BYTES_MAX) };
    case 'released':
      return { type, revision, key, token: reader.uint() };
  }
}

/** Throws a {@link DecodeError} unless the bytes are changes in (from, to], in the order of their revisions. */
export function checkChanges(bytes: Uint8Array, from: Version, to: Version): void {
  const reader = new Reader(bytes);
  let lowest = from + 1;
  while (reader.remaining > 0) {
    const type = readKind(reader, changeKinds);
    const revision = reader.uint(to);
    if (revision < lowest) throw new DecodeError(`a change of revision ${revision} is out of order`);
    lowest = revision;
    reader.skipBytes(FRAME_BYTES_MAX);
    if (type === 'granted' || type === 'released') reader.uint();
    if (type === 'put' || type === 'granted') reader.skipBytes(FRAME_BYTES_MAX);
  }
}
