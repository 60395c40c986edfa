/**
 * A rolling deploy on real servers, in which the functions of the indexes get other texts or other results. Both
 * versions write while a node is killed, and nobody calls `reindex()`.
 */
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Workers } from '@kvorum/test-support/servers/workers';
import { expect, it } from 'vitest';
import type { KvorumError } from '../../src/index.ts';
import type { User, Users } from '../indexes/deployment.ts';
import { compareWithScans, COUNTS, runThroughKill, userOf, write } from '../indexes/deployment.ts';
import { collect } from '../shared-cluster.ts';

type Functions = Record<'email' | 'team', (user: User) => string>;

const INDEXES = ['email', 'team'] as const;
const original: Functions = { email: (user) => user.email, team: (user) => user.team };
const minified: Functions = { email: ({ email: e }) => e, team: ({ team: t }) => t };
/** It agrees with the original on the addresses that have no 1, which include those of the sign-ups. */
const changed: Functions = { email: (user) => user.email.replace('1', 'one'), team: (user) => user.team.toUpperCase() };

interface Version {
  readonly users: Users;
  readonly functions: Functions;
}

/** Racing writers may both take an address on which their functions differ. */
function lookUp({ users, functions }: Version, index: keyof Functions, n: number, next: Functions): Promise<void> {
  const user = userOf(n);
  const mayBeShared = index === 'team' || next.email(user) !== original.email(user);
  return compareWithScans(users, index, functions[index](user), functions[index], mayBeShared);
}

async function raceSignUps(versions: readonly Version[], n: number): Promise<void> {
  const user = { ...userOf(n), email: `new-${n}`.replaceAll('1', 'i') };
  const signUps = [...versions, ...versions].map(({ users }, at) =>
    users.create(`s${n}-${at}`, user).then(
      () => [`s${n}-${at}`],
      (error: KvorumError) => {
        if (error.code !== 'unique-violation') throw error;
        return [];
      },
    ),
  );
  const winners = (await Promise.all(signUps)).flat();
  expect(winners, `the holders of ${user.email}`).toHaveLength(1);
  for (const { users } of versions) expect((await users.index('email').get(user.email))?.key).toBe(winners[0]);
  await versions[n % versions.length]!.users.delete(winners[0]!);
}

/** Returns the number of stored copies of the indexes. */
async function deploy(partitions: number, next: Functions): Promise<number> {
  const bench = testBench();
  const cluster = await Cluster.form(bench, 3, { partitions });
  const start = async (functions: Functions): Promise<Version> => {
    const client = await cluster.connect({ timeoutMs: WAIT_MS_MAX });
    const indexes = { email: { unique: true, key: functions.email }, team: { key: functions.team } };
    return { users: client.bucket('users', { indexes }), functions };
  };
  const versions = [await start(original), await start(next)] as const;
  for (let n = 0; n < COUNTS.handle; n += 1) await versions[0].users.put(`u${n}`, userOf(n));

  const workers = new Workers(bench);
  for (const [at, version] of versions.entries()) {
    workers.repeat(`writer ${at}`, 2, (n) => write(version.users, (2 * at + 1) * n + at));
    for (const index of INDEXES) workers.repeat(`reader ${at} of ${index}`, 2, (n) => lookUp(version, index, n, next));
  }
  workers.repeat('sign-ups', 2, (n) => raceSignUps(versions, n));
  await runThroughKill(cluster, workers);
  await workers.stop();

  for (const latecomer of [await start(original), await start(next)])
    for (const index of INDEXES) for (let n = 0; n < COUNTS[index]; n += 1) await lookUp(latecomer, index, n, next);
  const keys = await collect((await cluster.connect()).keys({ prefix: 'users#index#' }));
  return keys.filter(({ keyText }) => /^users#index#[nu][^,#]*,$/.test(keyText)).length;
}

it.each([1, 4])('equal functions in different texts share their indexes in %i partitions', async (partitions) => {
  expect(await deploy(partitions, minified)).toBe(INDEXES.length);
});

it.each([1, 4])('different functions each get right answers in %i partitions', async (partitions) => {
  expect(await deploy(partitions, changed)).toBe(2 * INDEXES.length);
});
