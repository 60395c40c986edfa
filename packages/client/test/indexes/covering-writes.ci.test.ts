/** Writes through a bucket cover its indexes, respect the unique values of unaware writers, and need few requests. */
import { groupOfKey } from '@kvorum/common';
import { describe, expect, it, vi } from 'vitest';
import type { Client } from '../../src/index.ts';
import { createIdempotencyKey } from '../../src/index.ts';
import { indexesOf } from '../../src/records/indexes/bucket-indexes.ts';
import { placeForWrite } from '../../src/records/indexes/placed-index.ts';
import { collect, refusal, sharedCluster } from '../shared-cluster.ts';
import { entriesOf, indexes, keysOf, refuseRegistrations } from './support.ts';
import { Partition } from '../../src/partitions/partition.ts';

const cluster = await sharedCluster();
const { client } = cluster;
const HOUR_MS = 3_600_000;
const taken = (key: string, holder: string) => ({ ...refusal('unique-violation'), key, holder });
const user = (value: string) => ({ email: value, team: value });
let count = 0;

/** The marks that a bucket's indexes have ever had, and the records that are marked now. */
async function marksOf(bucket: string): Promise<{ ever: number; records: string[] }> {
  const context = client.context();
  const keys = await collect(client.keys({ prefix: `${bucket}#index#` }));
  const marks = { ever: 0, records: [] as string[] };
  for (const { key } of keys.filter(({ keyText }) => /#index#[nu][^#,]*,$/.test(keyText)))
    for (const { address } of Partition.all(await client.ready())) {
      const { reply } = await context.submit({ type: 'index-marks', key, after: 0 }, {}, undefined, address);
      marks.ever += reply.state.newestMark;
      for (const { record } of reply.marks) marks.records.push(`${Buffer.from(record)}`.slice(bucket.length + 1));
    }
  return marks;
}

/** The types of the requests that a client sends during a call. */
async function requestsOf(sender: Client, call: () => Promise<unknown>): Promise<string[]> {
  using submit = vi.spyOn(sender.context().core, 'submit');
  await call();
  return submit.mock.calls.map(([{ type }]) => type);
}

describe.each([
  ['several partitions', () => `b${(count += 1)}`],
  ['one partition', () => `{b${(count += 1)}}`],
])('a bucket in %s', (_, newName) => {
  /** Returns a bucket with built indexes, and a view of it without them. */
  async function newBucket(declared: object = indexes) {
    const users = client.bucket(newName(), { indexes: declared });
    await users.put('first', {});
    return { users, unaware: client.bucket(users.name) };
  }

  it('leaves no mark and lists its entries, however it is written', async () => {
    const { users, unaware } = await newBucket();
    await using lease = await client.lease({ ttlMs: 60_000 });
    await using guard = await client.mutex(users.name).acquire();
    const { version } = await users.create('ada', user('a'));
    await users.cas('ada', { expectedVersion: version }, user('b'));
    await users.update('ada', () => user('c'));
    await users.put('ada', user('d'), { ttlMs: HOUR_MS, idempotencyKey: createIdempotencyKey() });
    await users.put('ada', user('e'), { keepTtl: true, guard });
    await users.touch('ada', HOUR_MS);
    await users.persist('ada');
    await users.revert('ada', version);
    await users.put('ben', user('f'), { lease });
    await client.atomic().in(users).put('cy', user('g')).put('cy', user('h')).put('di', user('i')).commit();
    await client.transaction((tx) => {
      tx.in(users).put('cy', user('i'));
      tx.in(users).put('di', user('h'));
    });
    await users.delete('di');
    expect(await marksOf(users.name)).toEqual({ ever: 0, records: [] });
    expect(await entriesOf(client, users.name)).toHaveLength(6);

    await unaware.clear();
    await expect.poll(() => entriesOf(client, users.name)).toEqual([]);
  });

  it('covers the record of an unaware writer by a touch', async () => {
    const { users, unaware } = await newBucket();
    await unaware.put('ada', user('a'));
    await users.touch('ada', HOUR_MS);
    expect((await marksOf(users.name)).records).toEqual([]);
    await unaware.delete('ada');
    await expect.poll(() => entriesOf(client, users.name)).toEqual([]);
  });

  it('refuses a value that an unaware writer has taken, in every way to write', async () => {
    const { users, unaware } = await newBucket();
    const writes = [
      (next: object) => users.put('ben', next),
      (next: object) => users.create('ben', next),
      (next: object) => users.update('ben', () => next),
      (next: object) => client.atomic().in(users).put('ben', next).commit(),
      (next: object) => client.transaction((tx) => tx.in(users).put('ben', next)),
    ];
    for (const [at, write] of writes.entries()) {
      await unaware.put('ada', user(`e${at}`));
      await expect(write(user(`e${at}`))).rejects.toMatchObject(taken('ben', 'ada'));
    }
    await users.put('ben', user('e0'));
  });

  it('refuses a value while its entry expires, and after it was deleted', async () => {
    const { users } = await newBucket();
    await users.put('ada', { email: 'a' });
    const [entry] = await entriesOf(client, users.name);
    const claim = () => expect(users.create('ben', { email: 'a' })).rejects.toMatchObject(taken('ben', 'ada'));
    await client.touch(entry!, 100);
    while ((await marksOf(users.name)).ever === 0) await claim();
    await claim();
    await expect.poll(() => entriesOf(client, users.name)).toEqual([entry]);
    await client.delete(entry!);
    await claim();
  });

  it('updates a duplicate, which stays marked and keeps its value when the holder goes', async () => {
    const { users, unaware } = await newBucket({
      email: { unique: true, keys: (each: { emails?: [] }) => each.emails },
    });
    await users.put('ada', { emails: ['a'] });
    await unaware.put('ben', { emails: ['a'] });
    await users.put('ben', { emails: ['a', 'b'] });
    expect((await marksOf(users.name)).records).toEqual(['ben']);
    expect((await users.index('email').get('a'))?.key).toBe('ada');
    await users.delete('ada');
    await expect(users.put('cy', { emails: ['a'] })).rejects.toMatchObject(taken('cy', 'ben'));
    await expect(users.put('cy', { emails: ['b'] })).rejects.toMatchObject(taken('cy', 'ben'));
    await unaware.delete('ben');
    await expect.poll(() => entriesOf(client, users.name)).toEqual([]);
  });

  it('marks one of two duplicates that are updated together and have no entry', async () => {
    const { users, unaware } = await newBucket();
    for (const key of ['ada', 'ben']) await unaware.put(key, { email: 'a' });
    await client.atomic().in(users).put('ada', user('a')).put('ben', user('a')).commit();
    expect((await marksOf(users.name)).records).toHaveLength(1);
  });

  it('does not settle for an update that keeps its unique value', async () => {
    const { users, unaware } = await newBucket();
    await users.put('ada', user('a'));
    await unaware.put('ben', user('b'));
    const update = () => users.update('ada', () => ({ ...user('a'), age: 36 }));
    expect(await requestsOf(client, update)).toEqual(['get', 'atomic']);
  });

  it('is cleared without a look at its entries', async () => {
    const { users, unaware } = await newBucket();
    const requestsToClear = async (bucket: typeof unaware) => {
      for (const key of ['first', 'second']) await users.put(key, user(key));
      return (await requestsOf(client, () => bucket.clear())).filter((type) => type !== 'index-marks').sort();
    };
    expect(await requestsToClear(users)).toEqual(await requestsToClear(unaware));
    await expect.poll(() => entriesOf(client, users.name)).toEqual([]);
  });
});

describe('a bucket in several partitions', () => {
  it('creates a record after one round of reads', async () => {
    const users = client.bucket('created', { indexes });
    await users.put('first', {});
    const requests = await requestsOf(client, () => users.create('ada', user('a')));
    // The get reads the unique entry, and not the record. The other index asks one partition for its state.
    expect(requests.sort()).toEqual(['atomic', 'get', 'index-entry', ...Array(4 + 1).fill('index-marks')]);
    await expect(users.create('first', user('a'))).rejects.toMatchObject(refusal('already-exists'));
  });

  // The settling reads the marks in two passes.
  it.each([1, 2])('refuses a value whose holder is repaired, and loses its entry again in pass %i', async (pass) => {
    const options = { indexes: { email: indexes.email } };
    const name = `raced${pass}`;
    const users = client.bucket(name, options);
    await users.put('first', {});
    const entry = `${name}#index#uemail,sa,`;
    const groupOf = (key: string) => groupOfKey(client.context().core.layout, Buffer.from(key));
    const holder = ['a', 'b', 'c', 'd'].find((key) => groupOf(`${name}/${key}`) !== groupOf(entry))!;
    await client.bucket(name).put(holder, user('a'));

    await using claimant = await cluster.connect();
    const context = claimant.context();
    await placeForWrite(context, indexesOf(claimant.bucket(name, options)), {});
    const submit = context.submit.bind(context);
    const early: Promise<unknown>[] = [];
    let passes = 0;
    const race = async () => {
      passes += 1;
      if (passes > pass) return;
      // The entry's group answers for the entry and for its marks before the holder's group does.
      await expect.poll(() => early.length).toBe(1 + passes);
      await Promise.all(early);
      if (passes === 1) await users.touch(holder, HOUR_MS);
      if (passes === pass) expect((await client.delete(entry)).existed).toBe(true);
    };
    context.submit = async (operation, callOptions, level, address) => {
      const group = address?.group;
      if (operation.type === 'index-marks' && group === groupOf(`${name}/${holder}`)) await race();
      const reply = submit(operation, callOptions, level, address);
      if (operation.type.startsWith('index-') && group === groupOf(entry)) early.push(reply);
      return reply;
    };
    const claim = claimant.bucket(name, options).create('ben', user('a'));
    await expect(claim).rejects.toMatchObject(taken('ben', holder));
  });

  it("finds a record whose mark moves from its entry's partition to its own during the settling", async () => {
    const options = { indexes: { email: indexes.email } };
    const users = client.bucket('moved', options);
    const entry = 'moved#index#uemail,sa,';
    const groupOf = (key: string) => groupOfKey(client.context().core.layout, Buffer.from(key));
    const duplicate = ['a', 'b', 'c', 'd'].find((key) => groupOf(`moved/${key}`) !== groupOf(entry))!;
    await users.put(duplicate, user('a'));
    await client.delete(entry);

    await using reader = await cluster.connect();
    const context = reader.context();
    const submit = context.submit.bind(context);
    const early: Promise<unknown>[] = [];
    let race: Promise<unknown> | undefined;
    const repair = async () => {
      // The record's group answers the look-up and the settler before the entry's group answers the settler.
      await expect.poll(() => early.length).toBe(2);
      await Promise.all(early);
      await client.bucket('moved').put('thief', user('a'));
      await client.put(entry, 'thief');
      await expect(users.reindex()).rejects.toMatchObject({ duplicates: [{ key: duplicate }] });
      await users.delete('thief');
    };
    context.submit = async (operation, callOptions, level, address) => {
      const group = address?.group;
      if (operation.type === 'index-marks' && group === groupOf(entry)) await (race ??= repair());
      const reply = submit(operation, callOptions, level, address);
      if (operation.type === 'index-marks' && group === groupOf(`moved/${duplicate}`)) early.push(reply);
      return reply;
    };
    expect(await reader.bucket('moved', options).index('email').get('a')).toMatchObject({ key: duplicate });
  });

  it('is cleared of the entries that an unaware writer has put', async () => {
    const users = client.bucket('imported', { indexes });
    await users.put('first', {});
    for (const key of ['a', 'b', 'c', 'd']) {
      await client.put(`imported/${key}`, JSON.stringify({ email: key }));
      await client.put(`imported#index#uemail,s${key},`, key);
    }
    await users.clear();
    await expect.poll(() => entriesOf(client, 'imported')).toEqual([]);
    await expect.poll(() => marksOf('imported')).toMatchObject({ records: [] });
  });
});

describe('a put in a bucket within one partition', () => {
  const newBucket = () => client.bucket(`{b${(count += 1)}}`, { indexes });

  it('is one request, once a new client has checked the indexes, and replaces the old entries', async () => {
    const { name } = newBucket();
    await client.bucket(name, { indexes }).put('ada', user('a'));
    await using fresh = await cluster.connect();
    const users = fresh.bucket(name, { indexes });
    const first = await requestsOf(fresh, () => users.put('ada', user('b')));
    expect(first).toEqual(['get', 'get', 'index-marks', 'scan', 'get', 'atomic']);
    expect(await requestsOf(fresh, () => users.put('ada', user('b')))).toEqual(['atomic']);
    expect(await requestsOf(fresh, () => users.create('ben', user('a'), { ttlMs: HOUR_MS }))).toEqual(['atomic']);
    expect(await keysOf(users.index('email').scan())).toEqual(['ben', 'ada']);
    const lifetimes = await Promise.all((await entriesOf(client, name)).map((entry) => client.ttl(entry)));
    expect(lifetimes.map((each) => each!.expiresInMs! > HOUR_MS)).toEqual([true, false, true, false]);
  });

  it('is one request again once the client has settled an unaware write', async () => {
    const users = newBucket();
    await users.put('ada', user('a'));
    await client.bucket(users.name).put('ben', user('b'));
    // A put that keeps its value claims nothing, and still gets the client to settle.
    await expect.poll(() => requestsOf(client, () => users.put('ada', user('a')))).toEqual(['atomic']);
  });

  it('replays its result and its violation under an idempotency key', async () => {
    const users = newBucket();
    await users.put('first', {});
    const [put, violate] = [{ idempotencyKey: createIdempotencyKey() }, { idempotencyKey: createIdempotencyKey() }];
    const { version } = await users.put('ada', user('a'), put);
    await expect(users.put('ben', user('a'), violate)).rejects.toMatchObject(taken('ben', 'ada'));
    await users.delete('ada');
    expect((await users.put('ada', user('a'), put)).version).toBe(version);
    await expect(users.put('ben', user('a'), violate)).rejects.toMatchObject(refusal('unique-violation'));
    expect(await users.count()).toBe(1);
  });

  it('is a transaction while the index is not ready, and is not rejected each time', async () => {
    await using other = await cluster.connect();
    refuseRegistrations(other);
    const users = other.bucket(newBucket().name, { indexes });
    await client.bucket(users.name).put('ada', user('a'));
    await expect(users.put('ben', user('a'))).rejects.toMatchObject(taken('ben', 'ada'));
    await users.put('ben', user('b'));
    const requests = await requestsOf(other, () => users.put('ben', user('c')));
    expect(requests.filter((type) => type === 'atomic')).toHaveLength(1);
    expect(await entriesOf(client, users.name)).toHaveLength(2);
  });

  it('builds the index again in a bucket that was deleted with its markers', async () => {
    const users = newBucket();
    await users.put('ada', user('a'));
    await client.deletePrefix(users.name);
    await users.put('ben', user('a'));
    expect((await users.index('email').get('a'))?.key).toBe('ben');
  });
});
