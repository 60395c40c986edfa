/** The writes of the index scenario. The caller has drawn their arguments. */
import { setTimeout as sleep } from 'node:timers/promises';
import { LEASE_TTL_MS_MIN } from '@kvorum/common';
import type { RandomStream } from '../../../../../simulations/src/world/random-stream.ts';
import type { Client, IndexedBucket } from '../../../src/index.ts';
import { collect } from '../../shared-cluster.ts';
import { entriesOf } from '../support.ts';
import type { User } from './users.ts';
import { INDEX_NAMES, KEYS } from './users.ts';

export interface Arguments {
  readonly client: Client;
  readonly users: IndexedBucket<User>;
  readonly random: RandomStream;
  readonly key: string;
  readonly other: string;
  readonly user: User;
  readonly expiry: { readonly ttlMs?: number; readonly keepTtl?: boolean };
}

export interface Write {
  readonly name: string;
  /** The records that it may change. */
  readonly changes: (given: Pick<Arguments, 'key' | 'other'>) => readonly string[];
  readonly run: (given: Arguments) => Promise<unknown>;
  /** The codes with which it may fail, besides those of an index. */
  readonly mayFailWith?: readonly string[];
}

const one: Write['changes'] = ({ key }) => [key];
const two: Write['changes'] = ({ key, other }) => [key, other];
const all: Write['changes'] = () => KEYS;
const none: Write['changes'] = () => [];

export const put: Write = {
  name: 'put',
  changes: one,
  run: ({ users, key, user, expiry }) => users.put(key, user, expiry),
};

const update: Write = {
  name: 'update',
  changes: one,
  run: ({ users, key, user }) => users.update(key, (old) => ({ ...user, email: old?.email ?? null })),
};

/** The end of the lease may follow the reply to its revocation. */
export const putLeased: Write = {
  name: 'leased put',
  changes: one,
  run: async ({ client, users, random, key, user }) => {
    const lease = await client.lease({ ttlMs: LEASE_TTL_MS_MIN, renew: false });
    await users.put(key, user, { lease });
    await sleep(random.int(1, 50));
    if (random.chance(0.7)) await lease.revoke();
  },
  mayFailWith: ['lease-expired'],
};

export const swap: Write = {
  name: 'swap',
  changes: two,
  run: ({ client, users, key, other, user: { stamp } }) =>
    client.transaction(async (tx) => {
      const view = tx.in(users);
      const [a, b] = await Promise.all([view.get(key), view.get(other)]);
      if (a === undefined || b === undefined) return;
      view.put(key, { ...b.value, stamp }, { keepTtl: true });
      view.put(other, { ...a.value, stamp }, { keepTtl: true });
    }),
};

export const revert: Write = {
  name: 'revert',
  changes: one,
  run: async ({ users, key }) => {
    const past = (await collect(users.history({ key, limit: 3 }))).at(-1);
    if (past !== undefined) await users.revert(key, past.version);
  },
  mayFailWith: ['conflict', 'not-in-history', 'invalid-value'],
};

/** Writes through a bucket, which cover the indexes that it declares. */
export const bucketWrites: readonly Write[] = [
  put,
  put,
  put,
  update,
  putLeased,
  {
    name: 'create',
    changes: one,
    run: ({ users, key, user }) => users.create(key, user),
    mayFailWith: ['already-exists'],
  },
  {
    name: 'cas',
    changes: one,
    run: async ({ users, key, user, expiry }) =>
      users.cas(key, { expectedVersion: (await users.get(key))?.version ?? 0 }, user, expiry),
  },
  { name: 'delete', changes: one, run: ({ users, key }) => users.delete(key) },
  {
    name: 'touch or persist',
    changes: none,
    run: ({ users, random, key }) => (random.chance(0.5) ? users.touch(key, 200) : users.persist(key)),
  },
  {
    name: 'atomic',
    changes: two,
    run: ({ client, users, key, other, user, expiry }) =>
      client.atomic().in(users).delete(other).put(key, user, expiry).commit(),
  },
  swap,
  revert,
];

/** Removals that know no index. */
export const removals: readonly Write[] = [
  { name: 'plain delete', changes: one, run: ({ client, users, key }) => client.delete(`${users.name}/${key}`) },
  { name: 'range delete', changes: one, run: ({ client, users, key }) => client.deletePrefix(`${users.name}/${key}`) },
  {
    name: 'delete in a transaction',
    changes: two,
    run: ({ client, users, key, other }) =>
      client.atomic().delete(`${users.name}/${key}`).delete(`${users.name}/${other}`).commit(),
  },
  { name: 'clear', changes: all, run: async ({ users, random }) => random.chance(0.3) && users.clear() },
];

export const revertPrefix: Write = {
  name: 'prefix revert',
  changes: all,
  run: ({ client, users, random }) =>
    client.revertPrefix(`${users.name}/`, { to: new Date(Date.now() - random.int(10, 300)) }),
  mayFailWith: ['conflict', 'not-in-history', 'bad-request'],
};

/**
 * Exports the records, markers and entries, and imports them a little later as the command does: key by key, in no
 * order. The import may overwrite, and may follow the deletion of all those keys.
 */
export const exportAndImport: Write = {
  name: 'import',
  changes: all,
  run: async ({ client, users, random }) => {
    const exported = await collect(client.scan({ prefix: users.name }));
    await sleep(random.int(1, 200));
    if (random.chance(0.2)) await client.deletePrefix(users.name);
    const overwrites = random.chance(0.5);
    const importKey = async ({ key, value }: (typeof exported)[number]): Promise<void> => {
      await sleep(random.int(1, 30));
      await (overwrites ? client.put(key, value) : client.cas(key, { expectedVersion: 0 }, value));
    };
    await Promise.all(exported.map(importKey));
  },
};

export const reindex: Write = { name: 'reindex', changes: none, run: ({ users }) => users.reindex() };

/** Drops an index that the other programs still use, so that they build it again. */
export const rebuild: Write = {
  name: 'drop',
  changes: none,
  run: ({ client, users, random }) =>
    client.bucket(users.name, { indexes: {} }).reindex({ drop: [random.pick(INDEX_NAMES)] }),
};

function toEntry(name: string, run: (entry: string, given: Arguments) => Promise<unknown>): Write {
  return {
    name,
    changes: none,
    run: async (given) => {
      const entries = await entriesOf(given.client, given.users.name);
      if (entries.length > 0) await run(given.random.pick(entries), given);
    },
  };
}

/** What a careless operator does to entries and records. */
export const damage: readonly Write[] = [
  toEntry('delete of an entry', (entry, { client }) => client.delete(entry)),
  toEntry('range delete of entries', (entry, { client }) => client.deletePrefix(entry.replace(/,.*/, ',s'))),
  toEntry('TTL of an entry', (entry, { client }) => client.touch(entry, 100)),
  toEntry('other holder of an entry', (entry, { client, key }) => client.put(entry, key)),
  toEntry('delete of an entry in a transaction', (entry, { client }) =>
    client.atomic().put('elsewhere', '').delete(entry).commit(),
  ),
  { name: 'invalid put', changes: one, run: ({ client, users, key }) => client.put(`${users.name}/${key}`, '{}') },
];
