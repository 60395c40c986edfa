import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { registrationOf } from '@kvorum/test-support/indexes';
import { ClientContext } from '../../src/calls/context.ts';
import { richJson } from '../../src/index.ts';
import { collect, sharedCluster } from '../shared-cluster.ts';
import { entriesOf, indexes, keysOf, schema } from './support.ts';

const { client } = await sharedCluster();

/** Writes records past the indexes, and returns the bucket with them. */
async function existing(name: string, records: Record<string, object>) {
  await Promise.all(Object.entries(records).map(([key, value]) => client.bucket(name).put(key, value)));
  return client.bucket(name, { schema, indexes });
}

/** Returns a function that lists the requests that the client has submitted since. */
function recordRequests() {
  const submit = vi.spyOn(client.context().core, 'submit');
  onTestFinished(() => submit.mockRestore());
  return () => submit.mock.calls.map(([operation]) => operation);
}

describe('reindex', () => {
  it('builds a new index beside another run', async () => {
    const users = await existing('new', { ada: { email: 'a', team: 'x' }, ben: { email: 'b', team: 'x' } });
    const runs = await Promise.all([users.reindex(), users.reindex()]);
    expect(runs).toMatchObject([{ records: 2 }, { records: 2 }]);
    expect(await keysOf(users.index('team').getAll('x'))).toEqual(['ada', 'ben']);
    expect(await users.reindex()).toEqual({ records: 2, written: 0, deleted: 0, dropped: [] });
  });

  it('repairs what other programs have written, deleted and touched', async () => {
    const users = await existing('bypassed', {});
    for (const key of ['changed', 'deleted', 'persisted']) await users.put(key, { email: key }, { ttlMs: 60_000 });
    await existing('bypassed', { changed: { email: 'deleted' }, added: { email: 'added' } });
    await client.delete('bypassed/deleted');
    await client.persist('bypassed/persisted');
    // The servers delete the entry of the deleted record.
    await expect.poll(() => entriesOf(client, 'bypassed')).toHaveLength(2);
    expect(await users.reindex()).toEqual({ records: 3, written: 3, deleted: 1, dropped: [] });
    expect(await keysOf(users.index('email').scan())).toEqual(['added', 'changed', 'persisted']);
    for (const key of await entriesOf(client, 'bypassed')) expect((await client.ttl(key))?.expiresInMs).toBeUndefined();
  });

  it('reads single keys only where the entries differ from the records', async () => {
    const records = Object.fromEntries(Array.from({ length: 20 }, (_, at) => [at, { email: `${at}` }]));
    const users = await existing('cheap', records);
    await users.reindex();
    await existing('cheap', { late: { email: 'late' } });
    const sent = recordRequests();
    expect(await users.reindex()).toMatchObject({ records: 21, written: 1 });
    const read = sent().filter(({ type, key }) => type === 'get' && !Buffer.from(key).toString().endsWith('late'));
    const keys = read.map(({ key }) => Buffer.from(key).toString());
    expect(keys.filter((key) => !/#index#((uemail|nteam)(#copies)?,|uemail,slate,)$/.test(key))).toEqual([]);
  });

  it('repairs a TTL when nothing else differs', async () => {
    const users = await existing('ttl', {});
    await users.put('ada', { email: 'a' }, { ttlMs: 60_000 });
    await client.persist('ttl/ada');
    expect(await users.reindex()).toMatchObject({ written: 1 });
    await client.touch('ttl/ada', 60_000);
    expect(await users.reindex()).toMatchObject({ written: 1 });
  });

  it('reports duplicates, and builds the index nevertheless', async () => {
    const users = await existing('twins', { a: { email: 'x' }, b: { email: 'x' }, c: { email: 'x', team: 't' } });
    const duplicates = ['b', 'c'].map((key) => ({ index: 'email', key, holder: 'a' }));
    await expect(users.reindex()).rejects.toMatchObject({ code: 'unique-violation', duplicates });
    expect(await registrationOf(client, users)).toEqual({ states: ['verified'], marked: ['b', 'c'] });
    expect(await keysOf(users.index('email').getAll('x'))).toEqual(['a', 'b', 'c']);
    await users.put('c', { email: 'x', team: 'u' });
    expect(await keysOf(users.index('team').getAll('u'))).toEqual(['c']);
    await users.delete('a');
    await users.put('b', { email: 'y' });
    await users.reindex();
    expect(await keysOf(users.index('email').scan())).toEqual(['c', 'b']);
  });

  it('stops at an invalid record, unless the bucket skips it', async () => {
    const users = await existing('invalid', { a: { email: 1 }, b: { email: 'b' } });
    await expect(users.reindex()).rejects.toMatchObject({ code: 'invalid-value', key: 'a' });
    expect((await registrationOf(client, users)).states).toEqual(['registered']);
    const skipped: string[] = [];
    await client.bucket('invalid', { schema, indexes, onInvalid: ({ key }) => skipped.push(key) }).reindex();
    expect([skipped, (await users.index('email').get('b'))?.key]).toEqual([['a'], 'b']);
  });

  it('follows a changed definition, and drops what other definitions have stored under the names', async () => {
    const users = await existing('changing', {});
    await users.put('ada', { email: 'A', team: 'x' });
    const email = { unique: true, key: (user: { email: string }) => user.email.toLowerCase() };
    const next = client.bucket('changing', { indexes: { email, team: { ...indexes.team, unique: true } } });
    expect(await next.reindex()).toEqual({ records: 1, written: 2, deleted: 0, dropped: [] });
    expect(await keysOf(users.index('team').getAll('x'))).toEqual(['ada']);
    expect((await next.reindex({ drop: ['team', 'email', 'unknown'] })).dropped).toEqual(['team', 'email']);
    expect((await next.index('email').get('a'))?.key).toBe('ada');
    expect(await entriesOf(client, 'changing')).toEqual([
      expect.stringMatching(/#uemail\+\w+,sa,$/),
      expect.stringMatching(/#uteam,sx,$/),
    ]);
    const drop = ['email', 'team'];
    expect((await client.bucket('changing', { indexes: {} }).reindex({ drop })).dropped).toEqual(drop);
    expect(await client.count({ prefix: 'changing#' })).toBe(0);
  });

  it('repairs the entries of more bytes than a transaction can read', { tags: 'release' }, async () => {
    const padding = 'x'.repeat(1_000_000);
    for (let number = 0; number < 40; number += 1) await existing('large', { [number]: { number, padding } });
    const key = (sign: number) => (record: { number: number }) => sign * (record.number + 1);
    const by = (sign: number) => client.bucket('large', { indexes: { number: { key: key(sign), version: 1 } } });
    await by(1).reindex();
    expect(await by(-1).reindex()).toMatchObject({ written: 40, deleted: 40 });
  });

  it('repairs a record that an update changes meanwhile without naming its entries', async () => {
    const key = (sign: number) => (record: { n: number }) => (sign > 0 ? undefined : -record.n);
    const by = (sign: number) => client.bucket('kept', { indexes: { n: { key: key(sign), version: 1 } } });
    await by(1).put('a', { n: 1 });
    const { submit } = ClientContext.prototype;
    let updated: Promise<unknown> | undefined;
    using spy = vi.spyOn(ClientContext.prototype, 'submit');
    spy.mockImplementation(async function (this: never, ...args) {
      const isRepair = args[0].type === 'atomic' && args[0].operations.some(({ type }) => type === 'cover');
      if (isRepair) await (updated ??= by(-1).update('a', (record) => ({ ...record, note: 'new' })));
      return submit.apply(this, args);
    });
    await by(-1).reindex();
    expect([updated !== undefined, await keysOf(by(-1).index('n').getAll(-1))]).toEqual([true, ['a']]);
  });

  it('does not finish an index that was dropped meanwhile', async () => {
    await existing('dropped', { a: { email: 'a' } });
    let dropping: Promise<unknown> | undefined;
    const slow = schema.refine(
      () => (dropping ??= client.bucket('dropped', { indexes: {} }).reindex({ drop: ['email'] })),
    );
    const users = client.bucket('dropped', { schema: slow, indexes });
    await expect(users.reindex()).rejects.toMatchObject({ code: 'conflict' });
    expect(await client.count({ prefix: 'dropped#index#uemail,' })).toBe(0);
  });
});

describe('clear', () => {
  it('deletes the entries, except those of records that are written meanwhile', async () => {
    const users = await existing('cleared', {});
    await Promise.all(['a', 'b', 'c'].map((email) => users.put(email, { email })));
    let written: Promise<unknown> | undefined;
    const onProgress = (deleted: number) => void (deleted === 3 && (written = users.put('a', { email: 'b' })));
    expect(await users.clear({ onProgress })).toEqual({ deleted: 3 });
    await written;
    await expect.poll(() => entriesOf(client, 'cleared')).toEqual(['cleared#index#uemail,sb,']);
    expect((await users.index('email').get('b'))?.key).toBe('a');
  });
});

describe('index format 1', () => {
  const fixture = JSON.parse(
    readFileSync(new URL('../../../../fixtures/indexes-1.json', import.meta.url), 'utf8'),
  ) as Record<string, string>;
  const key = (record: { value: never }) => record.value;
  const options = { codec: richJson(), indexes: { 'one/é': { unique: true, key }, many: { key } } };

  it('is read', async () => {
    const old = client.namespace('read/');
    await Promise.all(Object.entries(fixture).map(([name, value]) => old.put(name, value)));
    const bucket = old.bucket('a/b', options);
    const inOrder = await keysOf(bucket.keys());
    expect(inOrder).toHaveLength(12);
    for (const name of Object.keys(options.indexes)) expect(await keysOf(bucket.index(name).scan())).toEqual(inOrder);
  });

  it('is written', async () => {
    const fresh = client.namespace('written/');
    const records = Object.entries(fixture).filter(([name]) => name.startsWith('a/b/'));
    await Promise.all(records.map(([name, value]) => fresh.put(name, value)));
    await fresh.bucket('a/b', options).reindex();
    const stored = (await collect(fresh.scan())).filter(({ keyText }) => !keyText.endsWith('#copies,'));
    expect(Object.fromEntries(stored.map(({ keyText, text }) => [keyText, text]))).toEqual(fixture);
  });
});
