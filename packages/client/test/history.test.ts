import type { HistoryAnswer } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { HistoryChange, HistoryOptions } from '../src/index.ts';
import { Partition } from '../src/partitions/partition.ts';
import { collect, refusal, sharedCluster } from './shared-cluster.ts';

const { client } = await sharedCluster();
const shown = async (options: HistoryOptions): Promise<string[]> =>
  (await collect(client.history(options))).map(({ type, keyText, text }) => `${type} ${keyText} ${text ?? '-'}`);

/** Changes the partitions' pages of the history until the test ends. */
function editPages(edit: (page: HistoryAnswer) => object): void {
  const { submit } = Partition.prototype;
  const spy = vi.spyOn(Partition.prototype, 'submit').mockImplementation(async function (this: Partition, ...args) {
    const reply = await submit.apply(this, args);
    return reply.type === 'history' ? { ...reply, ...edit(reply) } : reply;
  });
  onTestFinished(() => spy.mockRestore());
}

describe('history', () => {
  it.each([undefined, { wasAbsent: false, expiry: undefined, previousExpiry: undefined, home: 0, decidedAt: 0 }])(
    'does not call the previous value of a change from before cluster version 4 missing: %j',
    async (details) => {
      await client.put('upgraded', 'v');
      editPages(({ changes }) => ({ changes: changes.map((change) => ({ ...change, previous: undefined, details })) }));
      expect(await collect(client.history({ key: 'upgraded', limit: 1 }))).toMatchObject([
        { isPreviousMissing: false },
      ]);
    },
  );

  it('lists the puts, deletions and expiries of a key, newest first', async () => {
    const startMs = Date.now();
    const { version } = await client.put('one', 'a');
    await client.put('one-more', 'x');
    await client.delete('one');
    await client.put('one', 'b', { ttlMs: 100 });
    await client.waitFor('one', (found) => found === undefined);
    expect(await shown({ key: 'one' })).toEqual(['expired one -', 'put one b', 'delete one -', 'put one a']);
    const first = (await collect(client.history({ key: 'one' }))).at(-1);
    expect(first).toMatchObject({ version, author: undefined, previous: undefined });
    expect(first?.time.getTime()).toSatisfy((ms: number) => ms >= startMs && ms <= Date.now());
    expect(await shown({ key: 'one', since: new Date(Date.now() + 60_000) })).toEqual([]);
    expect(await shown({ key: 'one', since: new Date(startMs), limit: 1 })).toEqual(['expired one -']);
  });

  it('continues from any cursor without gap or duplicate, while the prefix is written', async () => {
    const keys = Array.from({ length: 12 }, (_, number) => `paged/${number}`);
    await keys.reduce((atomic, key) => atomic.put(key, 'first'), client.atomic()).commit();
    await Promise.all(keys.map((key) => client.put(key, 'v'.repeat(30_000))));
    await client.deletePrefix('paged/');
    const all = await collect(client.history({ prefix: 'paged/' }));
    expect(all).toHaveLength(36);
    for (const [place, { cursor }] of all.entries()) {
      await client.put(`paged/${place}`, 'later');
      const rest = await collect(client.history({ prefix: 'paged/', cursor }));
      expect(rest.map((entry) => entry.keyText + entry.version)).toEqual(
        all.slice(place + 1).map((entry) => entry.keyText + entry.version),
      );
    }
  });

  it('refuses the cursor of another prefix, and one that is cut short', async () => {
    await client.put('tied/a', '');
    const cursor = (await collect(client.history({ prefix: 'tied/' })))[0]?.cursor;
    for (const options of [
      { prefix: 'tied', cursor },
      { prefix: 'tied/', cursor: cursor?.slice(0, -1) },
    ])
      await expect(collect(client.history(options))).rejects.toMatchObject(refusal('bad-cursor'));
  });

  it('leaves out a transaction that was rejected', async () => {
    const puts = ['a', 'b', 'c', 'd', 'e'].reduce((atomic, key) => atomic.put(`rejected/${key}`, ''), client.atomic());
    expect(await puts.check('rejected/a', { exists: true }).commit()).toMatchObject({ applied: false });
    expect(await shown({ prefix: 'rejected/' })).toEqual([]);
  });

  it.each([
    [undefined, 'bad-request'],
    ['key', 'bad-request'],
    [{ key: 'a', prefix: 'a' }, 'bad-request'],
    [{ key: '' }, 'bad-request'],
    [{ key: 'a', since: '1h' }, 'bad-request'],
    [{ key: 'a', since: new Date(NaN) }, 'bad-request'],
    [{ key: 'a', limit: -1 }, 'bad-request'],
    [{ key: 'a', reverse: true }, 'bad-request'],
    [{ prefix: '', cursor: '' }, 'bad-cursor'],
    [{ prefix: '', cursor: '9.0.0' }, 'bad-cursor'],
    [{ prefix: '', cursor: '1.0.0_1.0.0' }, 'bad-cursor'],
    [{ prefix: '', cursor: 5 }, 'bad-cursor'],
  ])('refuses %j', async (options, code) => {
    await expect(collect(client.history(options as HistoryOptions))).rejects.toMatchObject(refusal(code));
  });
});

describe('revert', () => {
  it('writes an earlier value again, without the later TTL, and can undo or redo a deletion', async () => {
    const good = await client.put('config', 'good');
    await client.put('config', 'bad', { ttlMs: 600_000 });
    const reverted = await client.revert('config', good.version);
    expect(await client.get('config')).toMatchObject({ text: 'good', version: reverted.version });
    expect(await client.ttl('config')).toMatchObject({ expiresInMs: undefined });
    const deleted = await client.delete('config');
    expect(await client.revert('config', good.version, { expectedVersion: 0 })).toMatchObject({ type: 'put' });
    expect(await client.revert('config', deleted.version)).toMatchObject({ type: 'delete' });
    expect(await client.get('config')).toBeUndefined();
  });

  it('keeps the present TTL, and says so, where the history reports no deadline', async () => {
    editPages(() => ({ logMs: undefined }));
    const { version } = await client.put('older', 'good', { ttlMs: 900_000 });
    await client.put('older', 'bad', { ttlMs: 300_000 });
    const kept = await client.revert('older', version);
    expect([kept.isDeadlineUnknown, kept.isTtlLost]).toEqual([true, undefined]);
    expect((await client.ttl('older'))?.expiresInMs).toBeLessThanOrEqual(300_000);
    await client.delete('older');
    expect(await client.revert('older', version)).toMatchObject({ isDeadlineUnknown: true, isTtlLost: true });
  });

  it('changes nothing after another write, or for a version that the key never had', async () => {
    const first = await client.put('raced', '1');
    const second = await client.put('raced', '2');
    const foreign = await client.put('{raced}other', 'x');
    const third = await client.put('raced', '3');
    await expect(client.revert('raced', first.version, { expectedVersion: second.version })).rejects.toMatchObject(
      refusal('conflict', /revert again/),
    );
    await expect(client.revert('raced', foreign.version)).rejects.toMatchObject(refusal('not-in-history'));
    await expect(client.revert('raced', 0)).rejects.toMatchObject(refusal('bad-request'));
    expect(await client.get('raced')).toMatchObject({ version: third.version });
  });

  it("lists the key's retained versions when given an unknown one", async () => {
    const { version } = await client.put('listed', '1');
    const deleted = await client.delete('listed');
    const message = new RegExp(`its versions are ${deleted.version} \\(deleted\\), ${version} `);
    await expect(client.revert('listed', 999_999)).rejects.toMatchObject(refusal('not-in-history', message));
  });

  it('lets one of several concurrent calls win', async () => {
    const { version } = await client.put('contended', '1');
    await client.put('contended', '2');
    const calls = await Promise.allSettled([1, 2, 3].map(() => client.revert('contended', version)));
    expect(calls.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected', 'rejected']);
  });
});

describe('the settings', () => {
  it('keep previous values, purge, and turn the history off and on', async () => {
    await using cluster = await startTestCluster({ nodes: 1, partitions: 2 });
    const own = cluster.client;
    const [kept, other] = [await own.put('config/a', 'old'), await own.put('other', 'old')];
    const defaults = { enabled: true, ageMs: 86_400_000, bytes: 2 ** 30, isUniform: true };
    expect(await own.cluster.setHistory({ keepPrevious: ['config/'] })).toMatchObject({
      ...defaults,
      keepPrevious: ['config/'],
    });
    expect(await own.cluster.purgeHistory()).toMatchObject({ ...defaults, retainedBytes: 0 });
    await Promise.all([own.put('config/a', 'new'), own.put('other', 'new')]);
    expect(await collect(own.history({ key: 'config/a' }))).toMatchObject([
      { text: 'new', previous: { version: kept.version, text: 'old' } },
    ]);
    await own.revert('config/a', kept.version);
    expect((await own.get('config/a'))?.text).toBe('old');
    await own.revert('other', other.version);
    expect((await own.get('other'))?.text).toBe('old');

    expect(await own.cluster.setHistory({ enabled: false })).toMatchObject({ enabled: false, retainedBytes: 0 });
    await own.put('other', 'unrecorded');
    await own.cluster.setHistory({ enabled: true });
    await own.put('other', 'recorded');
    expect(await collect(own.history({ prefix: '' }))).toMatchObject([{ text: 'recorded' }]);
  });

  it('expire the history after ageMs, even in an idle cluster', async () => {
    await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
    await cluster.client.put('k', 'v');
    await cluster.client.cluster.setHistory({ ageMs: 1000 });
    await expect.poll(() => collect(cluster.client.history({ key: 'k' })), { timeout: 30_000 }).toEqual([]);
  });

  it.each([
    undefined,
    { ageMs: 0 },
    { ageMs: '1h' },
    { ageMs: 1e12 },
    { bytes: 100 },
    { bytes: NaN },
    { enabled: 'no' },
    { keepPrevious: 'a/' },
    { exclude: [''] },
    { size: 1 },
  ])('refuse %j', async (change) => {
    await expect(client.cluster.setHistory(change as HistoryChange)).rejects.toMatchObject(refusal('bad-request'));
    expect(await client.cluster.setHistory({})).toMatchObject({ enabled: true, ageMs: 86_400_000, bytes: 2 ** 30 });
  });
});
