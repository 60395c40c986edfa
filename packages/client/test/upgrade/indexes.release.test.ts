/** Indexes that a client of the last release has built: through the upgrade, and beside the keys of this release. */
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { Workers } from '@kvorum/test-support/servers/workers';
import { beforeAll, expect, it } from 'vitest';
import type { Client } from '../../src/index.ts';
import type { User, Users } from '../indexes/deployment.ts';
import { compareWithScans, COUNTS, userOf, valueOf, write } from '../indexes/deployment.ts';
import { keysOf } from '../indexes/support.ts';
import { collect } from '../shared-cluster.ts';

const PATIENT = { timeoutMs: WAIT_MS_MAX };
const indexes = { email: { unique: true, key: (user: User) => user.email }, team: { key: (user: User) => user.team } };

let last: Release;

beforeAll(async () => {
  last = await Release.of('0.8');
});

async function fill(client: Client, users: Users, count: number): Promise<void> {
  for (let start = 0; start < count; start += 100) {
    const batch = client.atomic().in(users);
    for (let n = start; n < Math.min(start + 100, count); n += 1) batch.put(`f${n}`, { ...userOf(n), email: `f${n}` });
    await batch.commit();
  }
}

// A new client scans a small bucket until it has checked the index, and relies on the index of a large one.
it.each([20, 1100])('the indexes of %i records answer both clients throughout the upgrade', async (count) => {
  const bench = testBench();
  const cluster = await Cluster.plan(bench, 3, { partitions: 3 });
  cluster.startAll({ program: last.server });
  await cluster.healthy();
  const oldClient = await cluster.connect(PATIENT, last);
  await fill(oldClient, oldClient.bucket('users'), count);
  const old: Users = oldClient.bucket('users', { indexes });
  await old.reindex();

  const workers = new Workers(bench);
  const versions: Record<string, Users> = { old, new: (await cluster.connect(PATIENT)).bucket('users', { indexes }) };
  for (const [name, users] of Object.entries(versions)) {
    workers.repeat(`${name} writer`, 20, (n) => write(users, name === 'old' ? n : 3 * n + 1));
    workers.repeat(`${name} reader`, 20, (n) => {
      const index = n % 2 === 0 ? 'email' : 'team';
      return compareWithScans(users, index, valueOf(index, n));
    });
  }
  await workers.progress();
  for (const place of cluster.nodes.keys()) {
    await cluster.restart(place, { program: Release.current.server });
    await workers.progress();
  }
  await outputOf(cluster.node(0).kvorum('cluster', 'finalize'));
  await workers.progress();
  await workers.stop();

  for (const users of Object.values(versions)) expect(await users.reindex()).toMatchObject({ written: 0 });
  expect(await keysOfIndexes(oldClient, 'users', /^[nu][^,#]*,$/)).toEqual(['nteam,', 'uemail,']);
});

it('a client of the last release works beside a ledger, the lists of copies and a further copy', async () => {
  const cluster = await Cluster.form(testBench(), 1, { partitions: 3 });
  const [oldClient, client] = [await cluster.connect(PATIENT, last), await cluster.connect(PATIENT)];
  const old: Users = oldClient.bucket('shop/users', { indexes });
  await fill(oldClient, old, 2 * COUNTS.team);
  const loudTeam = (user: User): string => user.team.toUpperCase();
  const users: Users = client.bucket('shop/users', { indexes: { ...indexes, team: { key: loudTeam } } });
  await users.reindex();
  const steps = { 'move-teams': (user: User) => ({ ...user, team: `${user.team}-moved` }) };
  expect(await users.migrate(steps)).toMatchObject({ changed: 2 * COUNTS.team });
  const newKeys = () => keysOfIndexes(client, 'shop/users', /^[^,]*[#+][^,]*,$/);
  const before = await newKeys();
  expect(before).toEqual(['n#migrations,', 'nteam#copies,', expect.stringMatching(/^nteam\+/), 'uemail#copies,']);
  const expectTeam = async (team: string, keys: readonly string[]): Promise<void> => {
    expect(await keysOf(old.index('team').getAll(team))).toEqual(keys);
    expect(await keysOf(users.index('team').getAll(team.toUpperCase()))).toEqual(keys);
  };

  const records = ['f0', 'f1', 'f2', 'f3', 'f4', 'f5'];
  expect(await keysOf(old.scan())).toEqual(records);
  // In 0.8, an enclosing bucket omits the keys of indexes only if it declares one.
  expect(await keysOf(oldClient.bucket('shop', { indexes }).scan())).toEqual(records.map((key) => `users/${key}`));
  const listed = await outputOf(last.kvorum('client', '-s', cluster.node(0).endpoint, 'keys'));
  expect(listed.match(/^shop\S*/gm)).toEqual(records.map((key) => `shop/users/${key}`));
  await expectTeam('team-0-moved', ['f0', 'f3']);

  await old.reindex();
  await expectTeam('team-0-moved', ['f0', 'f3']);
  expect(await old.clear()).toEqual({ deleted: records.length });
  await expectTeam('team-0-moved', []);
  await old.put('ada', userOf(0));
  await expect(users.put('eve', userOf(0))).rejects.toMatchObject({ code: 'unique-violation', holder: 'ada' });
  expect(await users.migrate(steps)).toMatchObject({ seen: 0 });
  await expectTeam('team-0', ['ada']);
  expect(await newKeys()).toEqual(before);
});

/** The keys of a bucket's indexes that match, without their common prefix. */
async function keysOfIndexes(client: Client, bucket: string, pattern: RegExp): Promise<string[]> {
  const prefix = `${bucket}#index#`;
  const keys = await collect(client.keys({ prefix }));
  return keys.map(({ keyText }) => keyText.slice(prefix.length)).filter((key) => pattern.test(key));
}
