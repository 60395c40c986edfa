/** The built-in codecs read back what they accept, and refuse the rest. */
import { runInNewContext } from 'node:vm';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { bytes, json, text, valueBytes } from '../../src/index.ts';

const roundTrip = (value: unknown): unknown => json().decode(valueBytes(json().encode(value)));

it('json() accepts every JSON value, and returns unchanged whatever it accepts', () => {
  const parsed = fc.json().map((source): unknown => JSON.parse(source));
  const anything = fc.anything({
    withBigInt: true,
    withDate: true,
    withMap: true,
    withSparseArray: true,
    withBoxedValues: true,
  });
  const accepts = (value: unknown): boolean => {
    try {
      return json().encode(value) !== undefined;
    } catch {
      return false;
    }
  };
  const property = fc.property(parsed, anything, (valid, other) => {
    expect(roundTrip(valid)).toEqual(valid);
    if (accepts(other) && !/-0\b/.test(fc.stringify(other))) expect(roundTrip(other)).toStrictEqual(other);
  });
  fc.assert(property, { seed: 1, numRuns: 300 });
});

it('json() accepts shared members and plain objects of another realm', () => {
  const shared = { a: 1 };
  expect(roundTrip([shared, shared, runInNewContext('({ b: [2] })')])).toEqual([shared, shared, { b: [2] }]);
});

const cycle: unknown[] = [];
cycle.push({ cycle });

it.each<[unknown, RegExp]>([
  [undefined, /undefined/],
  [{ a: [{ b: undefined }] }, /undefined at a\.0\.b/],
  [[NaN], /NaN/],
  [{ at: new Date(0) }, /Date at at/],
  [1n, /bigint/],
  [new Uint8Array(1), /Uint8Array/],
  [new Array(2), /holes/],
  [Object.assign([1], { extra: 2 }), /named properties/],
  [{ [Symbol('s')]: 1 }, /symbol/],
  [{ toJSON: () => 1 }, /toJSON/],
  [cycle, /a cycle at 0\.cycle/],
])('json() refuses %o', (value, message) => {
  expect(() => json().encode(value)).toThrow(message);
});

it('text() and bytes() refuse other types, and text() what is not Unicode', () => {
  expect(text().decode(valueBytes(text().encode('\ufeff😀')))).toBe('\ufeff😀');
  expect(() => text().encode('\ud83d')).toThrow(/surrogate/);
  expect(() => text().decode(Uint8Array.of(0xff))).toThrow(/utf-8/);
  expect(() => text().encode(1 as never)).toThrow(/string/);
  expect(() => bytes().encode('a' as never)).toThrow(/Uint8Array/);
});
