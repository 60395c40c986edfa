/** Typed buckets against a real cluster. The assertions on their types are in kvorum/test/install/public-types.ts. */
import { expect, it, vi } from 'vitest';
import { z } from 'zod';
import type { BucketChange } from '../../src/index.ts';
import { DELETE, InvalidValueError, json, richJson, text } from '../../src/index.ts';
import { collect, outcomeOf, refusal, sharedCluster } from '../shared-cluster.ts';

const { client } = await sharedCluster();

const User = z.object({ name: z.string(), born: z.string().transform((day) => new Date(day)) });
const ada = { name: 'Ada', born: '1815-12-10' };
const Positive = z.number().refine((value) => Promise.resolve(value > 0), 'not positive');

it("writes the schema's input, and refuses its output", async () => {
  const users = client.bucket('typed', { schema: User });
  expect(await users.update('a', () => ada)).toEqual({ name: 'Ada', born: new Date(ada.born) });
  await expect(users.put('a', { name: 'Ada', born: new Date() })).rejects.toThrow(InvalidValueError);
  expect(() => client.atomic().in(users).put('a', { born: '' })).toThrow(InvalidValueError);
});

it("stores the input under its prefix, and reads the schema's output", async () => {
  const users = client.bucket('users', { schema: User });
  const { version } = await users.put('ada', ada);
  expect((await client.get('users/ada'))?.text).toBe(JSON.stringify(ada));
  expect(await users.getMany(['ada', 'ben'])).toMatchObject([
    { key: 'ada', version, value: { born: new Date(ada.born) } },
    undefined,
  ]);
  expect(await users.cas('ada', { expectedVersion: 0 }, ada)).toMatchObject({
    applied: false,
    version,
    value: { name: 'Ada' },
  });
  expect(await users.cas('ada', { expected: ada }, ada)).toMatchObject({ applied: true });
  await client.put('users-not/x', '');
  expect(await users.clear()).toEqual({ deleted: 1 });
});

it('describes an invalid value, on write and on read', async () => {
  const users = client.bucket('broken', { schema: User });
  await expect(users.put('a', { ...ada, name: 1 as never })).rejects.toMatchObject({
    ...refusal('invalid-value', /"broken\/a" is invalid: name: /),
    issues: [{ path: ['name'] }],
    version: undefined,
  });
  const { version } = await client.put('broken/a', '{');
  const stored = { ...refusal('invalid-value'), bucket: 'broken', key: 'a', version, raw: Uint8Array.of(123) };
  await expect(users.get('a')).rejects.toMatchObject(stored);
  await expect(users.update('a', () => ada)).rejects.toMatchObject(stored);
});

it('waits for an asynchronous schema before any write', async () => {
  const numbers = client.bucket('{async}', { schema: Positive });
  for (const write of [
    () => numbers.put('n', -1),
    () => numbers.cas('n', { expectedVersion: 0 }, -1),
    () => numbers.update('n', () => -1),
    () => client.atomic().put('{async}/raw', '').in(numbers).put('n', -1).commit(),
    () => client.transaction((tx) => tx.in(numbers).put('n', -1)),
  ])
    await expect(write()).rejects.toMatchObject(refusal('invalid-value', /not positive/));
  expect(await client.count({ prefix: '{async}' })).toBe(0);
});

it('takes part in transactions with other buckets', async () => {
  const stock = client.bucket('{shop}/stock', { schema: Positive });
  const notes = client.bucket('{shop}/notes', { codec: text() });
  await client.atomic().in(stock).check('tea', { absent: true }).put('tea', 2).in(notes).put('tea', 'new').commit();
  await client.transaction(async (tx) => {
    tx.in(stock).put('tea', ((await tx.in(stock).get('tea'))?.value ?? 0) + 1);
    tx.in(notes).delete('tea');
  });
  expect([(await stock.get('tea'))?.value, await notes.get('tea')]).toEqual([3, undefined]);
});

it('updates without losing a write or the TTL, and deletes on DELETE', async () => {
  const counts = client.bucket<number>('counts');
  await counts.put('n', 0, { ttlMs: 60_000 });
  await Promise.all([1, 2, 3].map((amount) => counts.update('n', (count = 0) => count + amount)));
  expect((await counts.get('n'))?.value).toBe(6);
  expect((await counts.ttl('n'))?.expiresInMs).toBeDefined();
  expect(await counts.update('n', () => DELETE)).toBeUndefined();
  expect(await counts.get('n')).toBeUndefined();
});

it.each([
  ['plain', {}],
  ['indexed', { indexes: { name: { unique: true, key: (user) => user?.name } } }],
])('refuses an update of an existing %s record that returns nothing', async (name, options) => {
  const users = client.bucket(`forgotten-${name}`, options);
  const { version } = await users.put('ada', ada);
  for (const change of [() => undefined, () => Promise.resolve()])
    await expect(users.update('ada', change)).rejects.toMatchObject(refusal('bad-request', /return DELETE/));
  expect(await users.get('ada')).toMatchObject({ version });

  expect(await users.update('ada', () => null)).toBeNull();
  await expect(users.update('ada', () => undefined)).rejects.toMatchObject(refusal('bad-request'));
  // Another copy of the package has the same symbol.
  await users.update('ada', () => Promise.resolve(Symbol.for('kvorum.delete')));
  for (const next of [undefined, DELETE]) expect(await users.update('ada', () => next)).toBeUndefined();
  expect(await users.count()).toBe(0);
});

it('gives its TTL to every write that names no expiry', async () => {
  const cache = client.bucket('{cache}', { ttlMs: 60_000 });
  await cache.put('put', 1);
  await cache.cas('cas', { expectedVersion: 0 }, 1);
  await cache.update('update', () => 1);
  await client.atomic().in(cache).put('atomic', 1).commit();
  await client.transaction((tx) => tx.in(cache).put('tx', 1));
  await cache.put('own', 1, { ttlMs: 600_000 });
  const ttls = await Promise.all(['put', 'cas', 'update', 'atomic', 'tx', 'own'].map((key) => cache.ttl(key)));
  expect(ttls.map((ttl) => Math.round((ttl?.expiresInMs ?? 0) / 60_000))).toEqual([1, 1, 1, 1, 1, 10]);
});

it('scans ranges, and handles an invalid value as onInvalid says', async () => {
  await Promise.all(['1', 'bad', '3', '4'].map((value, index) => client.put(`scan/${'abcd'[index]}`, value)));
  const keysOf = async (items: AsyncIterable<{ key: string }>): Promise<string> =>
    (await collect(items)).map(({ key }) => key).join('');
  await expect(collect(client.bucket('scan').scan())).rejects.toMatchObject({ code: 'invalid-value', key: 'b' });
  const skipping = client.bucket('scan', { onInvalid: 'skip' });
  expect(await keysOf(skipping.scan({ limit: 2 }))).toBe('ac');
  expect(await keysOf(skipping.scan({ reverse: true, cursor: 'd', limit: 5 }))).toBe('ca');
  expect(await keysOf(skipping.keys({ from: 'b', to: 'd' }))).toBe('bc');
  const onInvalid = vi.fn();
  expect(await keysOf(client.bucket('scan', { onInvalid }).scan())).toBe('acd');
  expect(onInvalid.mock.calls).toMatchObject([[{ key: 'b' }]]);
});

it('watches past an invalid value, in order, and resumes from a cursor', async () => {
  const numbers = client.bucket('{watched}', { schema: Positive });
  await using watch = numbers.watch();
  await numbers.put('a', 1);
  await client.put('{watched}/a', '-1');
  await numbers.delete('a');
  const events = await Promise.all([watch.next(), watch.next(), watch.next()]);
  expect(events).toMatchObject([
    { value: { type: 'put', key: 'a', value: 1 } },
    { value: { type: 'invalid', key: 'a', error: { code: 'invalid-value' } } },
    { value: { type: 'delete', key: 'a' } },
  ]);
  await using resumed = numbers.watch({ from: events[1].done === true ? '' : events[1].value.cursor });
  expect(await resumed.next()).toMatchObject({ value: { type: 'delete' } });
});

it('mirrors whole transactions, and lists invalid keys apart', async () => {
  const numbers = client.bucket('{mirrored}', { schema: Positive });
  await client.atomic().put('{mirrored}/b', '1').put('{mirrored}/a', 'bad').commit();
  await using mirror = await numbers.mirror();
  expect([mirror.size, mirror.has('a'), [...mirror.invalid.keys()]]).toEqual([1, false, ['a']]);
  const first = new Promise<[BucketChange<number>, unknown]>((resolve) =>
    mirror.onChange((change) => resolve([change, [...mirror.entries()].map(([key, { value }]) => `${key}=${value}`)])),
  );
  await client.atomic().put('{mirrored}/b', '0').in(numbers).put('c', 3).put('a', 2).commit();
  expect(await first).toMatchObject([{ type: 'invalid', key: 'b', previous: { value: 1 } }, ['a=2', 'c=3']]);
  expect([...mirror.invalid.keys()]).toEqual(['b']);
});

it.each<[string, () => unknown]>([
  ['an empty name', () => client.bucket('')],
  ['a name that ends with a slash', () => client.bucket('users/')],
  ['a codec that was not called', () => client.bucket('b', { codec: json as never })],
  ['a schema of another standard', () => client.bucket('b', { schema: { type: 'object' } as never })],
  ['a TTL of zero', () => client.bucket('b', { ttlMs: 0 })],
  ['a TTL without a unit', () => client.bucket('b', { ttl: 5 } as never)],
  ['an unknown onInvalid', () => client.bucket('b', { onInvalid: 'ignore' as never })],
  ['an undefined key', () => client.bucket('b').get(undefined as never)],
  ['an empty key', () => client.bucket('b').put('', 1)],
  ['a cas without a condition', () => client.bucket('b').cas('k', null as never, 1)],
])('refuses %s', async (_, call) => {
  await expect(outcomeOf(call)).rejects.toMatchObject(refusal('bad-request'));
});

it.each(['12345678901234567.5', '0.1234567890123456789012', '1e400', '1E-400', `1${'0'.repeat(21)}`])(
  'never writes the stored number %s back as another',
  async (number) => {
    const stored = `{"name":"a","ids":[1,{"id":${number}}]}`;
    const { version } = await client.put(`exact${number}/a`, stored);
    const indexed = client.bucket(`exact${number}`, { indexes: { name: { unique: true, key: ({ name }) => name } } });
    await indexed.reindex();
    const ownJson = { encode: JSON.stringify, decode: (bytes) => JSON.parse(Buffer.from(bytes).toString()) };
    const others = [{ codec: richJson() }, { codec: ownJson }, { schema: z.object({ name: z.string() }) }];
    const writes = [
      ...[indexed, ...others.map((options) => client.bucket(indexed.name, options))].flatMap((bucket) => [
        () => bucket.update('a', (record) => ({ ...record, seen: true })),
        () => bucket.raw.update('a', (record) => record),
        () => bucket.cas('a', { expectedVersion: version }, { name: 'b' }),
        () => client.atomic().in(bucket).check('a', { version }).put('a', { name: 'b' }).commit(),
      ]),
      ...['a', 'copy'].flatMap((key) =>
        [(view) => view.get('a'), (view) => view.index('name').get('a')].map(
          (read) => () => client.transaction(async (tx) => tx.in(indexed).put(key, (await read(tx.in(indexed))).value)),
        ),
      ),
    ];
    for (const write of writes) await expect(write()).rejects.toMatchObject(refusal('invalid-value'));
    expect(await collect(client.scan({ prefix: `${indexed.name}/` }))).toMatchObject([{ text: stored }]);

    await client.transaction(async (tx) => tx.in(indexed).put('b', { of: (await tx.in(indexed).get('a')).value.name }));
    const texts = client.bucket(indexed.name, { codec: text() });
    expect(await texts.update('a', (old) => `${old} `)).toBe(`${stored} `);
    expect(await indexed.update('a', () => DELETE)).toBeUndefined();
  },
);

it.each(['1234567890123456789', '-9007199254740993'])('refuses to read the integer %s', async (number) => {
  const indexes = { name: { unique: true, key: ({ name }) => name } };
  const posts = client.bucket(`rounded${number}`, { indexes });
  const stored = `{"name":"a","ids":[${number}]}`;
  const error = { ...refusal('invalid-value', new RegExp(number)), raw: new TextEncoder().encode(stored) };
  for (const repair of [() => posts.put('a', { name: 'a' }), () => posts.delete('a')]) {
    await posts.put('a', { name: 'a' });
    await client.put(`${posts.name}/a`, stored);
    for (const bucket of [posts, client.bucket(posts.name, { codec: richJson() })])
      await expect(bucket.get('a')).rejects.toMatchObject(error);
    await repair();
  }
  await posts.put('b', { name: 'a' });
  expect(await posts.index('name').get('a')).toMatchObject({ key: 'b' });
});

it('refuses a reverse scan whose from is above its to, and no other empty range', async () => {
  const plant = client.namespace('plant/');
  const readings = plant.bucket('readings', { indexes: { hour: { key: ({ hour }) => hour } } });
  for (const hour of [9, 10, 11]) await readings.put(`h${hour + 10}`, { hour });
  const scans = [
    [(options) => client.scan(options), 'plant/readings/h19', 'plant/readings/h21'],
    [(options) => plant.keys({ ...options, snapshot: true }), 'readings/h19', 'readings/h21'],
    [(options) => readings.scan(options), 'h19', 'h21'],
    [(options) => readings.keys(options), 'h19', 'h21'],
    [(options) => readings.index('hour').scan(options), 9, 11],
  ] as const;
  for (const [scan, low, high] of scans) {
    await expect(collect(scan({ from: high, to: low, reverse: true }))).rejects.toMatchObject(
      refusal('bad-request', /swap them/),
    );
    expect(await collect(scan({ from: low, to: high, reverse: true }))).toHaveLength(2);
    expect(await collect(scan({ from: low, to: low, reverse: true }))).toEqual([]);
    expect(await collect(scan({ from: high, to: low }))).toEqual([]);
  }
  expect(await collect(readings.keys({ from: 'h20', cursor: 'h19', reverse: true }))).toEqual([]);
  expect(await collect(readings.keys({ prefix: 'a', from: 'h19', to: 'h21', reverse: true }))).toEqual([]);
});
