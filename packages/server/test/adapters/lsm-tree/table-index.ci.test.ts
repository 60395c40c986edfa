/** A table whose index has many pages, and is too large for its writer's memory. */
import { Noise } from '@kvorum/testing';
import { beforeAll, expect, it, vi } from 'vitest';
import { systemError } from '@kvorum/test-support/system-error';
import { Block } from '../../../src/adapters/storage/lsm-tree/block.ts';
import { LsmTree } from '../../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import type { Pages } from '../../../src/adapters/storage/lsm-tree/page-cache.ts';
import { PageCache } from '../../../src/adapters/storage/lsm-tree/page-cache.ts';
import { NoRoom } from '../../../src/adapters/storage/disk-room.ts';
import { CorruptRecord, spansOf } from '../../../src/core/index.ts';
import { SimulatedDirectory } from '../simulated-files.ts';
import { CountedFiles, keyOf, KIB, numbers, openTree } from './counted-tree.ts';

const KEYS = 3000;
const longKey = (number: number): Buffer => Buffer.concat([keyOf(number), Buffer.alloc(900)]);
/** The even keys. Five fill a block, so the index has ten pages of 60 KiB. */
const records = () => spansOf(numbers(0, KEYS).map((n) => ({ key: longKey(2 * n), value: keyOf(2 * n) })));
const tablesIn = (directory: SimulatedDirectory) => [...directory.names.keys()].filter((name) => /^table/.test(name));

const noise = new Noise(1);
const directory = new SimulatedDirectory(noise);
const files = new CountedFiles(noise, directory);
let made: string[];

beforeAll(async () => {
  const make = vi.spyOn(files, 'make');
  const tree = await openTree(files);
  await tree.commitInOrder(records());
  await tree.close();
  made = make.mock.calls.map(([name]) => name).filter((name) => name.startsWith('table'));
});

it('a large index is written through a temporary file, which is then removed', () => {
  const [table] = tablesIn(directory);
  expect([made, tablesIn(directory)]).toEqual([[table, `${table}-index`], [table]]);
});

it('a commit leaves no table file if the disk has no space for the temporary index file', async () => {
  const own = new SimulatedDirectory(noise);
  const full = new CountedFiles(noise, own);
  const make = full.make.bind(full);
  vi.spyOn(full, 'make').mockImplementation(async (name) => {
    const file = await make(name);
    const error = systemError('ENOSPC', 'write');
    return name.endsWith('-index') ? { ...file, write: () => Promise.reject(error) } : file;
  });
  await expect((await openTree(full)).commitInOrder(records())).rejects.toThrow(NoRoom);
  expect(tablesIn(own)).toEqual([]);
});

it('finds every key and range when only one index page fits into the cache', { tags: 'release' }, async () => {
  const tree = await openTree(files);
  for (let number = 0; number <= 2 * KEYS; number += 1) {
    const found = tree.get(longKey(number));
    expect(found && Buffer.from(found).toString()).toBe(
      number % 2 === 0 && number < 2 * KEYS ? keyOf(number).toString() : undefined,
    );
  }
  // The first page ends with key 638.
  for (const from of [0, 637, 638, 639, 640, 641, ...numbers(0, 30).map(() => noise.below(2 * KEYS))]) {
    const to = from + noise.below(700);
    const wanted = numbers(from, Math.min(to, 2 * KEYS)).flatMap((n) => (n % 2 === 0 ? keyOf(n).toString() : []));
    for (const reverse of [false, true]) {
      const snapshot = tree.snapshot({ start: longKey(from), end: longKey(to) }, reverse);
      const values = snapshot.next(Infinity).map(({ value }) => Buffer.from(value ?? []).toString());
      snapshot.close();
      expect(values).toEqual(reverse ? wanted.toReversed() : wanted);
    }
  }
  await tree.close();
});

it('reads an evicted page again, and not the whole index', async () => {
  const tree = await openTree(files);
  tree.get(longKey(0));
  tree.get(longKey(KEYS));
  const before = files.bytesRead;
  tree.get(longKey(0));
  expect(files.bytesRead - before).toBeGreaterThan(50 * KIB);
  expect(files.bytesRead - before).toBeLessThan(80 * KIB);
  await tree.close();
});

it.each(['before', 'after'])('detects a bit of the index that flips %s the first read', async (when) => {
  const [name = ''] = tablesIn(directory);
  const intact = Buffer.from(directory.names.get(name)?.shown ?? []);
  const options = { newId: () => 7, memoryBytesMax: 0, cacheBytesMax: 0, isObsolete: () => false, onFailure: vi.fn() };
  const offsetsBytes = 4 * (KEYS / 5);
  for (let trial = 0; trial < 40; trial += 1) {
    directory.rewrite(name, () => Buffer.from(intact));
    const tree = await LsmTree.view(files, options);
    if (when === 'after') tree.get(longKey(KEYS));
    // In turn among the entries and among their offsets. The count is read only once.
    const at = intact.length - 5 - noise.below(trial % 2 === 0 ? 500 * KIB : offsetsBytes);
    const bytes = directory.names.get(name)?.shown ?? Buffer.of();
    bytes[at] = (bytes[at] as number) ^ (1 << noise.below(8));
    expect(() => numbers(0, 30).map((n) => tree.get(longKey(200 * n + 150)))).toThrow(CorruptRecord);
  }
  directory.rewrite(name, () => intact);
});

it('keeps the newest pages of all tables within one budget', () => {
  const cache = new PageCache(250);
  const page = new Block(new Uint8Array(100));
  const [one, other]: [Pages, Pages] = [[], []];
  cache.add(one, 0, page);
  cache.add(other, 0, page);
  cache.add(one, 1, page);
  expect([one, other]).toEqual([[undefined, page], [page]]);
});
