/**
 * A bounded part of a decoded value, for a person to look at. Stateless.
 *
 * Bounds: a part ends with the leaf that reaches `READ_BYTES`, and of a text in chunks only the first chunk is read.
 */
import { formatStoredId } from '../commands/stream-ids.ts';
import { CHUNK_BYTES } from '../data/chunks.ts';
import { leadingItems } from '../data/items.ts';
import type { LongText } from '../data/long-text.ts';
import { decodeOrderKey } from '../data/sorted-set.ts';
import type { Entry, Tree } from '../data/tree.ts';
import { lengthOfValue } from '../data/tree.ts';
import type { Collection } from '../data/value.ts';
import { formatDouble } from '../resp/format-double.ts';

const READ_BYTES = 2 * 1024 * 1024;
const MEMBER_EXCERPT_BYTES = 1024;
const STRING_EXCERPT_BYTES = 16 * 1024;
/** Keeps a position short enough for a URL. */
const FROM_BYTES_MAX = 512;
const STREAM_FIELDS_MAX = 25;
const CONTINUATION_BYTES_MAX = 3;

/** The start of a text, and the length of the whole text. */
export interface Excerpt {
  readonly start: string;
  readonly length: number;
}

export interface Member {
  /** A list's index, a sorted set's score, or the id of a stream's entry. */
  readonly label?: string;
  /** The element of a list or a set. In a hash or a stream, each field is followed by its value. */
  readonly items: readonly Excerpt[];
  /** Whether a stream's entry has further fields. */
  readonly hasMoreItems?: boolean;
}

/**
 * Where a page starts: `start` members after the first one whose key in the tree is not below `from`. Unlike a rank, a
 * key keeps its place when earlier members come or go. A list has no keys, so it is paged by rank.
 */
export interface Position {
  readonly from: string;
  readonly start: number;
}

export interface MemberPage {
  /** Large members end the list before the requested count. */
  readonly members: readonly Member[];
  /** The rank of the first member. */
  readonly rank: number;
  /** Absent on the last page. */
  readonly next?: Position;
}

/** Returns up to `count` members from a position on. */
export function membersOf(collection: Collection, { from, start }: Position, count: number): MemberPage {
  const tree = treeOf(collection);
  const rankOf = (key: string): number => (key === '' ? 0 : tree.rankOf(key));
  const rank = rankOf(from) + start;
  const entries = tree.slice(rank, tree.endWithin(rank, count, READ_BYTES));
  const members = entries.map((entry, at) => memberOf(collection.type, entry, rank + at));
  const last = entries.at(-1);
  const end = rank + entries.length;
  if (last === undefined || end === tree.size) return { members, rank };
  const nextFrom = collection.type === 'list' ? '' : `${last[0]}\0`.slice(0, FROM_BYTES_MAX);
  return { members, rank, next: { from: nextFrom, start: end - rankOf(nextFrom) } };
}

function treeOf(collection: Collection): Tree {
  switch (collection.type) {
    case 'hash':
    case 'set':
      return collection.fields.byName;
    case 'zset':
      return collection.order;
    case 'list':
    case 'stream':
      return collection.entries;
  }
}

function memberOf(type: Collection['type'], entry: Entry, rank: number): Member {
  switch (type) {
    case 'hash':
      return { items: [excerptOf(entry[0]), valueOf(entry)] };
    case 'set':
      return { items: [excerptOf(entry[0])] };
    case 'list':
      return { label: String(rank), items: [valueOf(entry)] };
    case 'zset': {
      const { member, score } = decodeOrderKey(entry[0]);
      return { label: Number.isFinite(score) ? String(score) : formatDouble(score), items: [excerptOf(member)] };
    }
    case 'stream':
      return streamEntryOf(entry);
  }
}

/** Returns the start of a string, as its only member. */
export function memberOfString(text: string | LongText): Member {
  return { items: [excerptOf(text, STRING_EXCERPT_BYTES)] };
}

function streamEntryOf(entry: Entry): Member {
  const { items, end } = leadingItems(entry.long?.slice(0, CHUNK_BYTES) ?? entry[1], 2 * STREAM_FIELDS_MAX);
  return {
    label: formatStoredId(entry[0]),
    items: items.map(({ start, length }) => ({ ...excerptOf(start), length })),
    hasMoreItems: end < lengthOfValue(entry),
  };
}

function valueOf(entry: Entry): Excerpt {
  return excerptOf(entry.long ?? entry[1]);
}

/** Cuts between two characters, so that the start of UTF-8 text is text too. */
function excerptOf(text: string | LongText, bytesMax = MEMBER_EXCERPT_BYTES): Excerpt {
  const start = text.slice(0, bytesMax + 1);
  let end = bytesMax;
  while (end > bytesMax - CONTINUATION_BYTES_MAX && /[\x80-\xbf]/.test(start.charAt(end))) end -= 1;
  return { start: start.slice(0, end), length: text.length };
}
