/** BITFIELD: integers of up to 64 bits at any bit of a string. */
import type { Draft } from '../data/draft.ts';
import { parseInt64, parseInteger } from '../data/numbers.ts';
import type { Reply } from '../resp/reply.ts';
import { fail, fromBytes, syntaxError, toBytes } from '../resp/reply.ts';
import type { Command } from './command.ts';
import { checkStringBytes, overwrite } from './strings.ts';

interface Field {
  readonly offset: number;
  readonly bits: number;
  readonly isSigned: boolean;
}

interface Operation extends Field {
  /** The subcommand: `get`, `set` or `incrby`. */
  readonly action: string;
  readonly operand: bigint;
  /** The overflow mode: `wrap`, `sat` or `fail`. */
  readonly overflow: string;
}

const OPERAND_COUNTS = new Map(Object.entries({ overflow: 1, get: 2, set: 3, incrby: 3 }));
const INVALID_OFFSET = 'ERR bit offset is not an integer or out of range';
const INVALID_TYPE = 'ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.';

export function parseBitOffset(text: string, unit = 1): number {
  const offset = parseInteger(text, INVALID_OFFSET) * unit;
  return offset >= 0 && offset < 2 ** 32 ? offset : fail(INVALID_OFFSET);
}

export function bitField(mayWrite: boolean): Command['run'] {
  return (draft, [key, ...words]) => {
    const operations = parseOperations(words);
    if (!mayWrite && operations.some(isWrite)) fail('ERR BITFIELD_RO only supports the GET subcommand');
    return runFields(draft, key, operations);
  };
}

/** Returns one reply per operation. As in Redis, a write that fails by overflow still lengthens the string. */
export function runFields(draft: Draft, key: string, operations: readonly Operation[]): Reply[] {
  const text = draft.text(key) ?? '';
  const end = operations.filter(isWrite).reduce((most, { offset, bits }) => Math.max(most, offset + bits), 0);
  const length = Math.ceil(end / 8);
  checkStringBytes(length);
  // Only the bytes from the first field to the last are read, and so only their chunks.
  const start = operations.reduce((least, { offset }) => Math.min(least, offset >>> 3), Infinity);
  const lastBit = operations.reduce((most, { offset, bits }) => Math.max(most, offset + bits), 0);
  const before = text.slice(start, Math.ceil(lastBit / 8));
  const bytes = toBytes(before.padEnd(length - start, '\0'));
  const replies = operations.map((operation) => apply(bytes, { ...operation, offset: operation.offset - 8 * start }));
  const after = fromBytes(bytes);
  if (after !== before) overwrite(draft, key, start, after);
  return replies;
}

function isWrite({ action }: Operation): boolean {
  return action !== 'get';
}

function parseOperations(words: readonly string[]): Operation[] {
  const operations: Operation[] = [];
  let overflow = 'wrap';
  for (let at = 0; at < words.length;) {
    const action = (words[at] as string).toLowerCase();
    const count = OPERAND_COUNTS.get(action) ?? syntaxError();
    const [type = '', offset = '', operand = '0'] = words.slice(at + 1, at + 1 + count);
    at += 1 + count;
    if (at > words.length) syntaxError();
    if (action !== 'overflow')
      operations.push({ ...parseField(type, offset), action, operand: parseInt64(operand), overflow });
    else
      overflow = /^(?:wrap|sat|fail)$/i.test(type) ? type.toLowerCase() : fail('ERR Invalid OVERFLOW type specified');
  }
  return operations;
}

function parseField(type: string, offset: string): Field {
  const [isSigned, bits] = [type.startsWith('i'), Number(type.slice(1))];
  if (!/^[iu][1-9]\d?$/.test(type) || bits > (isSigned ? 64 : 63)) fail(INVALID_TYPE);
  return {
    isSigned,
    bits,
    offset: offset.startsWith('#') ? parseBitOffset(offset.slice(1), bits) : parseBitOffset(offset),
  };
}

function apply(bytes: Uint8Array, { action, offset, bits, isSigned, operand, overflow }: Operation): Reply {
  const wrap = (value: bigint, width = bits) => (isSigned ? BigInt.asIntN(width, value) : BigInt.asUintN(width, value));
  const [start, end] = [offset >>> 3, Math.ceil((offset + bits) / 8)];
  const shift = BigInt(8 * end - offset - bits);
  let word = 0n;
  for (let at = start; at < end; at += 1) word = (word << 8n) | BigInt(bytes[at] ?? 0);
  const former = wrap(word >> shift);
  if (action === 'get') return former;
  const wanted = action === 'set' ? wrap(operand, 64) : former + operand;
  const fits = wrap(wanted) === wanted;
  if (!fits && overflow === 'fail') return null;
  const highest = (1n << BigInt(isSigned ? bits - 1 : bits)) - 1n;
  const next = wrap(fits || overflow === 'wrap' ? wanted : wanted > highest ? highest : ~highest);
  word ^= BigInt.asUintN(bits, former ^ next) << shift;
  for (let at = end - 1; at >= start; at -= 1, word >>= 8n) bytes[at] = Number(word & 0xffn);
  return action === 'set' ? former : next;
}
