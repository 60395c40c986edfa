import { KvorumError } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import type { Client, RevertPrefixOptions } from '../src/index.ts';
import { RevertBatch } from '../src/history/revert-batch.ts';
import { RevertPlan } from '../src/history/revert-plan.ts';
import { transactionPartsOf } from '../src/internal.ts';
import { LargeTransaction } from '../src/core/procedures/large-transaction.ts';
import { collect, refusal, sharedCluster } from './shared-cluster.ts';

const { client } = await sharedCluster();

/** A moment after every change so far, and before every later one. */
async function moment(): Promise<Date> {
  const to = new Date();
  await vi.waitUntil(() => Date.now() > to.getTime(), { interval: 1 });
  return to;
}

async function stateOf(own: Client, prefix: string): Promise<Record<string, string>> {
  return Object.fromEntries((await collect(own.scan({ prefix }))).map(({ keyText, text }) => [keyText, text]));
}

async function putAll(own: Client, prefix: string, count: number, value: string): Promise<void> {
  for (let first = 0; first < count; first += 500) {
    const atomic = own.atomic();
    for (let at = first; at < Math.min(count, first + 500); at += 1) atomic.put(`${prefix}${at}`, value);
    await atomic.commit();
  }
}

describe('revertPrefix', () => {
  it('previews without writing, and then restores and deletes in one transaction', async () => {
    await Promise.all(['a', 'b', 'same'].map((key) => client.put(`one/${key}`, 'old')));
    const to = await moment();
    await client.deletePrefix('one/');
    await Promise.all([client.put('one/a', 'new'), client.put('one/c', 'new'), client.put('one/same', 'old')]);
    await client.put('one', 'outside');
    const preview = await client.revertPrefix('one/', { to: to.toISOString(), dryRun: true });
    expect(preview).toMatchObject({ to, restored: 2, deleted: 1, skipped: 0, isAtomic: true, excluded: [] });
    expect(preview.keys.map(({ action, keyText, text }) => `${action} ${keyText} ${text}`).sort()).toEqual([
      'delete one/c undefined',
      'restore one/a old',
      'restore one/b old',
    ]);
    expect(await client.get('one/b')).toBeUndefined();

    const since = await moment();
    expect(await client.revertPrefix('one/', { plan: preview.plan })).toMatchObject({ restored: 2, deleted: 1 });
    expect(await stateOf(client, 'one')).toEqual({ one: 'outside', 'one/a': 'old', 'one/b': 'old', 'one/same': 'old' });
    const written = await collect(client.history({ prefix: 'one/', since: new Date(since.getTime() + 1) }));
    expect(written).toHaveLength(3);
    expect(new Set(written.map(({ transaction, time }) => `${transaction} ${time.getTime()}`)).size).toBe(1);
    expect(written[0]?.transaction).toMatch(/^\d+-\d+$/);
  });

  it('skips the keys that change after the preview, also while it runs', async () => {
    await putAll(client, 'race/', 3, 'old');
    const to = await moment();
    await putAll(client, 'race/', 3, 'bad');
    const { plan } = await client.revertPrefix('race/', { to, dryRun: true });
    await client.put('race/0', 'foreign');
    const onKey = ({ keyText }: { keyText: string }) => keyText === 'race/0' && client.put('race/1', 'foreign');
    const { skippedKeys, restored } = await client.revertPrefix('race/', { plan, onKey });
    expect(skippedKeys.map(({ keyText, reason }) => `${keyText} ${reason}`)).toEqual([
      'race/0 changed',
      'race/1 changed',
    ]);
    expect([restored, await stateOf(client, 'race/')]).toEqual([
      1,
      { 'race/0': 'foreign', 'race/1': 'foreign', 'race/2': 'old' },
    ]);
  });

  it('restores TTLs on request, and no key whose lease has ended', async () => {
    const lease = await client.lease({ ttlMs: 600_000 });
    await client.put('ttl/leased', 'v', { lease });
    const { version } = await client.put('ttl/timed', 'v', { ttlMs: 600_000 });
    await client.touch('ttl/timed', 5_000_000);
    const to = await moment();
    await Promise.all([client.delete('ttl/timed'), lease.revoke()]);
    const leftMs = async () => (await client.ttl('ttl/timed'))?.expiresInMs;
    const isOriginal = (ms: number) => ms > 500_000 && ms <= 600_000;
    expect(await client.revertPrefix('ttl/', { to, restoreTtl: true })).toMatchObject({
      restored: 1,
      skippedKeys: [{ keyText: 'ttl/leased', reason: 'leased' }],
    });
    expect(await leftMs()).toSatisfy(isOriginal);
    await client.put('ttl/timed', 'other');
    await client.revert('ttl/timed', version);
    expect(await leftMs()).toBeGreaterThan(4_000_000);
    await client.revert('ttl/timed', version, { restoreTtl: true });
    expect(await leftMs()).toSatisfy(isOriginal);
  });

  it.each(['parts/', '{parts}/'])(
    'reverts thousands of keys of %s at once, without those that change',
    { tags: 'release' },
    async (prefix) => {
      await putAll(client, prefix, 2500, 'old');
      const to = await moment();
      await client.deletePrefix(prefix);
      const { plan, isAtomic } = await client.revertPrefix(prefix, { to, dryRun: true });
      await client.put(`${prefix}0`, 'foreign');
      const onKey = ({ keyText }: { keyText: string }) =>
        keyText === `${prefix}0` && client.atomic().put(`${prefix}1`, 'foreign').put(`${prefix}2`, 'old').commit();
      const result = await client.revertPrefix(prefix, { plan, onKey });
      expect([isAtomic, result]).toMatchObject([true, { isAtomic: true, restored: 2497, skipped: 2 }]);
      const written = await collect(client.history({ prefix, limit: 2497 }));
      expect(new Set(written.map(({ transaction, time }) => `${transaction} ${time.getTime()}`)).size).toBe(1);
      expect(Object.values(await stateOf(client, prefix)).filter((text) => text === 'old')).toHaveLength(2498);
    },
  );

  it('reports the decision of a large transaction to onServed', async () => {
    const to = await moment();
    await putAll(client, 'served/', 1100, 'new');
    const onServed = vi.fn();
    const commit = vi.spyOn(LargeTransaction.prototype, 'commit');
    onTestFinished(() => commit.mockRestore());
    let lastCall;
    const onKey = () => void (lastCall ??= onServed.mock.invocationCallOrder.at(-1) ?? 0);
    await client.revertPrefix('served/', { to, onServed, onKey });
    expect(lastCall).toBeGreaterThan(commit.mock.invocationCallOrder[0]);
  });

  it('commits a large transaction without steps', async () => {
    expect(await transactionPartsOf(client).commitLarge([])).toMatchObject({ isCommitted: true, deleted: 0 });
  });

  it('takes several transactions if the nodes refuse a large one', async () => {
    const to = await moment();
    await putAll(client, 'tight/', 1500, 'new');
    const commit = vi.spyOn(LargeTransaction.prototype, 'add').mockImplementation(() => {
      throw new KvorumError('too-large', "the transaction exceeds the nodes' memory");
    });
    onTestFinished(() => commit.mockRestore());
    expect(await client.revertPrefix('tight/', { to })).toMatchObject({ deleted: 1500, isAtomic: false });
    expect(await client.count({ prefix: 'tight/' })).toBe(0);
  });

  it('is checked against a quota by its net change', async () => {
    await using cluster = await startTestCluster({ nodes: 1, partitions: 3 });
    const own = cluster.client;
    await putAll(own, 'q/a', 1200, 'v');
    const to = await moment();
    await own.deletePrefix('q/');
    await putAll(own, 'q/b', 1100, 'v');
    await own.cluster.setQuota('q/', { keys: 1199 });
    await expect(own.revertPrefix('q/', { to })).rejects.toMatchObject(refusal('too-large', /no room for 100 keys/));
    expect(await own.count({ prefix: 'q/a' })).toBe(0);
    await own.cluster.setQuota('q/', { keys: 1200 });
    expect(await own.revertPrefix('q/', { to })).toMatchObject({ restored: 1200, deleted: 1100, isAtomic: true });
  });

  it('continues after an interruption, although its writes exceed the size of the history', async () => {
    // No batch takes more than 1,000 keys, as if the revert exceeded a large transaction.
    const add = Reflect.get(RevertBatch.prototype, 'add');
    const small = vi.spyOn(RevertBatch.prototype, 'add').mockImplementation(function (this: RevertBatch, write) {
      return this.writes.length < 1000 && add.call(this, write);
    });
    onTestFinished(() => small.mockRestore());
    await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
    const own = cluster.client;
    await putAll(own, 'big/', 3000, 'v'.repeat(250));
    await own.cluster.setHistory({ bytes: 2 ** 20 });
    const to = await moment();
    await own.deletePrefix('big/');
    const controller = new AbortController();
    const { plan, isAtomic } = await own.revertPrefix('big/', { to, dryRun: true });
    const onProgress = ({ restored }: { restored: number }) => restored === 2000 && controller.abort();
    await expect(own.revertPrefix('big/', { plan, onProgress, signal: controller.signal })).rejects.toMatchObject({
      outcome: 'unknown',
      message: expect.stringContaining(`continue with the plan ${plan}`) as string,
    });
    expect((await own.cluster.setHistory({})).retainedBytes).toBeGreaterThan(2 ** 20);
    expect(await own.revertPrefix('big/', { plan })).toMatchObject({ restored: 1000, skipped: 0 });
    expect([isAtomic, await own.count({ prefix: 'big/' })]).toEqual([false, 3000]);
    expect((await own.cluster.setHistory({})).retainedBytes).toBeLessThanOrEqual(2 ** 20);
    await expect(own.revertPrefix('big/', { to })).rejects.toMatchObject(refusal('not-in-history', /earliest moment/));
  });

  it('says that it cannot restore a key whose past values were purged', async () => {
    await Promise.all([client.put('purged/a', 'secret'), client.put('purged/ab', 'old')]);
    const to = await moment();
    await Promise.all([client.put('purged/a', 'new'), client.put('purged/ab', 'new')]);
    await client.cluster.purgeHistory({ key: 'purged/a' });
    await client.put('purged/a', 'newer');
    expect(await client.revertPrefix('purged/', { to })).toMatchObject({
      keys: [{ keyText: 'purged/ab', text: 'old' }],
      skippedKeys: [{ keyText: 'purged/a', reason: 'missing' }],
    });
  });

  it('takes several passes over values that exceed its memory', { tags: 'release' }, async () => {
    const keys = Array.from({ length: 20 }, (_, at) => `{wide}/${at}`);
    for (const key of keys) await client.put(key, key.padEnd(1_000_000));
    const to = await moment();
    await client.deletePrefix('{wide}/');
    const seen: string[] = [];
    await client.revertPrefix('{wide}/', { to, dryRun: true, onKey: ({ text }) => seen.push(text?.trim() ?? '') });
    expect(seen).toEqual(keys.toSorted());
  });

  it('undoes the puts of a busy partition, also of keys without an earlier change', async () => {
    await using cluster = await startTestCluster({ nodes: 1, partitions: 12 });
    const own = cluster.client;
    const filler = new Array<string>(2000).fill('{b}load');
    const load = (...keys: string[]) =>
      Promise.all([...filler, ...filler, ...keys, ...filler].map((key) => own.put(key, 'new')));
    const beforeAll = await own.put('{b}/ancient', 'old').then(moment);
    await load('{b}/created');
    expect(await collect(own.history({ key: '{b}/created' }))).toMatchObject([{ isPreviousMissing: false }]);
    expect(await own.revertPrefix('{b}/', { to: beforeAll })).toMatchObject({ deleted: 1, skipped: 0 });

    await own.cluster.purgeHistory();
    await own.put('{b}/recent', 'old');
    const to = await moment();
    await load('{b}/ancient', '{b}/recent');
    expect(await own.revertPrefix('{b}/', { to })).toMatchObject({
      keys: ['{b}/ancient', '{b}/recent'].map((keyText) => ({ keyText, text: 'old' })),
      skippedKeys: [],
    });
  });

  it('restores the deadline where no TTL can be restarted', async () => {
    const { version } = await client.put('touched/k', 'old');
    await client.touch('touched/k', 600_000);
    const to = await moment();
    await client.put('touched/k', 'new', { keepTtl: true });
    expect(await client.revertPrefix('touched/', { to, restoreTtl: true })).toMatchObject({ restored: 1 });
    await client.revert('touched/k', version, { restoreTtl: true });
    expect((await client.ttl('touched/k'))?.expiresInMs).toBeGreaterThan(0);
  });

  it('makes a permanent key permanent again, and gives another its deadline back', async () => {
    const keys = ['lasting/leased', 'lasting/other', 'lasting/same', 'lasting/timed'];
    for (const key of keys) await client.put(key, 'good', key === 'lasting/timed' ? { ttlMs: 900_000 } : {});
    const to = await moment();
    const lease = await client.lease({ ttlMs: 300_000 });
    await client.put('lasting/leased', 'bad', { lease });
    for (const key of keys.slice(1)) await client.put(key, key === 'lasting/same' ? 'good' : 'bad', { ttlMs: 300_000 });
    expect(await client.revertPrefix('lasting/', { to })).toMatchObject({ restored: 4 });
    await lease.revoke();
    expect(Object.values(await stateOf(client, 'lasting/'))).toEqual(keys.map(() => 'good'));
    const left = await Promise.all(keys.map(async (key) => (await client.ttl(key))?.expiresInMs));
    expect(left.map((ms) => ms && ms > 300_000)).toEqual([undefined, undefined, undefined, true]);
    expect(await client.revertPrefix('lasting/', { to })).toMatchObject({ restored: 0 });
  });

  it('releases its hold on the history when aborted before a write, or when its plan is refused', async () => {
    await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
    const own = cluster.client;
    const retainedAfterLoad = async (): Promise<number> => {
      for (let count = 0; count < 15; count += 1) await own.put(`load/${count}`, 'v'.repeat(100_000));
      return (await own.cluster.setHistory({})).retainedBytes;
    };
    await own.cluster.setHistory({ bytes: 2 ** 20 });
    const to = await moment();
    const { plan } = await own.revertPrefix('held/', { to, dryRun: true });
    const controller = new AbortController();
    const aborted = own.revertPrefix('held/', { to, signal: controller.signal, onProgress: () => controller.abort() });
    await expect(aborted).rejects.toMatchObject(refusal('cancelled'));
    expect(await retainedAfterLoad()).toBeLessThanOrEqual(2 ** 20);
    await expect(own.revertPrefix('held/', { plan })).rejects.toMatchObject(refusal('not-in-history'));
    expect(await retainedAfterLoad()).toBeLessThanOrEqual(2 ** 20);
  });

  it('counts the values that it finds before the moment against its memory', { tags: 'release' }, async () => {
    const keys = Array.from({ length: 20 }, (_, at) => `{found}/${at}`);
    const lease = await client.lease({ ttlMs: 600_000 });
    for (const key of keys) await client.put(key, key.padEnd(1_000_000), { lease });
    const to = await moment();
    await lease.revoke();
    const pages = vi.spyOn(RevertPlan.prototype, 'page');
    onTestFinished(() => pages.mockRestore());
    const { skippedKeys } = await client.revertPrefix('{found}/', { to, dryRun: true });
    expect(skippedKeys.map(({ keyText, reason }) => [keyText, reason])).toEqual(
      keys.toSorted().map((key) => [key, 'leased']),
    );
    expect(pages.mock.calls.filter(([, { before }]) => before === undefined)).toHaveLength(2);
  });

  it(
    'takes several transactions if a purge has hidden how large the present values are',
    { tags: 'release' },
    async () => {
      const to = await moment();
      for (let at = 0; at < 18; at += 1) await client.put(`{hidden}/${at}`, 'v'.repeat(1_000_000));
      await client.cluster.purgeHistory({ prefix: '{hidden}/' });
      expect(await client.revertPrefix('{hidden}/', { to })).toMatchObject({ deleted: 18, isAtomic: false });
      expect(await client.count({ prefix: '{hidden}/' })).toBe(0);
    },
  );

  it.each([
    [4, { isAtomic: true }],
    [18, { isAtomic: false }],
  ])('records every replaced value in the history: %i MB', { tags: 'release' }, async (count, result) => {
    const prefix = `{kept${count}}/`;
    const to = await moment();
    for (let at = 0; at < count; at += 1) await client.put(`${prefix}${at}`, 'v'.repeat(1_000_000));
    expect(await client.revertPrefix(prefix, { to })).toMatchObject({ ...result, deleted: count });
    const deletes = await collect(client.history({ prefix, limit: count }));
    expect(deletes.filter(({ isPreviousMissing }) => isPreviousMissing)).toEqual([]);
  });

  it('says that it cannot restore an excluded prefix, also after the exclusion has ended', async () => {
    await using cluster = await startTestCluster({ nodes: 1, partitions: 2 });
    const own = cluster.client;
    await Promise.all([own.put('app/cache/a', 'old'), own.put('app/mode', 'old')]);
    const to = await moment();
    expect(await own.cluster.setHistory({ exclude: ['app/cache/', 'other/'] })).toMatchObject({
      exclude: ['app/cache/', 'other/'],
    });
    await Promise.all([own.put('app/cache/a', 'unrecorded'), own.put('app/mode', 'new')]);
    expect(await own.revertPrefix('app/', { to })).toMatchObject({ restored: 1, excluded: ['app/cache/'] });
    await own.cluster.setHistory({ exclude: [] });
    const later = await moment();
    await own.put('app/cache/a', 'recorded');
    expect(await own.revertPrefix('app/', { to })).toMatchObject({
      restored: 0,
      skippedKeys: [{ reason: 'excluded' }],
    });
    expect(await own.revertPrefix('app/', { to: later })).toMatchObject({
      keys: [{ text: 'unrecorded' }],
      excluded: [],
    });
    await own.cluster.setHistory({ enabled: false });
    await expect(own.revertPrefix('app/', { to: later })).rejects.toMatchObject(refusal('not-in-history', /off/));
  });

  it.each([
    [undefined, 'bad-request'],
    [{ to: '10m', plan: 'x' }, 'bad-request'],
    [{ to: 600 }, 'bad-request'],
    [{ to: '10' }, 'bad-request'],
    [{ to: '2020-01-01T10:00:00' }, 'bad-request'],
    [{ to: '2020-02-30T10:00:00Z' }, 'bad-request'],
    [{ to: '2999-01-01T10:00:00Z' }, 'bad-request'],
    [{ to: '1s', dryRun: 'yes' }, 'bad-request'],
    [{ to: '1s', force: true }, 'bad-request'],
    [{ plan: '1.0.1-1' }, 'bad-request'],
    [{ to: '2020-01-01 10:00+01:00' }, 'not-in-history'],
    [{ to: '1h' }, 'not-in-history'],
  ])('refuses %j', async (options, code) => {
    await client.put('refused/k', 'v');
    await expect(client.revertPrefix('refused/', options as RevertPrefixOptions)).rejects.toMatchObject(refusal(code));
    expect(await client.get('refused/k')).toBeDefined();
  });

  it('refuses the empty prefix without all, and the plan of another prefix', async () => {
    const { plan } = await client.revertPrefix('', { to: await moment(), all: true, dryRun: true });
    await expect(client.revertPrefix('', { plan })).rejects.toMatchObject(refusal('bad-request', /all: true/));
    await expect(client.revertPrefix('a', { plan })).rejects.toMatchObject(refusal('bad-request', /same prefix/));
  });
});

// The tests below change the clock of the whole process. A tick of the shared cluster would then spoil its moments, so
// they come last.

it("refuses every moment while a leader's clock is far behind", async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  const own = cluster.client;
  await own.put('slow/k', 'good');
  const to = await moment();
  const slow = vi.spyOn(Date, 'now').mockReturnValue(Date.now() - 3_600_000);
  await own.put('slow/k', 'bad').finally(() => slow.mockRestore());
  const preview = own.revertPrefix('slow/', { to, dryRun: true });
  await expect(preview).rejects.toMatchObject(refusal('not-in-history', /stepped back/));
});

/** The version and value of a key, as a writer has left it. */
type Written = { readonly version: number; readonly value: string | undefined; readonly ttlMs?: number | undefined };

it.each(sampleOf([1, 2, 3], 3))(
  'matches a model under concurrent writes, transactions, TTLs and skewed clocks: seed %i',
  async (seed) => {
    let state = seed;
    const random = (count: number): number => (state = (state * 48_271) % 2_147_483_647) % count;
    await using cluster = await startTestCluster({ nodes: 3, partitions: 4 });
    const own = cluster.client;
    const accounts = ['m/0', 'm/1', 'm/2', 'm/3', 'm/4'];
    const keys = ['m/a', 'm/b', 'm/c', 'm/d', 'm/e', 'm/f'];
    await accounts.reduce((atomic, key) => atomic.put(key, '100'), own.atomic()).commit();
    const startMs = (await moment()).getTime();

    // Every reading of the wall clock is off by a new amount, so the leaders disagree and step back.
    const { now } = Date;
    const skew = vi.spyOn(Date, 'now').mockImplementation(() => now() + random(40));
    const log = new Map<string, Written[]>([...accounts, ...keys].map((key) => [key, []]));
    const write = async (name: string): Promise<void> => {
      const [kind, key, ttlMs] = [
        random(6),
        keys[random(keys.length)] as string,
        [undefined, 600_000, 900_000][random(3)],
      ];
      if (kind === 0) {
        const { version, existed } = await own.delete(key);
        if (existed) log.get(key)?.push({ version, value: undefined });
      } else if (kind === 1) await own.put('m/brief', name, { ttlMs: 100 });
      else if (kind === 2) log.get(key)?.push({ ...(await own.put(key, name, { ttlMs })), value: name, ttlMs });
      else {
        const first = random(accounts.length);
        const [from, to] = [first, (first + 1 + random(4)) % 5].map((at) => accounts[at]) as [string, string];
        const amount = 1 + random(9);
        const result = await own.atomic().add(from, -amount).add(to, amount).put(key, name, { ttlMs }).commit();
        for (const [at, each] of (result.applied ? result.results : []).entries()) {
          if (each.type === 'add')
            log.get(at === 0 ? from : to)?.push({ version: each.version, value: `${each.value}` });
          if (each.type === 'put') log.get(key)?.push({ version: each.version, value: name, ttlMs });
        }
      }
    };
    const writers = [0, 1, 2, 3].map(async (writer) => {
      for (let count = 0; count < 25; count += 1) await write(`${writer}.${count}`);
    });
    await Promise.all(writers).finally(() => skew.mockRestore());
    await own.waitFor('m/brief', (found) => found === undefined);

    // The model has the values and their order from the writers' results, and only the times from the history.
    const changes = await collect(own.history({ prefix: 'm/' }));
    const timeOf = new Map(changes.map(({ keyText, version, time }) => [`${keyText} ${version}`, time.getTime()]));
    await vi.waitUntil(() => Date.now() > Math.max(...timeOf.values()), { interval: 1 });
    const moments = [
      startMs,
      ...Array.from({ length: 6 }, () => Math.max(startMs, changes[random(changes.length)]?.time.getTime() ?? 0)),
    ];
    for (const toMs of moments) {
      const previewed = own.revertPrefix('m/', { to: new Date(toMs), restoreTtl: true, dryRun: true });
      // Each writer has keys of its own and writes them last after the preview, so that write must stay in any
      // interleaving.
      const first = random(keys.length);
      const raced = [0, 1, 2].map((at) => keys[(first + at) % keys.length]) as [string, string, string];
      const race = async (write: (value: string) => Promise<unknown>): Promise<void> => {
        await write('early');
        await previewed;
        for (let count = random(3); count > 0; count -= 1) await write(`late ${count}`);
        await write('foreign');
      };
      await Promise.all([
        race((value) => own.put(raced[0], value)),
        race((value) => own.atomic().put(raced[1], value).put(raced[2], value).commit()),
        previewed.then(({ plan }) => own.revertPrefix('m/', { plan })),
      ]);
      let sum = 0;
      for (const [key, written] of log) {
        const inOrder = written.toSorted((a, b) => a.version - b.version);
        const times = inOrder.map(({ version }) => timeOf.get(`${key} ${version}`) as number);
        expect(times).toEqual(times.toSorted((a, b) => a - b));
        const initial = { value: accounts.includes(key) ? '100' : undefined, ttlMs: undefined };
        const { value, ttlMs } = raced.includes(key)
          ? { ...initial, value: 'foreign' }
          : (inOrder.findLast((_, at) => (times[at] as number) <= toMs) ?? initial);
        const [found, expiry] = await Promise.all([own.get(key), own.ttl(key)]);
        const roundedTtlMs = expiry?.expiresInMs && Math.ceil(expiry.expiresInMs / 300_000) * 300_000;
        expect([key, found?.text, roundedTtlMs]).toEqual([key, value, ttlMs]);
        if (accounts.includes(key)) sum += Number(found?.text);
      }
      expect(sum).toBe(500);
    }
  },
);
