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

/** Returns up to `count` members from the rank `start` on. */
export function membersOf(collection: Collection, start: number, count: number): Member[] {
  const entriesIn = (tree: Tree): Entry[] => tree.slice(start, tree.endWithin(start, count, READ_BYTES));
  switch (collection.type) {
    case 'hash':
      return entriesIn(collection.fields.byName).map((entry) => ({ items: [excerptOf(entry[0]), valueOf(entry)] }));
    case 'set':
      return entriesIn(collection.fields.byName).map(([member]) => ({ items: [excerptOf(member)] }));
    case 'list':
      return entriesIn(collection.entries).map((entry, at) => ({ label: String(start + at), items: [valueOf(entry)] }));
    case 'zset':
      return entriesIn(collection.order).map(([key]) => {
        const { member, score } = decodeOrderKey(key);
        return { label: Number.isFinite(score) ? String(score) : formatDouble(score), items: [excerptOf(member)] };
      });
    case 'stream':
      return entriesIn(collection.entries).map(streamEntryOf);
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
