/** What release 0.5 stored: bitmaps, quotas, large transactions and previous values. */
import { expect } from 'vitest';
import type { Opened } from '../support/release-fixtures.ts';
import { range } from '../support/release-fixtures.ts';

async function textsOf({ client }: Opened, keys: string[]) {
  return (await client.getMany(keys)).map((entry) => entry?.text);
}

export async function expectBitmaps({ redis }: Opened): Promise<void> {
  expect(await redis.bitcount('bits')).toBe(3);
  expect(await redis.bitpos('bits', 1, 2)).toBe(40_000);
  expect(await redis.call('bitfield', 'fields', 'get', 'u8', 0, 'get', 'i16', 16)).toEqual([255, -2]);
}

export async function expectQuotas({ client, redis }: Opened): Promise<void> {
  expect(await redis.lrange('team/list', 0, -1)).toEqual(range(100, (i) => `${i}`.padEnd(50, '.')));
  expect(await client.cluster.quotas()).toMatchObject([
    { prefix: 'full/', keys: 3, keysMax: 2, bytes: 21 },
    { prefix: 'team/', keys: 2, keysMax: 1000, bytesMax: 1 << 20 },
  ]);
  await expect(client.put('full/d', '4')).rejects.toThrow('quota exceeded');
}

export async function expectLargeTransaction(opened: Opened): Promise<void> {
  const keys = range(1100, (i) => `p/${i < 900 ? '{p}' : ''}${i}`);
  expect(await textsOf(opened, keys)).toEqual(keys.map(() => '1'));
}

/** The nodes were killed at the reply to this MSET, when it was decided but not finished. */
export async function expectUnfinishedWrite(opened: Opened): Promise<void> {
  const keys = range(16, (i) => `{wide}/${i}`);
  expect(await textsOf(opened, keys)).toEqual(keys.map(() => 'w'.repeat(200_000)));
}

/** After a purge, only the stored previous values have the texts that this revert restores. */
export async function expectPreviousValues({ client }: Opened): Promise<void> {
  const to = (await client.get('undo-moment'))?.text;
  expect(await client.revertPrefix('undo/', { to })).toMatchObject({ restored: 280, deleted: 20, skipped: 0 });
  expect(await client.get('undo/77')).toMatchObject({ text: 'good 77'.repeat(2000) });
}
