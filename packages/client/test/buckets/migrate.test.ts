/** `bucket.migrate` with one instance. migrate-races.test.ts has several. */
import { readFileSync } from 'node:fs';
import { encodeUtf8 } from '@kvorum/common';
import { bucketPrefixOf, isEntryKey, isIndexKey } from '@kvorum/common/internal';
import { registrationOf } from '@kvorum/test-support/indexes';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import type { Bucket, MigrationStep } from '../../src/index.ts';
import { bytes, DELETE, InvalidValueError, UniqueViolationError } from '../../src/index.ts';
import { ledgerKeyOf } from '../../src/records/migrations/migration-ledger.ts';
import { Settler } from '../../src/records/indexes/settler.ts';
import { keysOf } from '../indexes/support.ts';
import { collect, refusal, sharedCluster } from '../shared-cluster.ts';

const { client } = await sharedCluster();
const NOTHING = { seen: 0, changed: 0, deleted: 0 };
const increment = (count: number): number => count + 1;

async function filled<Filled extends Bucket<never, never> | Bucket>(bucket: Filled, records: object): Promise<Filled> {
  await Promise.all(Object.entries(records).map(([key, value]) => (bucket as Bucket).put(key, value)));
  return bucket;
}

async function valuesOf(bucket: Pick<Bucket, 'scan'>): Promise<object> {
  return Object.fromEntries((await collect(bucket.scan())).map(({ key, value }) => [key, value]));
}

it('passes each record through the steps in order, and validates only the last result', async () => {
  await filled(client.bucket('orders'), { a: { price: 1 }, b: { cents: 5 }, c: { price: 0 } });
  const orders = client.bucket('orders', { schema: z.strictObject({ cents: z.number() }) });
  const untouched = await orders.get('b');
  const steps = {
    'drop-free': (order: { price?: number }) => (order.price === 0 ? DELETE : order),
    'add-cents': vi.fn((order: { price: number }) => ({ cents: order.price * 100, ...order })),
    'drop-price': ({ cents }: { cents: number }) => ({ cents }),
  };
  const onProgress = vi.fn();
  expect(await orders.migrate(steps, { onProgress })).toEqual({ seen: 3, changed: 1, deleted: 1 });
  expect(onProgress.mock.calls).toEqual([[{ seen: 3, changed: 1, deleted: 1 }]]);
  expect(steps['add-cents'].mock.calls).toEqual([
    [{ price: 1 }, 'a'],
    [{ cents: 5 }, 'b'],
  ]);
  expect(await valuesOf(orders)).toEqual({ a: { cents: 100 }, b: { cents: 5 } });
  expect((await orders.get('b'))?.version).toBe(untouched?.version);
});

it('runs only new steps, and takes one request when there is none', async () => {
  const counts = await filled(client.bucket('once'), { a: 0 });
  await counts.migrate({ first: increment });
  await counts.migrate({ constructor: increment, first: increment, ['__proto__']: increment });
  await counts.migrate({ fourth: increment });
  const onServed = vi.fn();
  expect(await counts.migrate({ ['__proto__']: increment, first: increment }, { onServed })).toEqual(NOTHING);
  expect(onServed).toHaveBeenCalledOnce();
  expect(await valuesOf(counts)).toEqual({ a: 4 });
});

it('remembers the steps of an empty or cleared bucket', async () => {
  const counts = client.bucket('cleared');
  expect(await counts.migrate({ first: increment })).toEqual(NOTHING);
  await counts.clear();
  await counts.put('a', 0);
  expect(await counts.migrate({ first: increment })).toEqual(NOTHING);
});

it('gives a step the stored form, and stores the defaults of its result', async () => {
  await filled(client.bucket('forms'), { a: { price: 5, unknown: true } });
  const schema = z.object({ price: z.number().transform((euros) => euros * 100), views: z.number().default(0) });
  const shows = client.bucket('forms', { schema });
  await shows.migrate({ raise: (show: { price: number }) => ({ ...show, price: show.price + 1 }) });
  expect(await valuesOf(shows.raw)).toEqual({ a: { price: 6, unknown: true, views: 0 } });
});

it('notices a change that a step makes in place', async () => {
  const blobs = client.bucket('blobs', { codec: bytes() });
  await Promise.all(['a', 'b'].map((key) => blobs.put(key, Uint8Array.of(1))));
  await blobs.migrate({ fill: (blob: Uint8Array) => blob.fill(2) });
  expect(await valuesOf(blobs)).toEqual({ a: Uint8Array.of(2), b: Uint8Array.of(2) });
});

it("keeps each TTL and lease, whatever the bucket's TTL", async () => {
  await using lease = await client.lease({ ttlMs: 600_000 });
  const plain = client.bucket('ttls');
  await Promise.all([plain.put('a', 0), plain.put('b', 0, { ttlMs: 60_000 }), plain.put('c', 0, { lease })]);
  await client.bucket('ttls', { ttlMs: 3_600_000 }).migrate({ increment });
  const [a, b, c] = await Promise.all(['a', 'b', 'c'].map((key) => plain.ttl(key)));
  expect([a?.expiresInMs, Math.ceil((b?.expiresInMs ?? 0) / 60_000), c?.lease]).toEqual([undefined, 1, lease.id]);
  expect(await valuesOf(plain)).toEqual({ a: 1, b: 1, c: 1 });
});

it('migrates each namespace by itself', async () => {
  const tenants = ['one/', 'two/'].map((name) => client.namespace(name).bucket('counts'));
  for (const counts of tenants) await (await filled(counts, { a: 0 })).migrate({ increment });
  expect(await Promise.all(tenants.map(valuesOf))).toEqual([{ a: 1 }, { a: 1 }]);
  const huge = () => 'x'.repeat(2 ** 21);
  await expect(tenants[0]?.migrate({ huge })).rejects.toMatchObject({ ...refusal('too-large'), key: 'counts/a' });
});

it('includes the records of nested buckets, and no key that is not a record', async () => {
  const inner = client.bucket<number>('outer/inner', { indexes: { count: { key: (count) => count } } });
  await inner.put('a', 0);
  await inner.migrate({ increment });
  await Promise.all([client.put('outer/', '{'), client.put(Uint8Array.of(...encodeUtf8('outer/'), 0xff), '{')]);
  expect(await client.bucket('outer').migrate({ increment })).toEqual({ seen: 1, changed: 1, deleted: 0 });
  expect(await keysOf(inner.index('count').getAll(2))).toEqual(['a']);
});

describe('a failure', () => {
  const failures: [string, MigrationStep, RegExp][] = [
    ['throws', () => JSON.parse('{') as unknown, /the step "second" failed/],
    ['returns nothing', () => undefined, /returned undefined/],
    ['returns a promise', () => Promise.reject(new Error('late')), /must be synchronous/],
    ['breaks the schema', () => 'text', /Expected number/],
    ['breaks the codec', () => NaN, /NaN/],
  ];

  it.each(failures)('names the record for which a step %s, and resumes there', async (name, fail, message) => {
    await filled(client.bucket(name), { a: 0, b: 0, c: 0, d: 0 });
    const counts = client.bucket(name, { schema: z.number(), onInvalid: 'skip' });
    const second: MigrationStep = (count: number, key) => (key === 'c' ? fail(count, key) : count + 1);
    const error = await counts.migrate({ first: increment, second }).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(InvalidValueError);
    expect(error).toMatchObject({ ...refusal('invalid-value', message), key: 'c' });
    expect(await valuesOf(counts)).toEqual({ a: 2, b: 2, c: 0, d: 0 });
    expect(await counts.migrate({ first: increment, second: increment })).toMatchObject({ seen: 2 });
    expect(await valuesOf(counts)).toEqual({ a: 2, b: 2, c: 2, d: 2 });
  });

  it.each(['{', '1234567890123456789', '0.12345678901234567890123'])('leaves the stored value %s', async (text) => {
    const counts = await filled(client.bucket(`unreadable ${text}`), { a: 0, c: 0 });
    await client.put(`${counts.name}/b`, text);
    await expect(counts.migrate({ increment })).rejects.toMatchObject({ key: 'b', raw: encodeUtf8(text) });
    await counts.delete('b');
    await counts.migrate({ increment });
    expect(await valuesOf(counts)).toEqual({ a: 1, c: 1 });
  });

  it('resumes in the order of a scan, which is not that of JavaScript', async () => {
    const counts = await filled(client.bucket('order'), { '\uffff': 0, '😀': 0 });
    const stop = () => Promise.reject(new Error('stop'));
    const picky: MigrationStep = (count: number, key) => (key === '😀' ? undefined : count + 1);
    await expect(counts.migrate({ first: picky }, { onProgress: stop })).rejects.toThrow('stop');
    await counts.migrate({ first: increment, second: increment });
    expect(await valuesOf(counts)).toEqual({ '\uffff': 2, '😀': 2 });
  });

  it('has an unknown outcome once a batch is committed', async () => {
    const counts = await filled(client.bucket('cancelled'), { a: 0, b: 0 });
    const abort = new AbortController();
    const options = { signal: abort.signal, onProgress: () => abort.abort() };
    const failure = { code: 'cancelled', outcome: 'unknown' };
    await expect(counts.migrate({ increment }, options)).rejects.toMatchObject(failure);
    expect(await counts.migrate({ increment })).toEqual(NOTHING);
  });

  it.each([
    ['add', /object of named steps/],
    [[increment], /object of named steps/],
    [new Map([['a', increment]]), /object of named steps/],
    [{ 2: increment }, /must not be an integer/],
    [{ '': increment }, /1 to 200 characters/],
    [{ a: undefined }, /"a" must be a function/],
  ])('refuses the steps %s', async (steps, message) => {
    await expect(client.bucket('bad').migrate(steps as never)).rejects.toMatchObject(refusal('bad-request', message));
  });
});

describe('with indexes', () => {
  interface User {
    readonly email: string;
    readonly team: string;
  }
  const indexes = {
    email: { unique: true, key: (user: User) => user.email },
    team: { key: (user: User) => user.team },
  };
  const records = { a: { email: 'A', team: 'red' }, b: { email: 'b', team: 'red' } };
  const lower = (user: User) => ({ ...user, email: user.email.toLowerCase(), isLower: true });
  const entriesIn = (name: string) => collect(client.keys({ prefix: `${name}#index#nteam,s` }));

  it.each(['spread', '{one}'])('writes only the entries that change, in the bucket %s', async (name) => {
    const users = client.bucket(name, { indexes });
    await users.reindex();
    await filled(users as Bucket, records);
    const versions = async () => (await entriesIn(name)).map(({ version }) => version);
    const before = await versions();
    await users.migrate({ lower });
    expect([before.length, await versions()]).toEqual([2, before]);
    expect(await registrationOf(client, users)).toEqual({ states: ['verified'], marked: [] });
    expect([(await users.index('email').get('a'))?.key, await users.index('email').get('A')]).toEqual(['a', undefined]);
  });

  it('leaves the records of an unaware writer marked, so that look-ups find them', async () => {
    const users = client.bucket('unaware', { indexes: { team: indexes.team } });
    await users.reindex();
    await filled(client.bucket('unaware'), records);
    await users.migrate({ lower });
    expect((await registrationOf(client, users)).marked).toEqual(Object.keys(records).sort());
    expect(await keysOf(users.index('team').getAll('red'))).toEqual(['a', 'b']);
  });

  it('reads the marks of invalid records once, and refuses their unique values', async () => {
    const old = Object.fromEntries(Array.from({ length: 8 }, (_, at) => [`u${at}`, { mail: `${at}` }]));
    await filled(client.bucket('invalid'), { ...old, z: { email: '7' } });
    const strict = z.object({ email: z.string(), isChecked: z.boolean() });
    const users = client.bucket('invalid', { schema: strict, indexes: { email: indexes.email } });
    using settle = vi.spyOn(Settler.prototype, 'settle');
    const settled: number[] = [];
    const step = (user) => ({ email: user.email ?? user.mail, isChecked: true });
    const onProgress = () => settled.push(settle.mock.calls.length);
    await expect(users.migrate({ step }, { onProgress })).rejects.toMatchObject({
      code: 'unique-violation',
      holder: 'z',
    });
    expect(settled[0]).toBe(0);
  });

  it('indexes the default that it stores', async () => {
    const byTeam = { team: { key: (user) => user.team, version: 1 } };
    const before = z.object({ team: z.string().optional() });
    await client.bucket('defaulted', { schema: before, indexes: byTeam }).put('ada', {});
    const users = client.bucket('defaulted', {
      schema: z.object({ team: z.string().default('red') }),
      indexes: byTeam,
    });
    await users.migrate({ team: (user) => ({ team: 'red', ...user }) });
    expect(await keysOf(users.index('team').getAll('red'))).toEqual(['ada']);
  });

  it('builds a unique index first, so that no batch scans the bucket', async () => {
    await filled(client.bucket('unbuilt'), records);
    const users = client.bucket('unbuilt', { indexes: { email: indexes.email } });
    const states: unknown[] = [];
    const onProgress = async () => states.push((await registrationOf(client, users)).states);
    await users.migrate({ keep: (user: User) => user }, { onProgress });
    expect(states).toEqual([['verified']]);
  });

  it('stops at a record that would be a duplicate', async () => {
    const users = client.bucket('duplicates', { indexes });
    await filled(users as Bucket, { ...records, c: { email: 'B', team: 'red' } });
    const error = await users.migrate({ lower }).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(UniqueViolationError);
    expect(error).toMatchObject({ key: 'c' });
    await users.delete('c');
    expect(await users.migrate({ lower })).toEqual(NOTHING);
  });
});

describe('the ledger', () => {
  it('is a key of the indexes, but no marker or entry', async () => {
    const key = ledgerKeyOf('kept/');
    const roles = [isIndexKey(key), bucketPrefixOf(encodeUtf8(key)), isEntryKey(encodeUtf8(key))];
    expect(roles).toEqual([true, undefined, false]);
    const counts = client.bucket<number>('kept', { indexes: { migrations: { key: (count) => count } } });
    await counts.migrate({ increment });
    await counts.put('a', 0);
    await counts.reindex();
    await client.bucket('kept', { indexes: {} }).reindex({ drop: ['migrations', '#migrations', ''] });
    expect(await counts.migrate({ increment })).toEqual(NOTHING);
  });

  it('has format 1', async () => {
    const fixture = readFileSync(new URL('../../../../fixtures/migrations-1.json', import.meta.url), 'utf8');
    const [key, value] = Object.entries(JSON.parse(fixture) as Record<string, string>)[0]!;
    const orders = await filled(client.bucket('shop/orders'), { a: 0, b: 0, c: 0 });
    await client.put(key, value);
    await orders.migrate({ first: increment, second: increment });
    expect(await valuesOf(orders)).toEqual({ a: 0, b: 0, c: 1 });

    await client.delete(key);
    await orders.migrate({ first: increment });
    await expect(orders.migrate({ second: (count, name) => (name === 'c' ? undefined : count) })).rejects.toThrow();
    expect((await client.get(key))?.text).toBe(value);
  });

  it.each(['', 'null', '{"format":2,"steps":[]}', '{"format":1,"steps":[{"name":"a"}]}'])(
    'stops every step if it holds %j',
    async (value) => {
      const key = ledgerKeyOf('damaged/');
      await client.put(key, value);
      const failure = { ...refusal('unsupported', /damaged/), key };
      await expect(client.bucket('damaged').migrate({ increment })).rejects.toMatchObject(failure);
    },
  );
});
