import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import type { Call } from '../src/import/call.ts';
import type { Description } from '../src/import/read-key.ts';
import { readKey } from '../src/import/read-key.ts';
import { MIB } from './support/long-values.ts';

it('leaves a stream out of an import if no reply could hold one of its entries', async () => {
  const fields = ['a', 'b', 'c', 'd'].flatMap((name) => [name, 'x'.repeat(8 * MIB)]);
  const pieces = [[['0-1', fields]]];
  const call = (() => Promise.resolve(pieces.pop() ?? [])) as Call;
  const key: Description = {
    name: 'stream',
    type: 'stream',
    length: 1,
    bytes: 32 * MIB,
    expiryMs: [Infinity, Infinity],
    lastId: 1n,
    hasConsumerGroups: false,
  };
  const newSorter = () => ({
    add: () => Promise.resolve(),
    read: () => Readable.from([]),
    close: () => Promise.resolve(),
  });
  await expect(readKey(call, key, { newSorter, onProgress: () => undefined })).rejects.toThrow(
    `exceeds ${30 * MIB} bytes`,
  );
});
