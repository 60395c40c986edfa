/** The sweeper frees the pages that no key links to, and no others. */
import type { Client } from '@kvorum/client';
import type { TransactionParts } from '@kvorum/client/internal';
import { asStored, transactionPartsOf } from '@kvorum/client/internal';
import { bytesToMapKey, mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds, keyOfId, linkOf } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { beginRestoresAtVersion8 } from '@kvorum/test-support/core/old-restores';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { PageStore } from '../../client/src/attachments/page-store.ts';
import { OwnerlessPages } from '../src/services/page-collection/ownerless-pages.ts';
import { PageCollector } from '../src/services/page-collection/page-collector.ts';
import { Sweeper } from '../src/services/page-collection/sweeper.ts';
import { fullPassOf } from './support/collect.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
const { client } = cluster;
// retained-pages.ci.test.ts covers the keys that have a history.
await client.cluster.setHistory({ enabled: false });
// The tests decide when a sweep runs.
const tick = vi.spyOn(PageCollector.prototype, 'tick').mockResolvedValue();
const gateway = await serveRedis(cluster);
const redis = await gateway.open();
const parts = Object.getPrototypeOf(transactionPartsOf(client)) as TransactionParts;
const PAGES_AND_OWNERS = { from: mapKeyToBytes(hiddenKinds.attachment), to: mapKeyToBytes(hiddenKinds.named) };

afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  await cluster.close();
  tick.mockRestore();
});
afterEach(async () => {
  await redis.call('flushall');
  await sweep();
});

const stored = (at = client): Promise<number> => at.count(PAGES_AND_OWNERS);
const fill = (key: string, count = 100) => redis.call('rpush', key, ...Array<string>(count).fill('x'.repeat(1000)));

/** The first sweep only notes the records. */
async function sweep(own: Client = client): Promise<number> {
  const pass = fullPassOf(own, Sweeper);
  await pass();
  return pass();
}

it.each<[string, () => Promise<unknown>]>([
  ['DEL', () => redis.call('del', 'list')],
  [
    'an expiry',
    () =>
      redis.call('pexpire', 'list', 1).then(() => expect.poll(() => client.get('list', asStored({}))).toBeUndefined()),
  ],
  ['SET', () => redis.call('set', 'list', 'text')],
  ['a RENAME onto it', () => redis.call('set', 'text', 1).then(() => redis.call('rename', 'text', 'list'))],
  ['a native delete', () => client.delete('list')],
  ['shrinking', () => redis.call('rpush', 'list', 'last').then(() => redis.call('ltrim', 'list', -1, -1))],
])('frees the pages after %s, and keeps those of other keys', async (_, drop) => {
  await fill('kept');
  const kept = await stored();
  await fill('list');
  await drop();
  expect(await stored()).toBeGreaterThan(kept);
  expect([await sweep(), await stored()]).toEqual([1, kept]);
});

it('frees the old pages of a key that has a new collection, in any database', async () => {
  await redis.call('select', 5);
  await fill('list');
  const pages = await stored();
  await redis.call('del', 'list');
  await fill('list');
  expect([await sweep(), await stored()]).toEqual([1, pages]);
  expect(await redis.pipeline([['llen', 'list'], ['reset']])).toEqual([':100\r\n', '+RESET\r\n']);
});

it('spares a collection that is renamed, also during the sweep', async () => {
  await fill('first');
  const pages = await stored();
  await redis.call('rename', 'first', 'second');
  const get = client.get.bind(client);
  const spy = vi.spyOn(client, 'get').mockImplementationOnce(async (...args) => {
    await redis.call('rename', 'second', 'third');
    return get(...args);
  });
  await sweep().finally(() => spy.mockRestore());
  expect([await stored(), await redis.call('llen', 'third')]).toEqual([pages, ':100\r\n']);
});

it('stops when an import brings the head back, and otherwise completes an interrupted sweep', async () => {
  await fill('list', 900);
  await redis.call('del', 'list');
  const pages = await stored();
  const store = Object.getPrototypeOf(transactionPartsOf(client).pages) as TransactionParts['pages'];
  const pagesOf = Reflect.get(store, 'pagesOf');
  const spy = vi.spyOn(store, 'pagesOf').mockImplementationOnce(async function* (this: typeof store, id) {
    const head = keyOfId('attachment', id);
    let first;
    for await (const page of pagesOf.call(this, id)) {
      yield page;
      if ((await client.get((first ??= page.key))) === undefined) await client.put(head, 'imported');
    }
  });
  await sweep().finally(() => spy.mockRestore());
  expect(await stored()).toBeLessThan(pages);
  expect(await stored()).toBeGreaterThan(2);
  await sweep();
  expect(await stored()).toBe(0);
});

it('deletes the messages that an earlier release has stored', async () => {
  // This cluster stores no event, so an ordinary key stands in for one.
  await client.put('stored event', 'message');
  const scanIn = Reflect.get(parts, 'scanIn');
  const spy = vi.spyOn(parts, 'scanIn').mockImplementation(function (this: TransactionParts, group, range, ...rest) {
    if (hiddenKinds.event.startsWith(bytesToMapKey(range.start)))
      return this.pages.scanTagged(mapKeyToBytes('stored event'));
    return scanIn.call(this, group, range, ...rest);
  });
  await sweep().finally(() => spy.mockRestore());
  expect(await client.get('stored event')).toBeUndefined();
});

it('ignores an owner record whose id is too short', async () => {
  await fill('list');
  const record = mapKeyToBytes(`${hiddenKinds.owner}{`);
  await client.put(record, 'absent');
  const pages = await stored();
  expect([await sweep(), await stored()]).toEqual([1, pages]);
  await client.delete(record);
});

it(
  'the second search for ownerless pages gives linked pages an owner record, and lets the rest be freed',
  { tags: 'release' },
  async () => {
    await fill('linked', 600);
    const kept = await stored();
    await fill('unlinked', 600);
    for (const key of ['linked', 'unlinked'])
      await client.delete(keyOfId('owner', linkOf((await client.get(key, asStored({}))).value)));
    await client.delete('unlinked');
    for (const suffix of ['{0123456789abcdef}', '{without-any-head}1', 'an-id-without-tags1', 'an-id-without-tags2'])
      await client.put(keyOfId('attachment', suffix), 'junk');
    const before = await stored();
    const search = fullPassOf(client, OwnerlessPages);
    await search();
    expect(await stored()).toBe(before);
    await search();
    expect([await sweep(), await stored()]).toEqual([1, kept]);
  },
);

it('frees the pages whose owner record names an empty, oversized or hidden key', async () => {
  const id = '{0123456789abcdef}';
  const head = keyOfId('attachment', id);
  for (const owner of ['', 'k'.repeat(100_000), head]) {
    await client
      .atomic()
      .put(head, head)
      .put(keyOfId('owner', id), owner)
      .put(keyOfId('owner', `${id}1`), 'k')
      .commit();
    expect([await sweep(), await stored()]).toEqual([0, 0]);
  }
});

it.each([8, 9])('spares the pages that a restore of version %i has written before their key', async (version) => {
  if (version === 8) beginRestoresAtVersion8();
  // A RENAME leaves the pages in the partition of the old name, and a backup goes partition by partition.
  for (let number = 0; number < 12; number += 1) {
    await fill(`old/${number}`, 5);
    await redis.call('rename', `old/${number}`, `new/${number}`);
  }
  const chunks: Uint8Array[] = [];
  for await (const chunk of client.backup()) chunks.push(chunk);
  await using target = await startTestCluster({ nodes: 1, partitions: 2 });
  const isRestoring = vi.spyOn(PageStore.prototype, 'isRestoring');
  await target.client.restore(async function* () {
    for (const chunk of chunks) {
      yield chunk;
      await sweep(target.client);
    }
  });
  // From version 9, the cluster refuses the sweeper's reads.
  if (version === 8) expect(isRestoring).toHaveResolvedWith(true);
  isRestoring.mockRestore();
  expect([await sweep(target.client), await stored(target.client)]).toEqual([12, await stored()]);
});
