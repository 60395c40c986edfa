/** What distinguishes a namespace from a plain client. model.ci.test.ts shows what they have in common. */
import { tracingChannel } from 'node:diagnostics_channel';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { CallTrace, Namespace } from '../../src/index.ts';
import { createIdempotencyKey, idempotencyKeyFrom } from '../../src/index.ts';
import { collect, outcomeOf, refusal, sharedCluster } from '../shared-cluster.ts';

const cluster = await sharedCluster();
const { client } = cluster;

const keysOf = async (db: Namespace): Promise<string[]> => (await collect(db.keys())).map(({ keyText }) => keyText);

describe('the members of a client', () => {
  /** random-program.ts or a test below uses each of them on a namespace. */
  const CONFINED = `get getMany scan keys count du put cas add delete deletePrefix touch persist ttl atomic transaction
    bucket history revert revertPrefix watch mirror waitFor mutex semaphore election locks namespace prefix close`;
  const WITHOUT_KEYS = 'lease leases session servers layout connected leaderOf status ready outsideTransaction';
  const REFUSED = 'backup restore verify inspect cluster tokens';
  const INTERNAL = 'constructor owningNamespace leaseIn context wholeCluster accessToken redisEndpoint';

  it('are each confined, without keys, or refused', () => {
    const members = [client, Object.getPrototypeOf(client)].flatMap((each) => Object.getOwnPropertyNames(each));
    expect(members.sort()).toEqual([CONFINED, WITHOUT_KEYS, REFUSED, INTERNAL].join(' ').split(/\s+/).sort());
  });

  it('are refused with a remedy if they concern the whole cluster', async () => {
    const view = client.namespace('a/').namespace('b/');
    const groups = ['cluster', 'tokens'].flatMap((group) =>
      Object.keys(client[group]).map((name) => view[group][name]),
    );
    const calls = [() => view.backup().next(), () => view.restore(), () => view.verify(), () => view.inspect()];
    for (const call of [...calls, ...groups])
      await expect(call()).rejects.toMatchObject(refusal('bad-request', /use the client that namespace\(\) was/));
  });
});

describe('the prefix', () => {
  it("can be assigned as a program's own property, which changes no call", async () => {
    await using own = Object.assign(await cluster.connect(), { prefix: 'own/' });
    await own.put(`${own.prefix}k`, 'v');
    expect(await client.get('own/k')).toMatchObject({ text: 'v' });
    expect(await own.verify()).toMatchObject({ differing: 0 });
  });

  it('is added as it is, after those of the enclosing namespaces', async () => {
    const view = client.namespace('nest', { allowOverlap: true }).namespace('ed:');
    await view.put('k', 'v');
    expect([client.prefix, view.prefix]).toEqual(['', 'nested:']);
    expect(await client.get('nested:k')).toMatchObject({ text: 'v' });
    expect(view.session.token()).toBe(client.session.token());
  });

  it.each(['', undefined, 7, Uint8Array.of(1), '\ud800'])('cannot be %j', async (prefix) => {
    await expect(outcomeOf(() => client.namespace(prefix))).rejects.toMatchObject(refusal('bad-request', /prefix/));
  });

  it.each(['user1', 'shop/eu', 'кафе', '店', 'user٣', 'cafe\u0301', '𝒜'])(
    'ends in a letter or a digit only on request: %s',
    async (prefix) => {
      for (const parent of [client, client.namespace('outer/')]) {
        for (const options of [undefined, { allowOverlap: false }])
          await expect(outcomeOf(() => parent.namespace(prefix, options))).rejects.toMatchObject(
            refusal('bad-request', /separator.*allowOverlap/),
          );
        expect(parent.namespace(prefix, { allowOverlap: true }).prefix).toBe(parent.prefix + prefix);
      }
    },
  );

  it('counts against the length of keys and lock names', async () => {
    const view = client.namespace('-'.repeat(1000)).namespace('-'.repeat(23));
    await view.put('k', 'v');
    expect(await keysOf(view)).toEqual(['k']);
    expect(await collect(view.keys({ cursor: 'k' }))).toEqual([]);
    expect(await view.du()).toMatchObject({ keys: 1 });
    const tooLarge = refusal('too-large', /1025 bytes, including the 1023 of its namespace's prefix/);
    await expect(view.put('kk', 'v')).rejects.toMatchObject({ ...tooLarge, key: 'kk' });
    await expect(outcomeOf(() => view.mutex('kk'))).rejects.toMatchObject(tooLarge);
    await expect(outcomeOf(() => view.namespace('-'))).rejects.toMatchObject(refusal('too-large', /prefix/));
  });

  it('puts all keys in one partition if it has a tag', async () => {
    const view = client.namespace('{tagged}/');
    const results = await Promise.all(['a', 'b', 'c', '{d}', '{e}'].map((key) => view.put(key, 'v')));
    expect(new Set(results.map(({ served }) => served.group)).size).toBe(1);
  });
});

describe('across namespaces', () => {
  const [a, b] = [client.namespace('one/'), client.namespace('two/')];

  it.each<[string, (db: Namespace, options: object) => Promise<unknown>]>([
    ['put', (db, options) => db.put('k', '1', options)],
    ['touch', (db, options) => db.touch('k', 60_000, options)],
    ['commit', (db, options) => db.atomic().put('k', '1').commit(options)],
    ['atomic.guard', (db, { guard }) => db.atomic().guard(guard).put('k', '1').commit()],
    ['transaction', (db, options) => db.transaction((tx) => tx.put('k', '1'), options)],
    ['bucket.put', (db, options) => db.bucket('b').put('k', 1, options)],
    ['bucket.update', (db, options) => db.bucket('b').update('k', () => 1, options)],
  ])('a held lock guards %s anywhere, and a name and token only in its namespace', async (name, write) => {
    const [held, outer] = [await a.mutex(name).acquire(), await client.mutex(name).acquire()];
    for (const db of [a, b, client]) for (const guard of [held, outer]) await write(db, { guard });
    await outer.release();
    const guard = { name, token: held.token };
    await write(a, { guard });
    await write(client, { guard: { ...guard, name: `one/${name}` } });
    await expect(write(b, { guard })).rejects.toMatchObject({ code: 'lock-lost' });
    await held.release();
    await expect(write(b, { guard: held })).rejects.toMatchObject({ code: 'lock-lost' });
  });

  it.each<[string, (db: Namespace, options: object) => Promise<{ version: number }>]>([
    ['add', (db, options) => db.add('n', 1, options)],
    ['put with a TTL', (db, options) => db.put('k', '1', { ...options, ttlMs: 60_000 })],
    ['commit', (db, options) => db.atomic().put('k', '1').commit(options)],
    ['bucket.put', (db, options) => db.bucket('b').put('k', 1, options)],
  ])('one idempotency key applies %s once in each', async (name, write) => {
    // A partition remembers a key, so the tag makes the namespaces meet.
    const views = [client.namespace('{same}1/'), client.namespace('{same}2/')];
    for (const idempotencyKey of [createIdempotencyKey(), idempotencyKeyFrom(name)]) {
      const versions: number[] = [];
      for (const db of [...views, ...views]) versions.push((await write(db, { idempotencyKey })).version);
      expect(versions[0]).not.toBe(versions[1]);
      expect(versions.slice(2)).toEqual(versions.slice(0, 2));
    }
  });

  it('a bucket keeps its keys in any transaction', async () => {
    const users = b.bucket('users');
    await a.transaction((tx) => ['x', 'y', 'z'].forEach((key) => tx.in(users).put(key, 1)));
    await a.transaction((tx) => tx.in(users).delete('x'));
    await a.atomic().in(users).delete('y').put('w', 1).commit();
    expect(await keysOf(client.namespace('two/users/'))).toEqual(['w', 'z']);
  });

  it('watches of the same stored keys each see their own names, and resume from their cursors', async () => {
    const view = client.namespace('watched/');
    const watches = [client.watch({ prefix: 'watched/' }), view.watch({ prefix: '' }), view.bucket('b').watch()];
    await Promise.all(watches.map(({ ready }) => ready));
    await view.bucket('b').put('1', 1);
    const events = await Promise.all(watches.map(async (watch) => (await watch.batches().next()).value[0]));
    expect(events.map(({ keyText, key }) => keyText ?? key)).toEqual(['watched/b/1', 'b/1', '1']);
    await Promise.all(watches.map((watch) => watch.close()));

    await client.atomic().put('watched/', 'outside').put('watched/next', '').commit();
    const from = events[1].cursor;
    await using resumed = view.watch({ prefix: '', from });
    expect((await resumed.next()).value).toMatchObject({ keyText: 'next', hasMore: false });
    await expect(outcomeOf(() => a.watch({ prefix: '', from }))).rejects.toMatchObject({ code: 'bad-cursor' });
  });

  it('a lock is broken by its name in the namespace', async () => {
    await using held = await a.mutex('broken').acquire();
    expect(await b.locks.break('broken')).toBeUndefined();
    expect(await a.locks.break('broken')).toMatchObject({ token: held.token });
  });
});

it('reverts only its own keys, and reports them by their names', async () => {
  const view = client.namespace('undo/');
  await view.put('kept', 'old');
  const [{ time }] = await collect(view.history({ key: 'kept' }));
  const to = new Date(time.getTime() + 1);
  await vi.waitUntil(
    async () => {
      await client.put('undo0', 'new');
      return (await collect(client.history({ key: 'undo0', limit: 1 })))[0].time > to;
    },
    { interval: 1 },
  );
  await client.cluster.setHistory({ exclude: ['undo/cache/', 'elsewhere/'] });
  onTestFinished(() => client.cluster.setHistory({ exclude: [] }));
  for (const key of ['undo/', 'undo/kept', 'undo/new', 'undo/cache/1', 'elsewhere/1']) await client.put(key, 'new');

  await expect(view.revertPrefix('', { to })).rejects.toMatchObject(refusal('bad-request', /all: true/));
  const { plan } = await view.revertPrefix('', { to, all: true, dryRun: true });
  const reported: string[] = [];
  const result = await view.revertPrefix('', { plan, all: true, onKey: ({ keyText }) => reported.push(keyText) });
  expect(result).toMatchObject({ restored: 1, deleted: 1, excluded: ['cache/'] });
  expect(result.keys.map(({ keyText }) => keyText).sort()).toEqual(['kept', 'new']);
  expect(reported.sort()).toEqual(['kept', 'new']);
  expect(await keysOf(client.namespace('undo', { allowOverlap: true }))).toEqual(['/', '/cache/1', '/kept', '0']);
});

describe('an error', () => {
  const view = client.namespace('e/');
  const signal = AbortSignal.abort();

  it.each<[string, () => Promise<unknown>]>([
    ['get', () => view.get('e/k', { signal })],
    ['getMany', () => view.getMany(['e/k'], { signal })],
    ['bucket.getMany', () => view.bucket('e').getMany(['k'], { signal })],
    ['atomic.commit', () => view.atomic().add('e/k', 2, { max: 1 }).commit()],
    ['transaction', () => view.transaction((tx) => tx.add('e/k', 2, { max: 1 }))],
  ])('of %s names the key without the prefix', async (operation, call) => {
    await expect(call()).rejects.toMatchObject({ operation, key: 'e/k' });
  });

  it('of getMany names a key that it refuses before sending, as it was given', async () => {
    const key = 'e/'.repeat(512);
    await expect(view.getMany(['k', key])).rejects.toMatchObject({ code: 'too-large', operation: 'getMany', key });
  });

  it("of a transaction's read names the key without the prefix", async () => {
    const controller = new AbortController();
    const body = (tx) => {
      controller.abort();
      return tx.get('e/k');
    };
    await expect(view.transaction(body, { signal: controller.signal })).rejects.toMatchObject({
      code: 'cancelled',
      key: 'e/k',
    });
  });

  it('is the same for unknown options and extra arguments', async () => {
    await expect(view.put('k', 'v', { nx: true })).rejects.toMatchObject(refusal('bad-request', /"nx"/));
    await expect(view.put('k', 'v', {}, { ttlMs: 1000 })).rejects.toMatchObject(refusal('bad-request', /too many/));
    await expect(outcomeOf(() => view.namespace('a/', { ttlMs: 1000 }))).rejects.toMatchObject(refusal('bad-request'));
    await expect(outcomeOf(() => view.namespace('tenant/', 42))).rejects.toMatchObject(refusal('bad-request'));
  });
});

it('traces each call once', async () => {
  const traces: CallTrace[] = [];
  const subscriber = { asyncEnd: (trace: CallTrace) => traces.push(trace) };
  tracingChannel('kvorum:call').subscribe(subscriber);
  onTestFinished(() => tracingChannel('kvorum:call').unsubscribe(subscriber));
  const view = client.namespace('traced/');
  await view.put('k', 'v');
  await view.bucket('b').get('k');
  expect(traces).toMatchObject(['put', 'bucket.get'].map((operation) => ({ operation, node: 1, outcome: 'ok' })));
});

it('lists only the leases that were granted within it, also those of locks', async () => {
  await using shop = client.namespace('leases/shop/');
  await using other = client.namespace('leases/other/');
  const inner = shop.namespace('eu/');
  const idsOf = async (db: Namespace) => new Set((await db.leases.list()).map(({ id }) => id));
  await using outside = await client.lease({ ttlMs: 60_000 });
  const [own, nested, foreign] = await Promise.all([shop, inner, other].map((db) => db.lease({ ttlMs: 60_000 })));
  const [held, foreignHeld] = await Promise.all([shop, other].map((db) => db.mutex('m').acquire()));

  expect(await idsOf(shop)).toEqual(new Set([own.id, nested.id, held.lease.id]));
  expect(await idsOf(inner)).toEqual(new Set([nested.id]));
  expect(await idsOf(other)).toEqual(new Set([foreign.id, foreignHeld.lease.id]));
  expect([...(await idsOf(client))]).toEqual(expect.arrayContaining([outside.id, own.id, foreign.id]));
});

describe('close', () => {
  it('ends what was started through the namespace and those within it, and nothing else', async () => {
    const [view, sibling] = [client.namespace('closed/'), client.namespace('closed/')];
    const inner = view.namespace('in/');
    await using others = await sibling.mutex('taken').acquire();
    await using adopted = await client.lease({ ttlMs: 60_000 });
    await view.leases.keep(adopted.id);
    const [held, lease, mirror] = [
      await inner.mutex('m').acquire(),
      await view.lease({ ttlMs: 60_000 }),
      await inner.mirror(''),
    ];
    await view.put('leased', 'v', { lease });
    const leaders = view.election('e').observe();
    await leaders.next();
    const loops = [view.watch({ key: 'k' }), leaders, inner.status()].map(collect);
    const waits = [view.mutex('taken').acquire(), inner.waitFor('k', () => false)].map((wait) =>
      wait.catch(({ code }) => code),
    );
    const started = inner.bucket('b').update('k', () => 1);

    await view[Symbol.asyncDispose]();
    expect(await keysOf(sibling)).toEqual(['in/b/k']);
    await Promise.all([started, mirror.closed, ...loops]);
    expect(await Promise.all(waits)).toEqual(['closed', 'closed']);
    expect([held, lease, others, adopted].map(({ signal }) => signal.aborted)).toEqual([true, true, false, false]);
    expect((await sibling.locks.list()).locks).toMatchObject([{ nameText: 'taken', waiting: 0 }]);
    for (const call of [() => view.get('k'), () => inner.count(), () => view.bucket('b').get('k')])
      await expect(call()).rejects.toMatchObject(refusal('closed'));
  });

  it.each(['client', 'namespace'])('of the %s lets the body of a lock finish', async (closed) => {
    await using own = await cluster.connect();
    const view = own.namespace(`body/${closed}/`);
    let closing: Promise<void> | undefined;
    await view.mutex('m').run(async () => {
      closing = (closed === 'client' ? own : view).close();
      await closing;
      await view.put('k', 'v');
    });
    expect(await keysOf(client.namespace(view.prefix))).toEqual(['k']);
  });

  it.each([{ force: true }, { timeoutMs: 0 }])(
    'with %j leaves the lock of a running body to expire',
    async (options) => {
      const view = client.namespace(`cut/${Object.keys(options).join()}/`);
      const signal = await new Promise<AbortSignal>((resolve) => {
        void view.mutex('m').run((held) => new Promise(() => resolve(held.signal)));
      });
      await view.close(options);
      expect(signal.aborted).toBe(true);
      expect(await client.locks.get(`${view.prefix}m`)).toBeDefined();
    },
  );

  it('of the client ends its namespaces, also one that is closing', async () => {
    const own = await cluster.connect();
    const view = own.namespace('parent/');
    const events = collect(view.watch({ prefix: '' }));
    await view.mutex('m').acquire();
    void view.transaction(() => new Promise(() => undefined));
    const closing = view.close({ timeoutMs: 3_600_000 });
    await own.close({ timeoutMs: 0 });
    await Promise.all([closing, events]);
    await expect(own.namespace('later/').get('k')).rejects.toMatchObject(refusal('closed'));
    expect(await client.locks.get('parent/m')).toBeUndefined();
  });

  it('is not needed, because a namespace leaves no hook at the client once its work has ended', async () => {
    const { shutdown } = client.context();
    const hooks = new Set<unknown>();
    const counting = (add: (hook: unknown) => () => void) => (hook: unknown) => {
      const remove = add(hook);
      hooks.add(hook);
      return () => {
        hooks.delete(hook);
        remove();
      };
    };
    onTestFinished(() => void vi.restoreAllMocks());
    const [onClose, onDrain] = [shutdown.onClose.bind(shutdown), shutdown.calls.onDrain.bind(shutdown.calls)];
    vi.spyOn(shutdown, 'onClose').mockImplementation(counting(onClose));
    vi.spyOn(shutdown.calls, 'onDrain').mockImplementation(counting(onDrain));

    const view = client.namespace('request/');
    await view.mutex('m').run(async (held) => {
      await view.bucket('b').put('k', 1, { guard: held, signal: held.signal });
      expect(hooks.size).toBeGreaterThan(0);
    });
    await (await view.mirror('')).close();
    for (const events of [view.status(), view.election('e').observe()]) {
      await events.next();
      await events.return();
    }
    await vi.waitUntil(() => hooks.size === 0);
  });
});
