/** Reads numbers as Redis 7.0 does. */
import { fail } from '../resp/reply.ts';

const NOT_AN_INTEGER = 'ERR value is not an integer or out of range';
export const NOT_A_FLOAT = 'ERR value is not a valid float';

export function isInt64(value: bigint): boolean {
  return BigInt.asIntN(64, value) === value;
}

export function parseInt64(text: string, problem = NOT_AN_INTEGER): bigint {
  const value = /^(?:0|-?[1-9]\d{0,18})$/.test(text) ? BigInt(text) : undefined;
  return value !== undefined && isInt64(value) ? value : fail(problem);
}

/** For indexes and counts, which lose nothing by rounding beyond 2^53. */
export function parseInteger(text: string, problem = NOT_AN_INTEGER): number {
  return Number(/^[1-9]\d{0,14}$/.test(text) ? text : parseInt64(text, problem));
}

export function parseCount(text: string, problem = 'ERR value is out of range, must be positive'): number {
  const count = parseInteger(text, problem);
  return count >= 0 ? count : fail(problem);
}

export function parsePositive(text: string, problem: string): number {
  const value = parseInteger(text, problem);
  return value > 0 ? value : fail(problem);
}

export function addInt64(value: bigint, delta: bigint): bigint {
  return isInt64(value + delta) ? value + delta : fail('ERR increment or decrement would overflow');
}

/** Inclusive indexes, of which a negative one counts from the end, as the arguments of `slice`. */
export function sliceBounds(first: number, last: number, length: number): [start: number, end: number] {
  const start = Math.min(length, first < 0 ? Math.max(0, length + first) : first);
  return [start, Math.max(start, Math.min(length, (last < 0 ? length + last : last) + 1))];
}

export const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const HEXADECIMAL = /^([+-]?)0x(?=\.?[\da-f])([\da-f]{0,64})(?:\.([\da-f]{0,64}))?(?:p([+-]?\d+))?$/i;
export const INFINITY = /^[+-]?inf(?:inity)?$/i;

/** What C's `strtod` makes of the whole text; NaN if it is no number. */
export function readDouble(text: string): number {
  if (DECIMAL.test(text)) return Number(text);
  if (INFINITY.test(text)) return text.startsWith('-') ? -Infinity : Infinity;
  const [, sign, whole, fraction = '', exponent = '0'] = HEXADECIMAL.exec(text) ?? [];
  if (sign === undefined) return NaN;
  return Number(`${sign}1`) * parseInt(whole + fraction, 16) * 2 ** (Number(exponent) - 4 * fraction.length);
}

/** Also refuses a number that overflows or underflows. */
export function parseDouble(text: string, problem = NOT_A_FLOAT): number {
  const value = readDouble(text);
  const isExact = value === 0 ? !/^[+-]?[0.]*[1-9]/.test(text) : Number.isFinite(value) || INFINITY.test(text);
  return isExact ? value : fail(problem);
}
