import { encodeUtf8 } from '@kvorum/common';
import { expect, it } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import type { Watch, WatchKeyEvent } from '../../src/index.ts';
import { transactionPartsOf } from '../../src/internal.ts';
import { sharedCluster } from '../shared-cluster.ts';

const cluster = await sharedCluster();
const { client } = cluster;
/** Enough for three parts. */
const KEYS = 900;

async function putAll(prefix: string, valueBytes: number): Promise<void> {
  const value = new Uint8Array(valueBytes);
  const keys = Array.from({ length: KEYS }, (_, at) => encodeUtf8(prefix + String(at)));
  await transactionPartsOf(client).commitLarge(
    keys.map((key) => ({ key, operation: { type: 'put', key, value, expiry: { type: 'none' } } })),
  );
}

/** The changes up to the first without `hasMore`. */
async function nextTransaction(watch: Watch): Promise<WatchKeyEvent[]> {
  const events: WatchKeyEvent[] = [];
  while (events.at(-1)?.hasMore !== false) {
    const next = await watch.next();
    if (next.done === true) break;
    if ('key' in next.value) events.push(next.value);
  }
  return events;
}

it('a mirror shows a large transaction at once', async () => {
  await using mirror = await client.mirror('{m}');
  const size = new Promise((resolve) => mirror.onChange(() => resolve(mirror.size)));
  await putAll('{m}', 1);
  expect(await size).toBe(KEYS);
});

it.each(sampleOf([1, 300], 2))(
  'a large transaction of %i-byte values arrives as one, also after a restart',
  async (bytes) => {
    const prefix = `{${bytes}}`;
    await using watch = client.watch({ prefix });
    await watch.ready;
    await putAll(prefix, bytes);
    await putAll(prefix, bytes);
    const events = await nextTransaction(watch);
    expect([events.length, (await nextTransaction(watch)).length]).toEqual([KEYS, KEYS]);
    cluster.restart(1);
    for (const taken of [1, 400, 401]) {
      await using resumed = client.watch({ prefix, from: events[taken - 1]?.cursor });
      expect((await nextTransaction(resumed)).length).toBe(KEYS - taken);
    }
  },
);
