/** The built-in codecs read back what they accept, and refuse the rest. */
import { readFileSync } from 'node:fs';
import { inspect } from 'node:util';
import { runInNewContext } from 'node:vm';
import fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { inexactNumbersIn } from '../../src/records/buckets/codecs.ts';
import { bytes, json, richJson, text, valueBytes } from '../../src/index.ts';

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

const readRich = (source: string | Uint8Array): unknown => richJson().decode(valueBytes(source));
const richTrip = (value: unknown): unknown => readRich(richJson().encode(value));
/** Shows the order of properties, `undefined`, invalid dates and a changed prototype. */
const exactly = (value: unknown): string => inspect(value, { depth: Infinity });

it('richJson() returns dates, bigints and undefined unchanged, under any key', () => {
  const key = fc.constantFrom('$types', 'value', '__proto__', 'constructor', 'toJSON', 'length', 'a.b', '', '0');
  const date = fc.oneof(fc.date(), fc.constant(new Date(NaN)));
  const leaf = fc.oneof(date, fc.bigInt(), fc.integer(), fc.constantFrom(undefined, null, 'date', '1', '\ud83d'));
  const { tree } = fc.letrec((tie) => ({
    tree: fc.oneof(
      { maxDepth: 3 },
      leaf,
      fc.array(tie('tree'), { maxLength: 3 }),
      fc.array(fc.tuple(key, tie('tree')), { maxLength: 4 }).map((pairs) => Object.fromEntries(pairs)),
    ),
  }));
  const property = fc.property(tree, (value) => {
    fc.pre(value !== undefined);
    expect(exactly(richTrip(value))).toBe(exactly(value));
  });
  fc.assert(property, { seed: 1, numRuns: 500 });
});

it('richJson() reads and writes plain JSON like json(), even a copy of its own envelope', () => {
  const envelope: unknown = JSON.parse(richJson().encode({ at: new Date(0) }) as string);
  for (const value of [envelope, { $date: '2026-01-01' }, '{"$types": ', [1, null], '2026-01-01T00:00:00.000Z']) {
    expect(richJson().encode(value)).toBe(json().encode(value));
    expect(readRich(json().encode(value))).toStrictEqual(value);
  }
});

it('json() refuses a value that richJson() stored with its types, but reads its own copy of that envelope', () => {
  const stored = richJson().encode({ at: new Date(0) }) as string;
  expect(() => json().decode(valueBytes(stored))).toThrow('give the bucket the codec richJson()');
  expect(json().decode(valueBytes(json().encode(JSON.parse(stored))))).toEqual(JSON.parse(stored));
});

it('richJson() keeps the stored form of its fixture', () => {
  const lines = readFileSync(new URL('../../../../fixtures/rich-json-1.txt', import.meta.url), 'utf8')
    .trim()
    .split(/\r?\n/);
  const values = [
    { at: new Date('2026-01-02T03:04:05.006Z'), n: -(2n ** 64n), gone: undefined, s: 'x' },
    [1, [undefined, new Date(NaN)]],
    new Date(8.64e15),
    { $types: 'date', value: 'plain' },
  ];
  expect(exactly(lines.map(readRich))).toBe(exactly(values));
  expect(values.map((value) => richJson().encode(value))).toEqual(lines);
});

it('richJson() takes a repeated date, dates of other realms and of fake timers, and ignores a toJSON of bigints', () => {
  Object.assign(BigInt.prototype, { toJSON: () => 0 });
  vi.useFakeTimers({ now: 5 });
  onTestFinished(() => void Reflect.deleteProperty(BigInt.prototype, 'toJSON'));
  const faked = new Date();
  vi.useRealTimers();
  const date = new Date(5);
  expect(richTrip([date, date, faked, runInNewContext('new Date(5)'), 7n])).toEqual([date, date, date, date, 7n]);
});

it.each<[unknown, RegExp]>([
  [undefined, /store null/],
  [{ a: new Map() }, /Map at a/],
  [[1n, NaN], /NaN at 1/],
  [[new BigInt64Array(1)], /BigInt64Array/],
  [Object.assign(new Date(0), { zone: 'UTC' }), /Date/],
  [cycle, /a cycle/],
])('richJson() refuses %o', (value, message) => {
  expect(() => richJson().encode(value)).toThrow(message);
});

it.each([
  '{"$types": "bigint","value":""}',
  '{"$types": "date","value":"soon"}',
  '{"$types": "map","value":{}}',
  '{"$types": {"__proto__":{"a":"undefined"}},"value":{}}',
  '{"$types": {"length":"undefined"},"value":[]}',
])('richJson() refuses the stored value %s', (source) => {
  expect(() => readRich(source)).toThrow(/does not match/);
});

it('reads every number that JavaScript has written', () => {
  const examples = [1e21, 1e20, 2 ** 60, 2 ** 53 + 2, -(2 ** 64), Number.MAX_VALUE, 0.1 + 0.2].map((each) => [each]);
  const numbers = fc.oneof(fc.double({ noNaN: true, noDefaultInfinity: true }), fc.bigInt(0n, 10n ** 22n).map(Number));
  const property = fc.property(numbers, (number) => {
    const value = { numbers: [number + 0], id: 'x 1234567890123456789' };
    expect(roundTrip(value)).toEqual(value);
    expect(readRich(richJson().encode({ ...value, at: 2n ** 64n }))).toMatchObject(value);
  });
  fc.assert(property, { seed: 1, numRuns: 300, examples });
});

it('counts a stored number as inexact only if JavaScript changes its value', () => {
  const inexactIn = (source: string) => inexactNumbersIn(Buffer.from(source));
  const double = fc.double({ noNaN: true, noDefaultInfinity: true });
  fc.assert(
    fc.property(fc.jsonValue(), double, fc.bigInt(-(2n ** 64n), 2n ** 64n), (value, number, integer) => {
      const padded = number.toExponential().replace(/(\.\d+)?e/, (_, digits = '.') => `${digits}${'0'.repeat(20)}E`);
      const source = `[${JSON.stringify([value, number, `"${integer}`])},${padded},${integer}]`;
      expect(inexactIn(source)).toEqual(String(Number(integer)) === String(integer) ? [] : [String(integer)]);
    }),
    { seed: 1, numRuns: 300 },
  );
  expect(inexactIn('no JSON: 1234567890123456789')).toEqual([]);
  expect(inexactIn(`["${'\\"'.repeat(400_000)}",0.${'0'.repeat(100_000)}1]`)).toHaveLength(1);
});
