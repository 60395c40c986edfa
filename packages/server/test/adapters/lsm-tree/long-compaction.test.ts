/**
 * The tree against a Map while compactions take as long as the test wants: flushes, deletes, open snapshots and power
 * failures all fall between the start of a compaction and its end.
 */
import { setImmediate } from 'node:timers/promises';
import { Noise } from '@kvorum/testing';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { systemError } from '@kvorum/test-support/system-error';
import { blockOf } from '../../../src/adapters/storage/lsm-tree/block.ts';
import { LsmTree } from '../../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import type { FreshFile, StorageView } from '../../../src/adapters/storage/storage-files.ts';
import type { StateSnapshot } from '../../../src/core/index.ts';
import { SimulatedDirectory, SimulatedFiles } from '../simulated-files.ts';
import { keyOf, numbers } from './counted-tree.ts';
import { allKeys, contentOf } from './tree-model.ts';

const KEYS = 300;

/**
 * Pauses every table, of a flush or a compaction, before its fsync. Rejects reads of a closed table, as a real file
 * does.
 */
class PausingFiles extends SimulatedFiles {
  /** Resume the paused tables, oldest first. */
  readonly paused: (() => void)[] = [];

  override async make(name: string): Promise<FreshFile> {
    const file = await super.make(name);
    if (!name.startsWith('table-')) return file;
    return { ...file, sync: () => new Promise<void>((resume) => this.paused.push(resume)).then(() => file.sync()) };
  }

  override view(name: string): StorageView {
    const view = super.view(name);
    let isOpen = true;
    return {
      read: (into, position) => {
        if (!isOpen) throw new Error(`${name} cannot be read: ${systemError('EBADF', 'read').message}`);
        view.read(into, position);
      },
      close: () => void (isOpen = false),
    };
  }
}

const write = fc.record({
  type: fc.constant('write'),
  from: fc.nat(KEYS - 1),
  count: fc.constantFrom<number>(1, 8, 8, 25),
  isDelete: fc.boolean(),
  isInOrder: fc.boolean(),
});
type Write = typeof write extends fc.Arbitrary<infer T> ? T : never;

const step = fc.oneof(
  { weight: 50, arbitrary: write },
  { weight: 2, arbitrary: fc.record({ type: fc.constant('open-snapshot'), reverse: fc.boolean() }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constantFrom('start-full-compaction', 'end-compaction') }) },
  // The write and the compaction race for the journal.
  { weight: 1, arbitrary: fc.record({ type: fc.constant('race'), write, ticks: fc.nat(30) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('lose-power') }) },
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

class Run {
  /** Flushes that ended while an older table, which is a compaction's, was still paused. */
  overtakingFlushes = 0;
  readonly #noise = new Noise(1);
  readonly #directory = new SimulatedDirectory(this.#noise);
  readonly #model = new Map<string, string>();
  readonly #failures: unknown[] = [];
  #snapshots: { readonly snapshot: StateSnapshot; readonly expected: readonly string[] }[] = [];
  #files!: PausingFiles;
  #tree!: LsmTree;
  #writes = 0;

  async open(): Promise<void> {
    this.#files = new PausingFiles(this.#directory, this.#noise);
    this.#tree = await LsmTree.open(this.#files, {
      newId: () => 7,
      memoryBytesMax: 160,
      cacheBytesMax: 0,
      isObsolete: () => false,
      onFailure: (error) => this.#failures.push(error),
    });
  }

  async take(next: Step): Promise<void> {
    switch (next.type) {
      case 'write':
        return this.#await(this.#write(next));
      case 'open-snapshot': {
        const expected = next.reverse ? this.#lines().reverse() : this.#lines();
        this.#snapshots.push({ snapshot: this.#tree.snapshot(allKeys, next.reverse), expected });
        return;
      }
      case 'start-full-compaction':
        this.#tree.compact().catch((error: unknown) => this.#failures.push(error));
        return setImmediate();
      case 'end-compaction':
        this.#files.paused.shift()?.();
        await setImmediate();
        return this.#check();
      case 'race': {
        const written = this.#write(next.write);
        await setImmediate();
        for (const resume of this.#files.paused.splice(0)) {
          resume();
          for (let tick = 0; tick < next.ticks; tick += 1) await Promise.resolve();
        }
        await this.#await(written);
        return this.#check();
      }
      case 'lose-power':
        this.#check();
        this.#closeSnapshots();
        this.#files.kill();
        this.#directory.losePower();
        await this.open();
        return this.#check();
    }
  }

  get paused(): number {
    return this.#files.paused.length;
  }

  async tables(): Promise<number> {
    return (await this.#files.names()).filter((name) => name.startsWith('table-')).length;
  }

  async endNewerCompactions(): Promise<void> {
    while (this.paused > 1) {
      this.#files.paused.pop()?.();
      await setImmediate();
    }
  }

  /** Ends all compactions; a full one must then leave a single table. */
  async finish(): Promise<void> {
    await this.#await(this.#tree.compact());
    while (this.#files.paused.length > 0) await this.take({ type: 'end-compaction' });
    this.#check();
    this.#closeSnapshots();
    expect(await this.tables()).toBe(1);
    await this.take({ type: 'lose-power' });
  }

  async #write({ from, count, isDelete, isInOrder }: Write): Promise<void> {
    this.#writes += 1;
    const text = `written by commit ${this.#writes}`;
    const keys = numbers(from, from + count).map(keyOf);
    const records = keys.map((key) => ({ key, value: isDelete ? undefined : Buffer.from(text) }));
    await (isInOrder ? this.#tree.commitInOrder(blockOf(records).inOrder(allKeys, false)) : this.#tree.commit(records));
    for (const key of keys) {
      if (isDelete) this.#model.delete(key.toString());
      else this.#model.set(key.toString(), text);
    }
  }

  /** Resumes the newest tables until the work is done, so a compaction stays paused unless the work waits for it. */
  async #await(work: Promise<void>): Promise<void> {
    const { paused } = this.#files;
    const isDone = work.then(() => true);
    while (!(await Promise.race([isDone, setImmediate(false)]))) {
      expect(paused.length, 'tables that the work can wait for').toBeGreaterThan(0);
      if (paused.length > 1) this.overtakingFlushes += 1;
      paused.pop()?.();
    }
    await setImmediate();
  }

  #lines(): string[] {
    return [...this.#model].map(([key, value]) => `${key}=${value}`).sort();
  }

  #check(): void {
    expect(this.#failures).toEqual([]);
    const snapshot = this.#tree.snapshot(allKeys, false);
    expect(contentOf(snapshot)).toEqual(this.#lines());
    snapshot.close();
    for (let number = this.#writes % 29; number < KEYS; number += 29) {
      const value = this.#tree.get(keyOf(number));
      expect(value && Buffer.from(value).toString()).toBe(this.#model.get(keyOf(number).toString()));
    }
  }

  #closeSnapshots(): void {
    for (const { snapshot, expected } of this.#snapshots) {
      expect(contentOf(snapshot)).toEqual(expected);
      snapshot.close();
    }
    this.#snapshots = [];
  }
}

it('a tree agrees with its model when flushes overtake a compaction', async () => {
  let overtakingFlushes = 0;
  const steps = fc.array(step, { maxLength: 160, size: 'max' });
  // A large oldest table stays out of most compactions, which must then keep their tombstones.
  const property = fc.asyncProperty(fc.constantFrom(KEYS, 10), steps, async (preloaded, all) => {
    const run = new Run();
    await run.open();
    await run.take({ type: 'write', from: 0, count: preloaded, isDelete: false, isInOrder: true });
    for (const each of all) await run.take(each);
    await run.finish();
    overtakingFlushes += run.overtakingFlushes;
  });
  await fc.assert(property, { seed: 1, numRuns: runsOf(40), endOnFailure: true });
  expect(overtakingFlushes).toBeGreaterThan(runsOf(300));
});

it('compacts new tables beside a compaction that does not end, so that no write waits for it', async () => {
  const run = new Run();
  await run.open();
  await run.take({ type: 'write', from: 0, count: KEYS, isDelete: false, isInOrder: true });
  await run.take({ type: 'start-full-compaction' });
  for (let from = 0; from < 150; from += 1) {
    await run.take({ type: 'write', from, count: 8, isDelete: from % 3 === 0, isInOrder: true });
    await run.endNewerCompactions();
  }
  expect(run.paused).toBe(1);
  expect(await run.tables()).toBeLessThan(30);
  await run.finish();
});
