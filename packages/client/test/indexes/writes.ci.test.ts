/** The writes of a bucket with indexes behave as those of a plain one, and give entries the right lifetime. */
import { describe, expect, it } from 'vitest';
import { createIdempotencyKey, idempotencyKeyFrom, json } from '../../src/index.ts';
import { refusal, sharedCluster } from '../shared-cluster.ts';
import { entriesOf, indexes, keysOf, schema } from './support.ts';

const cluster = await sharedCluster();
const [client, other] = [cluster.client, await cluster.connect()];
const HOUR_MS = 3_600_000;

/** Returns the bucket with a schema that runs `interfere` once, between the reads and the commit of a write. */
function interrupted(name: string, interfere: () => Promise<unknown>) {
  let pending: typeof interfere | undefined = interfere;
  const validate = async (value: { isSlow?: boolean }) => {
    const run = decoded.has(value) && value.isSlow === true ? pending : undefined;
    if (run !== undefined) pending = undefined;
    await run?.();
    return { value };
  };
  const decoded = new WeakSet<object>();
  const decode = (bytes: Uint8Array) => {
    const value = json<object>().decode(bytes);
    decoded.add(value);
    return value;
  };
  const options = { codec: { ...json(), decode }, schema: { '~standard': { version: 1, vendor: 'test', validate } } };
  return client.bucket(name, { ...options, indexes });
}

describe.each([
  ['plain', {}],
  ['indexed', { indexes }],
])('the results of the %s bucket', (name, options) => {
  it('have the versions of the record, and only the steps of the caller', async () => {
    const users = client.bucket(name, options);
    const { version, served } = await users.put('ada', { email: 'a' });
    expect(await users.get('ada')).toMatchObject({ version, served: { group: served.group } });
    expect(await users.cas('ada', { expected: { email: 'x' } }, {})).toMatchObject({ version, value: { email: 'a' } });
    const failed = await client.atomic().in(users).check('ada', { absent: true }).put('ben', { email: 'a' }).commit();
    expect(failed).toMatchObject({ applied: false, failed: [{ keyText: `${name}/ada`, version }] });
    const done = await client.atomic().get(`${name}/ada`).in(users).delete('ben').put('cy', { team: 'x' }).commit();
    expect(done).toMatchObject({
      results: [{ version }, { existed: false }, await users.ttl('cy').then((cy) => ({ version: cy?.version }))],
    });
    expect(await users.delete('ada')).toMatchObject({ existed: true, served: { group: served.group } });
    expect(await users.delete('ada')).toMatchObject({ existed: false, version: 0 });
  });

  it('follow the guard, and the order of the calls', async () => {
    const users = client.namespace('shop/').bucket(name, options);
    const held = await client.namespace('shop/').mutex(name).acquire();
    await Promise.all(['a', 'b', 'c'].map((email) => users.put('ada', { email }, { guard: held })));
    await held.release();
    await expect(users.put('ben', { email: 'c' }, { guard: held })).rejects.toMatchObject(refusal('lock-lost'));
    await expect(users.delete('ada', { guard: held })).rejects.toMatchObject(refusal('lock-lost'));
    expect((await users.get('ada'))?.value).toEqual({ email: 'c' });
  });
});

describe('an idempotency key', () => {
  it('replays the result after a conflict, even when the value is taken by now', async () => {
    const users = other.bucket('replay', { indexes });
    const idempotencyKey = idempotencyKeyFrom('sign-up');
    const slow = interrupted('replay', () => users.put('ada', { email: 'meanwhile' }));
    const put = () => slow.put('ada', { email: 'a', isSlow: true }, { idempotencyKey });
    const { version } = await put();
    await users.put('ada', { email: 'later' });
    expect((await put()).version).toBe(version);
    await users.put('ben', { email: 'a' });
    expect((await put()).version).toBe(version);
    expect((await users.index('email').get('later'))?.key).toBe('ada');
    await expect(users.put('ada', {}, { idempotencyKey })).rejects.toMatchObject({ code: 'idempotency-conflict' });
  });

  it('replays a violation, a creation, a touch and a deletion', async () => {
    const users = client.bucket('replays', { indexes });
    const [create, violate, touch, remove] = Array.from({ length: 4 }, () => ({
      idempotencyKey: createIdempotencyKey(),
    }));
    const results = [];
    for (let round = 0; round < 2; round += 1) {
      const { version } = await users.create('ada', { email: 'a' }, create);
      await expect(users.create('ben', { email: 'a' }, violate)).rejects.toMatchObject(refusal('unique-violation'));
      const touched = await users.touch('ada', HOUR_MS, touch);
      results.push([version, touched.existed, (await users.delete('ada', remove)).existed]);
    }
    expect(results[1]).toEqual(results[0]);
    expect(await users.count()).toBe(0);
  });
});

describe('concurrent writers', () => {
  it('all write one record, and leave one entry', async () => {
    const buckets = [client, other].map((each) => each.bucket('hot', { indexes }));
    const write = (at: number) =>
      buckets[at % 2]!.put('ada', { email: `e${at}` }, at % 3 === 0 ? { idempotencyKey: createIdempotencyKey() } : {});
    await Promise.all(Array.from({ length: 16 }, (_, at) => write(at)));
    expect(await entriesOf(client, 'hot')).toHaveLength(1);
  });

  it('have one winner for a unique value', async () => {
    const buckets = [client, other].map((each) => each.bucket('race', { indexes }));
    const claims = Array.from({ length: 10 }, (_, at) => buckets[at % 2]!.create(`u${at}`, { email: 'a' }));
    const codes = await Promise.all(
      claims.map((claim) =>
        claim.then(
          () => 'won',
          (error: { code: string }) => error.code,
        ),
      ),
    );
    expect(codes.toSorted()).toEqual([...Array<string>(9).fill('unique-violation'), 'won']);
  });

  it('can write a thousand records in one transaction', { tags: 'release' }, async () => {
    const users = client.bucket('bulk', { indexes });
    const keys = Array.from({ length: 1000 }, (_, at) => `u${at}`);
    const atomic = client.atomic().in(users);
    for (const key of keys) atomic.put(key, { email: key, team: 'x' });
    await atomic.commit({ timeoutMs: 30_000 });
    expect(await keysOf(users.index('team').getAll('x'))).toEqual(keys.toSorted());
    await client.transaction((tx) => {
      for (const key of keys) tx.in(users).delete(key);
    });
    expect(await entriesOf(client, 'bulk')).toEqual([]);
  });
});

describe('an entry', () => {
  /** The whole hours that each entry of the bucket has left. */
  async function hoursOf(name: string): Promise<(number | undefined)[]> {
    const lifetimes = await Promise.all((await entriesOf(client, name)).map((key) => client.ttl(key)));
    return lifetimes.map((lifetime) => lifetime?.expiresInMs && Math.floor(lifetime.expiresInMs / HOUR_MS));
  }

  it('expires after its record, and only if that has a TTL', async () => {
    const users = client.bucket('lives', { schema, indexes, ttlMs: HOUR_MS });
    await using lease = await client.lease({ ttlMs: 60_000 });
    const user = (value: string) => ({ email: value, team: value });
    const steps: [() => Promise<unknown>, number | undefined][] = [
      [() => users.put('ada', user('a')), 1],
      [() => users.touch('ada', 3 * HOUR_MS), 3],
      [() => users.put('ada', user('a'), { keepTtl: true }), 3],
      [() => users.update('ada', () => user('b'), { keepTtl: true }), 3],
      [() => users.persist('ada'), undefined],
      [() => users.put('ada', user('c'), { keepTtl: true }), undefined],
      [() => users.touch('ada'), 1],
      [() => users.put('ada', user('c'), { lease }), undefined],
      [() => users.put('ada', user('d'), { keepTtl: true }), undefined],
      [() => client.atomic().in(users).put('ada', {}).put('ada', user('e'), { keepTtl: true }).commit(), 1],
    ];
    for (const [step, hours] of steps) {
      await step();
      expect(await hoursOf('lives'), String(step)).toEqual([hours, hours]);
    }
  });

  it('gets the new TTL of a record that is touched while a write keeps its TTL', async () => {
    const users = other.bucket('touched', { indexes });
    await users.put('ada', {}, { ttlMs: HOUR_MS });
    let touched: Promise<unknown> | undefined;
    const submit = client.context().submit.bind(client.context());
    client.context().submit = async (operation, ...rest) => {
      const reply = await submit(operation, ...rest);
      if (operation.type === 'ttl') await (touched ??= users.touch('ada', 5 * HOUR_MS));
      return reply;
    };
    await client.bucket('touched', { indexes }).put('ada', { team: 'x' }, { keepTtl: true });
    client.context().submit = submit;
    expect(touched).toBeDefined();
    expect(await hoursOf('touched')).toEqual([5]);
  });
});
