/** The key-value table on a real tree: work is counted in records and bytes visited, wherever the tombstones are. */
import type { Page, ScanQuery } from '@kvorum/common';
import { answerQuery, ANY_PAGE } from '@kvorum/common';
import fc from 'fast-check';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { completeOr } from '@kvorum/test-support/sample';
import { text } from '@kvorum/test-support/core/values';
import type { LsmTree, TreeOptions } from '../../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import { KeyTable } from '../../../src/core/state/key-value/key-table.ts';
import { RecordCache } from '../../../src/core/state/key-value/record-cache.ts';
import type { GroupStorage } from '../../../src/core/state/side-records.ts';
import { SkipBudget } from '../../../src/core/storage/skip-budget.ts';
import { CountedFiles, keyOf, KIB, MIB, numbers, openTree } from './counted-tree.ts';

class Store {
  readonly files: CountedFiles;
  readonly tree: LsmTree;
  readonly table: KeyTable;

  private constructor(files: CountedFiles, tree: LsmTree) {
    this.files = files;
    this.tree = tree;
    const storage: GroupStorage['storage'] = {
      get: (_, key) => tree.get(key),
      snapshot: (_, range = { start: new Uint8Array(), end: undefined }, reverse = false) =>
        tree.snapshot(range, reverse),
    };
    this.table = new KeyTable({ group: 1, storage }, new RecordCache(4096));
  }

  static async open(options?: Partial<TreeOptions>): Promise<Store> {
    const files = new CountedFiles();
    return new Store(files, await openTree(files, options));
  }

  put(keys: readonly number[], valueBytes = 1): void {
    const value = new Uint8Array(valueBytes);
    for (const key of keys.map(keyOf)) this.table.put(key, 0, key.length, 1, value, 0, valueBytes);
  }

  remove(keys: readonly number[]): void {
    for (const key of keys) this.table.remove(keyOf(key));
  }

  async flush(): Promise<void> {
    const { records, flushed } = this.table.startFlush();
    await this.tree.commitInOrder(records);
    flushed();
  }

  /** Asks for pages as clients of every version do. */
  *pages(asked: Partial<ScanQuery>): Iterable<Page> {
    for (let query = { ...ANY_PAGE, keysMax: 1000, ...asked }; ;) {
      const page = answerQuery(this.table.forQueries, query);
      if (page.type !== 'page') throw new Error('no page');
      yield page;
      if (page.next === undefined) return;
      query = query.reverse ? { ...query, end: page.next } : { ...query, key: page.next };
    }
  }

  keys(asked: Partial<ScanQuery>, limit = Infinity): string[] {
    const keys: string[] = [];
    for (const { entries } of this.pages(asked)) {
      keys.push(...entries.map(({ key }) => text(key)));
      if (keys.length >= limit) break;
    }
    return keys.slice(0, limit);
  }
}

const namesOf = (keys: readonly number[]): string[] => keys.map((key) => text(keyOf(key)));

/** Returns a function that tells how many records were skipped since it was last called. */
function countSkipped(): () => number {
  const charge = vi.spyOn(SkipBudget.prototype, 'charge');
  return () => {
    const { length } = charge.mock.calls;
    charge.mockClear();
    return length;
  };
}

afterEach(() => void vi.restoreAllMocks());

describe.each([false, true])('a scan with reverse %s', (reverse) => {
  describe.each([
    { values: 'small', count: 12_000, valueBytes: 1 },
    { values: 'large', count: 100, valueBytes: 64 * KIB },
    { values: 'separated', count: 100, valueBytes: 64 * KIB, options: { separatedBytesMin: () => KIB } },
  ])('over deleted $values values', ({ count, valueBytes, options }) => {
    it.each<[string, (store: Store) => unknown]>([
      ['the overlay', () => undefined],
      ['a flush in flight', (store) => store.table.startFlush()],
      ['the tree', (store) => store.flush()],
    ])('visits a bounded amount per page with tombstones in %s', async (_, settle) => {
      const store = await Store.open(options);
      const live = [0, count / 2, count - 1];
      store.put(numbers(0, count), valueBytes);
      await store.flush();
      store.remove(numbers(0, count).filter((key) => !live.includes(key)));
      await settle(store);
      const skipped = countSkipped();
      let counted = 0;
      store.files.bytesRead = 0;
      for (const page of store.pages({ reverse, detail: 'count' })) {
        counted += page.count;
        expect(skipped()).toBeLessThan(4500);
        expect(store.files.bytesRead).toBeLessThan(1.5 * MIB);
        store.files.bytesRead = 0;
      }
      expect(counted).toBe(live.length);
      expect(store.keys({ reverse })).toEqual(namesOf(reverse ? live.toReversed() : live));
    });
  });

  it('visits a bounded amount per page of small values that shadow large ones', async () => {
    const store = await Store.open();
    for (const valueBytes of [64 * KIB, 1]) {
      store.put(numbers(0, 100), valueBytes);
      await store.flush();
    }
    const counts = [...store.pages({ reverse })].map(({ count }) => count);
    expect(Math.max(...counts)).toBeLessThan(20);
    expect(counts.reduce((sum, count) => sum + count)).toBe(100);
  });

  it('skips a drained range only once', async () => {
    const store = await Store.open();
    store.put(numbers(0, 10_000));
    await store.flush();
    store.remove(numbers(0, 10_000));
    await store.flush();
    expect(store.keys({ reverse })).toEqual([]);
    const skipped = countSkipped();
    expect([...store.pages({ reverse })]).toHaveLength(1);
    expect(skipped()).toBe(0);
  });
});

it.each([0, 100])('a queue of depth %i costs no more per entry when ten times as many pass through', async (depth) => {
  const skipped = countSkipped();
  const costOf = async (entries: number): Promise<number> => {
    const store = await Store.open();
    store.put(numbers(0, depth));
    let total = 0;
    for (let head = 0; head < entries; head += 1) {
      store.put([head + depth]);
      expect(store.keys({ keysMax: 1 }, 1)).toEqual(namesOf([head]));
      store.remove([head]);
      if (head % 200 === 199) await store.flush();
      total += skipped();
    }
    return total / entries;
  };
  const [small, large] = [await costOf(500), await costOf(5000)];
  expect(large).toBeLessThan(1.2 * small);
});

it('scans agree with a model, whatever is written into ranges that were found empty', async () => {
  const key = fc.nat(120);
  const step = fc.oneof(
    fc.record({ type: fc.constant('put'), from: key, count: fc.constantFrom(1, 1, 60) }),
    fc.record({ type: fc.constant('remove'), from: key, count: fc.constantFrom(1, 40, 120) }),
    fc.record({ type: fc.constantFrom('flush', 'compact') }),
    {
      weight: 3,
      arbitrary: fc.record({ type: fc.constant('scan'), from: key, to: fc.option(key), reverse: fc.boolean() }),
    },
  );
  const property = fc.asyncProperty(fc.array(step, { minLength: 40, maxLength: 80 }), async (steps) => {
    // Every other run has all values in value files.
    const store = await Store.open(steps.length % 2 === 0 ? { memoryBytesMax: KIB, separatedBytesMin: () => 1 } : {});
    const model = new Set<number>();
    for (const each of steps) {
      if (each.type === 'put') {
        const keys = numbers(each.from, each.from + each.count);
        store.put(keys);
        for (const one of keys) model.add(one);
      } else if (each.type === 'remove') {
        const keys = numbers(each.from, each.from + each.count);
        store.remove(keys);
        for (const one of keys) model.delete(one);
      } else if (each.type === 'scan') {
        const { from, to, reverse } = each;
        const wanted = [...model].filter((one) => one >= from && one < (to ?? Infinity)).sort((a, b) => a - b);
        const found = store.keys({ key: keyOf(from), end: to === null ? undefined : keyOf(to), reverse, keysMax: 7 });
        expect(found).toEqual(namesOf(reverse ? wanted.toReversed() : wanted));
      } else await (each.type === 'flush' ? store.flush() : store.tree.compact());
    }
  });
  await fc.assert(property, { seed: 38, numRuns: completeOr(150, 30) });
});
