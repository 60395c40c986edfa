/** `getMany` reads one instant, unless its caller or the protocol rules that out. */
import { encodeUtf8, groupOfKey } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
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

it('reads busy keys while a partition that holds none of them is down', async () => {
  const wide = await startTestCluster({ nodes: 5, partitions: 5 });
  onTestFinished(() => wide.close());
  await wide.client.ready();
  const layout = wide.client.layout!;
  const membersOf = (key: string) => layout.groups[groupOfKey(layout, encodeUtf8(key))]!.members;
  const dead = membersOf('lost').slice(0, 2);
  const keys = Array.from({ length: 12 }, (_, index) => `busy${index}`).filter(
    (key) => !dead.every((node) => membersOf(key).includes(node)),
  );
  wide.kill(...dead);
  const addToAll = () =>
    keys.reduce((atomic, key) => atomic.add(key, 1), wide.client.atomic()).commit({ timeoutMs: 20_000 });
  await addToAll();
  // No two rounds of reads agree if each read meets another version.
  const submit = ClientCore.prototype.submit;
  let version = 1_000_000;
  vi.spyOn(ClientCore.prototype, 'submit').mockImplementation(function (
    this: ClientCore,
    operation,
    timeoutMs,
    done,
    ...rest
  ) {
    const changing: typeof done = (reply, group) =>
      done(
        'found' in reply && reply.found ? { ...reply, found: { ...reply.found, version: (version += 1) } } : reply,
        group,
      );
    return submit.call(this, operation, timeoutMs, changing, ...rest);
  });
  const found = await wide.client.getMany(keys, { timeoutMs: 20_000 });
  expect(found.map((each) => each?.text)).toEqual(keys.map(() => '1'));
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
  const server = Object.assign(await FakeServer.start(), { partitions: 4, protocol });
  onTestFinished(() => server.stop());
  await using lab = await connect({ servers: server.name });
  expect(await operationsOf(() => lab.getMany(names))).toBe(names.length);
});
