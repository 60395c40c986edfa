import fc from 'fast-check';
import { expect, test } from 'vitest';
import { readDuration, showDuration } from '../src/text/duration.ts';

const UNIT_MS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000, ms: 1 };
const options = { seed: 1, numRuns: 300 };

/** Counts are multiples of a quarter, so that every sum is exact. */
const term = fc
  .tuple(fc.nat(40_000), fc.constantFrom(...Object.entries(UNIT_MS)))
  .map(([quarters, [unit, unitMs]]) => ({ text: `${quarters / 4}${unit}`, ms: (quarters / 4) * unitMs }));
const duration = fc.array(term, { minLength: 1, maxLength: 5 }).map((terms) => ({
  text: terms.map(({ text }) => text).join(''),
  ms: terms.reduce((sum, { ms }) => sum + ms, 0),
}));
const bareUnit = fc.constantFrom(undefined, 'ms', 'd');

test('a duration is the sum of its terms, whatever a bare number means', () => {
  const property = fc.property(duration, bareUnit, ({ text, ms }, unit) => readDuration(text, unit) === ms);
  fc.assert(property, options);
});

test('a formatted duration parses back to the same value', () => {
  const property = fc.property(fc.maxSafeNat(), (ms) => Math.round(readDuration(showDuration(ms)) ?? NaN) === ms);
  fc.assert(property, options);
});

test('a foreign character anywhere, or a last term without a unit, is refused', () => {
  const foreign = fc.constantFrom(...' \t\n-+,_eHMSxµ٣');
  const property = fc.property(duration, bareUnit, fc.nat(), foreign, ({ text }, unit, place, char) => {
    const at = place % (text.length + 1);
    expect(readDuration(text.slice(0, at) + char + text.slice(at), unit)).toBeUndefined();
    expect(readDuration(`${text}${place}`, unit)).toBeUndefined();
  });
  fc.assert(property, options);
});

test('a bare number needs a bare unit, and must be whole', () => {
  const property = fc.property(fc.integer({ min: 1 }), (count) => {
    const read = (text: string) => [readDuration(text), readDuration(text, 'ms'), readDuration(text, 'd')];
    expect(read(`${count}`)).toEqual([undefined, count, count * UNIT_MS.d]);
    expect(read(`${count}.5`)).toEqual([undefined, undefined, undefined]);
  });
  fc.assert(property, options);
  expect(readDuration('0')).toBe(0);
});
