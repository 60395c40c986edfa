/** Records that several versions of an application share: stripped properties stay, and defaults are stored. */
import { randomUUID } from 'node:crypto';
import fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { createIdempotencyKey, richJson } from '../../src/index.ts';
import { refusal, sharedCluster } from '../shared-cluster.ts';

const { client } = await sharedCluster();

/** Opens a new bucket whose key `k` holds `stored`. `raw` reads that key without the schema. */
async function recordOf(options, stored?: unknown) {
  const name = `{${randomUUID()}}`;
  const plain = client.bucket(name, { codec: options.codec });
  if (stored !== undefined) await plain.put('k', stored);
  return { bucket: client.bucket(name, options), raw: async () => (await plain.get('k'))?.value };
}

const asynchronous = (schema) => schema.refine(() => Promise.resolve(true));
const Visitor = z.object({ name: z.string(), visits: z.number(), address: z.object({ city: z.string() }) });
const visitor = { name: 'Ada', visits: 0, phone: '555', address: { city: 'Lund', zip: '22100' } };
const visit = (user) => ({ ...user, visits: user.visits + 1 });
const byName = { name: { unique: true, key: (user) => user.name } };

const writeBacks = {
  update: (bucket) => bucket.update('k', visit),
  transaction: (bucket) =>
    client.transaction(async (tx) => tx.in(bucket).put('k', visit((await tx.in(bucket).get('k')).value))),
  'transaction by index': (bucket) =>
    client.transaction(async (tx) =>
      tx.in(bucket).put('k', visit((await tx.in(bucket).index('name').get('Ada')).value)),
    ),
  'cas by version': (bucket, { value, version }) => bucket.cas('k', { expectedVersion: version }, visit(value)),
  'cas by value': (bucket, { value }) => bucket.cas('k', { expected: value }, visit(value)),
  'atomic by version': (bucket, { value, version }) =>
    client.atomic().in(bucket).check('k', { version }).put('k', visit(value)).commit(),
  'atomic by value': (bucket, { value }) =>
    client.atomic().in(bucket).check('k', { value }).put('k', visit(value)).commit(),
};

it.each(Object.entries(writeBacks))('keeps stripped properties in %s', async (_, writeBack) => {
  for (const schema of [Visitor, asynchronous(Visitor)]) {
    const { bucket, raw } = await recordOf({ schema, indexes: byName }, visitor);
    await bucket.reindex();
    await writeBack(bucket, await bucket.get('k'));
    expect(await raw()).toEqual({ ...visitor, visits: 1 });
  }
});

it('replaces the whole record in a put, and after a delete', async () => {
  const known = Visitor.parse(visitor);
  for (const replace of [
    (bucket) => bucket.put('k', known),
    (bucket) => client.transaction((tx) => tx.in(bucket).put('k', known)),
    (bucket) => client.atomic().in(bucket).check('k', { value: known }).delete('k').put('k', known).commit(),
    (bucket) =>
      client.transaction(async (tx) => {
        const { value } = await tx.in(bucket).get('k');
        tx.in(bucket).delete('k');
        tx.in(bucket).put('k', value);
      }),
  ]) {
    const { bucket, raw } = await recordOf({ schema: Visitor }, visitor);
    await replace(bucket);
    expect(await raw()).toEqual(known);
  }
});

it('follows array elements, and gives a new element nothing of an old one', async () => {
  const schema = z.object({ items: z.array(z.object({ sku: z.string(), count: z.number() })) });
  const [a, b] = [
    { sku: 'a', count: 1, note: 'first' },
    { sku: 'b', count: 1, note: 'second' },
  ];
  const c = { sku: 'c', count: 1 };
  for (const [change, items] of [
    [(old) => old.reverse(), [b, a]],
    [(old) => structuredClone(old).slice(1), [b]],
    [(old) => old.map((item) => Object.assign(item, { count: 2 })), [a, b].map((item) => ({ ...item, count: 2 }))],
    [(old) => [c, old[0], Object.assign(old[1], { sku: 'd' })], [c, a, { ...b, sku: 'd' }]],
  ]) {
    const { bucket, raw } = await recordOf({ schema }, { items: [a, b] });
    await bucket.update('k', (cart) => ({ items: change(cart.items) }));
    expect(await raw()).toEqual({ items });
  }
  const sorted = schema.transform(({ items }) => ({ items: items.toReversed() }));
  const { bucket, raw } = await recordOf({ schema: sorted }, { items: [a, b] });
  await bucket.update('k', (cart) => cart);
  expect(await raw()).toEqual({ items: [a, b] });
});

it('pairs a changed copy by its id, and refuses one that may have lost properties', async () => {
  const Line = z.object({ id: z.number(), unit: z.string(), amount: z.number(), at: z.object({ x: z.number() }) });
  const schema = z.array(Line.partial());
  const double = (line) => ({ ...line, amount: 2 * line.amount });
  const inUnits = (...units) => units.map((unit, at) => ({ unit, amount: 10 + at }));
  const withIds = inUnits('kg', 'kg').map((line, id) => ({ ...line, id }));
  const points = [{ at: { x: 1 } }, { at: { x: 2 } }];
  for (const [lines, change, notes] of [
    [withIds, (old) => old.map((line) => ({ ...line, unit: 'g' })).reverse(), [1, 0]],
    [withIds, (old) => [...old.map(double), { id: 2 }], [0, 1, undefined]],
    [withIds, (old) => [old[0], { id: 2 }], 'refused'],
    [inUnits('kg', 'm'), (old) => old.map(double), 'refused'],
    [inUnits('kg', 'm'), (old) => [old[1], { unit: 'kg', amount: 5 }], 'refused'],
    [points, (old) => structuredClone(old).reverse(), [1, 0]],
    [points.map((point) => ({ ...point, unit: 'm' })), (old) => structuredClone(old).reverse(), [1, 0]],
  ]) {
    const stored = lines.map((line, note) => ({ ...line, note }));
    const { bucket, raw } = await recordOf({ schema }, stored);
    const updating = bucket.update('k', change).then(async () => (await raw()).map(({ note }) => note));
    if (notes === 'refused') await expect(updating).rejects.toMatchObject(refusal('invalid-value', /give them ids/));
    else expect(await updating).toEqual(notes);
  }
});

it('gives a nested object with another id nothing of the one that it replaces', async () => {
  const Person = z.object({ id: z.number() });
  const stored = { id: 1, isOpen: true, owner: { id: 1, phone: '1' }, deputy: { id: 2, phone: '2' } };
  const { bucket, raw } = await recordOf({ schema: Person.extend({ owner: Person, deputy: Person }) }, stored);
  await bucket.update('k', ({ deputy }) => ({ id: 2, owner: deputy, deputy: { id: 3 } }));
  expect(await raw()).toEqual({ id: 2, isOpen: true, owner: stored.deputy, deputy: { id: 3 } });
});

it('tells a renamed property from a stripped one', async () => {
  const schema = z
    .object({ nick_name: z.string().optional(), home_address: z.object({ city: z.string() }) })
    .transform((user) => ({ nickName: user.nick_name ?? 'none', home: user.home_address, readAt: Math.random() }));
  const { bucket, raw } = await recordOf({ schema }, { nick_name: 'A', phone: '5', home_address: visitor.address });
  await bucket.update('k', ({ home }) => ({ home_address: { ...home, city: 'Oslo' } }));
  expect(await raw()).toEqual({ phone: '5', home_address: { city: 'Oslo', zip: '22100' } });
});

it('keeps __proto__ as data, and the types of richJson', async () => {
  const stored = Object.assign(JSON.parse('{"__proto__":{"isAdmin":true},"constructor":1}'), visitor, { at: 2n });
  const { bucket, raw } = await recordOf({ schema: Visitor, codec: richJson() }, stored);
  expect(await bucket.update('k', visit)).toEqual(visit(Visitor.parse(visitor)));
  expect(new Map(Object.entries(await raw()))).toEqual(new Map(Object.entries(visit(stored))));
  expect({}.isAdmin).toBeUndefined();
});

it('never writes a stripped number back rounded', async () => {
  const { bucket } = await recordOf({ schema: z.object({ n: z.number() }) });
  const { version } = await client.put(`${bucket.name}/k`, '{"n":1,"id":1234567890123456789}');
  await expect(bucket.cas('k', { expectedVersion: version }, { n: 2 })).rejects.toMatchObject(refusal('invalid-value'));
});

const Account = z.object({
  name: z.string(),
  id: z.string().default(randomUUID),
  role: z.string().default('user'),
  createdAt: z.coerce.date().default(() => new Date()),
  keys: z.array(z.object({ secret: z.number().default(Math.random) })),
});
const account = { name: 'Ada', keys: [{}, {}] };

const firstWrites = {
  put: (bucket, options) => bucket.put('k', account, options),
  create: (bucket, options) => bucket.create('k', account, options),
  cas: (bucket, options) => bucket.cas('k', { expected: undefined }, account, options),
  atomic: (bucket, options) => client.atomic().in(bucket).put('k', account).commit(options),
  update: (bucket) => bucket.update('k', () => account),
  transaction: (bucket) => client.transaction((tx) => tx.in(bucket).put('k', account)),
};

it.each(Object.entries(firstWrites))('stores the defaults in %s', async (_, write) => {
  for (const schema of [Account, asynchronous(Account)]) {
    const { bucket, raw } = await recordOf({ schema, indexes: { id: { unique: true, key: ({ id }) => id } } });
    await write(bucket);
    const { value } = await bucket.get('k');
    expect(await raw()).toEqual({ ...value, createdAt: value.createdAt.toISOString() });
    expect(await bucket.index('id').get(value.id)).toMatchObject({ key: 'k' });
  }
});

it('shows the stored defaults to the writer', async () => {
  const { bucket } = await recordOf({ schema: asynchronous(Account) });
  expect(await bucket.update('k', () => account)).toEqual((await bucket.get('k')).value);
  const seen = await client.transaction(async (tx) => {
    tx.in(bucket).put('k', account);
    return (await tx.in(bucket).get('k')).value;
  });
  expect(seen).toEqual((await bucket.get('k')).value);
});

it('stores neither a computed property nor a default that is no valid input', async () => {
  const schema = z
    .object({
      name: z.string(),
      id: z.string().default(randomUUID),
      size: z.string().transform(Number).default('5'),
      path: z
        .string()
        .transform((text) => `/${text}`)
        .default(randomUUID),
    })
    .transform((user) => ({ ...user, greeting: `Hello, ${user.name}`, url: `/users/${user.id}` }));
  const { bucket, raw } = await recordOf({ schema });
  await bucket.put('k', { name: 'Ada' });
  expect(Object.keys(await raw())).toEqual(['name', 'id']);
});

it('stores a default date as the number that the schema makes it from', async () => {
  const at = z.number().default(Date.now);
  const { bucket, raw } = await recordOf({ schema: z.object({ at: at.transform((ms) => new Date(ms)) }) });
  await bucket.put('k', {});
  expect(await raw()).toEqual({ at: expect.any(Number) });
});

it('stores a default that replaces null', async () => {
  const id = z
    .string()
    .nullish()
    .transform((given) => given ?? randomUUID());
  const schema = z.object({ id, ids: z.array(id), size: z.number().catch(0) });
  const older = { id: null, ids: ['a', null], size: null };
  const { bucket, raw } = await recordOf({ schema }, older);
  let read;
  await bucket.update('k', (record) => (read = record));
  expect(await raw()).toEqual({ ...read, size: null });
  await bucket.put('k', { ...older, size: 1 });
  expect(await raw()).toEqual((await bucket.get('k')).value);
  expect(await bucket.cas('k', { expected: { ...older, size: 1 } }, read)).toMatchObject({ applied: true });
});

it('stores the defaults of elements that a transform sorts', async () => {
  const Tag = z.object({ name: z.string(), id: z.string().default(randomUUID) });
  const schema = z.array(Tag).transform((tags) => tags.toSorted((a, b) => a.name.localeCompare(b.name)));
  const { bucket, raw } = await recordOf({ schema });
  await bucket.put('k', [{ name: 'b', id: 'own' }, { name: 'a' }]);
  expect(await raw()).toEqual((await bucket.get('k')).value.toReversed());
});

it('recognizes the repeat of a write whose defaults are random', async () => {
  const compared = (bucket, options) => bucket.cas('k', { expected: account }, { ...account, name: 'Ben' }, options);
  const checked = (bucket, options) =>
    client.atomic().in(bucket).check('k', { value: account }).put('k', { name: 'Ben', keys: [] }).commit(options);
  const { put, create, cas, atomic } = firstWrites;
  for (const options of [{}, { ttlMs: 60_000 }, { indexes: byName }])
    for (const write of [put, create, cas, atomic, compared, checked]) {
      const { bucket } = await recordOf({ schema: Account, ...options });
      if (write === compared || write === checked) await put(bucket);
      const idempotencyKey = createIdempotencyKey();
      const { version } = await write(bucket, { idempotencyKey });
      expect(await write(bucket, { idempotencyKey })).toMatchObject({ version });
      expect(await bucket.get('k')).toMatchObject({ version });
    }
});

it('matches the value that was put, and no other', async () => {
  const { bucket } = await recordOf({ schema: Account }, { ...account, role: 'admin', revision: 1 });
  const admin = { ...account, role: 'admin' };
  for (const expected of [account, { ...admin, name: 'Ben' }, { ...admin, revision: 2 }, { name: 5 }])
    expect(await bucket.cas('k', { expected }, account)).toMatchObject({ applied: false });
  expect(await bucket.cas('k', { expected: admin }, account)).toMatchObject({ applied: true });
  expect(await bucket.cas('k', { expected: { ...account, id: 'x' } }, admin)).toMatchObject({ applied: false });
  expect(await bucket.cas('k', { expected: account }, admin)).toMatchObject({ applied: true });
});

it('warns of an older record whose default differs at each read', async () => {
  const schema = z.object({ locale: z.string().default('en'), joinedAt: z.number().default(Date.now) });
  const { bucket } = await recordOf({ schema }, {});
  const warned = new Promise((resolve) => {
    const listener = (warning) => warning.message.includes(bucket.name) && resolve(warning);
    process.on('warning', listener);
    onTestFinished(() => void process.off('warning', listener));
  });
  await bucket.get('k');
  expect(await warned).toMatchObject({
    code: 'KVORUM_VARYING_DEFAULT',
    message: expect.stringContaining('"joinedAt"'),
  });
});

/** Removes the names that begin with `new`, as the schema of an older version would. */
function strip(value) {
  if (typeof value !== 'object') return value;
  for (const name of Object.keys(value))
    if (name.startsWith('new')) delete value[name];
    else strip(value[name]);
  return value;
}

/** Applies an edit to the container that `steps` lead to. It never looks at a name that the schema strips. */
function edit(root, { steps, kind, amount }) {
  const namesOf = (container) => Object.keys(container).filter((name) => !name.startsWith('new'));
  let target = root;
  for (const step of steps) {
    const inner = namesOf(target).filter((name) => typeof target[name] === 'object');
    if (inner.length > 0) target = target[inner[step % inner.length]];
  }
  if (!Array.isArray(target)) {
    if (kind === 'remove') delete target[namesOf(target)[0]];
    else target[kind] = amount;
  } else if (kind === 'remove') target.splice(amount % 3, 1);
  else if (kind === 'move') target.reverse();
  else target.unshift({ a: amount });
}

it('leaves a record as the same edits would without the schema', async () => {
  const { record } = fc.letrec((tie) => ({
    value: fc.oneof({ maxDepth: 3 }, fc.nat(2), tie('record'), fc.array(tie('record'), { maxLength: 3 })),
    record: fc.dictionary(fc.constantFrom('a', 'b', 'new1', 'new2'), tie('value'), { noNullPrototype: true }),
  }));
  const edits = fc.array(
    fc.record({ steps: fc.array(fc.nat(3)), kind: fc.constantFrom('remove', 'move', 'add'), amount: fc.nat(2) }),
  );
  const validate = (value) => ({ value: strip(structuredClone(value)) });
  const refused = [];
  const property = fc.asyncProperty(record, edits, fc.boolean(), async (stored, changes, isAsync) => {
    const standard = { version: 1, vendor: 'test', validate: isAsync ? async (value) => validate(value) : validate };
    const { bucket, raw } = await recordOf({ schema: { '~standard': standard } }, stored);
    const apply = (value) => (changes.forEach((change) => edit(value, change)), value);
    const error = await bucket.update('k', apply).then(
      () => undefined,
      (cause) => cause,
    );
    if (error !== undefined) refused.push(error.message);
    expect(await raw()).toEqual(error === undefined ? apply(structuredClone(stored)) : stored);
  });
  await fc.assert(property, { seed: 1, numRuns: 100 });
  expect(refused).toEqual(refused.slice(0, 5).map(() => expect.stringContaining('edited copy')));
});
