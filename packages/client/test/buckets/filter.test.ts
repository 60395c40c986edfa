/** The option `filter` of buckets and indexes, and the pages that `maxExamined` cuts short. */
import fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { InvalidValueError } from '../../src/index.ts';
import { keysOf } from '../indexes/support.ts';
import { collect, refusal, sharedCluster } from '../shared-cluster.ts';

const cluster = await sharedCluster();
const client = await cluster.connect();

const LONG = 'x'.repeat(600);
const schema = z.object({ n: z.number(), tags: z.array(z.string()), isValid: z.literal(true) });
const indexes = { n: { unique: true, key: (row) => -row.n }, tags: { keys: (row) => row.tags } };
const tag = fc.constantFrom('a', 'b', 'c', `${LONG}1`, `${LONG}2`);
const rows = fc
  .sample(fc.uniqueArray(tag, { minLength: 1, maxLength: 3 }), { seed: 1, numRuns: 10 })
  .map((tags, n) => ({ key: `k${10 + n}`, n, tags, isValid: n % 5 !== 2 }));

const writer = client.bucket('rows', { indexes });
await writer.reindex();
// Every fourth record comes from a writer without the indexes.
for (const { key, ...row } of rows) await (row.n % 4 === 0 ? client.bucket('rows') : writer).put(key, row);
const bucket = client.bucket('rows', { schema, indexes, onInvalid: 'skip' });

/** Each source, with the ranks of a row in it. */
const sources = [
  ['a bucket', bucket, (row) => [row.key]],
  ['a unique index', bucket.index('n'), (row) => [String(99 - row.n)]],
  ['an index with several values', bucket.index('tags'), (row) => row.tags.map((each) => `${each} ${row.key}`)],
] as const;

describe.each(sources)('the filter of %s', (_, source, ranksOf) => {
  it('selects the same records in a scan, in a count and in pages of any size', async () => {
    const size = fc.option(fc.integer({ min: 1, max: 6 }), { nil: undefined });
    const sizes = fc.record({ limit: size, maxExamined: size });
    const property = fc.asyncProperty(fc.subarray(rows), fc.boolean(), sizes, async (wanted, reverse, sizes) => {
      const ranked = wanted
        .filter(({ isValid }) => isValid)
        .flatMap((row) => ranksOf(row).map((rank) => ({ rank, key: row.key })))
        .sort((a, b) => (a.rank < b.rank === reverse ? 1 : -1));
      const expected = [...new Set(ranked.map(({ key }) => key))];
      const filter = vi.fn((value, key) => wanted.some((row) => row.n === value.n && row.key === key));
      const { limit, maxExamined } = sizes;
      expect(await keysOf(source.scan({ filter, reverse, limit }))).toEqual(expected.slice(0, limit));
      expect(await source.count({ filter })).toBe(expected.length);

      const paged: string[] = [];
      let cursor: string | undefined;
      let pages = 0;
      do {
        filter.mockClear();
        const page = await source.page({ filter, reverse, limit, maxExamined, cursor });
        cursor = page.cursor;
        paged.push(...page.records.map(({ key }) => key));
        pages += 1;
        expect(pages).toBeLessThanOrEqual(3 * rows.length);
        expect(page.records.length).toBeLessThanOrEqual(limit ?? Infinity);
        expect(filter.mock.calls.length).toBeLessThanOrEqual(maxExamined ?? Infinity);
      } while (cursor !== undefined);
      expect(paged).toEqual(expected);
      if (maxExamined === undefined) expect(pages).toBe(Math.max(1, Math.ceil(expected.length / (limit ?? 100))));
    });
    await fc.assert(property, { seed: 1, numRuns: 6 });
  });

  const cause = new Error('no such field');
  it.each([
    [
      'throws',
      () => {
        throw cause;
      },
      { cause },
    ],
    ['returns a promise', () => Promise.reject(cause), { message: expect.stringContaining('a promise') }],
  ])('fails with the key if it %s, although invalid records are skipped', async (_, fail, details) => {
    const filter = (_, key) => key === 'k13' && fail();
    const calls = [
      () => collect(source.scan({ filter })),
      () => source.page({ filter }),
      () => source.count({ filter }),
    ];
    for (const call of calls) {
      const error = await call().catch((thrown: unknown) => thrown);
      expect(error).toMatchObject(refusal('bad-request', /the filter failed for "rows\/k13"/));
      expect(error).toMatchObject({ key: 'k13', operation: expect.any(String), ...details });
    }
  });

  it('must be a function, and maxExamined at least 1', async () => {
    for (const filter of [null, { n: 1 }])
      for (const call of [
        () => collect(source.scan({ filter })),
        () => source.page({ filter }),
        () => source.count({ filter }),
      ])
        await expect(call()).rejects.toMatchObject(refusal('bad-request', /filter must be a function/));
    for (const maxExamined of [0, 1.5, '9'])
      await expect(source.page({ maxExamined })).rejects.toMatchObject(refusal('bad-request', /maxExamined must be/));
  });
});

describe('a page', () => {
  it('counts skipped records as examined, and its cursor fits another filter', async () => {
    for (const [source, reverse] of [
      [bucket, false],
      [bucket.index('n'), true],
    ]) {
      const first = await source.page({ reverse, filter: () => false, maxExamined: 2 });
      const second = await source.page({ reverse, maxExamined: 1, cursor: first.cursor });
      const third = await source.page({ reverse, limit: 1, cursor: second.cursor });
      expect([first, second, third]).toMatchObject([{ records: [] }, { records: [] }, { records: [{ key: 'k13' }] }]);
    }
  });

  it('examines 1,000 records by default, or as many as its limit, and only under a filter', async () => {
    const many = client.bucket('{many}');
    for (const start of [0, 400, 800]) {
      const atomic = client.atomic();
      for (let n = start; n < start + 400; n += 1) atomic.in(many).put(String(n), n);
      await atomic.commit();
    }
    for (const [options, examined] of [
      [{}, 1000],
      [{ limit: 1100 }, 1100],
      [{ maxExamined: Infinity }, 1200],
    ]) {
      let calls = 0;
      const { cursor } = await many.page({ ...options, filter: () => (calls += 1) < 0 });
      expect([calls, cursor === undefined]).toEqual([examined, examined === 1200]);
    }
    const skipping = client.bucket('{many}', { schema: z.literal(999), onInvalid: 'skip' });
    expect(await skipping.page()).toMatchObject({ records: [{ key: '999' }], cursor: undefined });
  });
});

it('a filtered count rejects at an invalid record, like a scan', async () => {
  const strict = client.bucket('rows', { schema, indexes });
  for (const source of [strict, strict.index('n')])
    await expect(source.count({ filter: () => true })).rejects.toBeInstanceOf(InvalidValueError);
});
