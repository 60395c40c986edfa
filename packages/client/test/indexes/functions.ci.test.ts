/** Programs that declare one index with equal or different functions. */
import { readFileSync } from 'node:fs';
import { KvorumError } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { eventually, registrationOf } from '@kvorum/test-support/indexes';
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Client } from '../../src/index.ts';
import { indexesOf } from '../../src/records/indexes/bucket-indexes.ts';
import { identityOf, mayHaveIdentity } from '../../src/records/indexes/function-identity.ts';
import { IndexBuild } from '../../src/records/indexes/index-build.ts';
import { KeySource } from '../../src/records/indexes/key-source.ts';
import { readPlacement } from '../../src/records/indexes/placements.ts';
import { collect, refusal } from '../shared-cluster.ts';
import { entriesOf, keysOf } from './support.ts';

const clusters = {
  1: await startTestCluster({ nodes: 1, partitions: 1 }),
  3: await startTestCluster({ nodes: 1, partitions: 3 }),
};
afterAll(() => Promise.all(Object.values(clusters).map((cluster) => cluster.close())));
afterEach(() => void vi.restoreAllMocks());

const DAY_MS = 24 * 3_600_000;
const exact = (user) => user.email;
const minified = ({ email: e }) => e;
const lowerCase = (user) => user.email.toLowerCase();
/** These have the sample of `exact`, so only the entries tell them apart. */
const lowerCaseText = (user) => (typeof user.email === 'string' ? user.email.toLowerCase() : user.email);
const unlessGuest = (user) => (user.role === 'guest' ? undefined : user.email);
const daysLater = (days: number) => (own: Client) =>
  vi.spyOn(own.context().clock, 'wallMs').mockReturnValue(Date.now() + days * DAY_MS);
let count = 0;

describe('the identity of a function', () => {
  const mayBeEqual = (a, b) => mayHaveIdentity({ key: a }, identityOf({ key: b }));
  const by = (field: string) => (record) => record[field];

  it.each([
    [exact, minified],
    [(order) => [order.status, order.total * 100], ({ total: t, status: s }) => [s, 100 * t]],
    [(post) => post.tags.map((tag) => tag.trim()), (p) => p.tags.map((t) => t.trim())],
    [(user) => `${user.team}:${user.name}`, (user) => user.team + ':' + user.name],
  ])('leaves open whether %s equals %s', (a, b) => {
    expect([identityOf({ key: a }) === identityOf({ key: b }), mayBeEqual(a, b)]).toEqual([false, true]);
  });

  it.each([
    [exact, lowerCase],
    [by('email'), by('name')],
    [(user) => (user.deleted ? undefined : exact(user)), (user) => (user.deleted ? undefined : lowerCase(user))],
    [(order) => order.total * 100, (order) => order.total * 10],
    [(user) => user.name.slice(0, 1), (user) => user.name.slice(0, 2)],
    [(order) => [order.status, order.at], (order) => [order.at, order.status]],
  ])('tells %s from %s', (a, b) => {
    expect([mayBeEqual(a, b), mayHaveIdentity({ key: a, version: 1 }, identityOf({ key: b }))]).toEqual([false, false]);
  });

  it('is the same for each closure of one function, also if that never ends for the stand-in', () => {
    const rootOf = () => (node) => {
      let root = node;
      while (root.parent) root = root.parent;
      return root.name;
    };
    expect(identityOf({ key: rootOf() })).toBe(identityOf({ key: rootOf() }));
  });

  it('ends a loop up to a member of the stand-in after a few rounds', () => {
    const days: unknown[] = [];
    identityOf({
      key: ({ first, last }) => {
        for (let day = first; day <= last; day += 1) days.push(day);
      },
    });
    identityOf({
      key: ({ nights }) => {
        for (let night = 0; night < nights; night += 1) days.push(night);
      },
    });
    expect(days.length).toBeLessThan(1000);
  });

  it('ends a loop that does not touch the stand-in', () => {
    const lengthOf = () => (shift) => {
      const [from, to] = [Number(shift.from), Number(shift.to)];
      let hours = 0;
      while ((from + hours) % 24 !== to + 24) hours += 1;
      return hours;
    };
    expect(identityOf({ key: lengthOf() })).toBe(identityOf({ key: lengthOf() }));
  });
});

describe.each([1, 3] as const)('with %i partitions', (partitions) => {
  const cluster = clusters[partitions];
  const { client } = cluster;

  /** Returns the name of a bucket whose index `exact` has built. */
  async function existing(version?: number): Promise<string> {
    count += 1;
    const users = await program(`b${count}`, exact, version);
    await users.put('ada', { email: 'Ada@x' });
    await users.put('ben', { email: 'ben@x', role: 'guest' });
    return users.name;
  }

  async function program(name: string, key, version?: number, prepare?: (own: Client) => void) {
    const own = await cluster.connect();
    onTestFinished(() => own.close());
    prepare?.(own);
    return own.bucket(name, { indexes: { email: { unique: true, key, version } } });
  }

  const listKey = (name: string) => `${name}#index#uemail#copies,`;
  const functionsPerCopy = async (name: string): Promise<number[]> =>
    JSON.parse((await client.get(listKey(name)))!.text).copies.map(({ functions }) => functions.length);

  /** Waits until a look-up that finds nothing needs no scan of the records. */
  async function ready(users): Promise<void> {
    using scans = vi.spyOn(KeySource.prototype, 'records');
    await eventually(async () => {
      scans.mockClear();
      await users.index('email').get('nobody');
      expect(scans).not.toHaveBeenCalled();
    });
  }

  it('another text of a function shares the entries, and writes none', async () => {
    const name = await existing();
    const before = await collect(client.scan({ prefix: `${name}#index#uemail,` }));
    const users = await program(name, minified);
    expect((await users.index('email').get('Ada@x'))?.key).toBe('ada');
    expect(await users.index('email').count()).toBe(2);
    await ready(users);
    expect(await functionsPerCopy(name)).toEqual([2]);
    const after = await collect(client.scan({ prefix: `${name}#index#uemail,` }));
    expect(after.map(({ version }) => version)).toEqual(before.map(({ version }) => version));
  });

  it('look-ups that start together do not each call the function for every record', async () => {
    const [LOOK_UPS, RECORDS] = [40, 30];
    const older = await program(await existing(), exact);
    await Promise.all(Array.from({ length: RECORDS }, (_, at) => older.put(`user${at}`, { email: `${at}@x` })));
    const key = vi.fn(lowerCase);
    const users = await program(older.name, key);
    await Promise.all(Array.from({ length: LOOK_UPS }, (_, at) => users.index('email').get(`nobody${at}`)));
    expect(key.mock.calls.length).toBeLessThan((LOOK_UPS * RECORDS) / 2);
  });

  it('two texts that start together share one copy', async () => {
    const name = await existing();
    const texts = [lowerCase, ({ email }) => email.toLowerCase()];
    const programs = await Promise.all(texts.map((key) => program(name, key)));
    await Promise.all(programs.map((users) => users.reindex()));
    expect(await functionsPerCopy(name)).toEqual([1, 2]);
  });

  it.each([lowerCase, lowerCaseText])('%s answers at once, and gets its own copy', async (key) => {
    const name = await existing();
    const [older, newer] = [await program(name, exact), await program(name, key)];
    expect((await newer.index('email').get('ada@x'))?.key).toBe('ada');
    await expect(newer.create('eve', { email: 'ADA@x' })).rejects.toMatchObject(refusal('unique-violation'));
    await ready(newer);
    expect(await functionsPerCopy(name)).toEqual([1, 1]);
    await older.put('cy', { email: 'Cy@x' });
    await newer.put('di', { email: 'Di@x' });
    expect(await keysOf(newer.index('email').scan())).toEqual(['ada', 'ben', 'cy', 'di']);
    expect(await keysOf(older.index('email').scan())).toEqual(['ada', 'cy', 'di', 'ben']);
    expect(await older.index('email').count()).toBe(4);
  });

  it('a function that omits more records counts right, and gets its own copy', async () => {
    const name = await existing();
    const users = await program(name, unlessGuest);
    expect(await users.index('email').count()).toBe(1);
    await ready(users);
    expect(await functionsPerCopy(name)).toEqual([1, 1]);
  });

  it('a change that no stored record shows yet gets its own copy', async () => {
    const older = await program(await existing(), exact);
    await older.delete('ada');
    const newer = await program(older.name, lowerCase);
    await newer.reindex();
    await older.put('cy', { email: 'Cy@x' });
    expect((await newer.index('email').get('cy@x'))?.key).toBe('cy');
  });

  it('a changed helper that the stand-in does not reach is noticed at the first use', async () => {
    const through = (helper) => (user) => (typeof user.email === 'string' ? helper(user.email) : undefined);
    const name = await existing();
    await (await program(name, through(String))).reindex();
    const [reader, writer] = await Promise.all(
      [0, 1].map(() =>
        program(
          name,
          through((text) => text.toLowerCase()),
        ),
      ),
    );
    const signUp = expect(writer.create('eve', { email: 'ada@x' })).rejects.toMatchObject(refusal('unique-violation'));
    expect((await reader.index('email').get('ada@x'))?.key).toBe('ada');
    await signUp;
  });

  it('the old version does not undo the repair of a changed helper', async () => {
    vi.spyOn(process, 'emitWarning').mockReturnValue();
    const through = (helper) => (user) => (typeof user.email === 'string' ? helper(user.email) : undefined);
    count += 1;
    const older = await program(`b${count}`, through(String));
    for (let n = 0; n < 20; n += 1) await older.put(`u${n}`, { email: `U${n}` });
    const newer = await program(
      older.name,
      through((text) => text.toLowerCase()),
    );
    await ready(newer);
    await collect(older.index('email').scan());
    await ready(older);
    const counts = [older.index('email').count({ prefix: 'U' }), newer.index('email').count({ prefix: 'u' })];
    expect(await Promise.all(counts)).toEqual([20, 20]);
  });

  it('an interrupted repair leaves the copy unready', async () => {
    const through = (helper) => (user) => (typeof user.email === 'string' ? helper(user.email) : undefined);
    const lower = through((text) => text.toLowerCase());
    count += 1;
    await (await program(`b${count}`, through(String))).put('ada', { email: 'Ada' });
    const compare = vi.spyOn(IndexBuild.prototype, 'compare').mockRejectedValue(new Error('stopped'));
    const first = await program(`b${count}`, lower);
    await first.index('email').get('ada');
    await eventually(async () => expect(compare).toHaveBeenCalled());
    expect((await registrationOf(client, first)).states).toEqual(['registered']);
  });

  it('a first version is compared, and a new one is built', async () => {
    const name = await existing();
    await (await program(name, exact, 1)).reindex();
    await (await program(name, minified, 1)).reindex();
    expect(await functionsPerCopy(name)).toEqual([2]);
    expect(await (await program(name, exact, 2)).reindex()).toMatchObject({ written: 2 });
    expect(await functionsPerCopy(name)).toEqual([2, 1]);
  });

  it('functions that turn out to differ part', async () => {
    vi.spyOn(process, 'emitWarning').mockReturnValue();
    const older = await program(await existing(), exact);
    await older.delete('ada');
    const newer = await program(older.name, lowerCaseText);
    await newer.reindex();
    expect(await functionsPerCopy(older.name)).toEqual([2]);
    for (let n = 0; n < 20; n += 1) await older.put(`u${n}`, { email: `U${n}` });
    await collect(newer.index('email').scan());
    expect(await newer.index('email').count({ prefix: 'u' })).toBe(20);
    await ready(newer);
    expect(await functionsPerCopy(older.name)).toEqual([0, 1]);
    expect(await newer.index('email').count({ prefix: 'u' })).toBe(20);
  });

  it.each([minified, lowerCase])('racing sign-ups through %s and the old function create no duplicate', async (key) => {
    const name = await existing();
    const programs = [await program(name, exact), await program(name, key)];
    await ready(programs[0]);
    for (let round = 0; round < 12; round += 1) {
      const signUps = programs.map((users, at) => users.create(`u${round}-${at}`, { email: `u${round}` }));
      const outcomes = await Promise.all(
        signUps.map((each) =>
          each.then(
            () => 'stored',
            ({ code }) => code,
          ),
        ),
      );
      expect(outcomes.sort()).toEqual(['stored', 'unique-violation']);
    }
  });

  it("an imported list does not vouch for the bucket's own entries", async () => {
    const name = await existing();
    const other = await program(`other-${name}`, lowerCase);
    await other.put('cy', { email: 'Cy@x' });
    const {
      copies: [{ since }],
    } = JSON.parse((await client.get(listKey(name)))!.text);
    const imported = JSON.parse((await client.get(listKey(other.name)))!.text);
    await client.put(listKey(name), JSON.stringify({ ...imported, copies: [{ ...imported.copies[0], since }] }));
    expect((await (await program(name, lowerCase)).index('email').get('ada@x'))?.key).toBe('ada');
  });

  it('a client that may not write compares once, and then needs no scan', async () => {
    const readOnly = (own: Client): void => {
      const context = own.context();
      const submit = context.submit.bind(context);
      context.submit = (operation, ...rest) =>
        ['cas-version', 'index-register', 'atomic'].includes(operation.type)
          ? Promise.reject(new KvorumError('forbidden', 'the token may only read'))
          : submit(operation, ...rest);
    };
    const name = await existing();
    await ready(await program(name, minified, undefined, readOnly));
    expect((await (await program(name, lowerCase, undefined, readOnly)).index('email').get('ada@x'))?.key).toBe('ada');
    expect(await functionsPerCopy(name)).toEqual([1]);
  });

  it.each([
    ['drops a copy that nobody has used for a week', false, 2],
    ['keeps the copy of release 0.8', true, 4],
  ])('a client %s', async (_, isInherited, entries) => {
    const name = await existing();
    if (isInherited) await client.delete(listKey(name));
    await (await program(name, lowerCase)).reindex();
    const users = await program(name, lowerCase, undefined, daysLater(8));
    await users.index('email').get('ada@x');
    await eventually(async () => {
      const { copies } = JSON.parse((await client.get(listKey(name)))!.text);
      expect(copies.at(-1).usedAtMs).toBeGreaterThan(Date.now());
      expect(await entriesOf(client, name)).toHaveLength(entries);
    });
  });

  it('the daily report finds entries that another function has added to a shared copy', async () => {
    const older = await program(await existing(), exact);
    await older.delete('ada');
    await (await program(older.name, lowerCaseText)).reindex();
    await older.put('cy', { email: 'Cy@x' });
    const newer = await program(older.name, lowerCaseText, undefined, daysLater(2));
    await eventually(async () => expect((await newer.index('email').get('cy@x'))?.key).toBe('cy'));
  });

  it('a ninth function replaces the copy that was used least recently', async () => {
    const name = await existing(0);
    for (let version = 1; version <= 8; version += 1) await (await program(name, exact, version)).reindex();
    expect(await functionsPerCopy(name)).toHaveLength(8);
    expect(await client.count({ prefix: `${name}#index#uemail,` })).toBe(0);
  });

  it.runIf(partitions === 1)(
    'a large index of release 0.8 answers at once, unless its first records differ',
    async () => {
      const older = await program(await existing(), exact);
      await Promise.all(Array.from({ length: 1000 }, (_, n) => older.put(`u${n}`, { email: `u${n}` })));
      const placementOf = async (key) => {
        await client.delete(listKey(older.name));
        const [index] = indexesOf(await program(older.name, key)).all;
        return (await readPlacement(await KeySource.open(client.context(), {}), index)).placement;
      };
      expect([(await placementOf(minified)).isOwn, (await placementOf(lowerCase)).isOwn]).toEqual([true, false]);
    },
  );

  describe('a tuple with an absent part', () => {
    const indexes = { age: { key: (member) => [member.team, member.age] } };

    async function members(declared: object) {
      count += 1;
      const bucket = client.bucket(`b${count}`, { indexes: declared });
      await bucket.put('ada', { team: 'red', age: 36 });
      await bucket.put('ben', { team: 'red' });
      await bucket.put('cy', { team: 'red', age: null });
      return bucket;
    }

    it.each([false, true])('sorts first, is selected by null, and is no duplicate (unique: %s)', async (unique) => {
      const byAge = (await members({ age: { ...indexes.age, unique } })).index('age');
      expect(await keysOf(byAge.scan({ prefix: ['red'] }))).toEqual(['ben', 'cy', 'ada']);
      expect(await keysOf(byAge.getAll(['red', null]))).toEqual(['ben', 'cy']);
      expect(await keysOf(byAge.scan({ from: ['red', 0] }))).toEqual(['ada']);
      for (const reverse of [false, true]) {
        const { cursor } = await byAge.page({ limit: reverse ? 2 : 1, reverse });
        const { records } = await byAge.page({ cursor, reverse });
        expect(records.map(({ key }) => key)).toEqual(reverse ? ['ben'] : ['cy', 'ada']);
      }
      for (const value of [['red', undefined], ['red', '36'], ['red'], ['red', null, 1]])
        await expect(byAge.getAll(value)).rejects.toMatchObject(refusal('bad-request'));
      await expect(byAge.get(['red', null])).rejects.toMatchObject(refusal('bad-request'));
    });

    it('is added to the index of release 0.8', async () => {
      const older = await members({ age: { key: (member) => (member.age ? [member.team, member.age] : undefined) } });
      await client.delete(`${older.name}#index#nage#copies,`);
      const bucket = client.bucket(older.name, { indexes });
      expect(await bucket.index('age').count({ prefix: ['red'] })).toBe(3);
      await bucket.reindex();
      expect(await client.count({ prefix: `${older.name}#index#nage,t` })).toBe(3);
      expect(await entriesOf(client, older.name)).toHaveLength(3);
    });
  });
});

describe('copy list format 1', () => {
  const { client } = clusters[1];
  const url = new URL('../../../../fixtures/index-copies-1.json', import.meta.url);
  const fixture = JSON.parse(readFileSync(url, 'utf8')) as Record<string, string>;
  const open = (space: Client, version: number) => {
    const key = (user) => [version === 1 ? user.email : user.email.toLowerCase(), user.team];
    return space.bucket('users', { indexes: { email: { unique: true, key, version } } });
  };
  /** Hides what differs from run to run. */
  const masked = (stored: Record<string, string>) =>
    JSON.stringify(stored).replaceAll(/(?<=\+|id\\":\\"|home\\":\\")[\da-f]+|(?<=(since|Ms)\\":)\d+/g, '?');

  it('is read', async () => {
    const old = client.namespace('read/');
    await Promise.all(Object.entries(fixture).map(([name, value]) => old.put(name, value)));
    for (const version of [2, 1]) expect(await open(old, version).reindex()).toMatchObject({ written: 0, deleted: 0 });
  });

  it('is written', async () => {
    const fresh = client.namespace('written/');
    await open(fresh, 1).put('ada', { email: 'Ada' });
    await open(fresh, 2).reindex();
    const stored = Object.fromEntries((await collect(fresh.scan())).map(({ keyText, text }) => [keyText, text]));
    expect(masked(stored)).toBe(masked(fixture));
  });
});
