/** A deleted large collection keeps its pages for a while, and a revert brings it back whole or not at all. */
import { readFileSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { asStored, transactionPartsOf } from '@kvorum/client/internal';
import { bytesToMapKey, groupOfKey, mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { Retainer } from '../src/services/page-collection/retainer.ts';
import { OwnerlessPages } from '../src/services/page-collection/ownerless-pages.ts';
import { PageCollector } from '../src/services/page-collection/page-collector.ts';
import { RetainedPages } from '../src/services/page-collection/retained-pages.ts';
import { Sweeper } from '../src/services/page-collection/sweeper.ts';
import { fullPassOf } from './support/collect.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 2 });
const { client } = cluster;
const tick = vi.spyOn(PageCollector.prototype, 'tick').mockResolvedValue();
const gateway = await serveRedis(cluster);
const redis = await gateway.open();
const store = Object.getPrototypeOf(transactionPartsOf(client).pages);

afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  await cluster.close();
  tick.mockRestore();
});
afterEach(async () => {
  await run('select 0, flushall');
  await client.cluster.setHistory({ enabled: false });
  await collect();
  expect(await count('attachment')).toBe(0);
  await client.cluster.setHistory({ enabled: true, bytes: '1GiB', exclude: [] });
});

const count = (kind: keyof typeof hiddenKinds) => client.count({ prefix: mapKeyToBytes(hiddenKinds[kind]) });
const read = (key: string) => redis.call('lrange', key, 0, -1);

async function run(commands: string): Promise<void> {
  for (const command of commands.split(', ')) expect(await redis.call(...command.split(' '))).not.toMatch(/^-/);
}

async function moment(): Promise<Date> {
  const now = new Date();
  while (Date.now() <= now.getTime() + 1) await nextTurn();
  return now;
}

async function fill(key: string, length = 6) {
  await redis.call('rpush', key, ...Array.from({ length }, (_, at) => `${key} ${at}`.padEnd(1000, '.')));
  return {
    items: await read(key),
    version: (await client.get(key, asStored({})))?.version as number,
    to: await moment(),
  };
}

async function collect(): Promise<void> {
  for (const Source of [Sweeper, RetainedPages, OwnerlessPages]) {
    const pass = fullPassOf(client, Source);
    await pass();
    await pass();
  }
}

/** Runs `act` once, when a revert has looked for a head, or just before that. */
function interfere(when: 'before' | 'after', act: () => Promise<unknown>): void {
  const spy = vi.spyOn(store, 'get').mockImplementation(async function (this: typeof store, key) {
    spy.mockRestore();
    if (when === 'before') await act();
    const found = await this.get(key);
    if (when === 'after') await act();
    return found;
  });
}

type Past = Awaited<ReturnType<typeof fill>>;
const revertPrefix = async ({ to }: Past) => (await client.revertPrefix('list', { to })).skipped === 0;
const revertKey = ({ version }: Past) =>
  client.revert('list', version).then(
    () => true,
    (error) => {
      expect(error.code).toBe('not-in-history');
      return false;
    },
  );

describe.each([
  ['a key', revertKey],
  ['a prefix', revertPrefix],
])('the revert of %s', (_, revert) => {
  it('brings a list back before and after a sweep, over a new list, and when repeated', async () => {
    const past = await fill('list');
    for (const afterDelete of [moment, collect, () => fill('list', 4).then(collect)]) {
      await run('flushdb');
      await afterDelete();
      expect([await revert(past), await revert(past)]).toEqual([true, true]);
      await collect();
      expect(await read('list')).toBe(past.items);
    }
    await client.cluster.purgeHistory();
    await run('rpush list more, rpop list');
    expect(await read('list')).toBe(past.items);
  });

  it('gives a list the deadline that it had', async () => {
    const filled = await fill('list');
    await run('expire list 1000');
    const past = {
      ...filled,
      version: (await client.get('list', asStored({})))?.version as number,
      to: await moment(),
    };
    await run('del list');
    expect([await revert(past), await read('list')]).toEqual([true, past.items]);
    expect((await client.ttl('list'))?.expiresInMs).toSatisfy((ms: number) => ms > 900_000 && ms <= 1_000_000);
  });

  it.each([
    'lset list 0 edited, del list',
    'rename list other, del other',
    'rename list other',
    'rename list other, lset other 0 edited, rename other list',
  ])('refuses after `%s`', async (commands) => {
    const past = await fill('list');
    await run(commands);
    const present = await read('list');
    await collect();
    expect([await revert(past), await read('list')]).toEqual([false, present]);
  });

  it('succeeds if the sweeper retains the pages meanwhile, and writes nothing if they are freed', async () => {
    const past = await fill('list');
    await run('del list');
    interfere('after', collect);
    expect([await revert(past), await read('list')]).toEqual([true, past.items]);
    await run('del list');
    const retain = vi.spyOn(Retainer.prototype, 'retain').mockResolvedValue(undefined);
    interfere('after', () => collect().finally(() => retain.mockRestore()));
    expect([await revert(past), await client.get('list'), await count('attachment')]).toEqual([false, undefined, 0]);
  });

  it.each(['before', 'after'] as const)(
    'refuses a list that is edited and deleted %s its head is read',
    async (when) => {
      const past = await fill('list');
      await run('del list');
      interfere(when, () => revertKey(past).then(() => run('lset list 0 edited, del list')));
      expect([await revert(past), await client.get('list')]).toEqual([false, undefined]);
    },
  );
});

it('reverts a paged list atomically with 1,000 other keys, despite a concurrent sweep', async () => {
  await Promise.all(Array.from({ length: 1000 }, (_, at) => client.put(`list/${at}`, '')));
  const { to, items } = await fill('list');
  await run('flushdb');
  interfere('after', collect);
  expect(await client.revertPrefix('list', { to })).toMatchObject({ restored: 1001, isAtomic: true });
  expect([await read('list'), await count('owner')]).toEqual([items, 1]);
});

it('retains nothing under an excluded prefix or in another database', async () => {
  await client.cluster.setHistory({ exclude: ['cache/'] });
  await fill('cache/list');
  await run('select 1');
  await fill('list');
  await run('flushall');
  await collect();
  expect(await count('attachment')).toBe(0);
});

it('frees the retained pages under a prefix when it is excluded from the history', async () => {
  const past = await fill('list');
  const pages = await count('attachment');
  await fill('cache/list');
  await run('flushdb');
  await collect();
  await client.cluster.setHistory({ exclude: ['cache/'] });
  await collect();
  expect([await count('attachment'), await revertKey(past)]).toEqual([pages, true]);
});

it('retains a list that was renamed into another partition, unless an older client has purged its key', async () => {
  const groupOf = (key: string) => groupOfKey(client.layout!, mapKeyToBytes(key));
  const [kept, purged] = [...'abcdefghij'].filter((key) => groupOf(key) !== groupOf('list'));
  for (const key of [kept, purged]) await fill('list').then(() => run(`rename list ${key}, del ${key}`));
  const pages = await count('attachment');
  // A client of 0.5 frees no pages itself.
  const free = vi.spyOn(store, 'free').mockResolvedValue(true);
  await client.cluster.purgeHistory({ key: purged }).finally(() => free.mockRestore());
  await collect();
  expect(await count('attachment')).toBe(pages / 2);
});

it(
  'frees the oldest list beyond the size of the history, and the rest after an hour',
  { tags: 'release' },
  async () => {
    await client.cluster.setHistory({ bytes: '1MiB' });
    const pasts = [];
    for (const length of [270, 280]) {
      pasts.push(await fill('list', length));
      await run('del list');
      await collect();
    }
    expect([await revertKey(pasts[0]), await revertKey(pasts[1])]).toEqual([false, true]);
    await run('del list');
    await collect();
    const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 3_601_000);
    await collect().finally(() => now.mockRestore());
    expect(await count('attachment')).toBe(0);
  },
);

it.each([moment, collect])('a purge frees the deleted pages of its keys only (%#)', async (afterDelete) => {
  const past = await fill('list');
  const pages = await count('attachment');
  await fill('secret');
  await run('flushdb');
  await afterDelete();
  await client.cluster.purgeHistory({ key: 'secret' });
  expect([await count('attachment'), await revertKey(past)]).toEqual([pages, true]);
});

it('reverts a list from retained pages in the format of release 0.6', async () => {
  const file = new URL('../../../fixtures/retained-pages-1.json', import.meta.url);
  const { link, retained } = JSON.parse(readFileSync(file, 'utf8'));
  const { items } = await fill('list');
  const { version } = await client.put('list', mapKeyToBytes(link));
  await client.delete('list');
  for (const [key, value] of Object.entries<string>(retained))
    await client.put(mapKeyToBytes(key), mapKeyToBytes(value));
  await client.revert('list', version);
  expect(await read('list')).toBe(items);
  await client.cluster.purgeHistory({ key: 'list' });
  expect([await count('temporary'), await read('list')]).toEqual([0, items]);
});

it.each([true, false])(
  'omits retained pages from a backup (snapshot: %s), and restores over them',
  async (snapshot) => {
    const { items } = await fill('list');
    await fill('deleted');
    await run('del deleted');
    await collect();
    const chunks: Uint8Array[] = [];
    for await (const chunk of client.backup({ snapshot, onKind: () => undefined })) chunks.push(chunk);
    expect(bytesToMapKey(Buffer.concat(chunks))).not.toContain('deleted');
    const restore = () =>
      client.restore(async function* () {
        yield* chunks;
      });
    const pages = await count('attachment');
    await expect(restore()).rejects.toThrow('empty');
    expect(await count('attachment')).toBe(pages);
    await run('flushall');
    await collect();
    await restore();
    await collect();
    expect(await read('list')).toBe(items);
  },
);
