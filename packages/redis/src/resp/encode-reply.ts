/** Encodes replies in RESP2 and RESP3. Stateless. */
import { KvorumError } from '@kvorum/common';
import { RESULT_BYTES_MAX, withMemoryRemedy } from '../limits.ts';
import { formatDouble } from './format-double.ts';
import type { Reply } from './reply.ts';

export type Protocol = 2 | 3;

/** Throws `too-large` beyond `RESULT_BYTES_MAX`. */
export function encodeReply(reply: Reply, protocol: Protocol): string {
  if (typeof reply === 'string') return `$${reply.length}\r\n${reply}\r\n`;
  if (typeof reply === 'number' || typeof reply === 'bigint') return `:${reply}\r\n`;
  const isTyped = protocol === 3;
  if (typeof reply === 'boolean') return isTyped ? `#${reply ? 't' : 'f'}\r\n` : `:${Number(reply)}\r\n`;
  if (reply === null) return isTyped ? '_\r\n' : '$-1\r\n';
  if (Array.isArray(reply)) return aggregate(`*${reply.length}`, reply, protocol);
  switch (reply.type) {
    case 'status':
      return line('+', reply.text);
    case 'error':
      return line('-', reply.text);
    case 'no-array':
      return isTyped ? '_\r\n' : '*-1\r\n';
    case 'double': {
      const text = reply.text ?? formatDouble(reply.value);
      return isTyped ? line(',', text) : encodeReply(text, protocol);
    }
    case 'big-number':
      return isTyped ? line('(', reply.text) : encodeReply(reply.text, protocol);
    case 'verbatim':
      // The text begins with its format, such as `txt:`.
      return isTyped ? `=${reply.text.length}\r\n${reply.text}\r\n` : encodeReply(reply.text.slice(4), protocol);
    case 'map':
      return isTyped ? aggregate(`%${reply.items.length / 2}`, reply.items, protocol) : encodeReply(reply.items, 2);
    case 'set':
      return aggregate(`${isTyped ? '~' : '*'}${reply.items.length}`, reply.items, protocol);
    case 'push':
      return aggregate(`${isTyped ? '>' : '*'}${reply.items.length}`, reply.items, protocol);
    case 'paired-map':
      return encodeReply(isTyped ? { type: 'map', items: reply.items } : inPairs(reply.items), protocol);
    case 'pairs':
      return encodeReply(isTyped ? inPairs(reply.items) : reply.items, protocol);
  }
}

export function inPairs<Item>(items: readonly Item[]): [Item, Item][] {
  const pairs: [Item, Item][] = [];
  for (let at = 0; at + 1 < items.length; at += 2) pairs.push([items[at] as Item, items[at + 1] as Item]);
  return pairs;
}

/** The inverse of `inPairs`. It is several times faster than `flat`. */
export function unpaired<Item>(pairs: readonly (readonly [Item, Item])[]): Item[] {
  const items: Item[] = [];
  for (const pair of pairs) items.push(pair[0], pair[1]);
  return items;
}

export function checkResultBytes(bytes: number, bytesMax = RESULT_BYTES_MAX): void {
  if (bytes <= bytesMax) return;
  const message = `the request reads or returns more than ${bytesMax} bytes; ask for less at a time`;
  throw new KvorumError('too-large', withMemoryRemedy(message, bytesMax), { reason: 'result-size' });
}

/** The text may quote a user's, which must not end the line. */
function line(marker: string, text: string): string {
  return `${marker}${text.replaceAll(/[\r\n]/g, ' ')}\r\n`;
}

function aggregate(head: string, items: readonly Reply[], protocol: Protocol): string {
  let text = `${head}\r\n`;
  for (const item of items) {
    text += encodeReply(item, protocol);
    checkResultBytes(text.length);
  }
  return text;
}

export function isNullReply(encoded: string): boolean {
  return /^(?:[*$]-1|_)\r\n$/.test(encoded);
}
