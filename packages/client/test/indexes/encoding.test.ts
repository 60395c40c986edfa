import { runsOf } from '@kvorum/test-support/sample';
import fc from 'fast-check';
import { describe, it } from 'vitest';
import { encodePrefix, encodeText, encodeValue } from '../../src/records/indexes/index-encoding.ts';
import { compareValues } from './support.ts';

const awkward = ['\0', ' ', ',', '.', '/', '0', 'z', '{', '}', '~', '\x7f', 'é', '\ud800', '\udfff', '\uffff', '😀'];
const text = fc.oneof(fc.string({ unit: fc.constantFrom(...awkward), maxLength: 4 }), fc.string({ unit: 'binary' }));
const kinds = [
  fc.boolean(),
  fc.date({ noInvalidDate: true }),
  fc.oneof(fc.bigInt(), fc.bigInt(-20n, 20n)),
  fc.oneof(fc.double({ noNaN: true }), fc.constantFrom(0, -0, 1, -1, Infinity, -Infinity)),
  text,
];
const tuple = fc.array(fc.oneof(fc.constantFrom('', 'a', 0), ...kinds), { maxLength: 3 });
const anyValue = fc.oneof(tuple, ...kinds);
const pair = fc.oneof(...[...kinds, tuple, anyValue].map((kind) => fc.tuple(kind, kind)));
const runs = { numRuns: runsOf(5000), seed: 1 };

describe('the encoding of indexed values', () => {
  it('sorts as the values do, whatever follows it', () => {
    const keepsOrder = fc.property(pair, ([a, b]) => {
      const order = compareValues(a, b);
      const [first, second] = [encodeValue(a), encodeValue(b)];
      if (order === 0) return first === second;
      return order < 0 ? `${first}~` < second : `${second}~` < first;
    });
    fc.assert(keepsOrder, runs);
  });

  it('is printable ASCII without braces and slashes', () => {
    fc.assert(
      fc.property(anyValue, (value) => /^[!-.0-z|~]+$/.test(encodeValue(value))),
      runs,
    );
  });

  it('starts with the encoding of a prefix exactly if the value has that prefix', () => {
    const selects = fc.property(fc.oneof(fc.tuple(text, text), fc.tuple(tuple, tuple)), ([value, prefix]) => {
      const [parts, wanted] = [[...value], [...prefix]];
      const isPrefix = compareValues(parts.slice(0, wanted.length), wanted) === 0;
      return encodeValue(value).startsWith(encodePrefix(prefix)) === isPrefix;
    });
    fc.assert(selects, runs);
  });

  it('keeps the names of indexes apart', () => {
    fc.assert(
      fc.property(text, text, (a, b) => encodeText(a).startsWith(encodeText(b)) === (a === b)),
      runs,
    );
  });
});
