import { getEventListeners } from 'node:events';
import { Readable } from 'node:stream';
import type { TestCluster } from '@kvorum/testing';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { skippableTime } from '@kvorum/test-support/skippable-time';
import { until } from '@kvorum/test-support/until';
import type { Watch, WatchEvent, WatchOptions } from '../../src/index.ts';
import { limits } from '../../src/index.ts';

const skipping = skippableTime();
const isOutage = ({ type }: WatchEvent): boolean => type === 'stale' || type === 'resumed';
const isReset = ({ type }: WatchEvent): boolean => type === 'reset';
const show = (event: WatchEvent): string => {
  if (event.type === 'put') return `${event.keyText}=${event.text}`;
  return 'key' in event ? `${event.type} ${event.keyText}` : event.type;
};

/** Leaves the watch open. A busy machine may cause `stale`, so outages are skipped unless they are wanted. */
async function take(
  watch: Watch,
  count: number,
  isWanted = (event: WatchEvent) => !isOutage(event),
): Promise<WatchEvent[]> {
  const events: WatchEvent[] = [];
  while (events.length < count) {
    const next = await watch.next();
    if (next.done === true) throw new Error(`the watch ended after ${events.map(show).join()}`);
    if (isWanted(next.value)) events.push(next.value);
  }
  return events;
}

const shown = async (watch: Watch, count: number): Promise<string[]> => (await take(watch, count)).map(show);

describe('on a healthy cluster', () => {
  let cluster: TestCluster;
  beforeAll(async () => void (cluster = await startTestCluster({ partitions: 4 })));
  afterAll(() => cluster.close());

  it('a watch delivers the writes that start after it, and none from before, without waiting for ready', async () => {
    const { client } = cluster;
    for (let round = 0; round < 10; round += 1) {
      await client.put(`own/${round}`, 'before');
      await using watch = client.watch({ prefix: 'own/' });
      const { version, served } = await client.put(`own/${round}`, 'after');
      const [event] = await take(watch, 1);
      const expected = { type: 'put', keyText: `own/${round}`, text: 'after', version, group: served.group };
      expect(event).toMatchObject(expected);
      expect(JSON.parse(JSON.stringify(event))).toMatchObject({ ...expected, cursor: event?.cursor });
    }
  });

  it('a watch of a key ignores longer keys, and reports deletion and expiry', async () => {
    const { client } = cluster;
    await using watch = client.watch({ key: '{one}' });
    await client.put('{one}/other', 'x');
    await client.put('{one}', '1');
    await client.delete('{one}');
    await client.put('{one}', '2', { ttlMs: 100 });
    expect(await shown(watch, 4)).toEqual(['{one}=1', 'delete {one}', '{one}=2', 'expired {one}']);
  });

  it('another client resumes in the middle of a transaction', async () => {
    await using watch = cluster.client.watch({ prefix: '{tx}' });
    await cluster.client.atomic().put('{tx}a', '1').put('{tx}b', '2').put('{tx}c', '3').commit();
    const [first] = await take(watch, 1);
    expect(first).toMatchObject({ hasMore: true, cursor: watch.cursor });
    await using resumed = (await cluster.connect()).watch({ prefix: '{tx}', from: first?.cursor });
    expect(await shown(resumed, 2)).toEqual(['{tx}b=2', '{tx}c=3']);
  });

  it('a watch gets all changes of a transaction across partitions, and none of a rejected one', async () => {
    const { client } = cluster;
    const keys = Array.from({ length: 16 }, (_, at) => `spread/${at}`);
    const putAll = (value: string) => keys.reduce((builder, key) => builder.put(key, value), client.atomic());
    await putAll('before').commit();
    await using watch = client.watch({ prefix: 'spread/' });
    expect(await putAll('rejected').check('spread/0', { version: 0 }).commit()).toMatchObject({ applied: false });
    await putAll('after').commit();
    const events = (await take(watch, keys.length)).filter((event) => event.type === 'put');
    expect(events.map(show).sort()).toEqual(keys.map((key) => `${key}=after`).sort());
    expect(
      events
        .filter(({ hasMore }) => !hasMore)
        .map(({ group }) => group)
        .sort(),
    ).toEqual([1, 2, 3, 4]);
    for (const { key, version } of events) expect(await client.get(key)).toMatchObject({ version });
  });

  it('a watch resumes in the middle of its initial state without gap or duplicate', async () => {
    const { client } = cluster;
    const keys = Array.from({ length: 200 }, (_, at) => `state/${at}`);
    await Promise.all(keys.map((key) => client.put(key, 'x'.repeat(4000))));
    await using watch = client.watch({ prefix: 'state/', start: 'state' });
    const head = await take(watch, 70);
    await using resumed = client.watch({ prefix: 'state/', from: watch.cursor });
    const events = [...head, ...(await take(resumed, 131))];
    expect(events.pop()?.type).toBe('synced');
    expect(events.map((event) => event.type === 'put' && event.isState && event.keyText).sort()).toEqual(keys.sort());
  });

  it(
    'a consumer that takes nothing delays neither writes nor other watches, and loses nothing',
    { tags: 'release' },
    async () => {
      const { client } = cluster;
      await using slow = client.watch({ key: 'large' });
      await using fast = client.watch({ key: 'large' });
      const versions: number[] = [];
      for (let count = 0; count < 28; count += 1) {
        const { version } = await client.put('large', new Uint8Array(200_000));
        expect(await take(fast, 1)).toMatchObject([{ version }]);
        versions.push(version);
      }
      expect(await take(slow, versions.length)).toMatchObject(versions.map((version) => ({ version })));
    },
  );

  it('break, close and client.close() end a watch quietly, and a signal with cancelled', async () => {
    const client = await cluster.connect();
    const controller = new AbortController();
    const open = (): Watch => client.watch({ key: 'end', signal: controller.signal });
    const [broken, closed, aborted] = [open(), open(), open()];
    await client.put('end', '1');
    for await (const event of broken) if (event.type === 'put') break;
    await closed.close();
    expect(getEventListeners(controller.signal, 'abort')).toHaveLength(1);
    controller.abort('enough');
    await expect(aborted.next()).rejects.toMatchObject({ code: 'cancelled', cause: 'enough' });
    await expect(open().ready).rejects.toMatchObject({ code: 'cancelled' });
    const pending = client.watch({ key: 'end' }).next();
    await client.close();
    for (const next of [broken.next(), closed.next(), aborted.next(), pending]) expect((await next).done).toBe(true);
    await expect(client.watch({ key: 'end' }).next()).rejects.toMatchObject({ code: 'closed' });
  });

  it.each([
    [{}, 'bad-request'],
    [{ key: 'a', prefix: 'a' }, 'bad-request'],
    [{ key: '' }, 'bad-request'],
    [{ key: 'a', start: 'past' }, 'bad-request'],
    [{ prefix: 'p'.repeat(100_000) }, 'too-large'],
    [{ key: 'a', from: 'junk' }, 'bad-cursor'],
  ])('invalid options throw at once (%#)', (options, code) => {
    expect(() => cluster.client.watch(options as WatchOptions)).toThrow(expect.objectContaining({ code }) as Error);
  });

  it('a mirror loads the keys, and shows a transaction whole', async () => {
    const { client } = cluster;
    await Promise.all([client.put('m/{t}b', '1'), client.put('m/{t}a', '1'), client.put('n', '1')]);
    await using mirror = await client.mirror('m/');
    expect([...mirror.entries()].map(([key, { text }]) => key + text)).toEqual(['m/{t}a1', 'm/{t}b1']);
    const seen: unknown[] = [];
    mirror.onChange(({ type }) => seen.push([type, mirror.get('m/{t}a')?.text, mirror.has('m/{t}b')]));
    await client.atomic().put('m/{t}a', '2').delete('m/{t}b').commit();
    await until(() => seen.length === 2);
    expect(seen).toEqual([
      ['put', '2', false],
      ['delete', '2', false],
    ]);
    await mirror.close();
    expect([await mirror.closed, mirror.isStale, mirror.size]).toEqual([undefined, true, 1]);
  });

  it('waitFor sees the present value, an absent key and a value that lasts only briefly', async () => {
    const { client } = cluster;
    expect(await client.waitFor('phase', (entry) => entry === undefined)).toBeUndefined();
    const brief = client.waitFor('phase', (entry) => entry?.text === 'brief');
    await Promise.all([client.put('phase', 'brief'), client.put('phase', 'last')]);
    expect((await brief)?.text).toBe('brief');
    expect((await client.waitFor('phase', (entry) => Promise.resolve(entry !== undefined)))?.text).toBe('last');
  });

  it('waitFor ends with its timeout, its signal or the error of its predicate', async () => {
    const { client } = cluster;
    const never = (): Promise<boolean> => new Promise(() => undefined);
    await expect(client.waitFor('k', never, { timeoutMs: 20 })).rejects.toMatchObject({
      code: 'timeout',
      outcome: 'not-applied',
    });
    await expect(client.waitFor('k', never, { signal: AbortSignal.abort() })).rejects.toMatchObject({
      code: 'cancelled',
    });
    await expect(client.waitFor('k', () => Promise.reject(new Error('mine')))).rejects.toThrow('mine');
  });

  it.each([
    ['the same partitions', 4, { prefix: 'restored/' }],
    ['fewer partitions', 1, { prefix: 'restored/' }],
    ['more partitions', 7, { key: 'restored/a' }],
  ])('a stored cursor is reset after a restore into a new cluster with %s', async (_, partitions, keys) => {
    await using original = await startTestCluster({ nodes: 1, partitions: 4 });
    await original.client.put('restored/a', '1');
    await using before = original.client.watch(keys);
    await before.ready;
    const from = before.cursor;
    const backup = await Readable.from(original.client.backup()).toArray();
    await using restored = await startTestCluster({ nodes: 1, partitions });
    await restored.client.restore(() => Readable.from(backup));

    await using watch = restored.client.watch({ ...keys, from });
    await watch.ready;
    // A consumer that stores the cursor now has not seen the reset yet.
    expect(watch.cursor).toBe(from);
    const events = await take(watch, 3);
    expect(events.map(show)).toEqual(['reset', 'restored/a=1', 'synced']);
    expect(events[0]).toMatchObject({ reason: 'recovered' });
    await restored.client.put('restored/a', '2');
    await using resumed = restored.client.watch({ ...keys, from: events[2]?.cursor });
    expect((await take(resumed, 1)).map(show)).toEqual(['restored/a=2']);
  });

  it('a cursor of another cluster is refused', async () => {
    await using other = await startTestCluster({ nodes: 1, partitions: 4 });
    await using watch = other.client.watch({ key: 'k' });
    await watch.ready;
    await expect(cluster.client.watch({ key: 'k', from: watch.cursor }).next()).rejects.toMatchObject({
      code: 'bad-cursor',
    });
  });
});

describe('under faults', () => {
  const PATIENT = { timeoutMs: 60_000 };

  it('a watch continues at another member when its own is killed or cut off with the client', async () => {
    await using cluster = await startTestCluster({ partitions: 1 });
    await using watch = (await cluster.connect()).watch({ key: 'k' });
    await watch.ready;
    const first = await cluster.leaderOf('k');
    cluster.kill(first);
    await cluster.client.add('k', 1, PATIENT);
    expect(await shown(watch, 1)).toEqual(['k=1']);
    cluster.restart(first);
    for (const node of cluster.nodes) {
      cluster.partition([node]);
      const { value } = await skipping(cluster.client.add('k', 1, PATIENT));
      expect(await skipping(shown(watch, 1))).toEqual([`k=${value}`]);
    }
  });

  it('a client that is cut off turns stale without iterating, and resumes without a gap', async () => {
    await using cluster = await startTestCluster({ partitions: 2 });
    const client = await cluster.connect();
    await using watch = client.watch({ prefix: '' });
    await using mirror = await client.mirror('');
    await watch.ready;
    cluster.partition([client]);
    await cluster.client.put('k', 'missed', PATIENT);
    await expect(client.mirror('', { timeoutMs: 50 })).rejects.toMatchObject({ code: 'unavailable' });
    await skipping(until(() => mirror.isStale));
    const [stale] = await take(watch, 1, isOutage);
    expect(stale?.type === 'stale' && stale.ageMs).toBeGreaterThanOrEqual(2000);
    cluster.heal();
    expect(await shown(watch, 1)).toEqual(['k=missed']);
    expect(await take(watch, 1, isOutage)).toMatchObject([{ type: 'resumed' }]);
    await until(() => !mirror.isStale && mirror.has('k'));
  });

  it(
    'a watch resets when the history has moved on at every member, and a mirror reports the differences',
    { tags: 'release' },
    async () => {
      await using cluster = await startTestCluster({ nodes: 1, partitions: 12 });
      const client = await cluster.connect();
      await client.cluster.setHistory({ bytes: 4 * 1024 * 1024 });
      await Promise.all([client.put('kept', '1'), client.put('gone', '1')]);
      await using watch = client.watch({ prefix: '' });
      await using mirror = await client.mirror('');
      await watch.ready;
      const changes: string[] = [];
      mirror.onChange(({ type, keyText }) => changes.push(`${type} ${keyText}`));
      cluster.partition([client]);
      const value = new Uint8Array(1_000_000);
      for (let bytes = 0; bytes <= limits.watchHistoryBytesPerGroupMax + value.length; bytes += value.length)
        await cluster.client.put('gone', value, PATIENT);
      await cluster.client.delete('gone', PATIENT);
      cluster.heal();
      await until(() => !mirror.has('gone'));
      // A put may have been in flight when the network was split.
      expect([changes.filter((change) => change !== 'put gone'), mirror.size]).toEqual([['delete gone'], 1]);
      expect(await take(watch, 1, isReset)).toMatchObject([{ reason: 'compacted' }]);
      expect(await shown(watch, 2)).toEqual(['kept=1', 'synced']);
    },
  );

  it('a restore resets a watch, and its mirror ends up with the restored keys', async () => {
    await using cluster = await startTestCluster({ nodes: 1, partitions: 2 });
    const { client } = cluster;
    await client.put('saved', '1');
    const chunks: Uint8Array[] = [];
    for await (const chunk of client.backup()) chunks.push(chunk);
    await client.delete('saved');
    await using watch = client.watch({ prefix: '' });
    await using mirror = await client.mirror('');
    await watch.ready;
    await client.restore(() => Readable.from(chunks));
    expect(await take(watch, 1, isReset)).toMatchObject([{ reason: 'recovered' }]);
    await until(() => mirror.get('saved')?.text === '1');
  });
});
