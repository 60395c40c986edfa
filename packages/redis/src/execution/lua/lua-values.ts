/** Converts between replies and their encoding in the memory of the Lua engine. Stateless. */
import type { Script } from '../../commands/scripts.ts';
import { readDouble } from '../../data/numbers.ts';
import type { Protocol } from '../../resp/encode-reply.ts';
import { inPairs } from '../../resp/encode-reply.ts';
import { formatDouble } from '../../resp/format-double.ts';
import type { Reply } from '../../resp/reply.ts';
import { double, error, fromBytes, status } from '../../resp/reply.ts';

/** The type tags of the engine's encoding. A value has a tag, a length or a count in four bytes, and its content. */
export const TAG = {
  null: 0,
  integer: 1,
  bulk: 2,
  array: 3,
  status: 4,
  error: 5,
  double: 8,
  map: 9,
  set: 10,
  verbatim: 12,
};
export const HEADER_BYTES = 5;
const TRAILING_NEWLINES = /(?<![\r\n])[\r\n]+$/;
const INT64_MAX = '\x7f'.padStart(8, '\xff');

export const uint32 = (n: number): string => String.fromCharCode(n & 255, (n >> 8) & 255, (n >> 16) & 255, n >>> 24);
/** Encodes an integer that Lua will turn into a double. The largest ones have been rounded up to 2^63. */
const int64 = (n: number): string => (n < 2 ** 63 ? uint32(n) + uint32(Math.floor(n / 2 ** 32)) : INT64_MAX);
const float64 = (n: number): string => fromBytes(Buffer.from(Float64Array.of(n).buffer));

/** Returns the encoded reply of a command in parts, and reports the length of each bulk string. */
export function toLua(reply: Reply, protocol: Protocol, onBulk: (n: number) => void, parts: string[] = []): string[] {
  const put = (tag: number, content: string | Reply[]): string[] => {
    const count = tag === TAG.map ? content.length / 2 : content.length;
    parts.push(String.fromCharCode(tag), uint32(count));
    if (typeof content === 'string') parts.push(content);
    else for (const item of content) toLua(item, protocol, onBulk, parts);
    return parts;
  };
  if (typeof reply === 'string') {
    onBulk(reply.length);
    return put(TAG.bulk, reply);
  }
  if (reply === null) return put(TAG.null, '');
  if (typeof reply !== 'object') return put(TAG.integer, int64(Number(reply)));
  if (Array.isArray(reply)) return put(TAG.array, reply);
  switch (reply.type) {
    case 'no-array':
      return put(TAG.null, '');
    case 'double':
      if (protocol === 2) return put(TAG.bulk, reply.text ?? formatDouble(reply.value));
      return put(TAG.double, float64(reply.value));
    case 'map':
    case 'set':
      return put(protocol === 3 ? TAG[reply.type] : TAG.array, reply.items);
    case 'pairs':
      return put(TAG.array, protocol === 3 ? inPairs(reply.items) : reply.items);
    case 'paired-map':
      return protocol === 3 ? put(TAG.map, reply.items) : put(TAG.array, inPairs(reply.items));
    case 'verbatim':
      if (protocol === 2) return toLua(reply.text.slice(4), protocol, onBulk, parts);
      // The engine takes the length of the format, the format and the text.
      return put(TAG.verbatim, uint32(3) + reply.text.replace(':', ''));
    case 'push':
      return put(TAG.array, reply.items);
    default:
      return put(reply.type === 'error' ? TAG.error : TAG.status, reply.text);
  }
}

export interface ResultCursor {
  at: number;
  /** Returns the first string of a table, given the table's `tostring` text, which contains its address. */
  readonly unbox: (table: string) => string;
}

/** Reads the result of a script, in the form that the prelude's `encode` gives it, and advances the cursor. */
export function fromLua(heap: Buffer, cursor: ResultCursor, script: Script): Reply {
  const tag = heap[cursor.at];
  const count = heap.readUInt32LE(cursor.at + 1);
  const start = cursor.at + HEADER_BYTES;
  cursor.at = tag === TAG.array ? start : start + count;
  if (tag === TAG.bulk) return heap.toString('latin1', start, cursor.at);
  if (tag === TAG.integer) return heap.readBigInt64LE(start);
  if (tag !== TAG.array) return null;
  const [marker, ...items] = new Array(count).fill(0).map(() => fromLua(heap, cursor, script));
  const [text, second] = items as [string, string?];
  switch (marker) {
    case '$':
      return cursor.unbox(text);
    case '#':
      return items[0] === 1n;
    case '+':
      return status(untilNul(text));
    case '-':
      return error(untilNul(text).replace(TRAILING_NEWLINES, ''));
    case '!':
      return error(failureText(untilNul(text), script, second));
    case ',':
      return double(readDouble(text));
    case '(':
      return { type: 'big-number', text };
    case '=':
      return { type: 'verbatim', text: `${text.padEnd(3).slice(0, 3)}:${second}` };
    case '*':
      return items;
    case '%':
      return { type: 'map', items };
    default:
      return { type: 'set', items };
  }
}

function untilNul(text: string): string {
  return text.split('\0', 1)[0] as string;
}

function failureText(text: string, { sha, source }: Script, line = firstTailCallLine(source)): string {
  const placed = text.replace(/^ERR prelude:\d+:/, `ERR user_script:${line}:`);
  return `${placed} script: ${sha}, on @user_script:${line}.`;
}

/** Returns the line of the first tail call to the prelude, because Lua forgets the line of such a call. */
function firstTailCallLine(source: string): string {
  const callStart = source.search(/\breturn\s+(?:redis\.call|string\.format)\b/);
  const textBefore = source.slice(0, Math.max(0, callStart));
  return String(textBefore.split('\n').length);
}
