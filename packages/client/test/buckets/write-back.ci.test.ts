/** A write of a record that was read changes only what the program changed, or it is refused. */
import { randomUUID } from 'node:crypto';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { createIdempotencyKey, richJson } from '../../src/index.ts';
import { refusal, sharedCluster } from '../shared-cluster.ts';

const { client } = await sharedCluster();
const HOUR_MS = 3_600_000;
const refused = refusal('invalid-value', /bucket\.raw/);

/** Opens a new bucket whose key `k` holds `value`. */
async function recordOf(options, value: unknown, expiry = {}) {
  const bucket = client.bucket(`{${randomUUID()}}`, options);
  if (options.indexes !== undefined) await bucket.reindex();
  await client.bucket(bucket.name, { codec: options.codec }).put('k', value, expiry);
  return { bucket, stored: async () => (await bucket.raw.get('k'))?.value };
}

const writes = {
  update: (bucket, change, options) => bucket.update('k', change, options),
  transaction: (bucket, change, options) =>
    client.transaction(async (tx) => tx.in(bucket).put('k', change((await tx.in(bucket).get('k')).value), options)),
  'cas by version': async (bucket, change, options) => {
    const { value, version } = await bucket.get('k');
    return bucket.cas('k', { expectedVersion: version }, change(value), options);
  },
  'cas by value': async (bucket, change, options) => {
    const { value } = await bucket.get('k');
    return bucket.cas('k', { expected: value }, change(structuredClone(value)), options);
  },
  'atomic by version': async (bucket, change, options) => {
    const { value, version } = await bucket.get('k');
    return client.atomic().in(bucket).check('k', { version }).put('k', change(value), options).commit();
  },
  'atomic by value': async (bucket, change, options) => {
    const { value } = await bucket.get('k');
    return client.atomic().in(bucket).check('k', { value }).put('k', change(value), options).commit();
  },
  'atomic by the version of the full key': async (bucket, change, options) => {
    const { value, version } = await bucket.get('k');
    const atomic = client.atomic().check(`${bucket.name}/k`, { version });
    return atomic.in(bucket).put('k', change(value), options).commit();
  },
  'atomic by the bytes of the full key': async (bucket, change, options) => {
    const atomic = client.atomic();
    const view = atomic.in(bucket);
    atomic.check(`${bucket.name}/k`, { value: (await client.get(`${bucket.name}/k`)).value });
    return view.put('k', change((await bucket.get('k')).value), options).commit();
  },
  'atomic by the stored form': async (bucket, change, options) => {
    const atomic = client
      .atomic()
      .in(bucket.raw)
      .check('k', { value: (await bucket.raw.get('k')).value });
    return atomic
      .in(bucket)
      .put('k', change((await bucket.get('k')).value), options)
      .commit();
  },
  'transaction that reads the full key': async (bucket, change, options) => {
    const { value } = await bucket.get('k');
    return client.transaction(async (tx) => {
      await tx.get(`${bucket.name}/k`);
      tx.in(bucket).put('k', change(value), options);
    });
  },
};

const cents = z.number().transform((euros) => euros * 100);
const Show = z
  .object({
    title: z.string().trim(),
    price: cents,
    views: z.coerce.number(),
    at: z.coerce.date(),
    tags: z.string().transform((text) => text.split(',')),
    state: z.enum(['open', 'closed']).catch('closed'),
  })
  .transform((show) => ({ ...show, slug: show.title.toLowerCase() }));
const show = { title: ' Gig ', price: 5, views: '0', at: '2030-01-31', tags: 'a,b', state: 'sold out', hall: 2 };
const indexes = { views: { unique: true, key: ({ views }) => views } };
const set = (fields) => (value) => ({ ...value, ...fields });

describe.each(Object.entries(writes))('%s', (_, write) => {
  it('stores the changed fields and no others, or refuses', async () => {
    for (const options of [{ schema: Show }, { schema: Show.refine(() => Promise.resolve(true)), indexes }]) {
      const { bucket, stored } = await recordOf(options, show);
      await write(bucket, set({ views: 1 }));
      for (const fields of [{ price: 600 }, { slug: 'other' }])
        await expect(write(bucket, set(fields))).rejects.toMatchObject(refused);
      expect(await stored()).toEqual({ ...show, views: 1 });
      await write(bucket, set({ title: ' Fair', tags: 'c', at: new Date(0) }));
      expect(await stored()).toEqual({ ...show, views: 1, title: ' Fair', tags: 'c', at: new Date(0).toJSON() });
    }
  });

  it('keeps the TTL, unless the call or the bucket says otherwise', async () => {
    for (const options of [{}, { schema: z.object({ views: z.number() }), indexes }]) {
      const { bucket } = await recordOf(options, { views: 0 }, { ttlMs: HOUR_MS });
      const hoursAfter = async (view, expiry?) => {
        await write(view, ({ views }) => ({ views: views + 1 }), expiry);
        return Math.round((await bucket.ttl('k')).expiresInMs / HOUR_MS);
      };
      expect([await hoursAfter(bucket), await hoursAfter(bucket.raw)]).toEqual([1, 1]);
      expect(await hoursAfter(client.bucket(bucket.name, { ...options, ttlMs: 2 * HOUR_MS }))).toBe(2);
      expect(await hoursAfter(bucket, { keepTtl: false })).toBeNaN();
    }
  });

  it('replaces the whole value through raw, with validation and indexes', async () => {
    const { bucket, stored } = await recordOf({ schema: Show, indexes }, { ...show, price: 'free' });
    await expect(write(bucket.raw, set({ views: '7' }))).rejects.toMatchObject(refusal('invalid-value', /price/));
    await write(bucket.raw, ({ hall: _hall, ...rest }) => ({ ...rest, price: 6, views: '7' }));
    expect(await stored()).toEqual({ ...show, hall: undefined, price: 6, views: '7' });
    expect(await bucket.index('views').get(7)).toMatchObject({ value: { price: 600 } });
    expect(await bucket.raw.index('views').get(7)).toMatchObject({ value: { price: 6 } });
  });
});

it('reports a mismatch and recognizes a repeat, although the values are no valid input', async () => {
  for (const options of [{ schema: Show }, { schema: Show, indexes }])
    for (const byVersion of [true, false]) {
      const { bucket, stored } = await recordOf(options, show);
      const { value, version } = await bucket.get('k');
      const next = { ...value, views: 1 };
      const cas = (call?) =>
        bucket.cas('k', byVersion ? { expectedVersion: version } : { expected: value }, next, call);
      const atomic = client
        .atomic()
        .in(bucket)
        .check('k', byVersion ? { version } : { value });
      const idempotencyKey = createIdempotencyKey();
      const first = await cas({ idempotencyKey });
      expect(await cas({ idempotencyKey })).toMatchObject({ applied: true, version: first.version });
      expect(await cas()).toMatchObject({ applied: false, value: next });
      expect(await stored()).toEqual({ ...show, views: 1 });
      await bucket.delete('k');
      expect(await atomic.put('k', next).commit()).toMatchObject({ applied: false, failed: [{ version: 0 }] });
    }
});

it('merges a put that precedes its check, and one that follows several reads', async () => {
  const schema = z.object({ price: cents, lines: z.array(z.object({ n: z.number() })) });
  const { bucket, stored } = await recordOf({ schema }, { price: 5, lines: [{ n: 0, note: 'a' }] });
  const { value, version } = await bucket.get('k');
  await client.atomic().in(bucket).put('k', value).check('k', { version }).commit();
  await client.transaction(async (tx) => {
    const first = (await tx.in(bucket).get('k')).value;
    await Promise.all([tx.in(bucket).get('k'), tx.in(bucket.raw).get('k')]);
    first.lines[0].n = 1;
    tx.in(bucket).put('k', first);
    first.lines[0].n = 2;
  });
  expect(await stored()).toEqual({ price: 5, lines: [{ n: 1, note: 'a' }] });
});

it("merges a put that precedes the check of its full key in a namespace, and reports that check's failure", async () => {
  const shop = client.namespace(`${randomUUID()}/`);
  const bucket = shop.bucket('items', { schema: z.object({ price: cents }) });
  const { version } = await bucket.put('k', { price: 3 });
  for (const applied of [true, false]) {
    const atomic = shop.atomic();
    atomic.in(bucket).put('k', { price: 300 });
    expect(await atomic.check('items/k', { version }).commit()).toMatchObject({ applied });
    expect((await bucket.raw.get('k')).value).toEqual({ price: 3 });
  }
});

it('makes a new record after a delete of the full key', async () => {
  const replacements = [
    (bucket, version) =>
      client.atomic().delete(`${bucket.name}/k`).in(bucket).check('k', { version }).put('k', { price: 6 }).commit(),
    (bucket) =>
      client.transaction(async (tx) => {
        await Promise.all([tx.in(bucket).get('k'), tx.get(`${bucket.name}/k`)]);
        tx.delete(`${bucket.name}/k`);
        tx.in(bucket).put('k', { price: 6 });
      }),
  ];
  for (const replace of replacements) {
    const { bucket, stored } = await recordOf({ schema: z.object({ price: cents }) }, { price: 5, note: 'old' });
    await replace(bucket, (await bucket.get('k')).version);
    expect(await stored()).toEqual({ price: 6 });
  }
});

class Money {
  #amount;
  constructor(amount) {
    this.#amount = amount;
  }
  add(amount) {
    this.#amount += amount;
    return this;
  }
  toJSON() {
    return this.#amount;
  }
}

const Line = z.object({ sku: z.string(), n: z.number() });
const sorted = z.array(Line).transform((lines) => lines.toSorted((a, b) => a.sku.localeCompare(b.sku)));
const lines = [
  { sku: 'b', n: 2 },
  { sku: 'a', n: 1 },
];
const money = z.number().transform((amount) => new Money(amount));
const dateFrom = (schema) => schema.transform((stored) => new Date(stored));
const pair = z.object({ a: z.number(), b: z.number() });

it.each([
  [
    'a number that a second pass rejects',
    z
      .number()
      .int()
      .transform((n) => n / 100),
    550,
    () => 6,
  ],
  ['a scaled number in a new element', z.array(z.object({ cents })), [], () => [{ cents: 600 }]],
  ['a scaled number in an array', z.array(cents), [1], (old) => [...old, 200]],
  ['an element that the schema has moved', sorted, lines, ([a, b]) => [Object.assign(a, { n: 2 }), b]],
  ['the removal of such an element', sorted, lines, ([a]) => [a]],
  ['an array that the schema filters', z.array(Line).transform((all) => all.slice(1)), lines, () => []],
  [
    'an edited copy with a fallback',
    z.array(Line.extend({ n: z.number().catch(0) })),
    [{ sku: 'a', n: 'newer' }],
    (old) => old.map(set({ sku: 'b' })),
  ],
  [
    'an edited copy whose id two elements have',
    z.array(z.object({ id: z.number(), n: z.number() })),
    ['S', 'M'].map((size, n) => ({ id: 1, n, size })),
    ([, second]) => [{ ...second, n: 5 }],
  ],
  ['a field of a fallback', pair.catch({ a: 0, b: 0 }), { a: 0, b: 'newer' }, set({ a: 1 })],
  [
    'a stored field that is computed',
    pair.partial().transform(({ a }) => ({ a, b: a })),
    { a: 1, b: 1 },
    set({ b: 2 }),
  ],
  ['a renamed field', pair.transform(({ a, b }) => ({ x: a, y: b })), { a: 1, b: 2 }, set({ x: 3 })],
  ['the removal of one', pair.partial().transform(({ a, b }) => ({ x: a, y: b })), { a: 1, b: 2 }, ({ x }) => ({ x })],
  ['another instance', money, 1, () => new Money(2)],
  ['a changed instance', money, 1, (old) => old.add(1)],
  ['a changed set', z.array(z.string()).transform((all) => new Set(all)), [], (old) => old.add('a')],
  ['a date that would read as text', z.unknown(), 1, () => new Date(0)],
])('refuses %s', async (_, field, value, change) => {
  const { bucket, stored } = await recordOf({ schema: z.object({ field, n: z.number() }) }, { field: value, n: 0 });
  const updating = bucket.update('k', (old) => ({ n: 2, field: change(old.field) }));
  await expect(updating).rejects.toMatchObject(refusal('invalid-value'));
  await bucket.update('k', set({ n: 1 }));
  expect(await stored()).toEqual({ field: value, n: 1 });
});

const fromSeconds = (seconds) => new Date(seconds * 1000);
it.each([
  ['a set', z.array(z.string()).transform((all) => new Set(all)), [], (old) => old.add('a')],
  ['a URL', z.string().transform((text) => new URL(text)), 'a:b', () => new URL('a:c')],
  ['a split text', z.string().transform((text) => text.split(',')), 'a', (old) => [...old, 'b']],
  ['a bigint from text', z.string().transform(BigInt), '1', () => 2n],
  ['a date from seconds', z.number().transform(fromSeconds), 1, () => new Date(2000)],
  ['a date from anything', z.preprocess(fromSeconds, z.date()), 1, () => new Date(2000)],
])('names raw, and no codec, when it refuses %s', async (_, field, value, change) => {
  const { bucket } = await recordOf({ schema: z.object({ field }) }, { field: value });
  const updating = bucket.update('k', (old) => ({ field: change(old.field) }));
  await expect(updating).rejects.toMatchObject(
    refusal('invalid-value', /^(?!.*(?:codec|richJson)).*field: .*bucket\.raw/),
  );
});

it('names richJson for a date that the schema takes only as a date', async () => {
  const { bucket } = await recordOf({ schema: z.object({ at: z.date().optional() }) }, {});
  await expect(bucket.update('k', set({ at: new Date(0) }))).rejects.toMatchObject(
    refusal('invalid-value', /richJson/),
  );
});

const epoch = new Date(0);
it.each([
  ['a date that was changed in place', z.coerce.date(), 5, (old) => (old.setTime(7), old), 7],
  ['a date as a scalar of an array', z.array(z.coerce.date()), [], () => [epoch], [epoch.toJSON()]],
  [
    'new dates in the forms that read back',
    z.object({ a: dateFrom(z.string()), b: dateFrom(z.number()) }).nullable(),
    null,
    () => ({ a: epoch, b: epoch }),
    { a: epoch.toJSON(), b: 0 },
  ],
  ['a clamped number', z.number().transform((n) => Math.min(n, 1)), 1, () => 2, 2],
  [
    'a text whose output differs at each read',
    z.string().transform((text) => ({ show: () => text })),
    'a',
    (old) => old,
    'a',
  ],
  [
    'the removal of a key that the schema lowers',
    z.record(z.string().toLowerCase(), z.number()),
    { Ada: 1, ada: 1, bob: 2 },
    ({ bob }) => ({ bob }),
    { bob: 2 },
  ],
  [
    'a removal beside a required field that the schema hides',
    pair.partial({ b: true }).transform(({ a: _a, ...rest }) => rest),
    { a: 1, b: 2, unknown: 3 },
    () => ({}),
    { a: 1, unknown: 3 },
  ],
  ['the input of an instance', money, 1, () => 2, 2],
  [
    'the source of a stored field',
    pair.transform(({ a }) => ({ a, b: a })),
    { a: 1, b: 1 },
    set({ a: 2 }),
    { a: 2, b: 1 },
  ],
  [
    'an edited copy that loses nothing',
    z.array(Line),
    lines,
    (old) => old.map(set({ n: 0 })),
    lines.map(set({ n: 0 })),
  ],
  [
    'a new element of a sorted array',
    sorted,
    lines,
    (old) => [...old, { sku: 'c', n: 3 }],
    [...lines, { sku: 'c', n: 3 }],
  ],
])('stores %s', async (_, field, value, change, expected) => {
  const { bucket, stored } = await recordOf({ schema: z.object({ field }) }, { field: value });
  await bucket.update('k', (old) => ({ field: change(old.field) }));
  expect(await stored()).toEqual({ field: expected });
});

it('stores a changed date as a date if the codec and the schema take one', async () => {
  const schema = z.object({ a: z.date(), b: dateFrom(z.string()) });
  const { bucket, stored } = await recordOf({ schema, codec: richJson() }, { a: new Date(5), b: '2030-01-31' });
  await bucket.update('k', () => ({ a: epoch, b: epoch }));
  expect(await stored()).toEqual({ a: epoch, b: epoch.toJSON() });
});

it('offers raw in a namespace, where a plain put still takes input', async () => {
  const shows = client.namespace('venue/').bucket('shows', { schema: Show });
  await shows.put('gig', show);
  expect(await shows.raw.update('gig', set({ price: 6 }))).toEqual({ ...show, price: 6 });
  expect(await client.bucket('venue/shows', { schema: Show }).get('gig')).toMatchObject({ value: { price: 600 } });
  expect(shows.raw.raw).toBe(shows.raw);
});

/** Each kind of field has a schema, a stored form, and a value to assign with the form that it must get. */
const kinds = {
  plain: [z.number(), (n) => n, (n) => [n, n]],
  scaled: [cents, (n) => n, (n) => [n, 'must be refused']],
  trimmed: [z.string().trim(), (n) => ` ${n} `, (n) => [`${n} `, `${n} `]],
  coerced: [z.coerce.number(), (n) => `${n}.0`, (n) => [n, n]],
  date: [z.coerce.date(), (n) => `203${n}-01-01`, (n) => [new Date(n), new Date(n).toJSON()]],
  list: [z.string().transform((text) => text.split(',')), (n) => `${n},x`, (n) => [`${n},y`, `${n},y`]],
  fallback: [z.number().catch(0), (n) => (n % 2 === 0 ? null : 'newer'), (n) => [n, n]],
  defaulted: [z.number().default(7), (n) => n, (n) => [n, n]],
};

/** A shape is the name of a kind, an object of shapes, or an array with the shape of its elements. */
const { object: shapes } = fc.letrec((tie) => ({
  object: fc.dictionary(fc.constantFrom('a', 'b', 'c', 'd'), tie('field'), { minKeys: 1, noNullPrototype: true }),
  field: fc.oneof({ maxDepth: 2 }, fc.constantFrom(...Object.keys(kinds)), tie('object'), fc.tuple(tie('object'))),
}));

const mapFields = (shape, map) => Object.fromEntries(Object.entries(shape).map(([name, field]) => [name, map(field)]));

function schemaOf(shape) {
  if (typeof shape === 'string') return kinds[shape][0];
  return Array.isArray(shape) ? z.array(schemaOf(shape[0])) : z.object(mapFields(shape, schemaOf));
}

function storedOf(shape, draw) {
  if (typeof shape === 'string') return kinds[shape][1](1 + draw(9));
  if (Array.isArray(shape)) return Array.from({ length: draw(4) }, () => storedOf(shape[0], draw));
  return { ...mapFields(shape, (field) => storedOf(field, draw)), ...(draw(2) === 0 && { unknown: draw(1000) }) };
}

/** Makes one edit to a value that was read, and the same to the model of its stored form. Returns both. */
function edit(shape, value, model, draw) {
  if (typeof shape === 'string') return kinds[shape][2](10_000 + draw(89));
  const isArray = Array.isArray(shape);
  if (isArray && draw(3) === 0)
    return [value, model].map(draw(2) === 0 ? (all) => all.toReversed() : (all) => all.slice(1));
  const names = Object.keys(isArray ? value : shape);
  if (names.length === 0) return [value, model];
  const name = names[draw(names.length)];
  [value[name], model[name]] = edit(shape[isArray ? 0 : name], value[name], model[name], draw);
  return [value, model];
}

it('leaves every untouched field as stored, or writes nothing', async () => {
  const outcomes = { written: 0, refused: 0 };
  const property = fc.asyncProperty(shapes, fc.infiniteStream(fc.noBias(fc.nat())), async (shape, numbers) => {
    const draw = (count) => numbers.next().value % count;
    const before = storedOf(shape, draw);
    const { bucket, stored } = await recordOf({ schema: schemaOf(shape) }, before);
    const model = structuredClone(before);
    const change = (read) => {
      for (let edits = 1 + draw(3); edits > 0; edits -= 1) edit(shape, read, model, draw);
      return { ...read };
    };
    const outcome = await bucket.update('k', change).then(
      () => 'written',
      ({ code }) => code === 'invalid-value' && 'refused',
    );
    expect(outcome).toBe(JSON.stringify(model).includes('must be refused') ? 'refused' : 'written');
    expect(await stored()).toEqual(outcome === 'written' ? model : before);
    outcomes[outcome] += 1;
  });
  await fc.assert(property, { seed: 1, numRuns: 150, endOnFailure: true });
  expect(outcomes.refused).toBeGreaterThan(0);
  expect(outcomes.written).toBeGreaterThan(3 * outcomes.refused);
});
