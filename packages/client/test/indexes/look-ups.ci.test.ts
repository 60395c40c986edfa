/** Look-ups beside writers that do not know the index. */
import { KvorumError } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ClientContext } from '../../src/calls/context.ts';
import { ClientCore } from '../../src/core/index.ts';
import { collect, refusal } from '../shared-cluster.ts';
import { entriesOf, indexes, keysOf, schema } from './support.ts';

const clusters = {
  1: await startTestCluster({ nodes: 1, partitions: 1 }),
  4: await startTestCluster({ nodes: 1, partitions: 4 }),
};
afterAll(() => Promise.all(Object.values(clusters).map((cluster) => cluster.close())));
afterEach(() => void vi.restoreAllMocks());

const eventually = (check) => vi.waitFor(check, { timeout: 30_000, interval: 5 });
let count = 0;

/** Returns the types of the operations that clients send during `work`. */
async function requestsOf(work: () => Promise<unknown>): Promise<string[]> {
  const submit = vi.spyOn(ClientCore.prototype, 'submit');
  await work();
  const types = submit.mock.calls.map(([{ type }]) => type);
  submit.mockRestore();
  return types;
}

/** Runs `around` in place of each query and background write. */
function intercept(around: (type: string, send: () => Promise<unknown>) => Promise<unknown>): void {
  const { submit } = ClientContext.prototype;
  vi.spyOn(ClientContext.prototype, 'submit').mockImplementation(function (this: ClientContext, ...args) {
    return around(args[0].type, () => submit.apply(this, args)) as never;
  });
}

function warningsWith(code: string): string[] {
  const messages: string[] = [];
  vi.spyOn(process, 'emitWarning').mockImplementation((message, options) => {
    if (options?.code === code) messages.push(String(message));
  });
  return messages;
}

describe.each([1, 4] as const)('with %i partitions', (partitions) => {
  const cluster = clusters[partitions];

  /** A new client, a verified index, and a view of the same bucket without it. */
  async function setUp() {
    const client = await cluster.connect();
    onTestFinished(() => client.close());
    const name = `b${(count += 1)}`;
    const users = client.bucket(name, { schema, indexes });
    await users.reindex();
    return { client, name, users, plain: client.bucket(name), email: users.index('email'), team: users.index('team') };
  }

  /** Refuses repairs, as a reader's token does. */
  async function freezeEntries(name: string): Promise<void> {
    await cluster.client.cluster.setQuota(`${name}#`, { keys: 1 });
  }

  it.each([{}, { snapshot: true }, { level: 'session' }, { level: 'eventual' }, { level: 'bounded:1000' }])(
    'find the records of a plain writer, in order, with %o',
    async (options) => {
      const { users, plain, email, team } = await setUp();
      await users.put('b', { email: 'b', team: 'x' });
      await users.put('d', { email: 'old', team: 'y' });
      await plain.put('a', { email: 'a', team: 'x' });
      expect((await email.get('a', options))?.key).toBe('a');
      await plain.put('c', { email: 'c', team: 'x' });
      expect(await keysOf(team.getAll('x', options))).toEqual(['a', 'b', 'c']);
      await plain.put('d', { email: 'd', team: 'x' });
      expect(await keysOf(email.scan({ ...options, reverse: true }))).toEqual(['d', 'c', 'b', 'a']);
      expect(await email.get('old', options)).toBeUndefined();
      await plain.put('e', { team: 'x' });
      expect(await team.count({ ...options, value: 'x' })).toBe(5);
    },
  );

  it('repair the entries in the background, even after a hit', async () => {
    const { client, name, users, plain, email } = await setUp();
    await users.put('ada', { email: 'a' });
    // One of these shares a partition with the entry of the hit.
    for (let at = 0; at < 20; at += 1) await plain.put(`u${at}`, { email: `e${at}` });
    await email.get('a');
    await eventually(async () => expect(await entriesOf(client, name)).toHaveLength(21));
  });

  it('resume a repair that an outage has interrupted', async () => {
    const { client, name, plain, team } = await setUp();
    await plain.put('ada', { team: 'x' });
    let failures = 0;
    intercept((type, send) => {
      if (type !== 'atomic' || failures > 0) return send();
      failures += 1;
      return Promise.reject(new KvorumError('unavailable', 'the partition has no leader'));
    });
    await eventually(async () => {
      expect(await keysOf(team.getAll('x'))).toEqual(['ada']);
      expect(await entriesOf(client, name)).toHaveLength(1);
    });
    expect(failures).toBe(1);
  });

  it('find records that cannot be repaired, from every bucket object with its own function', async () => {
    const { client, name, plain, email } = await setUp();
    await freezeEntries(name);
    await plain.put('ada', { email: 'a', team: 'x' });
    expect((await email.get('a'))?.key).toBe('ada');
    const open = (field: string) =>
      client.bucket(name, { indexes: { email: { unique: true, key: (user) => user[field] } } }).index('email');
    const found = await Promise.all([open('email').get('a'), open('team').get('a'), open('team').get('x')]);
    expect(found.map((record) => record?.key)).toEqual(['ada', undefined, 'ada']);
    await eventually(async () => expect(await requestsOf(() => open('email').get('other'))).toHaveLength(partitions));
    await plain.put('ada', { email: 'b' });
    expect([await email.get('a'), (await email.get('b'))?.key]).toEqual([undefined, 'ada']);
    expect(await entriesOf(client, name)).toEqual([]);
  });

  it('return the first holder of a duplicate or both, and warn once', async () => {
    const warnings = warningsWith('KVORUM_INDEX_DUPLICATE');
    const { client, users, plain, email } = await setUp();
    await users.put('zoe', { email: 'secret' });
    await plain.put('ada', { email: 'secret' });
    expect((await email.get('secret'))?.key).toBe('zoe');
    expect(await keysOf(email.getAll('secret'))).toEqual(['ada', 'zoe']);
    for (const reverse of [false, true]) {
      const [first] = await email.getAll('secret', { limit: 1, reverse });
      expect(await keysOf(email.scan({ cursor: first.cursor, reverse }))).toEqual([reverse ? 'ada' : 'zoe']);
    }
    expect(warnings).toEqual([expect.stringMatching(/^(?!.*secret)(?=.*ada)(?=.*zoe).*"email"/)]);
    const next = await client.transaction((tx) => {
      tx.in(users).delete('zoe');
      return tx.in(users).index('email').get('secret');
    });
    expect([next?.key, (await email.get('secret'))?.key]).toEqual(['ada', 'ada']);
  });

  it('pass over the records of other writers that have no position', async () => {
    const { client, name, plain, email } = await setUp();
    await client.put(`${name}/broken`, 'no JSON');
    await client.put(`${name}/`, '{"email":"a"}');
    await client.put(Buffer.concat([Buffer.from(`${name}/`), Buffer.of(0xff)]), '{"email":"a"}');
    await plain.put('ada', { email: 'a' });
    expect(await keysOf(email.scan())).toEqual(['ada']);
    expect(await email.get('b')).toBeUndefined();
  });

  it.each([
    ['fails the schema', '{"email":"b","team":1}'],
    ['has a rounded integer', '{"email":"b","id":1234567890123456789}'],
  ])("reject in the range of another writer's record that %s, which holds its unique value", async (_, stored) => {
    const { client, name, users, email } = await setUp();
    await users.put('ada', { email: 'a' });
    await client.put(`${name}/ben`, stored);
    const invalid = { code: 'invalid-value', key: 'ben' };
    const inTransaction = () => client.transaction((tx) => tx.in(users).index('email').get('b'));
    for (const lookUp of [() => email.get('b'), () => email.getAll('b'), email.page, email.count, inTransaction])
      await expect(lookUp()).rejects.toMatchObject(invalid);
    expect(await keysOf(email.scan({ to: 'b' }))).toEqual(['ada']);
    await expect(users.put('cy', { email: 'b' })).rejects.toMatchObject({ code: 'unique-violation', holder: 'ben' });
    const unbuilt = client.bucket(name, { schema, indexes: { other: indexes.email } });
    await expect(unbuilt.put('cy', { email: 'b' })).rejects.toMatchObject({ holder: 'ben' });
    await users.put('ben', { email: 'b' });
    expect(await keysOf(email.scan())).toEqual(['ada', 'ben']);
  });

  it('return an invalid record through raw', async () => {
    const { users, plain } = await setUp();
    await plain.put('ada', { email: 'a', team: 1 });
    expect(await users.raw.index('email').get('a')).toMatchObject({ value: { team: 1 } });
    expect(await keysOf(users.raw.index('email').scan())).toEqual(['ada']);
  });

  it('reject at an invalid record that has entries, unless the bucket skips it', async () => {
    const { client, name, users, email, team } = await setUp();
    for (const key of ['ada', 'ben', 'cy']) await users.put(key, { email: key, team: 'x' });
    await client.put(`${name}/ben`, 'no JSON');
    const invalid = { code: 'invalid-value', key: 'ben' };
    await expect(email.get('ben')).rejects.toMatchObject(invalid);
    await expect(team.getAll('x')).rejects.toMatchObject(invalid);
    expect(await keysOf(email.scan({ from: 'c' }))).toEqual(['cy']);
    const skipping = client.bucket(name, { schema, indexes, onInvalid: 'skip' }).index('team');
    expect(await skipping.page({ limit: 2 })).toMatchObject({ records: [{ key: 'ada' }, { key: 'cy' }] });
    expect(await skipping.count()).toBe(2);
  });

  it('find a record whose entry has been overwritten to name an invalid record', async () => {
    const { client, name, users, team } = await setUp();
    await users.put('ada', { team: 'x' });
    await client.put(`${name}/broken`, 'no JSON');
    await client.put((await entriesOf(client, name))[0], 'broken');
    expect([await keysOf(team.getAll('x')), await team.count()]).toEqual([['ada'], 1]);
  });

  it("find a plain writer's record in a transaction", async () => {
    const { client, users, plain } = await setUp();
    await plain.put('ada', { email: 'a' });
    expect((await client.transaction((tx) => tx.in(users).index('email').get('a')))?.key).toBe('ada');
  });

  it('find a record whose entry is destroyed after each round of settling', async () => {
    const { client, name, users, plain, email } = await setUp();
    await users.put('ada', { email: 'a' });
    const [entry] = await entriesOf(client, name);
    for (const lookUp of [async () => [await email.get('a')], () => email.getAll('a')]) {
      await plain.put('other', {});
      // The entry is missing only while a page is read, and a writer that knows the index restores it at once.
      let turn: Promise<unknown> = Promise.resolve();
      intercept((type, send) => {
        if (!type.startsWith('index-entr')) return send();
        return (turn = turn.then(async () => {
          await client.delete(entry);
          const answer = await send();
          await users.put('ada', { email: 'a' });
          return answer;
        }));
      });
      expect(await keysOf(lookUp())).toEqual(['ada']);
      vi.restoreAllMocks();
    }
  });

  it('rely on no round that began before them, and let a round outlive its caller', async () => {
    const { client, name, plain, email } = await setUp();
    await plain.put('ada', { email: 'a' });
    let open: () => void;
    const gate = new Promise<void>((resolve) => (open = resolve));
    let isHeld = false;
    intercept(async (type, send) => {
      isHeld ||= type === 'get';
      if (type === 'get') await gate;
      return send();
    });
    const caller = new AbortController();
    const first = email.get('a', { signal: caller.signal });
    await eventually(() => expect(isHeld).toBe(true));
    caller.abort();
    await expect(first).rejects.toMatchObject({ code: 'cancelled' });
    await plain.put('ben', { email: 'b' });
    await expect(email.get('b', { timeoutMs: 100 })).rejects.toMatchObject(refusal('unavailable'));
    const later = email.get('b');
    open();
    expect((await later)?.key).toBe('ben');
    await eventually(async () => expect(await entriesOf(client, name)).toHaveLength(2));
  });

  it('ask each partition at most once while nothing is marked', async () => {
    const { users, email, team } = await setUp();
    await users.put('ada', { email: 'a', team: 'x' });
    // The first look-up of a client learns the type of the index's values.
    await Promise.all([email.get('b'), team.getAll('y')]);
    expect(await requestsOf(() => email.get('b'))).toHaveLength(partitions);
    expect(await requestsOf(() => team.getAll('y'))).toHaveLength(partitions);
    // The record may be in another partition than its entry.
    const reads = partitions === 1 ? 0 : 1;
    expect((await requestsOf(() => email.get('a'))).length).toBeLessThanOrEqual(1 + reads);
    expect((await requestsOf(() => team.count())).length).toBeLessThanOrEqual(partitions + reads);
  });

  it('need no more requests in a transaction, whose commit still checks them', async () => {
    const { client, users, plain } = await setUp();
    await users.put('ada', { email: 'a' });
    const get = (tx, value: string) => tx.in(users).index('email').get(value);
    if (partitions === 1)
      for (const value of ['a', 'b'])
        expect(await requestsOf(() => client.transaction((tx) => get(tx, value)))).toEqual(['index-entry']);
    for (const [value, interfere] of [
      ['a', () => plain.put('ada', { email: 'a', team: 'x' })],
      ['b', () => users.put('ben', { email: 'b' })],
    ] as const) {
      let onRead: () => void;
      const interference = new Promise<void>((resolve) => (onRead = resolve)).then(interfere);
      const attempts = client.transaction(async (tx) => {
        await get(tx, value);
        onRead();
        await interference;
        tx.put(`${users.name}-log`, value);
        return tx.attempt;
      });
      expect(await attempts).toBeGreaterThan(1);
    }
  });

  it('warn of a function whose input has changed, and check the index', async () => {
    const warnings = warningsWith('KVORUM_INDEX_FUNCTION_CHANGED');
    const { client, name, users, team } = await setUp();
    await Promise.all(Array.from({ length: 20 }, (_, at) => users.put(`u${at}`, { team: 'x' })));
    await collect(team.scan());
    expect(warnings).toEqual([]);
    const upperCase = schema.transform((user) => ({ team: user.team?.toUpperCase() }));
    const changed = client.bucket(name, { schema: upperCase, indexes }).index('team');
    await collect(changed.scan());
    expect(warnings).toEqual([expect.stringMatching(/"team".*new version/)]);
    expect(await changed.count({ value: 'X' })).toBe(20);
    await eventually(async () =>
      expect(await entriesOf(client, name)).toEqual(Array(20).fill(expect.stringContaining(',sX,'))),
    );
  });

  it('do not rely on an index that is built but not registered', async () => {
    const { client, name } = await setUp();
    await client.put(`${name}-old#index#uemail,`, 'built');
    await client.put(`${name}-old/ada`, '{"email":"a"}');
    const email = client.bucket(`${name}-old`, { indexes }).index('email');
    expect((await email.get('a'))?.key).toBe('ada');
  });
});

describe('the mark of an entry that the sweep has passed', () => {
  const { client } = clusters[1];

  /** Leaves a stale entry of a present record. The sweep takes marks in order, and drops that of the absent record. */
  async function setUp() {
    count += 1;
    const name = `passed${count}`;
    const users = client.bucket(name, { schema, indexes });
    await users.put('ada', { email: 'a' });
    await client.put(`${name}#index#uemail,sstale,`, 'ada');
    await client.put(`${name}#index#uemail,slater,`, 'absent');
    await eventually(async () => expect(await entriesOf(client, name)).toHaveLength(2));
    return users;
  }

  it('is settled after its record was removed', async () => {
    const users = await setUp();
    await client.delete(`${users.name}/ada`);
    expect(await users.index('email').get('stale')).toBeUndefined();
    await eventually(async () => expect(await entriesOf(client, users.name)).toEqual([]));
  });

  it('is settled if its record changes during the repair', async () => {
    const users = await setUp();
    let removal: Promise<unknown> | undefined;
    intercept(async (type, send) => {
      if (type === 'atomic') await (removal ??= client.delete(`${users.name}/ada`));
      return send();
    });
    expect(await users.index('email').get('stale')).toBeUndefined();
    await eventually(async () => expect(await entriesOf(client, users.name)).toEqual([]));
    expect(removal).toBeDefined();
  });
});
