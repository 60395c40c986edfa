/**
 * Lets the clients of 0.4 and 0.5 export long named keys, which they can receive but refuse to send. Their export
 * would send such a key in two places, so its scans are translated:
 *
 * 1. It asks for the TTL of each key, except for attachments and owner records. So it gets a long key under an _alias_:
 *    the same bytes with the kind of an owner record. No real owner record has so long a key. The page carries the TTL.
 * 2. It starts each page at the `next` of the previous one. So it gets a long `next` without the prefix of named keys,
 *    which the end of the range implies. The rest just fits its limit.
 *
 * Stateless. Invariants: an owner record names its key as the scan showed it, or the client would omit the attachments;
 * backups get the stored keys, because their ranges end beyond the named keys.
 */
import { equalBytes, mapKeyToBytes } from '../encoding/codec.ts';
import { isLongNamedKey, rangeEndBytesMax } from '../key-value/definitions.ts';
import { attachmentIdOf, hiddenKinds, isHidden, isOfKind, NAMED_PREFIX_BYTES } from '../keys/hidden-keys.ts';
import { keysWith } from '../keys/records.ts';
import type { Page, ScanQuery } from '../key-value/scan.ts';
import { defaultLimits } from '../settings/limits.ts';
import type { ReplyBody, RequestBody } from './client-protocol.ts';

const NAMED = mapKeyToBytes(hiddenKinds.named);
const NAMED_END = keysWith(NAMED).end as Uint8Array;
const OWNER = mapKeyToBytes(hiddenKinds.owner);
const NAMED_KEY_BYTES_MAX = NAMED_PREFIX_BYTES + defaultLimits.keyBytesMax;
/** The longest range bound that these clients send outside a cluster snapshot. */
const BOUND_BYTES_MAX = rangeEndBytesMax(defaultLimits);

/** Returns the key that an alias stands for. Any other key is returned as it is. @internal */
export function withoutAlias(key: Uint8Array): Uint8Array {
  return key.length > defaultLimits.keyBytesMax && isOfKind(key, 'owner') ? withKind(NAMED, key) : key;
}

/** Whether these clients would get aliases in this page, which must then carry its lifetimes. @internal */
export function needsAliases(query: ScanQuery, { entries }: Page): boolean {
  return readsNamedValues(query) && entries.some(({ key }) => isLongNamedKey(key, defaultLimits));
}

/** Translates the aliases and shortened cursors in a scan's range back. */
export function withStoredBounds(body: RequestBody): RequestBody {
  if (body.type !== 'group' || !('query' in body.request)) return body;
  const { query } = body.request;
  if (query.type !== 'scan' || query.end === undefined || !isHidden(query.end)) return body;
  const isShortened = !isHidden(query.key) && NAMED.length + query.key.length > BOUND_BYTES_MAX;
  const key = isShortened ? Uint8Array.of(...NAMED, ...query.key) : withoutAlias(query.key);
  const stored = { ...query, key, end: withoutAlias(query.end) };
  return readsNamedValues(stored) ? { ...body, request: { ...body.request, query: stored } } : body;
}

/** Translates the long named keys in the reply to `asked`, which is the request as the client sent it. */
export function withAliases(asked: RequestBody, reply: ReplyBody): ReplyBody {
  if (reply.type !== 'page') return reply;
  const body = withStoredBounds(asked);
  const query = body.type === 'group' && 'query' in body.request ? body.request.query : undefined;
  if (query?.type !== 'scan') return reply;
  if (readsNamedValues(query)) {
    const entries = reply.entries.map((entry) => ({ ...entry, key: aliasOf(entry.key) }));
    return { ...reply, entries, next: reply.next && shortCursor(reply.next) };
  }
  if (!readsOneOwner(query)) return reply;
  const entries = reply.entries.map((entry) => ({ ...entry, value: entry.value && aliasOf(entry.value) }));
  return { ...reply, entries };
}

function readsNamedValues({ key, end, reverse, detail }: ScanQuery): boolean {
  if (!isOfKind(key, 'named') || end === undefined || reverse || detail !== 'values') return false;
  return isOfKind(end, 'named') || equalBytes(end, NAMED_END);
}

function readsOneOwner({ key, keysMax }: ScanQuery): boolean {
  return keysMax === 1 && isOfKind(key, 'owner') && attachmentIdOf(key) !== undefined;
}

function aliasOf(key: Uint8Array): Uint8Array {
  return isLongNamedKey(key, defaultLimits) ? withKind(OWNER, key) : key;
}

function withKind(kindPrefix: Uint8Array, key: Uint8Array): Uint8Array {
  const copy = new Uint8Array(key);
  copy.set(kindPrefix);
  return copy;
}

function shortCursor(next: Uint8Array): Uint8Array {
  // A scan that pauses appends a byte to its last key. No key extends one of full length, so skip that whole prefix.
  const start =
    next.length > NAMED_KEY_BYTES_MAX ? (keysWith(next.subarray(0, NAMED_KEY_BYTES_MAX)).end as Uint8Array) : next;
  return start.length > BOUND_BYTES_MAX ? start.subarray(NAMED.length) : start;
}
