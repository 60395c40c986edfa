import { readFileSync } from 'node:fs';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SortedSet } from '../src/data/sorted-set.ts';
import type { Value } from '../src/data/value.ts';
import { decodeValue, encodeValue, typeOf } from '../src/data/value.ts';

const MARKER = '\xff\0kvorum-redis-1:';
const fixed = { seed: 1, numRuns: 2000 };

function sortedSetOf(pairs: readonly (readonly [string, number])[]): SortedSet {
  const sorted = new SortedSet();
  for (const [member, score] of pairs) sorted.set(member, score);
  return sorted;
}

/** Equality would ignore the order of maps and sets, and the private fields of a sorted set. */
function contentsOf(value: Value): unknown {
  return [typeOf(value), typeof value === 'string' ? value : value instanceof SortedSet ? value.entries : [...value]];
}

const byte = fc.nat(255).map((code) => String.fromCharCode(code));
const bytes = fc.string({ unit: fc.oneof(byte, fc.constantFrom(MARKER, ':', '0', '1', '1:', 'list:', 'string:')) });
const some = <Item>(item: fc.Arbitrary<Item>) => fc.array(item, { minLength: 1 });
/** No command stores -0. */
const score = fc.double({ noNaN: true }).map((value) => value + 0);
const values = fc.oneof<fc.Arbitrary<Value>[]>(
  bytes,
  bytes.map((text) => MARKER + text),
  some(bytes),
  some(bytes).map((members) => new Set(members)),
  some(fc.tuple(bytes, bytes)).map((pairs) => new Map(pairs)),
  some(fc.tuple(bytes, score)).map(sortedSetOf),
);

describe('stored values', () => {
  it('decode to what was encoded', () => {
    const property = fc.property(values, (value) => {
      expect(contentsOf(decodeValue(encodeValue(value)))).toEqual(contentsOf(value));
    });
    fc.assert(property, fixed);
  });

  it('are the bytes of a string that lacks the marker', () => {
    for (const text of ['', '42', '\xff\0', MARKER.slice(0, -1), `a${MARKER}`]) expect(encodeValue(text)).toBe(text);
  });

  it('decode after any mutation, to a value that can be stored again', () => {
    const edits = fc.array(fc.tuple(fc.nat(), fc.nat(3), fc.oneof(byte, fc.constantFrom('', '0', '9', ':', '-'))), {
      minLength: 1,
      maxLength: 3,
    });
    const property = fc.property(values, edits, (value, changes) => {
      const stored = changes.reduce(
        (text, [place, cut, added]) =>
          text.slice(0, place % (text.length + 1)) + added + text.slice((place % (text.length + 1)) + cut),
        encodeValue(value),
      );
      const decoded = decodeValue(stored);
      expect(contentsOf(decodeValue(encodeValue(decoded)))).toEqual(contentsOf(decoded));
    });
    fc.assert(property, fixed);
  });

  it.each([
    '',
    'list',
    'list:',
    'list:2:a',
    'list:1:ab',
    'list:a',
    'list:-1:',
    'list:99999999:a',
    'stream:1:a1:b',
    'hash:1:a',
    'zset:1:a1:x',
    'string:1:a1:b',
  ])('are a string if "%s" follows the marker', (rest) => expect(decodeValue(MARKER + rest)).toBe(MARKER + rest));
});

describe('the fixture of format 1', () => {
  const file = new URL('../../../fixtures/redis-values-1.json', import.meta.url);
  const hex = JSON.parse(readFileSync(file, 'utf8')) as Record<string, string>;
  const expected: Record<string, Value> = {
    string: 'plain \xff\0 text',
    'escaped string': `${MARKER}list:1:a`,
    list: ['a', '', 'a', '3:b\r\n\0\xff45678'],
    set: new Set(['b', '', 'a']),
    hash: new Map(Object.entries({ name: 'Ada', '': '\xff' })),
    zset: sortedSetOf(Object.entries({ high: Infinity, huge: 1e21, b: 0.1, a: 0.1, tiny: 1e-7, low: -Infinity })),
  };

  it.each(Object.entries(expected))('has the bytes of the %s', (name, value) => {
    const stored = Buffer.from(hex[name] ?? '', 'hex').toString('latin1');
    expect(contentsOf(decodeValue(stored))).toEqual(contentsOf(value));
    expect(encodeValue(value)).toBe(stored);
  });
});
