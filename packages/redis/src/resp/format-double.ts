/** Prints a double as Redis 7.0 does. Stateless. */

/** C's `%.17g`. */
export function formatDouble(value: number): string {
  if (Number.isSafeInteger(value)) return Object.is(value, -0) ? '-0' : String(value);
  if (!Number.isFinite(value)) return Number.isNaN(value) ? 'nan' : value > 0 ? 'inf' : '-inf';
  const [mantissa, exponent] = roundToEven(Math.abs(value));
  const digits = mantissa.replace('.', '').replace(/0+$/, '');
  const sign = value < 0 ? '-' : '';
  const pointAfter = (count: number, text: string): string =>
    text.length > count ? `${text.slice(0, count)}.${text.slice(count)}` : text.padEnd(count, '0');
  if (exponent < -4 || exponent >= 17)
    return `${sign}${pointAfter(1, digits)}e${exponent < 0 ? '-' : '+'}${String(Math.abs(exponent)).padStart(2, '0')}`;
  return sign + (exponent < 0 ? pointAfter(1, '0'.repeat(-exponent) + digits) : pointAfter(exponent + 1, digits));
}

/** 17 significant digits. JavaScript rounds a tie up, and C to the even digit. */
function roundToEven(value: number): [mantissa: string, exponent: number] {
  const [, tie, tieExponent] = /^(\d\.\d{15}[02468])50+e(.*)$/.exec(value.toExponential(40)) ?? [];
  const [mantissa = '', exponent] = tie === undefined ? value.toExponential(16).split('e') : [tie, tieExponent];
  return [mantissa, Number(exponent)];
}
