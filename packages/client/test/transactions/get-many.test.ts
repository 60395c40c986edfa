/** `getMany` reads one instant, unless its caller or the protocol rules that out. */
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { FakeServer } from '@kvorum/test-support/fake-server';
import { ClientCore } from '../../src/core/client-core.ts';
import { connect } from '../../src/index.ts';
import { sharedCluster } from '../shared-cluster.ts';

const cluster = await sharedCluster();
const { client } = cluster;
const writer = await cluster.connect();
const names = ['a', 'b', 'c', 'd', 'e', 'f'];

afterEach(() => void vi.restoreAllMocks());

/** Returns the number of operations that a call submits to the core. */
async function operationsOf(call: () => Promise<unknown>): Promise<number> {
  const submit = vi.spyOn(ClientCore.prototype, 'submit');
  await call();
  const { length } = submit.mock.calls;
  submit.mockRestore();
  return length;
}

it('never shows part of a transaction, and lets the writer continue', async () => {
  const bucket = client.namespace('bank/').bucket<number>('accounts');
  const keys = names.map((name) => `bank/accounts/${name}`);
  const addToAll = () => keys.reduce((atomic, key) => atomic.add(key, 1), writer.atomic()).commit();
  await addToAll();
  let isWriting = true;
  const writing = async (): Promise<void> => {
    for (let count = 0; count < 40; count += 1) await addToAll();
    isWriting = false;
  };
  const reading = async (read: () => Promise<unknown[]>): Promise<void> => {
    do expect(new Set(await read()).size).toBe(1);
    while (isWriting);
  };
  await Promise.all([
    writing(),
    reading(async () => (await client.getMany(keys)).map((found) => found?.text)),
    reading(async () => (await client.getMany(keys, { level: 'linearizable:any' })).map((found) => found?.text)),
    reading(async () => (await bucket.getMany(names)).map((found) => found?.value)),
  ]);
});

it('confirms only the linearizable reads of several partitions', async () => {
  const tagged = names.map((name) => `{tag}${name}`);
  expect(await operationsOf(() => client.getMany(tagged))).toBe(names.length);
  for (const options of [{ snapshot: false }, { level: 'session' }, { level: 'eventual' }])
    expect(await operationsOf(() => client.getMany(names, options))).toBe(names.length);
  for (const options of [undefined, { level: 'linearizable:any' }])
    expect(await operationsOf(() => client.getMany(names, options))).toBe(2 * names.length);
});

it.each(['raft', 'last-writer-wins'])('reads each key once under the protocol %s', async (protocol) => {
  const server = Object.assign(await FakeServer.start(), { partitions: 4, clusterVersion: 3, protocol });
  onTestFinished(() => server.stop());
  await using lab = await connect({ servers: server.name });
  expect(await operationsOf(() => lab.getMany(names))).toBe(names.length);
});
