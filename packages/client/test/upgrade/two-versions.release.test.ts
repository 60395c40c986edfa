/**
 * A rolling deploy on real servers. The old version of an application runs on the client of the last release, and knows
 * one index. The new version adds two. Both write while a node is killed, and every look-up is compared with a filtered
 * scan.
 */
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Release } from '@kvorum/test-support/servers/release';
import { Workers } from '@kvorum/test-support/servers/workers';
import { beforeAll, expect, it } from 'vitest';
import type { BucketEntry, IndexedBucket, KvorumError } from '../../src/index.ts';

interface User {
  readonly email: string;
  readonly handle: string;
  readonly team: string;
}
type Users = IndexedBucket<User>;
type Found = BucketEntry<User>;

const RECORDS = 40;
/** The rounds before, during and after the outage. In each, every worker takes at least two steps. */
const ROUNDS = 6;
const COUNTS = { email: 59, handle: 23, team: 3 };
const email = { unique: true, key: (user: User) => user.email };
const handle = { unique: true, key: (user: User) => user.handle };
const team = { key: (user: User) => user.team };

const valueOf = (index: keyof User, n: number): string => `${index}-${n % COUNTS[index]}`;
const userOf = (n: number): User => ({
  email: valueOf('email', n),
  handle: valueOf('handle', n),
  team: valueOf('team', n),
});
const idOf = ({ key, version }: Found): string => `${key}@${version}`;

let last: Release;

beforeAll(async () => {
  last = await Release.of('0.8');
});

async function collect(records: AsyncIterable<Found>): Promise<Found[]> {
  const all: Found[] = [];
  for await (const record of records) all.push(record);
  return all;
}

/** Takes one step of a writer. There are fewer handles than records, so the old version makes duplicates. */
async function write(users: Users, n: number): Promise<void> {
  const key = `u${(7 * n) % RECORDS}`;
  const steps = [
    () => users.put(key, userOf(n)),
    () => users.update(key, (old) => old && { ...old, team: valueOf('team', n) }),
    () => users.put(key, userOf(n), { ttlMs: 500 }),
    () => users.put(key, userOf(n)),
    () => users.update(key, (old) => ({ ...userOf(n), ...old, handle: valueOf('handle', n) })),
    () => users.put(key, userOf(n)),
    () => users.delete(key),
  ];
  await steps[n % steps.length]!().catch((error: KvorumError) => {
    if (error.code !== 'unique-violation') throw error;
  });
}

/** The look-ups must find each match that the scans before and after them agree on, and nothing that both refute. */
async function compareWithScans(users: Users, index: keyof User, value: string): Promise<void> {
  const matches = (record: Found): boolean => record.value[index] === value;
  const before = await collect(users.scan());
  const [all, scanned, one] = await Promise.all([
    users.index(index).getAll(value),
    collect(users.index(index).scan()),
    index === 'team' ? undefined : users.index(index).get(value),
  ]);
  const after = new Set((await collect(users.scan())).map(idOf));
  const steady = before.filter((record) => after.has(idOf(record)));
  const amongSteady = (records: readonly Found[]): string[] =>
    records
      .filter(({ key }) => steady.some((record) => record.key === key))
      .map(idOf)
      .sort();

  const expected = amongSteady(steady.filter(matches));
  expect(amongSteady(all), `getAll(${value})`).toEqual(expected);
  expect(amongSteady(scanned), `scan of ${index}`).toEqual(amongSteady(steady));
  expect([...all, ...(one ? [one] : [])].filter((record) => !matches(record))).toEqual([]);
  if (index !== 'team' && expected.length > 0) expect(one, `get(${value})`).toBeDefined();
  if (index === 'email') expect(expected.length, `the holders of ${value}`).toBeLessThan(2);
}

async function deploy(partitions: number): Promise<void> {
  const bench = testBench();
  const cluster = await Cluster.form(bench, 3, { partitions });
  const options = { timeoutMs: WAIT_MS_MAX };
  const old: Users = (await cluster.connect(options, last)).bucket('users', { indexes: { email } });
  for (let n = 0; n < COUNTS.handle; n += 1) await old.put(`u${n}`, userOf(n));
  const openNew = async (): Promise<Users> =>
    (await cluster.connect(options)).bucket('users', { indexes: { email, handle, team } });
  const [writer, reader] = [await openNew(), await openNew()];
  await writer.reindex();

  const workers = new Workers(bench);
  workers.repeat('old writer', 2, (n) => write(old, n));
  workers.repeat('new writer', 2, (n) => write(writer, 3 * n + 1));
  workers.repeat('old reader', 2, (n) => compareWithScans(old, 'email', valueOf('email', n)));
  for (const index of ['email', 'handle', 'team'] as const)
    workers.repeat(`reader of ${index}`, 2, (n) => compareWithScans(reader, index, valueOf(index, n)));
  const goOn = async (): Promise<void> => {
    for (let round = 0; round < ROUNDS; round += 1) await workers.progress();
  };
  await goOn();
  const victim = await cluster.leaderOf(1);
  await victim.server.end('SIGKILL');
  await goOn();
  victim.start();
  await cluster.healthy();
  await goOn();
  await workers.stop();

  const latecomer = await openNew();
  for (const index of ['email', 'handle', 'team'] as const)
    for (let n = 0; n < COUNTS[index]; n += 1) await compareWithScans(latecomer, index, valueOf(index, n));
}

it('look-ups equal filtered scans while two versions write four partitions', () => deploy(4));

it('look-ups equal filtered scans while two versions write one partition', () => deploy(1));
