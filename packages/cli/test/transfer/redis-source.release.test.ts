/** The TTLs of hash fields, at a stand-in for Redis 7.4 or Valkey 9. */
import type { Content } from '@kvorum/redis/internal';
import { expect, it, vi } from 'vitest';
import type { Connection } from '../../src/transfer/redis/connection.ts';
import { FileSorter } from '../../src/scratch/file-sorter.ts';
import { Source } from '../../src/transfer/redis/source.ts';

it.each(['db0:subexpiry=1', 'db0:keys_with_volatile_items=1', ''])(
  'finds a field with a TTL if INFO is "%s"',
  async (info) => {
    const call = (command: string, ...words: string[]) =>
      Promise.resolve(
        { info, scan: ['0', []], hpttl: words.slice(3).map((field) => (field === 'f1500' ? 9 : -1)) }[command],
      );
    const source = new Source({ in: () => call } as unknown as Connection, vi.fn());
    await source.list(new FileSorter(), undefined);
    const hasTtls = (length: number) => {
      const read = () => [Array.from({ length }, (_, at) => [`f${at}`, ''])];
      return source.hasFieldTtls({ database: 0, name: 'h', entry: ['0 h', ''] }, {
        type: 'hash',
        trees: [read],
      } as unknown as Content);
    };
    expect([await hasTtls(1500), await hasTtls(1501)]).toEqual([false, true]);
  },
);
