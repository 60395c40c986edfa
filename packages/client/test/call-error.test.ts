/** Errors name their operation and key, and their stacks lead to the caller. */
import { getEventListeners } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import type { Client } from '../src/index.ts';
import { KvorumError } from '../src/index.ts';
import { collect, sharedCluster } from './shared-cluster.ts';

const cluster = await sharedCluster();
const { client } = cluster;

async function failureOf(call: () => Promise<unknown>): Promise<KvorumError> {
  async function applicationCode(): Promise<void> {
    await call();
  }
  try {
    await applicationCode();
  } catch (error) {
    return error as KvorumError;
  }
  throw new Error('the call succeeded');
}

const soon = { timeoutMs: 20 };
const aborted = { signal: AbortSignal.abort() };

it.each<[string, string | undefined, (client: Client) => Promise<unknown>]>([
  ['get', 'k', (client) => client.get('k', soon)],
  ['get', 'k', (client) => client.get('k', aborted)],
  ['getMany', 'k', (client) => client.getMany(['k'], soon)],
  ['put', 'k', (client) => client.put('k', '', soon)],
  ['put', 'k', (client) => client.put('k', 7 as never)],
  ['put', 'k', (client) => client.put('k', '', { ttlMs: 1000, ...soon })],
  ['cas', 'k', (client) => client.cas('k', { expectedVersion: 0 }, '', soon)],
  ['delete', 'k', (client) => client.delete('k', soon)],
  ['touch', 'k', (client) => client.touch('k', 1000, soon)],
  ['ttl', 'k', (client) => client.ttl('k', soon)],
  ['scan', 'k', (client) => collect(client.scan({ prefix: 'k', ...soon }))],
  ['count', 'k', (client) => client.count({ prefix: 'k', ...soon })],
  ['deletePrefix', 'k', (client) => client.deletePrefix('k', soon)],
  ['atomic.commit', 'k', (client) => client.atomic().put('k', '').commit(soon)],
  ['transaction', 'k', (client) => client.transaction((tx) => void tx.put('k', ''), soon)],
  ['bucket.get', 'b/k', (client) => client.bucket('b').get('k', soon)],
  ['bucket.update', 'b/k', (client) => client.bucket('b').update('k', () => 1, soon)],
  ['bucket.scan', 'b/', (client) => collect(client.bucket('b').scan(soon))],
  ['watch', 'k', (client) => client.watch({ key: 'k', ...aborted }).next()],
  ['watch', 'k', (client) => client.watch({ key: 'k', ...aborted }).ready],
  ['watch', 'k', (client) => collect(client.watch({ prefix: 'k', ...aborted }).batches())],
  ['mirror', 'k', (client) => client.mirror('k', soon)],
  ['waitFor', 'k', (client) => client.waitFor('k', () => false, soon)],
  ['mutex.run', 'k', (client) => client.mutex('k').run(() => 1, aborted)],
  ['election.leader', 'k', (client) => client.election('k').leader(soon)],
  ['leases.list', undefined, (client) => client.leases.list(soon)],
])('an error of %s names the call, and has the caller in its stack', async (operation, key, call) => {
  const isolated = await cluster.connect();
  cluster.partition([isolated]);
  onTestFinished(() => isolated.close({ force: true }));
  const error = await failureOf(() => call(isolated));
  expect([error.operation, error.key]).toEqual([operation, key]);
  expect(error.message).toBe(`${error.detail} (${operation}${key === undefined ? '' : ` "${key}"`})`);
  expect(error.detail).not.toMatch(/ "k"\)$/);
  expect(error.stack).toContain(error.message);
  expect(error.stack).toContain('applicationCode');
});

it('names the first key of a transaction that conflicts', async () => {
  const conflicting = client.transaction(
    async (tx) => {
      await tx.get('contended');
      await client.outsideTransaction(() => client.add('contended', 1));
      tx.put('contended', '0');
    },
    { attempts: 1 },
  );
  await expect(conflicting).rejects.toMatchObject({ code: 'conflict', operation: 'transaction', key: 'contended' });
});

it('names the first key of a transaction whose deadline passes before its commit', async () => {
  const late = client.transaction((tx) => void tx.put('late', ''), { timeoutMs: Number.MIN_VALUE });
  await expect(late).rejects.toMatchObject({ code: 'unavailable', operation: 'transaction', key: 'late' });
});

it('gives each call of a failed batch its own error', async () => {
  const closing = await cluster.connect();
  const failures = Promise.all(['{a}1', '{a}2'].map((key) => failureOf(() => closing.put(key, ''))));
  await closing.close({ force: true });
  expect((await failures).map(({ key }) => key)).toEqual(['{a}1', '{a}2']);
});

it(
  'names every call of a mass failure, and captures the stacks of the first ones only',
  { tags: 'release' },
  async () => {
    const controller = new AbortController();
    const { signal } = controller;
    const bucket = client.bucket('b');
    const keys = Array.from({ length: 3000 }, (_, index) => String(index));
    const failures = Promise.all(keys.map((key) => failureOf(() => bucket.get(key, { signal }))));
    expect(getEventListeners(signal, 'abort')).toHaveLength(1);
    controller.abort();
    const errors = await failures;
    expect(getEventListeners(signal, 'abort')).toHaveLength(0);
    expect(errors.map(({ key }) => key)).toEqual(keys.map((key) => `b/${key}`));
    const withStack = errors.filter(({ stack }) => stack?.includes('applicationCode'));
    expect(withStack.length).toBeGreaterThan(1000);
    expect(withStack.length).toBeLessThanOrEqual(1024);
    await setImmediate();
    expect((await failureOf(() => client.get('k', aborted))).stack).toContain('applicationCode');
  },
);

it.each<[string | Uint8Array, string]>([
  ['größe/$&', '"größe/$&"'],
  [new TextEncoder().encode('bytes/é'), '"bytes/é"'],
  ['a\n    at b\u001b[2J\u009b\u202e', String.raw`"a\n    at b\u001b[2J\u009b\u202e"`],
  [Uint8Array.of(0x61, 0xff, 0), String.raw`"a\xff\x00"`],
  ['😀'.repeat(101), `"${'😀'.repeat(100)}"...`],
])('shows the key %j on one bounded line', async (key, shown) => {
  await client.put(key, 'text');
  const error = await failureOf(() => client.add(key, 1));
  expect(error).toMatchObject({ code: 'not-a-number', message: `${error.detail} (add ${shown})` });
});

it('does not retain a key that is too large', async () => {
  const error = await failureOf(() => client.get('k'.repeat(1_000_000)));
  expect(JSON.stringify([error, error.stack]).length).toBeLessThan(20_000);
});

it("passes on what the application's functions throw", async () => {
  const own = new KvorumError('conflict', 'mine');
  const fail = (): never => {
    throw own;
  };
  await expect(client.transaction(fail)).rejects.toBe(own);
  await expect(client.bucket('b').update('k', fail)).rejects.toBe(own);
  await expect(client.mutex('own').run(fail)).rejects.toBe(own);
  await expect(client.waitFor('k', fail)).rejects.toBe(own);
  expect(own.message).toBe('mine');
});
