/** What release 0.2 stored. */
import { Readable } from 'node:stream';
import { expect } from 'vitest';
import type { Opened } from '../support/release-fixtures.ts';

const YEAR_MS = 365 * 86_400_000;

/** Together with `expectSmallKeys`, checks all keys. */
export const expectData =
  (counter: number) =>
  async ({ client }: Opened): Promise<void> => {
    const texts = {
      'ttl/1': 'one',
      'ttl/2': 'two',
      '{t}/ttl': 'three',
      '{t}/note': 'txn',
      '{t}/counter': `${counter}`,
    };
    expect((await client.getMany(Object.keys(texts))).map((entry) => entry?.text)).toEqual(Object.values(texts));
    for (const key of ['ttl/1', 'ttl/2', '{t}/ttl'])
      expect(((await client.ttl(key))?.expiresInMs ?? 0) / YEAR_MS).toBeCloseTo(1);
    expect(await Readable.from(client.scan()).toArray()).toHaveLength(2705);
    expect(await client.verify()).toMatchObject({ keys: 2705, differing: 0 });
  };
