/**
 * The types of Redis values, and their stored form as one value.
 *
 * Invariants: decoding an encoded value returns an equal one; bytes that no encoding yields are a string, so decoding
 * never fails.
 *
 * Format 1 is the bytes `ff 00`, the text `kvorum-redis-1:`, the type, a colon and the items. An item is a length in
 * decimal digits, a colon, and that many bytes. The items of each type are:
 * - `list`: the elements, from left to right.
 * - `set`: the members.
 * - `hash`: each field and its value.
 * - `zset`: each member and its score, as JavaScript prints it, from the lowest rank.
 * - `stream`: the header (group-records.ts). With groups, one item follows for each of their trees, and holds that
 *   tree's keys and values as items. Then come each entry's id, and one item that holds its fields and values as items.
 *   An id has 16 bytes: the milliseconds, then the sequence number.
 * - `string`: one string that itself begins with the marker, or with the prefix of hidden keys and `a`.
 */
import { ATTACHMENT_ID_BYTES, hiddenKinds } from '@kvorum/common/internal';
import { inPairs, unpaired } from '../resp/encode-reply.ts';
import { Dictionary } from './dictionary.ts';
import { encodeItems, parseItems } from './items.ts';
import type { LongText } from './long-text.ts';
import { encodeScore, SortedSet } from './sorted-set.ts';
import type { Stream } from './stream.ts';
import { hasGroups, headerOf, STREAM_ID_BYTES, streamOf, treeCountOf, treesOfStream } from './stream.ts';
import type { Entry } from './tree.ts';
import { nodeOf, Tree } from './tree.ts';

export interface Values {
  string: string;
  hash: { readonly type: 'hash'; readonly fields: Dictionary };
  /** A set, as a dictionary with empty values. */
  set: { readonly type: 'set'; readonly fields: Dictionary };
  zset: SortedSet;
  /** A list, as a tree with empty keys. */
  list: { readonly type: 'list'; readonly entries: Tree };
  stream: Stream;
}

export type ValueType = keyof Values;
export type Value = Values[ValueType];
export type Collection = Exclude<Value, string>;

/** The stored value of a collection that lies in pages, or of a string that lies in chunks. */
export interface Link {
  readonly id: string;
  readonly type: ValueType;
  /** Whether the link has format 3, because a reader of format 2 would lose a part of the value. */
  readonly isExtended?: boolean;
}

/** No UTF-8 text begins with it. The number is the version of the format. */
const MARKER = '\xff\0kvorum-redis-1:';
const STREAM_MARKER = `${MARKER}stream:`;
const LINK_END = hiddenKinds.attachment.length + ATTACHMENT_ID_BYTES;
const LINK_FORMAT = 'redis-2:';
const EXTENDED_LINK_FORMAT = 'redis-3:';

export function typeOf(value: Value | LongText): ValueType {
  return typeof value === 'string' ? 'string' : value.type;
}

/** Returns the type of a stored value, without reading its pages. */
export function storedTypeOf(stored: string): ValueType {
  return decodeLink(stored)?.type ?? typeOf(decodeValue(stored));
}

export function sizeOf(collection: Collection): number {
  if (collection.type === 'zset') return collection.size;
  return 'fields' in collection ? collection.fields.size : collection.entries.size;
}

export function emptyCollection<Type extends Collection['type']>(type: Type): Values[Type] {
  if (type === 'zset') return new SortedSet() as Values[Type];
  if (type === 'hash' || type === 'set') return { type, fields: new Dictionary() } as Values[Type];
  return (type === 'list' ? { type, entries: new Tree() } : streamOf()) as Values[Type];
}

export function isStreamWithGroups(value: Value): boolean {
  return typeof value !== 'string' && value.type === 'stream' && hasGroups(value);
}

export function encodeValue(value: Value): string {
  if (typeof value === 'string' && !value.startsWith(MARKER) && !value.startsWith(hiddenKinds.attachment)) return value;
  return `${MARKER}${typeOf(value)}:${encodeItems(itemsOf(value))}`;
}

/** Returns the header of a stream that is stored whole; empty for any other value. */
export function storedHeaderOf(stored: string): string {
  return (stored.startsWith(STREAM_MARKER) && parseItems(stored, STREAM_MARKER.length)?.[0]) || '';
}

/** Encodes a stream whole, with the given header. */
export function encodeStream(stream: Stream, header: string): string {
  return STREAM_MARKER + encodeItems(itemsOfStream(stream, header));
}

/** Decodes a value that is stored whole. A link decodes as a string. */
export function decodeValue(stored: string): Value {
  if (!stored.startsWith(MARKER)) return stored;
  const start = stored.indexOf(':', MARKER.length) + 1;
  const items = start === 0 || start === stored.length ? undefined : parseItems(stored, start);
  return (items && valueOf(stored.slice(MARKER.length, start - 1), items)) ?? stored;
}

export function encodeLink({ id, type, isExtended }: Link): string {
  return hiddenKinds.attachment + id + (isExtended === true ? EXTENDED_LINK_FORMAT : LINK_FORMAT) + type;
}

export function decodeLink(stored: string): Link | undefined {
  if (!stored.startsWith(hiddenKinds.attachment)) return undefined;
  const isExtended = stored.startsWith(EXTENDED_LINK_FORMAT, LINK_END);
  if (!isExtended && !stored.startsWith(LINK_FORMAT, LINK_END)) return undefined;
  const type = stored.slice(LINK_END + LINK_FORMAT.length);
  if (!/^(?:hash|z?set|list|stream)$/.test(type) && !(isExtended && type === 'string')) return undefined;
  return { id: stored.slice(hiddenKinds.attachment.length, LINK_END), type: type as Link['type'], isExtended };
}

function itemsOf(value: Value): string[] {
  if (typeof value === 'string') return [value];
  switch (value.type) {
    case 'hash':
      return unpaired(value.fields.slice());
    case 'set':
      return value.fields.slice().map(([member]) => member);
    case 'zset':
      return unpaired(value.slice().map(({ member, score }) => [member, String(score)]));
    case 'list':
      return value.entries.slice().map(([, item]) => item);
    case 'stream':
      return itemsOfStream(value, headerOf(value));
  }
}

function itemsOfStream(stream: Stream, header: string): string[] {
  const [entries = [], ...groupTrees] = treesOfStream(stream).map((tree) => unpaired(tree.slice()));
  return [header, ...groupTrees.map(encodeItems), ...entries];
}

function treeOf(entries: Entry[]): Tree {
  return new Tree(nodeOf(0, entries));
}

function streamOfItems(items: string[]): Stream | undefined {
  const [header = ''] = items;
  const treeCount = treeCountOf(header);
  if (treeCount === undefined || items.length < treeCount) return undefined;
  const lists = [items.slice(treeCount), ...items.slice(1, treeCount).map((text) => parseItems(text))];
  if (!lists.every((list): list is string[] => list !== undefined && list.length % 2 === 0)) return undefined;
  const trees = lists.map((list) => inPairs(list));
  return trees[0]?.every(([id]) => id.length === STREAM_ID_BYTES) ? streamOf(header, trees.map(treeOf)) : undefined;
}

function valueOf(type: string, items: string[]): Value | undefined {
  if (type === 'string') return items.length === 1 ? items[0] : undefined;
  if (type === 'list') return { type, entries: treeOf(items.map((item) => ['', item])) };
  if (type === 'set') return { type, fields: new Dictionary(new Map(items.map((item) => [item, '']))) };
  if (type === 'stream') return streamOfItems(items);
  if (items.length % 2 !== 0) return undefined;
  const pairs = inPairs(items);
  if (type === 'hash') return { type, fields: new Dictionary(new Map(pairs)) };
  if (type !== 'zset' || pairs.some(([, score]) => Number.isNaN(Number(score)))) return undefined;
  return new SortedSet(new Dictionary(new Map(pairs.map(([member, score]) => [member, encodeScore(Number(score))]))));
}
