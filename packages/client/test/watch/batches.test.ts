import { expect, it } from 'vitest';
import type { Watch } from '../../src/index.ts';
import { sharedCluster } from '../shared-cluster.ts';

const { client } = await sharedCluster();

/** Skips `stale` and `resumed`, which a busy machine may cause. */
async function nextChange(watch: Watch<{ cursor: string }>): Promise<{ cursor: string }> {
  const event = (await watch.next()).value as { cursor: string };
  return 'key' in event ? event : nextChange(watch);
}

/** The batches up to the one with `synced`. Leaves the watch open. */
async function stateOf<Event extends { type: string }>(watch: Watch<Event>): Promise<Event[][]> {
  const batches: Event[][] = [];
  for (const source = watch.batches(); batches.at(-1)?.some(({ type }) => type === 'synced') !== true;)
    batches.push((await source.next()).value as Event[]);
  return batches;
}

it('batches are bounded, and have each event once and in order', async () => {
  const keys = Array.from({ length: 700 }, (_, at) => `{many}${1000 + at}`);
  await Promise.all(keys.map((key) => client.put(key, '1')));
  await using watch = client.watch({ prefix: '{many}', start: 'state' });
  const batches = await stateOf(watch);
  expect(batches.flat().flatMap((event) => (event.type === 'put' ? event.keyText : []))).toEqual(keys);
  expect(Math.max(...batches.map(({ length }) => length))).toBe(256);
});

it('a batch never splits a transaction, and a watch resumes after it', async () => {
  await using watch = client.watch({ prefix: '{tx}' });
  await using probe = client.watch({ key: '{tx}last' });
  for (let round = 0; round < 6; round += 1) {
    const atomic = client.atomic();
    for (let at = 0; at < 60; at += 1) atomic.put(`{tx}${round}/${at}`, '1');
    await atomic.commit();
  }
  await client.put('{tx}last', '1');
  await nextChange(probe);
  for await (const events of watch.batches()) {
    expect(events.filter(({ type }) => type === 'put')).toHaveLength(300);
    break;
  }
  expect(await watch.next()).toEqual({ done: true, value: undefined });
  await using resumed = client.watch({ prefix: '{tx}', from: watch.cursor });
  expect(await nextChange(resumed)).toMatchObject({ keyText: '{tx}5/0' });
});

it('a signal ends a loop over batches with cancelled', async () => {
  const controller = new AbortController();
  const waiting = client.watch({ key: 'quiet', signal: controller.signal }).batches().next();
  controller.abort();
  await expect(waiting).rejects.toMatchObject({ code: 'cancelled' });
});

it("a bucket's batches are decoded", async () => {
  await Promise.all([client.put('typed/{t}a', '1'), client.put('typed/{t}b', 'no JSON')]);
  await using watch = client.bucket('typed').watch({ start: 'state' });
  expect((await stateOf(watch)).flat().filter((event) => 'key' in event)).toMatchObject([
    { type: 'put', key: '{t}a', value: 1 },
    { type: 'invalid', key: '{t}b' },
  ]);
});

it('a single event survives a spread and structuredClone', async () => {
  await using raw = client.watch({ key: 'copied/k' });
  await using typed = client.bucket('copied').watch();
  await client.put('copied/k', '7');
  await client.delete('copied/k');
  const key = new TextEncoder().encode('copied/k');
  for (const [watch, fields] of [
    [raw, { type: 'put', key, keyText: 'copied/k', value: Uint8Array.of(0x37), text: '7' }],
    [raw, { type: 'delete', key, keyText: 'copied/k' }],
    [typed, { type: 'put', key: 'k', value: 7 }],
  ] as const) {
    const event = await nextChange(watch);
    for (const copy of [{ ...event }, structuredClone(event)])
      expect(copy).toMatchObject({ ...fields, cursor: event.cursor });
  }
});

it('watches of one prefix have their own bytes and their own cursors in batches', async () => {
  await using first = client.watch({ prefix: '{shared}' });
  await using second = client.watch({ prefix: '{shared}' });
  await Promise.all([first.ready, second.ready]);
  await client.atomic().put('{shared}a', '1').put('{shared}b', '2').commit();
  for (const watch of [first, second]) {
    for await (const events of watch.batches()) {
      const puts = events.filter((event) => event.type === 'put');
      if (puts.length === 0) continue;
      expect(puts.map(({ value }) => value[0])).toEqual([0x31, 0x32]);
      for (const { value } of puts) value.fill(0);
      await using resumed = client.watch({ prefix: '{shared}', from: puts[0]?.cursor });
      expect(await nextChange(resumed)).toMatchObject({ keyText: '{shared}b' });
      break;
    }
  }
});
