import fc from 'fast-check';
import { expect, it } from 'vitest';
import { readSize } from '../src/text/size.ts';

it('a unit is decimal if B directly follows its letter, and otherwise binary, in either case', () => {
  const suffixes = fc.constantFrom('', 'i', 'iB', 'B');
  const property = fc.property(fc.nat(4000), fc.integer({ min: 1, max: 4 }), suffixes, (number, power, suffix) => {
    const text = `${number}${'BKMGT'[power]}${suffix}`;
    const bytes = number * (suffix === 'B' ? 1000 : 1024) ** power;
    expect([text, text.toLowerCase(), text.toUpperCase()].map(readSize)).toEqual([bytes, bytes, bytes]);
  });
  fc.assert(property, { seed: 1 });
});

it('a size may have a fraction, a space, or the unit B', () => {
  expect(['1.5K', '2 Ki', '7B'].map(readSize)).toEqual([1536, 2048, 7]);
});

it.each(['', '500', 'G', '1i', '1iB', '1BB', '1GBi', '-1G', '1e3M', '1G1M'])('"%s" is no size', (text) => {
  expect(readSize(text)).toBeUndefined();
});
