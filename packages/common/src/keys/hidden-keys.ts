/**
 * The hidden key space, in which gateways keep their own data from cluster version 4 on. Hidden keys are replicated,
 * locked and expired like any others.
 *
 * 1. Only a range that starts at a hidden key contains hidden keys. That holds for scans, counts, deletes by prefix,
 *    watches and the history.
 * 2. The history records no hidden key, so a watch of hidden keys is reset once it falls behind the change ring.
 * 3. The first `{tag}` of a hidden key routes it, whatever the cluster's routing.
 * 4. A transaction that names a hidden key has the limits of the extended form (the client's transaction-form.ts).
 * 5. A group hides keys from its first log entry of cluster version 4 on, so earlier entries apply as in release 0.3.
 * 6. From cluster version 6, the prefix of a named key does not count against `keyBytesMax`. That also holds for the
 *    bounds of a range, and for the key in an owner record.
 *
 * A _link_ is a value that names its attachments by a random id. The attachment without a suffix is the _head_. It is
 * freed first, and a link without its head is void. An access token with prefixes may use the named keys and events
 * under its prefixes, and the attachments of a key under them, but no temporary key.
 */
import { bytesToMapKey, mapKeyToBytes } from '../encoding/codec.ts';
import type { KeyRange } from './records.ts';
import { keysWith } from './records.ts';

/** The prefix of all hidden keys. No UTF-8 text begins with it. */
const HIDDEN = '\xff\0kvorum:';

/**
 * The prefix of each kind of hidden key, with one character per byte. Backups carry the kinds before `temporary`.
 *
 * @internal
 */
export const hiddenKinds = {
  /** Attachments. An id in braces follows. A value that begins with this prefix and the id links to all such keys. */
  attachment: `${HIDDEN}a`,
  /** Owner records. An id in braces follows. The value is the key that links to the attachments. */
  owner: `${HIDDEN}b`,
  /** Keys in further name spaces. One byte selects a space, and a user's name follows. */
  named: `${HIDDEN}n`,
  temporary: `${HIDDEN}t`,
  /** Events. `EVENT_NONCE_BYTES` follow, and a user's name. A put reaches the watches, and is not stored. */
  event: `${HIDDEN}v{e}`,
} as const;

/** The keys of a group whose changes a revision covers. @internal */
export type KeyScope = 'all' | 'hidden';

/** The prefix of the temporary keys in which leaders list the ids of attachments whose link has gone. @internal */
export const UNLINKED_NOTES = `${hiddenKinds.temporary}u`;

/**
 * The key of Redis's `notify-keyspace-events`. It has the tag of the messages, so a subscriber needs no other partition
 * while events are off.
 *
 * @internal
 */
export const KEYSPACE_EVENTS_KEY: Uint8Array = mapKeyToBytes(`${hiddenKinds.temporary}{e}notify`);

/**
 * Exists if the store's `redisUrl` names database 1. The first start of a directory's server writes it, and a restore
 * sets it as it was in the backup's store.
 *
 * @internal
 */
export const REDIS_DATABASE_1_KEY: Uint8Array = mapKeyToBytes(`${hiddenKinds.temporary}{n}redis-database-1`);

/** The length of an attachment id with its braces. @internal */
export const ATTACHMENT_ID_BYTES = 18;
/** @internal */
export const EVENT_NONCE_BYTES = 8;

/** The length of a named key before its user's name. @internal */
export const NAMED_PREFIX_BYTES = hiddenKinds.named.length + 1;

const PREFIX = mapKeyToBytes(HIDDEN);
const ALL = keysWith(PREFIX) as { readonly start: Uint8Array; readonly end: Uint8Array };
const KIND_BYTES = PREFIX.length + 1;
const kindOf = (kind: keyof typeof hiddenKinds): number => hiddenKinds[kind].charCodeAt(PREFIX.length);
const [ATTACHMENT, OWNER, NAMED, EVENT] = [kindOf('attachment'), kindOf('owner'), kindOf('named'), kindOf('event')];

/** The hidden keys that backups carry. @internal */
export const SAVED_HIDDEN_KEYS: KeyRange = { start: PREFIX, end: mapKeyToBytes(hiddenKinds.temporary) };

/** Whether the key between these offsets is hidden. @internal */
export function isHidden(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
  if (bytes[start] !== PREFIX[0] || end - start < PREFIX.length) return false;
  for (let at = 1; at < PREFIX.length; at += 1) if (bytes[start + at] !== PREFIX[at]) return false;
  return true;
}

/** @internal */
export function isEvent(bytes: Uint8Array, start: number, end: number): boolean {
  return isHidden(bytes, start, end) && bytes[start + PREFIX.length] === EVENT && end - start >= KIND_BYTES;
}

/** @internal */
export function isOfKind(key: Uint8Array, kind: keyof typeof hiddenKinds): boolean {
  return isHidden(key) && key[PREFIX.length] === kindOf(kind);
}

/** Whether backups carry the key. @internal */
export function isSaved(key: Uint8Array): boolean {
  return !isHidden(key) || (key[PREFIX.length] ?? 0) < kindOf('temporary');
}

/** The prefix that the hidden key between these offsets shares with its kind. @internal */
export function kindPrefixOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  return Uint8Array.from(bytes.subarray(start, Math.min(end, start + KIND_BYTES)));
}

/**
 * Splits a range into parts that skip the hidden keys, in ascending order. A range that starts in the hidden space is
 * returned whole.
 *
 * @internal
 */
export function visibleParts(range: KeyRange): KeyRange[] {
  const { start, end } = range;
  if (end !== undefined && end[0] !== PREFIX[0]) return [range];
  const last = end && bytesToMapKey(end);
  if (bytesToMapKey(start) >= HIDDEN || (last !== undefined && last <= HIDDEN)) return [range];
  const before = { start, end: PREFIX };
  return last !== undefined && last <= bytesToMapKey(ALL.end) ? [before] : [before, { start: ALL.end, end }];
}

/**
 * Translates a token's prefixes for a hidden key, or for a range that starts at one. The attachments of any one id
 * pass, because only their group knows their owner.
 *
 * @internal
 */
export function hiddenPrefixes(prefixes: readonly Uint8Array[], key: Uint8Array): Uint8Array[] {
  const kind = key[PREFIX.length];
  const idEnd = KIND_BYTES + ATTACHMENT_ID_BYTES;
  if (kind === ATTACHMENT || kind === OWNER) return key.length < idEnd ? [] : [key.subarray(0, idEnd)];
  const nameStart = kind === NAMED ? NAMED_PREFIX_BYTES : hiddenKinds.event.length + EVENT_NONCE_BYTES;
  if ((kind !== NAMED && kind !== EVENT) || key.length < nameStart) return [];
  return prefixes.map((prefix) => Uint8Array.of(...key.subarray(0, nameStart), ...prefix));
}

/**
 * Returns an attachment id that begins with `random` and routes to the group of `key`. This is only an optimization: it
 * saves two-phase commits.
 *
 * @internal
 */
export function attachmentIdBeside(key: Uint8Array, random: string, groupOf: (key: Uint8Array) => number): string {
  const [group, start] = [groupOf(key), random.slice(0, ATTACHMENT_ID_BYTES - 5)];
  for (let tries = 0; ; tries += 1) {
    const id = `{${start}${tries.toString(36).padStart(3, '0')}}`;
    if (groupOf(mapKeyToBytes(hiddenKinds.attachment + id)) === group || tries === 36 ** 3 - 1) return id;
  }
}

/** The id, with its braces, of the attachments that the value links to. @internal */
export function linkOf(value: Uint8Array): string | undefined {
  const end = KIND_BYTES + ATTACHMENT_ID_BYTES;
  return isOfKind(value, 'attachment') && value.length >= end
    ? bytesToMapKey(value.subarray(KIND_BYTES, end))
    : undefined;
}

/** The id in the key of an attachment or of an owner record. @internal */
export function attachmentIdOf(key: Uint8Array): string | undefined {
  const end = KIND_BYTES + ATTACHMENT_ID_BYTES;
  const hasId = key.length >= end && (isOfKind(key, 'attachment') || isOfKind(key, 'owner'));
  return hasId ? bytesToMapKey(key.subarray(KIND_BYTES, end)) : undefined;
}

/** The key of the head or of the owner record with this id. @internal */
export function keyOfId(kind: 'attachment' | 'owner', id: string): Uint8Array {
  return mapKeyToBytes(hiddenKinds[kind] + id);
}

/**
 * The offset of the user's name in the key between these offsets; undefined for a hidden key that stores nothing under
 * a name.
 *
 * @internal
 */
export function nameStartOf(bytes: Uint8Array, start = 0, end = bytes.length): number | undefined {
  if (!isHidden(bytes, start, end)) return start;
  return end - start > KIND_BYTES && bytes[start + PREFIX.length] === NAMED ? start + NAMED_PREFIX_BYTES : undefined;
}
