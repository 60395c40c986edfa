/**
 * The records of consumer groups in the trees of a stream. Stateless.
 *
 * - `directory`: each group by name, each consumer by group and name, and the names by number.
 * - `pending`: each pending entry by group and id.
 * - `pendingByConsumer`: an index of those by group, consumer and id.
 *
 * Records refer to groups and consumers by number, from 1, so a long name is not repeated. All fields have a fixed
 * size, so an update never grows under a full quota.
 *
 * G and C are the numbers of a group and of a consumer, in 5 bytes each. A time is Unix milliseconds in 6 bytes, and a
 * count has 8 bytes. All numbers are big-endian. The three trees follow the tree of the stream's entries, and hold:
 * - Directory, under `c`, G and a consumer's name: C, and the time of the consumer's last activity.
 * - Directory, under `g` and a group's name: G, the last delivered id, and the count of entries read or -1.
 * - Directory, under `n`, G and C: the consumer's name. Each group also has an empty record with C = 0.
 * - Pending, under G and an id: C, the time of the last delivery, and the count of deliveries.
 * - Index, under G, C and an id: nothing.
 *
 * A stream's header has one of three sizes.
 * - 16 bytes: the last id.
 * - 40 bytes: also the highest id that XDEL has deleted, and the number of removed entries in 8 bytes.
 * - 100 to 999 bytes: also spaces, as a reserve. The stream has groups, and its link has `redis-3:`.
 *
 * A stream with groups leaves its pages once its trees have at most 512 bytes together, unless the cluster has quotas.
 */
import { decodeInt64, encodeInt64, STREAM_ID_BYTES } from './stream.ts';
import type { Entry } from './tree.ts';

const NUMBER_BYTES = 5;
const TIME_BYTES = 6;

type Pair = readonly [key: string, value: string];

export interface GroupRecord {
  readonly name: string;
  readonly number: number;
  readonly lastDeliveredId: string;
  /** The number of entries that were added up to the last delivered one; undefined if it is unknown. */
  readonly entriesRead: bigint | undefined;
}

export interface Consumer {
  readonly name: string;
  /** Unique within its group. */
  readonly number: number;
  readonly seenMs: number;
}

export interface PendingEntry {
  readonly id: string;
  /** The number of the consumer that owns the entry. */
  readonly consumer: number;
  readonly deliveredMs: number;
  readonly deliveries: bigint;
}

export const groupKey = (name: string): string => `g${name}`;
export const consumerKey = (group: number, name = ''): string => `c${encodeNumber(group)}${name}`;
/** Consumer 0 stands for the group itself. These keys are the last of the directory. */
export const nameKey = (group: number, consumer = 0): string => `n${encodeNumber(group)}${encodeNumber(consumer)}`;
export const pendingKey = (group: number, id = ''): string => encodeNumber(group) + id;
export const ownedKey = (group: number, consumer = 0, id = ''): string =>
  encodeNumber(group) + encodeNumber(consumer) + id;

/** Returns the group's two records in the directory. */
export function encodeGroup({ name, number, lastDeliveredId, entriesRead }: GroupRecord): [byName: Pair, name: Pair] {
  return [
    [groupKey(name), encodeNumber(number) + lastDeliveredId + encodeInt64(entriesRead ?? -1n)],
    [nameKey(number), ''],
  ];
}

export function decodeGroup([key, value]: Entry): GroupRecord {
  const entriesRead = decodeInt64(value, NUMBER_BYTES + STREAM_ID_BYTES);
  return {
    name: key.slice(1),
    number: decodeNumber(value, 0),
    lastDeliveredId: value.slice(NUMBER_BYTES, NUMBER_BYTES + STREAM_ID_BYTES),
    entriesRead: entriesRead === -1n ? undefined : entriesRead,
  };
}

/** Returns the consumer's two records in the directory. */
export function encodeConsumer(group: number, { name, number, seenMs }: Consumer): [byName: Pair, name: Pair] {
  return [
    [consumerKey(group, name), encodeNumber(number) + encodeNumber(seenMs, TIME_BYTES)],
    [nameKey(group, number), name],
  ];
}

export function decodeConsumer([key, value]: Entry): Consumer {
  return {
    name: key.slice(1 + NUMBER_BYTES),
    number: decodeNumber(value, 0),
    seenMs: decodeNumber(value, NUMBER_BYTES, TIME_BYTES),
  };
}

export function decodeNameKey(key: string): { group: number; consumer: number } {
  return { group: decodeNumber(key, 1), consumer: decodeNumber(key, 1 + NUMBER_BYTES) };
}

/** Returns the entry's records in `pending` and in `pendingByConsumer`. */
export function encodePending(group: number, entry: PendingEntry): [byId: Pair, byConsumer: Pair] {
  const { id, consumer, deliveredMs, deliveries } = entry;
  return [
    [pendingKey(group, id), encodeNumber(consumer) + encodeNumber(deliveredMs, TIME_BYTES) + encodeInt64(deliveries)],
    [ownedKey(group, consumer, id), ''],
  ];
}

export function decodePending([key, value]: Entry): PendingEntry {
  return {
    id: key.slice(NUMBER_BYTES),
    consumer: decodeNumber(value, 0),
    deliveredMs: decodeNumber(value, NUMBER_BYTES, TIME_BYTES),
    deliveries: decodeInt64(value, NUMBER_BYTES + TIME_BYTES),
  };
}

function encodeNumber(value: number, bytes = NUMBER_BYTES): string {
  let text = '';
  for (let rest = value; text.length < bytes; rest = Math.floor(rest / 256))
    text = String.fromCharCode(rest % 256) + text;
  return text;
}

function decodeNumber(text: string, start: number, bytes = NUMBER_BYTES): number {
  let value = 0;
  for (let at = start; at < start + bytes; at += 1) value = 256 * value + text.charCodeAt(at);
  return value;
}
