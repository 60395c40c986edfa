/** The writes and look-ups of an application whose versions run side by side on real servers. */
import type { Cluster } from '@kvorum/test-support/servers/cluster';
import type { Workers } from '@kvorum/test-support/servers/workers';
import { expect } from 'vitest';
import type { BucketEntry, IndexedBucket, KvorumError } from '../../src/index.ts';

export interface User {
  readonly email: string;
  readonly handle: string;
  readonly team: string;
}
export type Users = IndexedBucket<User>;
type Found = BucketEntry<User>;

const RECORDS = 40;
/** The rounds before, during and after the outage. In each, every worker takes at least two steps. */
const ROUNDS = 6;
export const COUNTS = { email: 59, handle: 23, team: 3 };

export const valueOf = (index: keyof User, n: number): string => `${index}-${n % COUNTS[index]}`;
export const userOf = (n: number): User => ({
  email: valueOf('email', n),
  handle: valueOf('handle', n),
  team: valueOf('team', n),
});
const idOf = ({ key, version }: Found): string => `${key}@${version}`;

async function collect(records: AsyncIterable<Found>): Promise<Found[]> {
  const all: Found[] = [];
  for await (const record of records) all.push(record);
  return all;
}

/** Takes one step of a writer. There are fewer handles than records, so the old version makes duplicates. */
export async function write(users: Users, n: number): Promise<void> {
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
export async function compareWithScans(
  users: Users,
  index: keyof User,
  value: string,
  compute = (user: User): string => user[index],
  mayBeShared = index !== 'email',
): Promise<void> {
  const matches = (record: Found): boolean => compute(record.value) === value;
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
  if (!mayBeShared) expect(expected.length, `the holders of ${value}`).toBeLessThan(2);
}

/** Lets the workers run before, during and after the outage of the first partition's leader. */
export async function runThroughKill(cluster: Cluster, workers: Workers): Promise<void> {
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
}
