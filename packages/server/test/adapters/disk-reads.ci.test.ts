import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Noise } from '@kvorum/testing';
import { describe, expect, onTestFinished, test } from 'vitest';
import { DiskReads } from '../../src/adapters/storage/disk-reads.ts';
import { LsmTree } from '../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import { ReadSpeed } from '../../src/adapters/storage/read-speed.ts';
import { ReaderThreads } from '../../src/adapters/storage/reader-threads.ts';
import { openFiles } from '../../src/adapters/storage/storage-files.ts';
import { CorruptRecord } from '../../src/core/index.ts';
import { overlap } from '../../src/core/storage/cold-read.ts';
import { Prefetcher } from '../../src/core/storage/prefetcher.ts';
import { keyOf, KIB, MIB, numbers } from './lsm-tree/counted-tree.ts';
import { allKeys } from './lsm-tree/tree-model.ts';

function temporaryDirectory() {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-reads-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** A tree on a disk that is always slow. Its loads complete when the test says so. */
async function slowTree(depth = Infinity) {
  const inFlight = [];
  const readers = {
    get hasRoom() {
      return inFlight.length < depth;
    },
    longestMs: 0,
    read: (view, position, length, done) => inFlight.push({ view, position, length, done }),
    close: () => Promise.resolve(),
  };
  const speed = { isSlow: true, reads: 0, onRead: () => (speed.reads += 1) };
  const reads = new DiskReads(readers, undefined, speed);
  const tree = await LsmTree.open(reads.over(openFiles(temporaryDirectory())), {
    newId: () => 7,
    memoryBytesMax: 16 * KIB,
    cacheBytesMax: 0,
    isObsolete: () => false,
    onFailure: (error) => expect.fail(error.message),
  });
  onTestFinished(() => tree.close());
  const complete = (place = 0, isReadable = true) => {
    const [{ view, position, length, done }] = inFlight.splice(place, 1);
    const bytes = new Uint8Array(length);
    view.read(bytes, position);
    done({ bytes: isReadable ? bytes : undefined, durationMs: 1 });
  };
  /** Attempts the read until it succeeds. `waits` counts its reads on the event loop. */
  const finish = (read) => {
    const prefetcher = new Prefetcher(reads, () => undefined);
    for (let rounds = 0, waits = 0; ; rounds += 1) {
      const before = speed.reads;
      const result = prefetcher.read(read);
      waits += speed.reads - before;
      if (result !== undefined) return { result, rounds, waits };
      while (inFlight.length > 0) complete();
    }
  };
  return { tree, reads, inFlight, complete, finish };
}

const recordsOf = (keys, bytes, fill = 1) => keys.map((key) => ({ key: keyOf(key), value: Buffer.alloc(bytes, fill) }));
const linesOf = (records) => records.map(({ key, value }) => `${Buffer.from(key)} ${value.length} ${value[0]}`);

describe('on a slow disk', () => {
  test.each([1, 2, 3])('gets and scans agree with a model and never read on the event loop (seed %i)', async (seed) => {
    const noise = new Noise(seed);
    const { tree, finish } = await slowTree();
    const model = new Map();
    for (let round = 1; round <= 6; round += 1) {
      const records = numbers(0, 200).map(() => ({
        key: keyOf(noise.below(600)),
        value: noise.below(4) === 0 ? undefined : Buffer.alloc(1 + noise.below(noise.below(20) ? 900 : 20_000), round),
      }));
      await tree.commit(records);
      for (const record of records) model.set(record.key.toString(), record);
      const live = [...model.values()].filter(({ value }) => value).sort((a, b) => Buffer.compare(a.key, b.key));
      const reverse = round % 2 === 0;
      const view = tree.snapshot(allKeys, reverse);
      const scanned = [];
      for (;;) {
        const { result, waits } = finish(() => view.next(1 + noise.below(50_000)));
        expect(waits).toBe(0);
        if (result.length === 0) break;
        scanned.push(...result);
        if (noise.below(10) === 0) await tree.compact();
      }
      view.close();
      expect(linesOf(reverse ? scanned.reverse() : scanned)).toEqual(linesOf(live));
      for (const { key, value } of records.slice(0, 20).map(({ key }) => model.get(key.toString()))) {
        const { result, waits } = finish(() => ({ value: tree.get(key) }));
        expect([result.value && Buffer.from(result.value), waits]).toEqual([value, 0]);
      }
    }
  });

  test('100 gets need two rounds of loads, and a scan of 1000 records fewer than 20', async () => {
    const { tree, finish } = await slowTree();
    await tree.commit(recordsOf(numbers(0, 1000), 1000));
    const keys = numbers(0, 100).map((key) => keyOf(10 * key));
    // One round for the index pages, and one for the blocks.
    expect(finish(() => (overlap(keys, (key) => tree.get(key)), {})).rounds).toBe(2);
    const view = tree.snapshot(allKeys, false);
    const { result, rounds } = finish(() => view.next(Infinity));
    view.close();
    expect(result).toHaveLength(1000);
    expect(rounds).toBeLessThan(20);
  });

  test('an urgent prefetch is served first, then the oldest', async () => {
    const { tree, reads, inFlight, complete, finish } = await slowTree(1);
    await tree.commit(recordsOf(numbers(0, 100), 1000));
    finish(() => ({ value: tree.get(keyOf(99)) }));
    const served = [];
    for (const [place, name] of ['first', 'second', 'third', 'urgent'].entries())
      reads.prefetch(() => served.push(name), name === 'urgent').attempt(() => tree.get(keyOf(10 * place)));
    while (inFlight.length > 0) complete();
    expect(served).toEqual(['first', 'urgent', 'second', 'third']);
  });

  test('a table that is replaced stays open for the load in flight, and the read goes on with the new one', async () => {
    const { tree, reads, inFlight, complete, finish } = await slowTree(1);
    await tree.commit(recordsOf(numbers(0, 100), 1000));
    let loaded = 0;
    for (const key of [1, 50]) reads.prefetch(() => (loaded += 1), false).attempt(() => tree.get(keyOf(key)));
    await tree.commit(recordsOf(numbers(0, 100), 1000, 2));
    await tree.compact();
    while (inFlight.length > 0) complete();
    expect(loaded).toBe(2);
    expect(finish(() => tree.get(keyOf(50))).result[0]).toBe(2);
  });

  test('a read of more than a prefetch may hold is completed on the event loop', async () => {
    const { tree, finish } = await slowTree();
    await tree.commit(recordsOf(numbers(0, 36), MIB));
    const { waits } = finish(() => (overlap(numbers(0, 36), (key) => tree.get(keyOf(key))), {}));
    expect(waits).toBeGreaterThan(0);
    expect(waits).toBeLessThan(10);
  });

  test('a load that fails is repeated on the event loop, which reports the error', async () => {
    const { tree, reads, inFlight, complete } = await slowTree();
    await tree.commit(recordsOf(numbers(0, 100), 1000));
    const prefetcher = new Prefetcher(reads, () => undefined);
    expect(prefetcher.read(() => tree.get(keyOf(1)))).toBeUndefined();
    const [{ view }] = inFlight;
    while (inFlight.length > 0) complete(0, false);
    view.read = () => {
      throw new CorruptRecord('the table cannot be read');
    };
    expect(() => prefetcher.read(() => tree.get(keyOf(1)))).toThrow('the table cannot be read');
  });
});

describe('the speed of reads', () => {
  const after = (durations, speed = new ReadSpeed(), bytes = 4096) => {
    for (const durationMs of durations) speed.onRead(bytes, durationMs);
    return speed;
  };
  const times = (count, ...durations) => numbers(0, count).flatMap(() => durations);

  test('counts as slow after a few slow reads or one that hangs, and as fast only after many fast reads', () => {
    const speed = after(times(6, 1));
    expect([speed.isSlow, after([200]).isSlow]).toEqual([true, true]);
    expect(after(times(10, 0.005), speed).isSlow).toBe(true);
    expect(after(times(500, 0.005), speed).isSlow).toBe(false);
  });

  test('is slow if a tenth of the reads miss the page cache', () => {
    expect(after(times(20, 1, ...times(9, 0.005))).isSlow).toBe(true);
  });

  test('counts as fast despite occasional process pauses, and when only large reads take longer', () => {
    expect(after(times(20, 20, ...times(100, 0.005))).isSlow).toBe(false);
    expect(after(times(100, 0.5), new ReadSpeed(), MIB).isSlow).toBe(false);
  });
});

test('the longest read is reported once, and a probe reads a file that is open, if there is one', async () => {
  const directory = temporaryDirectory();
  const reads = new DiskReads(new ReaderThreads(expect.fail));
  const probe = () => new Promise((resolve) => reads.probeDisk(resolve));
  const [kept, closed] = ['kept', 'closed'].map((name) => {
    writeFileSync(path.join(directory, name), Buffer.alloc(10_000));
    return reads.over(openFiles(directory)).view(name);
  });
  kept.read(new Uint8Array(100), 0);
  expect([reads.takeLongestReadMs() > 0, reads.takeLongestReadMs()]).toEqual([true, 0]);
  closed.close();
  rmSync(path.join(directory, 'closed'));
  expect(await probe()).toBeGreaterThan(0);
  rmSync(path.join(directory, 'kept'));
  expect(await probe()).toBe(0);
  kept.close();
  expect(await probe()).toBe(0);
});

test('reader threads return the bytes of a file, nothing for a short read, and fail what is left when they close', async () => {
  const file = path.join(temporaryDirectory(), 'file');
  writeFileSync(file, 'abcdefgh');
  const view = { descriptor: openSync(file, 'r') };
  onTestFinished(() => closeSync(view.descriptor));
  const threads = new ReaderThreads((error) => expect.fail(error.message));
  const read = (position, length) =>
    new Promise((resolve) =>
      threads.read(view, position, length, ({ bytes }) => resolve(bytes && String(Buffer.from(bytes)))),
    );
  expect(await Promise.all([read(2, 3), read(6, 3), read(0, 1)])).toEqual(['cde', undefined, 'a']);
  const left = read(0, 1);
  await threads.close();
  expect(await left).toBeUndefined();
});
