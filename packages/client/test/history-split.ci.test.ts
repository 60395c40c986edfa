/** The history, reverts, purges and watches of a cluster that splits. */
import { startTestCluster } from '@kvorum/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { split } from '@kvorum/test-support/split';
import type { Client, HistoryEntry } from '../src/index.ts';
import { collect, refusal } from './shared-cluster.ts';

const KEYS = Array.from({ length: 24 }, (_, at) => `k/${String(at).padStart(2, '0')}`);

/** `unaware` is connected, and learns of a split only from its own calls. */
async function started() {
  const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  onTestFinished(() => cluster.close());
  const [client, unaware] = [await cluster.connect(), await cluster.connect()];
  await unaware.get('k');
  return { client, unaware };
}

async function putAll(client: Client, value: string, keys = KEYS): Promise<number> {
  const atomic = client.atomic();
  for (const key of keys) atomic.put(key, value);
  await atomic.commit();
  return (await client.get(keys[0]))?.version;
}

/** A moment after every change so far, and before every later one. */
async function moment(): Promise<Date> {
  const to = new Date();
  await vi.waitUntil(() => Date.now() > to.getTime(), { interval: 1 });
  return to;
}

const valuesIn = async (client: Client) => (await collect(client.scan({ prefix: 'k/' }))).map(({ text }) => text);
const linesOf = (entries: readonly HistoryEntry[]) =>
  entries
    .map(({ keyText, text, previous, transaction }) => `${keyText} ${previous?.text}>${text} ${transaction}`)
    .sort();

describe('the history', () => {
  it('has every change once after two splits, and listings and cursors continue', async () => {
    const { client, unaware } = await started();
    await putAll(client, 'a');
    await putAll(client, 'b');
    const before = await collect(client.history({ prefix: 'k/' }));
    await split(client, 2);
    await putAll(client, 'c');
    const middle = await collect(client.history({ prefix: 'k/' }));
    await split(client, 6);
    await putAll(client, 'd');

    const all = await collect(client.history({ prefix: 'k/' }));
    expect(all).toHaveLength(4 * KEYS.length);
    expect(linesOf(all.slice(KEYS.length))).toEqual(linesOf(middle));
    expect(linesOf(middle.slice(KEYS.length))).toEqual(linesOf(before));
    for (const key of KEYS)
      expect((await collect(client.history({ key }))).map(({ text }) => text)).toEqual(['d', 'c', 'b', 'a']);
    for (const [reader, entries, at] of [
      [unaware, all, 30],
      [client, before, 5],
      [client, middle, 30],
    ] as const) {
      const rest = await collect(reader.history({ prefix: 'k/', cursor: entries[at].cursor }));
      expect(linesOf(rest)).toEqual(linesOf(entries.slice(at + 1)));
    }
  });

  it('continues a listing that the split interrupts', async () => {
    const { client } = await started();
    for (const value of ['a', 'b', 'c']) await putAll(client, value.repeat(30_000));
    const seen: string[] = [];
    for await (const { keyText, text } of client.history({ prefix: 'k/' })) {
      if (seen.push(`${keyText} ${text?.[0]}`) === 1) await split(client, 4);
    }
    expect(seen.sort()).toEqual(KEYS.flatMap((key) => [`${key} a`, `${key} b`, `${key} c`]));
  });

  it('of a key continues in its heir, and so does a cursor that is read after the split', async () => {
    const { client, unaware } = await started();
    for (const value of ['a', 'b']) await putAll(client, value);
    const newest = await Promise.all(KEYS.map(async (key) => (await collect(client.history({ key })))[0]));
    await split(client, 4);
    const textsOf = async (reader: Client, key: string, cursor?: string) =>
      (await collect(reader.history({ key, cursor }))).map(({ text }) => text);
    // All these calls begin in the outdated layout.
    expect(await Promise.all(KEYS.map((key) => textsOf(unaware, key)))).toEqual(KEYS.map(() => ['b', 'a']));
    for (const [at, key] of KEYS.entries()) expect(await textsOf(client, key, newest[at].cursor)).toEqual(['a']);
  });
});

describe('a revert', () => {
  it('returns keys and prefixes to a time before two splits, also with an earlier plan', async () => {
    const { client, unaware } = await started();
    const version = await putAll(client, 'old');
    const to = await moment();
    await putAll(client, 'bad');
    const { plan } = await client.revertPrefix('k/', { to, dryRun: true });
    await split(client, 2);
    await split(client, 4);
    await putAll(client, 'foreign', KEYS.slice(0, 8));

    expect(await unaware.revertPrefix('k/', { plan })).toMatchObject({ restored: 16, skipped: 8 });
    for (const key of KEYS.slice(0, 4)) await client.revert(key, version);
    expect(await client.revertPrefix('k/', { to })).toMatchObject({ restored: 4, skipped: 0 });
    expect(await valuesIn(client)).toEqual(KEYS.map(() => 'old'));
    expect((await client.cluster.setHistory({})).heldForMs).toBe(0);
  });

  it('continues in the children if the split interrupts it', async () => {
    const { client } = await started();
    await putAll(client, 'old');
    const to = await moment();
    await client.deletePrefix('k/');
    let splitting: Promise<void> | undefined;
    const result = await client.revertPrefix('k/', { to, onProgress: () => (splitting ??= split(client, 4)) });
    expect([result.restored, await valuesIn(client)]).toEqual([KEYS.length, KEYS.map(() => 'old')]);
    expect((await client.cluster.setHistory({})).heldForMs).toBe(0);
  });

  it('is refused in a child whose parent has dropped the earlier changes', async () => {
    const { client } = await started();
    const tagged = KEYS.map((key) => `{${key}}`);
    await client.cluster.setHistory({ bytes: '1MiB' });
    await putAll(client, 'old', tagged);
    const to = await moment();
    await putAll(client, 'bad', tagged);
    await split(client, 2);
    const later = await moment();
    const groups = await Promise.all(tagged.map(async (key) => (await client.put(key, 'worse')).served.group));
    const [ofParent, ofChild] = [tagged[groups.indexOf(1)], tagged[groups.indexOf(2)]];
    for (let count = 0; count < 20; count += 1) await client.put(ofParent, 'x'.repeat(100_000));

    await expect(client.revertPrefix(ofChild, { to })).rejects.toMatchObject(refusal('not-in-history'));
    await client.revertPrefix(ofChild, { to: later });
    expect((await client.get(ofChild))?.text).toBe('bad');
  });
});

it('purges and changes the settings in every heir, also from a client that has the earlier count', async () => {
  const { client, unaware } = await started();
  await client.cluster.setHistory({ exclude: ['x/'] });
  await putAll(client, 'secret');
  await putAll(client, 'public');
  await putAll(client, 'kept', ['other']);
  await split(client, 4);
  expect(await unaware.cluster.purgeHistory({ prefix: 'k/' })).toMatchObject({
    exclude: ['x/'],
    isUniform: true,
    holders: [],
  });
  expect((await collect(client.history({ prefix: '' }))).map(({ text }) => text)).toEqual(['kept']);
  await client.cluster.purgeHistory();
  expect(await collect(client.history({ prefix: '' }))).toEqual([]);
});

it('forgets the deleted keys that a purge covers, and reports the others, also after two splits', async () => {
  const { client } = await started();
  const [deleted, kept] = [KEYS.slice(0, 12), KEYS.slice(12)];
  await putAll(client, 'old', [...KEYS, 'other']);
  const to = await moment();
  await putAll(client, 'first', [...KEYS, 'other']);
  await split(client, 2);
  await putAll(client, 'second');
  await split(client, 4);
  for (const key of deleted) await client.delete(key);
  expect((await client.cluster.purgeHistory({ prefix: 'k/' })).holders).toEqual([]);

  const { restored, skippedKeys } = await client.revertPrefix('k/', { to });
  expect([restored, skippedKeys.map(({ keyText }) => keyText).sort()]).toEqual([0, kept]);
  expect(await client.revertPrefix('other', { to })).toMatchObject({ restored: 1, skipped: 0 });
});

it('resets the watches whose partitions change, and mirrors and waits recover', async () => {
  const { client, unaware } = await started();
  await putAll(client, 'before');
  const mirror = await unaware.mirror('k/');
  const waits = KEYS.map((key) => unaware.waitFor(key, (entry) => entry?.text === 'after'));
  const watches = KEYS.map((key) => unaware.watch({ key }));
  const whole = unaware.watch({ prefix: 'k/' });
  await Promise.all([whole, ...watches].map(({ ready }) => ready));
  const from = whole.cursor;
  await split(client, 4);
  await putAll(client, 'after');

  await Promise.all(waits);
  await vi.waitUntil(() => KEYS.every((key) => mirror.get(key)?.text === 'after'), { timeout: 10_000 });
  for (const watch of [whole, client.watch({ prefix: 'k/', from })])
    expect((await watch.next()).value).toMatchObject({ type: 'reset', reason: 'split' });
  for (const [at, watch] of watches.entries()) {
    const hasMoved = (await client.get(KEYS[at]))?.served.group !== 1;
    let event = (await watch.next()).value;
    while (event.type === 'stale' || event.type === 'resumed') event = (await watch.next()).value;
    expect(event).toMatchObject(hasMoved ? { type: 'reset' } : { type: 'put', text: 'after', isState: false });
  }
});
