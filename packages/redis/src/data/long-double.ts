/** The arithmetic of C's `long double` on x86, with exact fractions. Stateless. */
import { fail } from '../resp/reply.ts';
import { DECIMAL, INFINITY, NOT_A_FLOAT, readDouble } from './numbers.ts';

/**
 * The sum for INCRBYFLOAT. Redis adds with a mantissa of 64 bits, and prints 17 decimals without trailing zeros.
 * `problem` is the error for a stored text that is no number.
 */
export function addLongDoubles(stored: string, increment: string, problem: string): string {
  const [a, b] = [parseLongDouble(stored, problem), parseLongDouble(increment, NOT_A_FLOAT)];
  if (a === undefined || b === undefined) return fail('ERR increment would produce NaN or Infinity');
  const [numerator, denominator] = toLongDouble([a[0] * b[1] + b[0] * a[1], a[1] * b[1]]);
  const scaled = divideToEven((numerator < 0n ? -numerator : numerator) * 10n ** 17n, denominator);
  const digits = String(scaled).padStart(18, '0');
  const text = `${digits.slice(0, -17)}.${digits.slice(-17)}`.replace(/\.?0*$/, '');
  return numerator < 0n && scaled > 0n ? `-${text}` : text;
}

type Fraction = readonly [numerator: bigint, denominator: bigint];

/** Parses a number into a fraction; undefined for an infinity. Refuses what lies outside the range of a double. */
export function parseLongDouble(text: string, problem = NOT_A_FLOAT): Fraction | undefined {
  if (INFINITY.test(text)) return undefined;
  const value = text.length > 5000 ? NaN : readDouble(text);
  if (!Number.isFinite(value)) fail(problem);
  const [, whole, fraction = '', exponent = '0'] =
    /^([+-]?\d*)\.?(\d*)(?:e([+-]?\d+))?$/i.exec(DECIMAL.test(text) && value !== 0 ? text : value.toExponential(80)) ??
    [];
  const power = BigInt(Number(exponent) - fraction.length);
  const digits = BigInt(whole + fraction);
  return toLongDouble(power < 0n ? [digits, 10n ** -power] : [digits * 10n ** power, 1n]);
}

function toLongDouble([numerator, denominator]: Fraction): Fraction {
  const size = numerator < 0n ? -numerator : numerator;
  const bitsOf = (value: bigint): bigint => BigInt(value.toString(2).length);
  let shift = 64n - bitsOf(size) + bitsOf(denominator);
  const scaled = (): Fraction => (shift < 0n ? [size, denominator << -shift] : [size << shift, denominator]);
  if (scaled()[0] / scaled()[1] >= 1n << 64n) shift -= 1n;
  const mantissa = divideToEven(...scaled()) * (numerator < 0n ? -1n : 1n);
  return shift < 0n ? [mantissa << -shift, 1n] : [mantissa, 1n << shift];
}

function divideToEven(numerator: bigint, denominator: bigint): bigint {
  const [quotient, twiceRest] = [numerator / denominator, 2n * (numerator % denominator)];
  return twiceRest > denominator || (twiceRest === denominator && quotient % 2n === 1n) ? quotient + 1n : quotient;
}
