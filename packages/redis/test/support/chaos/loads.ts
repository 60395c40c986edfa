/** The mixes of requests of the gateway scenario. Each aims at one way in which a gateway can go wrong. */
import type { RandomStream } from '../../../../../simulations/src/world/random-stream.ts';
import type { Command, KeyPassing, Operation } from './operations.ts';
import { failingScript, moveScript, multi, readScript, single, takeScript, writeScript } from './operations.ts';
import type { RecordedClient } from './recorded-client.ts';

/** The keys of a round in random order. */
export type Keys = readonly [string, string, ...string[]];

type Request = (client: RecordedClient, keys: Keys, random: RandomStream) => Promise<unknown>;

export interface Load {
  readonly name: string;
  /** A client either only writes or only reads, so that readers go on while an outage holds the writers up. */
  readonly write: Request;
  readonly read: Request;
}

const passingOf = (random: RandomStream): KeyPassing => random.pick(['declared', 'declared', 'undeclared']);
const someOf = (keys: Keys, random: RandomStream): string[] => keys.slice(0, random.int(1, keys.length));
const gets = (keys: readonly string[]): Command[] => keys.map((key) => ['get', key]);

const readStrings: Request = (client, all, random) => {
  const keys = random.chance(0.7) ? all : [all[0]];
  const reads: Operation[] = [
    single(['get', all[0]]),
    single(['mget', ...keys]),
    single(['exists', ...keys]),
    multi(gets(keys)),
    readScript(keys, passingOf(random)),
    readScript(keys, passingOf(random)),
    failingScript(keys, passingOf(random)),
  ];
  return client.call(random.pick(reads));
};

/** Torn snapshots, lost updates and write skew. */
const updates: Load = {
  name: 'updates',
  read: readStrings,
  write: (client, keys, random) => {
    const value = client.newValue();
    const sets = someOf(keys, random).map((key): Command => ['set', key, value]);
    if (random.chance(0.2)) return client.watchAndRun(random.pick(keys), sets);
    const writes = [
      single(['set', keys[0], value]),
      multi([...gets(keys), ...sets]),
      writeScript(keys, passingOf(random), 1, value),
      writeScript(keys, passingOf(random), sets.length, value),
    ];
    return client.call(random.pick(writes));
  },
};

/** One key exists at any time. A reader that finds none has trusted an absence. */
const token: Load = {
  name: 'token',
  read: readStrings,
  write: (client, keys, random) => {
    const [target, ...others] = keys;
    const value = client.newValue();
    const blindMove = multi([
      ['del', ...others],
      ['set', target, value],
    ]);
    return client.call(random.chance(0.5) ? blindMove : moveScript(keys, passingOf(random), value));
  },
};

/** Keys that are created, are deleted and expire under scripts that depend on them. */
const churn: Load = {
  name: 'churn',
  read: readStrings,
  write: (client, keys, random) => {
    const value = client.newValue();
    if (random.chance(0.15)) return client.setWithTtl(keys[0], random.int(5, 100));
    const writes = [
      single(['set', keys[0], value, 'nx']),
      single(['del', ...someOf(keys, random)]),
      moveScript(keys, passingOf(random), value),
      writeScript(keys, passingOf(random), 1, value),
    ];
    return client.call(random.pick(writes));
  },
};

/** Reads around deadlines. No transaction locks these keys, because a lock defers an expiry. */
export const expiries: Load = {
  name: 'expiries',
  read: readStrings,
  write: async (client, [key], random) => {
    const ttlMs = random.int(20, 100);
    await client.setWithTtl(key, ttlMs);
    // A further write would advance the partition's time, and hide a read that does not wait for the expiry.
    await new Promise((resolve) => setTimeout(resolve, ttlMs + random.int(0, 150)));
  },
};

/** Each element is popped once and in order, also by clients that block. */
const queues: Load = {
  name: 'queues',
  read: (client, keys, random) => {
    const timeoutSeconds = `${random.int(1, 30) / 100}`;
    const reads = [
      single(['blpop', ...someOf(keys, random), timeoutSeconds]),
      single(['blmove', keys[0], keys[1], 'left', 'right', timeoutSeconds]),
      multi(keys.map((key) => ['lrange', key, '0', '-1'])),
    ];
    return client.call(random.pick(reads));
  },
  write: (client, [from, to], random) => {
    const writes = [
      single(['rpush', from, client.newValue()]),
      multi([
        ['lpop', from],
        ['rpush', to, client.newValue()],
      ]),
      takeScript([from, to], passingOf(random)),
    ];
    return client.call(random.pick(writes));
  },
};

export const loadsUnderFaults: readonly Load[] = [updates, token, churn, queues];
