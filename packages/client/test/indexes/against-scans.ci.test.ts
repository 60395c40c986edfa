/**
 * Compares every look-up with a filtered scan, after rounds in which clients write, records expire, `reindex` runs and
 * a node is killed. The seed decides the calls; their interleaving is that of a real cluster.
 */
import { seedsUpTo } from '@kvorum/test-support/sample';
import { startTestCluster } from '@kvorum/testing';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Client, IndexedBucket } from '../../src/index.ts';
import { createIdempotencyKey } from '../../src/index.ts';
import { collect } from '../shared-cluster.ts';
import { compareValues, keysOf } from './support.ts';

interface User {
  readonly email?: string;
  readonly team: string;
  readonly score: number;
}

const EMAILS = ['a', 'b', 'c{d}', 'e/\0', '😀', `${'x'.repeat(600)}1`, `${'x'.repeat(600)}2`];
const TEAMS = ['red', 'blue'];
const STEADY = { email: 'steady', team: 'red', score: 0 };
const indexes = {
  email: { unique: true, key: (user: User) => user.email },
  rank: { key: (user: User) => [user.team, user.score] },
};

const key = fc.integer({ min: 0, max: 11 }).map((number) => `u${number}`);
const user = fc.record(
  { email: fc.constantFrom(...EMAILS), team: fc.constantFrom(...TEAMS), score: fc.integer({ min: -2, max: 2 }) },
  { requiredKeys: ['team', 'score'], noNullPrototype: true },
);
const expiry = fc.constantFrom({}, {}, { ttlMs: 100 }, { ttlMs: 400 }, { keepTtl: true });
const kinds = ['put', 'repeat', 'create', 'cas', 'update', 'delete', 'touch', 'persist', 'atomic', 'swap', 'revert'];
const step = fc.record({ kind: fc.constantFrom(...kinds), key, other: key, user, expiry });
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

async function perform(client: Client, users: IndexedBucket<User>, { kind, key, other, user, expiry }: Step) {
  const once = { ...expiry, idempotencyKey: createIdempotencyKey() };
  const calls: Record<string, () => Promise<unknown>> = {
    put: () => users.put(key, user, expiry),
    repeat: async () => {
      const results = await Promise.all([users.put(key, user, once), users.put(key, user, once)]);
      expect(results[1].version).toBe(results[0].version);
    },
    create: () => users.create(key, user, expiry),
    cas: async () => users.cas(key, { expectedVersion: (await users.get(key))?.version ?? 0 }, user, expiry),
    update: () => users.update(key, (old) => old && { ...old, score: user.score }),
    delete: () => users.delete(key),
    touch: () => users.touch(key, 300),
    persist: () => users.persist(key),
    atomic: () => client.atomic().in(users).delete(other).put(key, user, expiry).commit(),
    swap: () =>
      client.transaction(async (tx) => {
        const view = tx.in(users);
        const [a, b] = await Promise.all([view.get(key), view.index('email').get(user.email ?? '')]);
        if (a === undefined || b === undefined) return;
        view.put(a.key, b.value, { keepTtl: true });
        view.put(b.key, a.value, { keepTtl: true });
      }),
    revert: async () => {
      const past = (await collect(users.history({ key, limit: 2 }))).at(-1);
      if (past !== undefined) await users.revert(key, past.version);
    },
  };
  const expected = ['unique-violation', 'already-exists', ...(kind === 'revert' ? ['conflict', 'not-in-history'] : [])];
  await calls[kind]!().catch((error: { code: string }) => {
    if (!expected.includes(error.code)) throw error as unknown;
  });
}

/** The look-ups, each with the filter that it must equal. */
function lookUpsOf(users: IndexedBucket<User>) {
  const [email, rank] = [users.index('email'), users.index('rank')];
  const one = async (value: string) => [await email.get(value)].filter((record) => record !== undefined);
  const isBetween = (value: unknown, from: unknown, to: unknown) =>
    compareValues(value, from) >= 0 && compareValues(value, to) < 0;
  const of = (name: keyof typeof indexes, read: Promise<string[]>, matches: (value: never) => boolean) => ({
    valueOf: indexes[name].key,
    read,
    matches,
  });
  return [
    of('email', keysOf(email.scan({ snapshot: true })), (value) => value !== undefined),
    ...EMAILS.map((wanted) => of('email', keysOf(one(wanted)), (value) => value === wanted)),
    of('rank', keysOf(rank.scan()), () => true),
    ...TEAMS.flatMap((team) => [
      of('rank', keysOf(rank.scan({ prefix: [team] })), (value) => value[0] === team),
      of('rank', keysOf(rank.getAll([team, 0])), (value) => compareValues(value, [team, 0]) === 0),
      of('rank', keysOf(rank.scan({ from: ['blue', 0], to: [team, 2] })), (value) =>
        isBetween(value, ['blue', 0], [team, 2]),
      ),
    ]),
  ];
}

/** Only expiry changes the bucket meanwhile, so each answer lies between the scans before and after it. */
async function compareWithScans(users: IndexedBucket<User>): Promise<void> {
  const before = await collect(users.scan());
  const lookUps = lookUpsOf(users);
  const answers = await Promise.all(lookUps.map(({ read }) => read));
  const surviving = new Set(await keysOf(users.keys()));
  for (const [at, { valueOf, matches }] of lookUps.entries()) {
    const found = answers[at]!;
    const expected = before
      .filter(({ key, value }) => matches(valueOf(value) as never) && (surviving.has(key) || found.includes(key)))
      .sort((a, b) => compareValues(valueOf(a.value), valueOf(b.value)));
    expect(found).toEqual(expected.map(({ key }) => key));
  }
  const emails = before.flatMap(({ value }) => value.email ?? []);
  expect(new Set(emails).size).toBe(emails.length);
}

async function run(seed: number, rounds: number, stepsPerClient: number): Promise<void> {
  await using cluster = await startTestCluster({ nodes: 3, partitions: 3 });
  const clients = await Promise.all([1, 2, 3].map(() => cluster.connect({ timeoutMs: 60_000 })));
  const buckets = clients.map((client) => client.bucket<User>('users', { indexes }));
  const [users] = buckets as [IndexedBucket<User>];
  await cluster.client.bucket('users').put('steady', STEADY);
  await cluster.client.bucket('users').put('u0', { ...STEADY, email: 'a' });

  for (let round = 0; round < rounds; round += 1) {
    const victim = await cluster.leaderOf(`users/u${(seed + round) % 12}`);
    const write = async (client: Client, at: number) => {
      const steps = fc.sample(step, { seed: seed * 1000 + round * 10 + at, numRuns: stepsPerClient, unbiased: true });
      for (const [number, each] of steps.entries()) {
        if (at === 0 && number === stepsPerClient / 2) cluster.kill(victim);
        await perform(client, buckets[at]!, each);
        expect((await users.index('email').get(STEADY.email))?.key).toBe('steady');
      }
    };
    // Only the first round has records without entries. The odd rounds show that writers keep up without a reindex.
    await Promise.all([...clients.map(write), round % 2 === 0 && users.reindex()]);
    await compareWithScans(users);
    cluster.restart(victim);
  }
}

describe('look-ups equal filtered scans', () => {
  it('in a short run', () => run(1, 2, 8), 60_000);
  it.each(seedsUpTo(8))('with seed %i', { tags: 'release', timeout: 180_000 }, (seed) => run(seed, 4, 30));
});
