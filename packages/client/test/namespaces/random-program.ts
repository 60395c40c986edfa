/**
 * A random program over all calls that take or return keys. Its transcript omits what depends on the partitions,
 * the time or the token, so a plain client and a namespace must produce the same one.
 */
import fc from 'fast-check';
import type { Bytes, Namespace, WatchEvent } from '../../src/index.ts';
import { collect, outcomeOf } from '../shared-cluster.ts';
import { KvorumError } from '../../src/index.ts';

type Step = (db: Namespace) => unknown;

/** The keys include the namespace's own prefix, and the extremes of the byte order. */
const key = fc.constantFrom<Bytes>(
  ...['a', 'a/1', 'a/2', 'b:1', 'é', '{t}1', 'shop', 'shop/', 'shop/a', 'users/a', '0', '\0'],
  ...[[0x61, 0xff], [0x61, 0xff, 0xff], [0xfe], [0x80, 0]].map((bytes) => Uint8Array.from(bytes)),
);
const anyKey = fc.oneof({ arbitrary: key, weight: 15 }, fc.constantFrom<Bytes>('', new Uint8Array()));
const bound = fc.oneof(key, fc.constantFrom('', 'a/'));
const value = fc.constantFrom('1', '-2', '"text"');
const id = fc.constantFrom('a', 'b', 'shop/');
const optional = <T>(arbitrary: fc.Arbitrary<T>) => fc.option(arbitrary, { nil: undefined, freq: 2 });
const range = { prefix: optional(bound), from: optional(bound), to: optional(bound), snapshot: fc.boolean() };
const page = { cursor: optional(key), limit: optional(fc.integer({ min: 1, max: 4 })) };
const scan = fc.record({ ...range, ...page, reverse: fc.boolean() });

function step<Args extends unknown[]>(
  args: { [Index in keyof Args]: fc.Arbitrary<Args[Index]> },
  run: (db: Namespace, ...args: Args) => unknown,
): fc.Arbitrary<Step> {
  return fc.tuple<Args>(...args).map((given) => (db) => run(db, ...given));
}

const put = step([anyKey, value], (db, k, v) => db.put(k, v));
const anyStep = fc.oneof(
  { arbitrary: put, weight: 6 },
  step([anyKey], (db, k) => db.get(k)),
  step([anyKey], (db, k) => db.delete(k)),
  step([anyKey], (db, k) => db.add(k, 1)),
  step([anyKey, optional(value), value], (db, k, expected, v) => db.cas(k, { expected }, v)),
  step([anyKey, value], (db, k, v) => db.put(k, v, { ttlMs: 3_600_000 })),
  step([anyKey], async (db, k) => [await db.touch(k, 3_600_000), await db.persist(k), await db.ttl(k)]),
  step([anyKey, key, fc.boolean()], (db, a, b, snapshot) => db.getMany([a, b], { snapshot })),
  step([scan], (db, options) => collect(db.scan(options))),
  step([scan], (db, options) => collect(db.keys(options))),
  step([fc.record(range)], (db, options) => db.count(options)),
  step([optional(bound)], async (db, prefix) => {
    // A count waits until every partition has applied an acknowledged transaction. `du` does not.
    await db.count();
    const { keys, entries } = await db.du({ prefix });
    return { keys, entries: byKey(entries.map(({ name, nameText, keys }) => ({ key: name, nameText, keys }))) };
  }),
  step([bound, fc.boolean()], (db, prefix, all) => db.deletePrefix(prefix, { all })),
  step([key, anyKey, key, key], (db, a, b, c, d) =>
    db.atomic().check(a, { absent: true }).put(b, '1').delete(c).get(d).get(b).commit(),
  ),
  step([key, id], (db, k, name) => {
    const users = db.bucket('users');
    return db.atomic().get(k).in(users).check(name, { exists: true }).put('b', 2).delete(name).commit();
  }),
  step([anyKey, key, key, id], (db, a, b, c, name) =>
    db.transaction(async (tx) => {
      const users = tx.in(db.bucket('users'));
      const found = await tx.get(a);
      tx.put(b, found?.value ?? '0');
      tx.delete(c);
      tx.add('counter', 1);
      if ((await users.get(name)) === undefined) users.put(name, 1);
      else users.delete(name);
      return [found, await tx.get(`users/${name}`)];
    }),
  ),
  step([id], (db, name) => db.bucket('users').update(name, (count) => (typeof count === 'number' ? count + 1 : 0))),
  step([optional(id)], (db, from) => collect(db.bucket('users').scan({ from }))),
  step([], async (db) => byKey(await collect(db.bucket('users').history()))),
  step([], (db) => db.bucket('users').clear()),
  step([id, id], async (db, name, nick) => {
    const people = db.bucket('people', { indexes: { nick: { unique: true, key: (person) => person.nick } } });
    await db.transaction((tx) => tx.in(people).delete(nick));
    await people.put(name, { nick });
    return [await people.index('nick').get(nick), await collect(people.index('nick').scan())];
  }),
  step([bound], async (db, prefix) => byKey(await collect(db.history({ prefix })))),
  step([anyKey], async (db, k) => {
    const entries = await collect(db.history({ key: k, limit: 2 }));
    return [entries, entries[1] && (await db.revert(k, entries[1].version))];
  }),
  step([bound, key], async (db, prefix, k) => {
    await using mirror = await db.mirror(prefix);
    return [[...mirror.entries()], mirror.get(k)];
  }),
  step([anyKey], (db, k) => db.waitFor(k, () => true)),
  step([anyKey, key, fc.record({ prefix: optional(bound), ...page })], (db, name, k, options) =>
    db.mutex(name).run(async (held) => {
      await db.put(k, '1', { guard: { name, token: held.token } });
      return [held.name, await db.locks.list(options), await db.locks.get(name)];
    }),
  ),
  step([anyKey], async (db, name) => {
    await using held = await db.election(name).campaign('me');
    return [held.name, await db.election(name).leader(), await db.semaphore(name, 1).state()];
  }),
);

/** Runs the program of a seed, and returns the outcome of each step and the events of a watch of all keys. */
export async function transcriptOf(db: Namespace, seed: number, steps: number): Promise<unknown[]> {
  await using watch = db.watch({ prefix: '', start: 'state' });
  await watch.ready;
  const outcomes: unknown[] = [];
  for (const run of fc.sample(anyStep, { seed, numRuns: steps }))
    outcomes.push(await outcomeOf(() => run(db)).catch(refusalOf));

  await db.put('last', '');
  const changes = (await collect(db.history({ prefix: '' }))).length;
  const events: (WatchEvent & { key: Uint8Array })[] = [];
  for await (const event of watch) if ('key' in event && events.push(event) === changes) break;
  return [...outcomes, byKey(events)].map(comparable);
}

function refusalOf(error: unknown): object {
  if (!(error instanceof KvorumError)) throw error;
  return { code: error.code, operation: error.operation, key: error.key };
}

function byKey<Entry extends { readonly key: Bytes }>(entries: readonly Entry[]): Entry[] {
  return entries.toSorted((a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key)));
}

const OF_PARTITIONS = new Set(['version', 'revision', 'group', 'served', 'hasMore', 'transaction', 'token', 'lease']);
const OF_THE_RUN = new Set(['time', 'author', 'ageMs', 'expiresInMs', 'lifetime']);

function comparable(outcome: unknown): unknown {
  if (outcome instanceof Uint8Array) return Buffer.from(outcome).toString('hex');
  if (Array.isArray(outcome)) return outcome.map(comparable);
  if (outcome instanceof Error) return outcome.name;
  if (typeof outcome !== 'object' || outcome === null) return outcome;
  // The value of an index's copy list has a time, a revision and a digest of its stored key.
  if ('keyText' in outcome && String(outcome.keyText).endsWith('#copies,')) return outcome.keyText;
  const fields = Object.entries(outcome).filter(
    ([name, field]) =>
      !OF_PARTITIONS.has(name) && !OF_THE_RUN.has(name) && !(name === 'cursor' && typeof field === 'string'),
  );
  return Object.fromEntries(fields.map(([name, field]) => [name, comparable(field)]));
}
