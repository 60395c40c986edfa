/** The commands on the bits of a string. Bit 0 is the highest bit of the first byte. */
import type { Draft } from '../data/draft.ts';
import { parseInt64, parseInteger } from '../data/numbers.ts';
import { VALUE_BYTES_MAX } from '../limits.ts';
import { checkResultBytes } from '../resp/encode-reply.ts';
import type { Reply } from '../resp/reply.ts';
import { fail, fromBytes, syntaxError } from '../resp/reply.ts';
import { bitField, parseBitOffset, runFields } from './bit-fields.ts';
import type { Arguments, Commands } from './command.ts';
import { reading, writing } from './command.ts';
import { countLongBytes } from './strings.ts';

export const bitCommands: Commands = {
  getbit: reading(3, (draft, [key, given]) => {
    const offset = parseBitOffset(given);
    const byte = draft.text(key)?.slice(offset >>> 3, (offset >>> 3) + 1) ?? '';
    return Math.sign(bitsWithin(byte, 0, offset & 7, offset & 7));
  }),
  setbit: writing(4, (draft, [key, given, bit]) => {
    const field = { offset: parseBitOffset(given), bits: 1, isSigned: false };
    if (bit !== '0' && bit !== '1') fail('ERR bit is not an integer or out of range');
    return runFields(draft, key, [{ ...field, action: 'set', operand: BigInt(bit), overflow: 'wrap' }])[0] as Reply;
  }),
  bitcount: reading(-2, countBits),
  bitpos: reading(-3, findBit),
  bitop: writing(-4, combine, (args) => args.slice(1)),
  bitfield: writing(-2, bitField(true)),
  bitfield_ro: reading(-2, bitField(false)),
};

const ONES_IN_BYTE = Uint8Array.from({ length: 256 }, (_, byte) => byte.toString(2).replaceAll('0', '').length);

const OPERATORS = new Map<string, (left: number, right: number) => number>([
  ['and', (left, right) => left & right],
  ['or', (left, right) => left | right],
  ['xor', (left, right) => left ^ right],
  ['not', (_, right) => ~right],
]);

/**
 * The byte at this index, with the bits of `flipped` inverted, and with zeros outside the bits from `first` to `last`.
 */
function bitsWithin(value: string, index: number, first: number, last: number, flipped = 0): number {
  const mask = (0xff >> Math.max(0, first - 8 * index)) & (0xff << Math.max(0, 8 * index + 7 - last));
  return (value.charCodeAt(index) ^ flipped) & mask;
}

/** Returns the number of bits in the unit. */
function parseUnit(word = 'byte'): number {
  return /^byte$/i.test(word) ? 8 : /^bit$/i.test(word) ? 1 : syntaxError();
}

/** Converts a range of units into one of bits. Unlike in a list, an end before the string stands for its first unit. */
function bitRange({ length }: string, start: number, end: number, unit: number): [first: number, last: number] {
  const bitAt = (index: number): number => Math.max(0, index * unit + (index < 0 ? 8 * length : 0));
  return [Math.min(bitAt(start), 8 * length), Math.min(bitAt(end) + unit, 8 * length) - 1];
}

function countBits(draft: Draft, [key, ...words]: Arguments): Reply {
  const value = draft.get(key, 'string');
  if (value === undefined) return 0;
  if (words.length === 1 || words.length > 3) syntaxError();
  const [start = 0n, end = -1n] = words.slice(0, 2).map((word) => parseInt64(word));
  if (start < 0 && start > end) return 0;
  const [first, last] = bitRange(value, Number(start), Number(end), parseUnit(words[2]));
  let count = 0;
  for (let at = first >> 3; at <= last >> 3; at += 1)
    count += ONES_IN_BYTE[bitsWithin(value, at, first, last)] as number;
  return count;
}

function findBit(draft: Draft, [key, given, ...words]: Arguments): Reply {
  const bit = parseInteger(given);
  if (bit !== 0 && bit !== 1) fail('ERR The bit argument must be 1 or 0.');
  const value = draft.get(key, 'string');
  if (value === undefined) return bit === 1 ? -1 : 0;
  if (words.length > 3) syntaxError();
  const [start, unit] = [parseInteger(words.at(0) ?? '0'), parseUnit(words[2])];
  const [first, last] = bitRange(value, start, parseInteger(words[1] ?? '-1'), unit);
  for (let at = first >> 3; at <= last >> 3; at += 1) {
    const found = bitsWithin(value, at, first, last, bit === 1 ? 0 : 0xff);
    if (found !== 0) return 8 * at + Math.clz32(found << 24);
  }
  // Without an end, zeros follow the string.
  return bit === 0 && words.length < 2 && first <= last ? last + 1 : -1;
}

function combine(draft: Draft, [given, target, ...keys]: Arguments): Reply {
  const name = given.toLowerCase();
  const operator = OPERATORS.get(name) ?? syntaxError();
  if (name === 'not' && keys.length > 1) fail('ERR BITOP NOT must be called with a single source key.');
  const sources = keys.map((key) => draft.get(key, 'string') ?? '');
  const lengths = sources.map(({ length }) => length).sort((a, b) => a - b);
  // A repeated key is read once, but takes its time again.
  const bytes = lengths.reduce((sum, length) => sum + length);
  checkResultBytes(bytes, draft.host.resultBytesMax);
  const result = Buffer.alloc(lengths.at(-1) as number).fill(name === 'and' ? 0xff : 0, 0, lengths[0]);
  if (result.length > VALUE_BYTES_MAX) countLongBytes(draft, target, result.length);
  for (const source of sources)
    for (let at = 0; at < source.length; at += 1) result[at] = operator(result[at] as number, source.charCodeAt(at));
  if (result.length > 0) draft.set(target, fromBytes(result), 'none');
  else if (draft.has(target)) draft.delete(target);
  return result.length;
}
