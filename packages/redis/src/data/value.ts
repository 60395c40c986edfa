/**
 * The types of Redis values, and their stored form, which docs/reference/disk-format.md specifies.
 *
 * Invariants: decoding an encoded value returns an equal one; bytes that no encoding yields are a string, so decoding never fails.
 */
import { inPairs } from '../resp/encode-reply.ts';
import { SortedSet } from './sorted-set.ts';

export interface Values {
  string: string;
  hash: Map<string, string>;
  set: Set<string>;
  zset: SortedSet;
  list: string[];
}

export type ValueType = keyof Values;
export type Value = Values[ValueType];

/** No UTF-8 text begins with it. The number is the version of the format. */
const MARKER = '\xff\0kvorum-redis-1:';

export function typeOf(value: Value): ValueType {
  if (typeof value === 'string') return 'string';
  if (Array.isArray(value)) return 'list';
  return value instanceof Map ? 'hash' : value instanceof Set ? 'set' : 'zset';
}

export function encodeValue(value: Value): string {
  if (typeof value === 'string' && !value.startsWith(MARKER)) return value;
  let encoded = `${MARKER}${typeOf(value)}:`;
  for (const item of itemsOf(value)) encoded += `${item.length}:${item}`;
  return encoded;
}

export function decodeValue(stored: string): Value {
  if (!stored.startsWith(MARKER)) return stored;
  const start = stored.indexOf(':', MARKER.length) + 1;
  const items = start === 0 ? undefined : parseItems(stored, start);
  return (items && valueOf(stored.slice(MARKER.length, start - 1), items)) ?? stored;
}

function itemsOf(value: Value): Iterable<string> {
  if (typeof value === 'string') return [value];
  if (value instanceof Map) return [...value].flat();
  if (!(value instanceof SortedSet)) return value;
  return value.entries.flatMap(({ member, score }) => [member, String(score)]);
}

function parseItems(stored: string, start: number): string[] | undefined {
  const items: string[] = [];
  const head = /\d{1,7}:/y;
  for (head.lastIndex = start; head.lastIndex < stored.length;) {
    const at = head.lastIndex;
    if (!head.test(stored)) return undefined;
    const length = Number(stored.slice(at, head.lastIndex - 1));
    items.push(stored.slice(head.lastIndex, (head.lastIndex += length)));
  }
  return head.lastIndex === stored.length && items.length > 0 ? items : undefined;
}

function valueOf(type: string, items: string[]): Value | undefined {
  if (type === 'string') return items.length === 1 ? items[0] : undefined;
  if (type === 'list') return items;
  if (type === 'set') return new Set(items);
  if (items.length % 2 !== 0) return undefined;
  if (type === 'hash') return new Map(inPairs(items));
  if (type !== 'zset') return undefined;
  const sorted = new SortedSet();
  for (const [member, score] of inPairs(items)) {
    if (Number.isNaN(Number(score))) return undefined;
    sorted.set(member, Number(score));
  }
  return sorted;
}
