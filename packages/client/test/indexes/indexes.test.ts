import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { InvalidValueError, richJson, UniqueViolationError } from '../../src/index.ts';
import { collect, outcomeOf, refusal, sharedCluster } from '../shared-cluster.ts';
import { entriesOf, indexes, keysOf, schema } from './support.ts';

const cluster = await sharedCluster();
const client = await cluster.connect();
let count = 0;
const newBucket = (options = {}) => client.bucket(`b${(count += 1)}`, { schema, indexes, ...options });
const taken = (key: string, holder: string) => ({ ...refusal('unique-violation'), index: 'email', key, holder });

describe('a unique index', () => {
  it('finds a record in a new bucket without reindex(), and follows its changes', async () => {
    const users = newBucket();
    const byEmail = users.index('email');
    expect(await byEmail.get('ada@example.com')).toBeUndefined();
    const { version } = await users.create('ada', { email: 'ada@example.com' });
    expect(await byEmail.get('ada@example.com')).toMatchObject({ key: 'ada', version });

    await users.update('ada', () => ({ email: 'new@example.com' }));
    expect(await byEmail.get('ada@example.com')).toBeUndefined();
    expect((await byEmail.get('new@example.com'))?.value).toEqual({ email: 'new@example.com' });
    expect(await keysOf(users.scan())).toEqual(['ada']);

    await users.touch('ada', 60_000);
    await users.delete('ada');
    expect(await client.count({ prefix: users.name + '#' })).toBe(2 * Object.keys(indexes).length);
  });

  it('refuses a taken value in every way to write, and changes nothing', async () => {
    const users = newBucket();
    const old = await users.put('ben', { email: 'a' });
    const { version } = await users.put('ben', { email: 'b', team: 'x' });
    await users.put('ada', { email: 'a' });
    const stored = () => collect(client.scan({ prefix: users.name })).then((all) => all.map((each) => each.version));
    const before = await stored();
    const next = { email: 'a', team: 'y' };
    const writes = [
      () => users.put('ben', next),
      () => users.cas('ben', { expectedVersion: version }, next),
      () => users.update('ben', () => next),
      () => users.revert('ben', old.version),
      () => client.atomic().put(`${users.name}-other`, '').in(users).put('ben', next).commit(),
      () => client.transaction((tx) => tx.in(users).put('ben', next)),
    ];
    for (const write of writes) await expect(write()).rejects.toMatchObject(taken('ben', 'ada'));
    const error = await users.create('cy', next).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(UniqueViolationError);
    expect(error).toMatchObject({ operation: 'bucket.create', message: expect.stringContaining('"email"') });
    expect(await stored()).toEqual(before);
  });

  it('lets a transaction swap values, but not give one to two records', async () => {
    const users = newBucket();
    const twice = client.atomic().in(users).put('ada', { email: 'a' }).put('ben', { email: 'a' });
    await expect(twice.commit()).rejects.toMatchObject(taken('ben', 'ada'));
    await client.atomic().in(users).put('ada', { email: 'a' }).put('ben', { email: 'b' }).commit();
    await client.transaction((tx) => {
      tx.in(users).put('ada', { email: 'b' });
      tx.in(client.bucket(users.name, { schema, indexes })).put('ben', { email: 'a' });
    });
    expect(await keysOf(users.index('email').scan())).toEqual(['ben', 'ada']);
  });

  it('is read by a transaction with its own writes, and makes it conflict', async () => {
    const users = newBucket();
    await users.put('ada', { email: 'a' });
    const seen: unknown[] = [];
    await client.transaction(async (tx) => {
      const byEmail = tx.in(users).index('email');
      seen.push((await byEmail.get('b'))?.key);
      if (tx.attempt === 1) await client.outsideTransaction(() => users.put('ben', { email: 'b' }));
      tx.in(users).put('ada', { email: 'c' });
      expect([await byEmail.get('a'), (await byEmail.get('c'))?.key]).toEqual([undefined, 'ada']);
    });
    expect(seen).toEqual([undefined, 'ben']);
    const ranged = client.transaction((tx) => tx.in(users).index('team').get('x'));
    await expect(ranged).rejects.toMatchObject(refusal('bad-request', /not unique/));
  });

  it('takes over a stale entry, but not that of an invalid record', async () => {
    const users = newBucket();
    await users.put('ada', { email: 'a' });
    await client.put(`${users.name}/ada`, '{"email":1}');
    await expect(users.put('ben', { email: 'a' })).rejects.toMatchObject(taken('ben', 'ada'));
    await expect(users.index('email').get('a')).rejects.toBeInstanceOf(InvalidValueError);
    await expect(users.touch('ada', 1000)).rejects.toBeInstanceOf(InvalidValueError);
    expect(
      await keysOf(client.bucket(users.name, { schema, indexes, onInvalid: 'skip' }).index('email').scan()),
    ).toEqual([]);
    await users.put('ada', { email: 'c' });
    expect(await users.index('email').get('a')).toBeUndefined();
    await users.put('ben', { email: 'a' });
    await client.put(`${users.name}/ada`, 'no JSON');
    expect((await users.delete('ada')).existed).toBe(true);
    expect(await keysOf(users.index('email').scan())).toEqual(['ben']);
  });
});

describe('a range', () => {
  it('has bounds, prefixes, a limit and a cursor, in both directions', async () => {
    const events = client.bucket('events', {
      codec: richJson<{ room: string; at?: Date }>(),
      indexes: { byRoom: { key: ({ room, at }) => [room, at] }, room: { key: ({ room }) => room } },
    });
    const atomic = client.atomic().in(events);
    const rows = { e: ['a', -5], d: ['a', 7], c: ['a', 7], b: ['ab', 1], a: ['{b}/', 0] } as const;
    for (const [key, [room, ms]] of Object.entries(rows)) atomic.put(key, { room, at: new Date(ms) });
    await atomic.put('undated', { room: 'z' }).commit();
    const index = events.index('byRoom');
    expect(await keysOf(index.scan())).toEqual(['e', 'c', 'd', 'b', 'undated', 'a']);
    expect(await keysOf(index.scan({ prefix: ['a'], reverse: true }))).toEqual(['d', 'c', 'e']);
    expect(await keysOf(index.scan({ from: ['a', new Date(7)], to: ['ab'] }))).toEqual(['c', 'd']);
    expect(await keysOf(index.getAll(['a', new Date(7)], { level: 'session' }))).toEqual(['c', 'd']);
    expect(await keysOf(events.index('room').scan({ prefix: 'a' }))).toEqual(['c', 'd', 'e', 'b']);
    expect(await keysOf(index.scan({ from: ['b'], to: ['a'] }))).toEqual([]);
    const { cursor } = (await collect(index.scan({ limit: 2 })))[1]!;
    expect(await keysOf(index.scan({ cursor, limit: 2 }))).toEqual(['d', 'b']);
    expect(await keysOf(index.scan({ cursor, reverse: true }))).toEqual(['e']);
  });

  it('orders values and keys that are longer than a key', async () => {
    const users = newBucket();
    const long = (end: string) => `${'é{/'.repeat(330)}${end}`.slice(-700);
    const ends = ['3', '1', '4', '0', '2'];
    await Promise.all(ends.map((end) => users.put(long(end), { email: long(end).repeat(2), team: 'x' })));
    const sorted = ends.toSorted().map(long);
    expect(await keysOf(users.index('team').getAll('x', { limit: 2 }))).toEqual(sorted.slice(0, 2));
    const [from, to] = [long('1').repeat(2), long('4').repeat(2)];
    expect(await keysOf(users.index('email').scan({ from, to, reverse: true }))).toEqual(sorted.slice(1, 4).reverse());
    expect((await users.index('email').get(from))?.key).toBe(long('1'));
  });

  it('returns no record twice, and from a snapshot misses none', async () => {
    const users = newBucket();
    const keys = Array.from({ length: 70 }, (_, at) => String(100 + at));
    const atomic = client.atomic().in(users);
    for (const key of keys) atomic.put(key, { team: key });
    await atomic.commit();
    // The stale entry lies ahead of the scan, and becomes valid during it.
    await users.put('100', { team: 'z' });
    await client.put(`${users.name}/100`, '{"team":"100"}');
    await client.put(`${users.name}#index#nteam,s100,100,`, '100');
    const during = async (options: object, write: () => Promise<unknown>) => {
      const scan = users.index('team').scan(options);
      const first = await scan.next();
      await write();
      return [first.value.key, ...(await keysOf(scan))];
    };
    expect(await during({}, () => users.put('100', { team: 'z' }))).toEqual(keys);
    expect(await during({ snapshot: true }, () => users.put('169', { team: '0' }))).toEqual([...keys.slice(1), '100']);
  });
});

describe('the keys of an index', () => {
  it('depend only on the stored prefix, and begin with its parent', async () => {
    const shop = client.namespace('sh{op/');
    const users = shop.bucket('users', { schema, indexes });
    await client.bucket('sh{op/users', { schema, indexes }).put('ada', { email: 'a/}' });
    await expect(users.put('eve', { email: 'a/}' })).rejects.toMatchObject(taken('eve', 'ada'));
    expect(await keysOf(users.keys())).toEqual(['ada']);
    expect(await entriesOf(shop, 'users')).toEqual(['users#index#uemail,sa.2f|007d,']);
    const found = await shop.transaction((tx) => tx.in(users).index('email').get('a/}'));
    expect(found?.key).toBe('ada');
  });

  it('are no records to a parent bucket with indexes', async () => {
    const parent = newBucket();
    const nested = client.bucket(`${parent.name}/archive`, { schema, indexes });
    await nested.reindex();
    expect(await parent.index('email').get('a')).toBeUndefined();
    await nested.put('ada', { email: 'a' });
    await nested.touch('ada', 60_000);
    expect(await parent.reindex()).toMatchObject({ records: 1, written: 1 });
    expect(await keysOf(parent.scan({ limit: 1 }))).toEqual(['archive/ada']);
  });
});

describe('bad input', () => {
  it.each([
    ['throws', () => JSON.parse('{')],
    ['returns NaN', () => Number.NaN],
    ['returns an invalid date', () => new Date(Number.NaN)],
    ['returns an object', () => ({})],
    ['returns a nested tuple', () => [['a']]],
    ['is asynchronous', () => Promise.reject(new Error('late'))],
  ])('an index function that %s refuses the write', async (_, key) => {
    const bucket = newBucket({ indexes: { broken: { key } } });
    await expect(bucket.put('a', {})).rejects.toMatchObject(
      refusal('invalid-value', /index "broken".*return undefined/),
    );
    expect(await client.count({ prefix: `${bucket.name}#` })).toBe(0);
    expect(await bucket.count()).toBe(0);
  });

  it.each([null, true, ['email'], new Map(), { a: () => 1 }, { a: { key: 'a' } }, { a: { key: String, uniq: true } }])(
    'indexes of another shape are an unknown option: %o',
    (given) => {
      expect(() => newBucket({ indexes: given })).toThrow(/bucket\(\) has no option "indexes"/);
    },
  );

  it('refuses bad names, values and options', async () => {
    const users = newBucket();
    const calls = [
      () => users.index('toString'),
      () => client.bucket('plain').index('email'),
      () => client.bucket('plain').reindex(),
      () => users.reindex({ drop: 'team' }),
      () => users.reindex({ drop: [1] }),
      () => users.index('team').get('x'),
      () => users.index('email').get(undefined),
      () => users.index('email').getAll('a', { prefix: 'a' }),
      () => collect(users.index('email').scan({ prefix: 1 })),
    ];
    for (const call of calls) await expect(outcomeOf(call)).rejects.toMatchObject(refusal('bad-request'));
    await expect(collect(users.index('email').scan({ cursor: 'é' }))).rejects.toMatchObject(refusal('bad-cursor'));
    expect(() => client.bucket('n'.repeat(500), { indexes })).toThrow(/shorten them/);
  });

  it("indexes the schema's output", async () => {
    const lowered = z.object({ email: z.string().toLowerCase() });
    const users = newBucket({ schema: lowered });
    await users.put('ada', { email: 'ADA' });
    expect((await users.index('email').get('ada'))?.key).toBe('ada');
  });
});

describe.each([{}, { indexes }])('a bucket with %o', (options) => {
  const open = (more = {}) => client.bucket(`b${(count += 1)}`, { ...options, ...more });

  it('creates only an absent key', async () => {
    const users = open({ ttlMs: 60_000 });
    await users.put('ben', { email: 'b' });
    const results = await Promise.allSettled([users.create('ada', { n: 1 }), users.create('ada', { email: 'b' })]);
    expect(results).toMatchObject([{ value: { version: expect.any(Number) } }, { reason: refusal('already-exists') }]);
    expect((await users.ttl('ada'))?.expiresInMs).toBeLessThanOrEqual(60_000);
    await expect(users.create('cy', {}, { idempotencyKey: '' })).rejects.toMatchObject(refusal('bad-request'));
  });

  it("touches with the bucket's TTL", async () => {
    const users = open({ ttlMs: 3_600_000 });
    const { version, served } = await users.put('ada', { email: 'a' }, { ttlMs: 60_000 });
    expect(await users.touch('ada')).toMatchObject({ existed: true, served: { group: served.group } });
    expect(await users.ttl('ada')).toMatchObject({ version, expiresInMs: expect.toSatisfy((ms) => ms > 60_000) });
    expect((await users.touch('absent')).existed).toBe(false);
    await expect(open().touch('ada')).rejects.toMatchObject(refusal('bad-request', /needs ttlMs/));
  });
});
