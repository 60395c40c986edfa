/** The hidden key space as clients meet it, on a cluster in this process. */
import { setTimeout as delay } from 'node:timers/promises';
import { bytesToMapKey as nameOf, mapKeyToBytes as bytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import type { Watch } from '../src/index.ts';

const { attachment, owner, named, temporary, event } = hiddenKinds;
const ID = '{0123456789abcdef}';
const HIDDEN = [attachment + ID, owner + ID, `${named}1key`, `${temporary}c1`, named.slice(0, -1)];
/** The third and fourth are the closest neighbours of the hidden space. */
const VISIBLE = ['a', '\xff', '\xff\0kvorum9\xff', '\xff\0kvorum;', '\xff\xff'];
const MIB = 1024 * 1024;

const cluster = await startTestCluster({ nodes: 3, partitions: 3 });
const client = await cluster.connect({ timeoutMs: WAIT_MS_MAX });
afterAll(() => cluster.close());
beforeEach(() => client.deletePrefix('', { all: true }));

const putAll = (names: readonly string[]) => Promise.all(names.map((name) => client.put(bytes(name), 'v')));
const numbered = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, at) => prefix + at);

async function namesIn(entries: AsyncIterable<{ key: Uint8Array }>): Promise<string[]> {
  const names: string[] = [];
  for await (const { key } of entries) names.push(nameOf(key));
  return names;
}

/** The keys of the watch's next puts, sorted. */
async function nextPuts(watch: Watch, count: number): Promise<string[]> {
  const names: string[] = [];
  for await (const change of watch) if (change.type === 'put' && names.push(nameOf(change.key)) === count) break;
  return names.sort();
}

describe.each([false, true])('a range around the hidden keys (snapshot: %s)', (snapshot) => {
  it.each([false, true])('has only the visible ones (reverse: %s)', async (reverse) => {
    await putAll([...HIDDEN, ...VISIBLE]);
    const ordered = (names: string[]): string[] => (reverse ? names.toReversed() : names);
    const listed = (range: object) => namesIn(client.scan({ ...range, snapshot, reverse }));
    expect(await listed({})).toEqual(ordered(VISIBLE));
    expect(await listed({ prefix: bytes('\xff\0kvorum') })).toEqual(ordered(VISIBLE.slice(2, 4)));
    expect(await listed({ to: bytes(temporary) })).toEqual(ordered(VISIBLE.slice(0, 3)));
    expect(await listed({ prefix: bytes(named) })).toEqual([`${named}1key`]);
    expect(await client.count({ snapshot })).toBe(VISIBLE.length);

    const paged: string[] = [];
    for (let left = VISIBLE.length + 1; left > 0; left -= 1) {
      const cursor = paged.length === 0 ? undefined : bytes(paged.at(-1) as string);
      paged.push(...(await namesIn(client.keys({ snapshot, reverse, cursor, limit: 1 }))));
    }
    expect(paged).toEqual(ordered(VISIBLE));
  });
});

it('deletePrefix of an enclosing prefix spares hidden keys, in every batch', async () => {
  await putAll([...HIDDEN, ...VISIBLE, ...numbered('\xff\0a', 2500)]);
  expect(await client.deletePrefix(bytes('\xff'))).toEqual({ deleted: 2504 });
  expect(await namesIn(client.keys())).toEqual(['a']);
  expect((await client.getMany(HIDDEN.map(bytes))).map((found) => found?.text)).toEqual(HIDDEN.map(() => 'v'));
});

it('hidden keys appear neither in a watch of all keys nor in the history', async () => {
  const watch = client.watch({ prefix: '' });
  await watch.ready;
  await putAll([...HIDDEN, `${event}12345678news`]);
  await putAll(VISIBLE);
  expect(await nextPuts(watch, VISIBLE.length)).toEqual(VISIBLE);
  const recorded = new Set(await namesIn(client.history({ prefix: '' })));
  expect([...VISIBLE, ...HIDDEN].filter((name) => recorded.has(name))).toEqual(VISIBLE);
  expect(await namesIn(client.history({ prefix: bytes(named) }))).toEqual([]);
});

it('delivers an event and does not store it, also from a transaction across partitions', async () => {
  const watch = client.watch({ prefix: bytes(event) });
  await watch.ready;
  const plain = numbered('plain/', 8);
  const events = numbered(`${event}12345678news`, 1 + plain.length);
  await putAll(events.slice(0, 1));
  // The first key decides the coordinator, so the event is both in its share and in a prepared one.
  for (const [at, first] of plain.entries()) {
    const atomic = [first, ...plain].reduce((each, key) => each.put(key, ''), client.atomic());
    await atomic.put(bytes(events[at + 1] as string), 'v').commit();
  }
  expect(await nextPuts(watch, events.length)).toEqual(events);
  expect(await client.count({ prefix: bytes(event) })).toBe(0);
});

describe.each([
  ['one partition', '{tag}'],
  ['several partitions', ''],
])('a transaction in %s that names a hidden key', (_, tag) => {
  const marker = bytes(`${named}1{tag}absent`);
  const writing = (keys: string[], value: string, atomic = client.atomic().check(marker, { version: 0 })) =>
    keys.reduce((each, key) => each.put(key, value), atomic).commit();

  it('has up to 16,000 operations and checks', async () => {
    const all = numbered(`${tag}many/`, 16_000);
    const keys = all.slice(0, 2000);
    const checked = () =>
      all
        .slice(1)
        .reduce((each, key) => each.check(key, { version: 0 }), client.atomic().check(marker, { version: 0 }));
    expect((await writing(keys, 'v', checked())).applied).toBe(true);
    expect((await writing(keys, 'v', checked())).applied).toBe(false);
    expect(await client.count()).toBe(2000);
    await expect(writing([...all, 'more'], '')).rejects.toThrow(/16001 operations/);
    await expect(writing(keys, '', client.atomic())).rejects.toThrow(/2000 operations/);
  });

  it('has up to 2.875 MiB, which watches and the history return', async () => {
    const keys = numbered(`${tag}large/`, 3);
    const value = 'v'.repeat(0.95 * MIB);
    await writing(keys, value);
    const watch = client.watch({ prefix: `${tag}large/` });
    await watch.ready;
    await writing(keys, value);
    expect(await nextPuts(watch, 3)).toEqual(keys);
    expect(await namesIn(client.history({ prefix: `${tag}large/` }))).toHaveLength(6);
    await expect(writing(keys, 'v'.repeat(0.96 * MIB))).rejects.toMatchObject({ code: 'too-large' });
    await expect(writing(keys, value, client.atomic())).rejects.toMatchObject({ code: 'too-large' });
  });
});

it('does not revert a key to a value that links to attachments', async () => {
  const { version } = await client.put('linked/key', bytes(attachment + ID));
  const to = new Date();
  // A later change must have a later time.
  while (Date.now() <= to.getTime() + 1) await delay(1);
  await client.put('linked/key', 'plain');
  await expect(client.revert('linked/key', version)).rejects.toMatchObject({ code: 'not-in-history' });
  expect(await client.revertPrefix('linked/', { to })).toMatchObject({
    restored: 0,
    skippedKeys: [{ keyText: 'linked/key', reason: 'missing' }],
  });
  expect((await client.get('linked/key'))?.text).toBe('plain');
});
