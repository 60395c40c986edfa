/**
 * Random work on a simulated directory: whatever happens to the process, the machine and single calls, and whenever,
 * the tree has what it acknowledged, and the commit that was under way as a whole or not at all; and a reader sees what
 * there was when it began.
 */
import { setImmediate } from 'node:timers/promises';
import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { sampleOf, seedsUpTo, thinned } from '@kvorum/test-support/sample';
import { blockOf } from '../../../src/adapters/storage/lsm-tree/block.ts';
import type { TreeOptions } from '../../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import { LsmTree } from '../../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import type { Lie, Trouble } from '../simulated-files.ts';
import { isInjected, SimulatedDirectory, SimulatedFiles } from '../simulated-files.ts';
import { allKeys, contentOf, name, someRecords, withRecords } from './tree-model.ts';

const seeds = sampleOf(thinned(seedsUpTo(2200), 7), 11);
const LIVES = 6;
const COMMITS = 60;

/** Works on one directory through several lives of a process. Throws when the tree is not what it must be. */
async function live(seed: number, lie?: Lie): Promise<void> {
  const noise = new Noise(seed);
  const directory = new SimulatedDirectory(noise);
  /** What may be on disk: the second one if the last commit is. */
  let possible: readonly (readonly string[])[] = [[]];
  for (let life = 0; life < LIVES; life += 1) {
    const losesPower = noise.below(2) === 0;
    const files = new SimulatedFiles(directory, noise, { ...troubleOf(noise, losesPower), lie });
    let onFailure: (how: 'ended') => void = () => undefined;
    const failed = new Promise<'ended'>((resolve) => (onFailure = resolve));
    const ended = Promise.race([failed, files.killed]).then((): 'ended' => 'ended');
    const attempt = <T>(work: Promise<T>): Promise<T | 'ended'> =>
      Promise.race([work, ended]).catch((error: Error): 'ended' => {
        if (!isInjected(error)) throw error;
        return 'ended';
      });
    const options = {
      newId: () => 1 + noise.below(1000),
      memoryBytesMax: 300,
      cacheBytesMax: 1000,
      isObsolete: () => false,
      onFailure: () => onFailure('ended'),
      ...valueOptions(seed, life),
    };
    const tree = await attempt(LsmTree.open(files, options));
    if (tree !== 'ended') {
      const found = contentOf(tree.snapshot(allKeys, false));
      let model = possible.find((each) => each.join() === found.join());
      if (model === undefined)
        throw new Error(`seed ${seed}, life ${life}: found ${found.join()} of ${possible.join(' or ')}`);
      const [view, viewed] = [tree.snapshot(allKeys, false), model];
      // A compaction in parts waits for this reader.
      const viewEndsAt = noise.below(2 * COMMITS);
      const endView = (): void => {
        if (contentOf(view).join() !== viewed.join())
          throw new Error(`seed ${seed}, life ${life}: the view has changed`);
        view.close();
      };
      let number = 0;
      for (; number < COMMITS; number += 1) {
        if (number === viewEndsAt) endView();
        const records = someRecords(noise, `${life}.${number}`);
        const next = withRecords(model, records);
        possible = [model, next];
        // Compactions continue after turns of the event loop.
        if (noise.below(4) === 0) for (let turn = noise.below(30); turn > 0; turn -= 1) await setImmediate();
        // A full compaction runs beside the commits.
        if (noise.below(20) === 0) void tree.compact().catch(options.onFailure);
        // In order, each key once, as a state is written.
        const isInOrder = noise.below(2) === 0;
        const commit = isInOrder ? tree.commitInOrder(blockOf(records).inOrder(allKeys, false)) : tree.commit(records);
        if ((await attempt(commit)) === 'ended') break;
        model = next;
        possible = [next];
        const key = noise.below(30);
        const value = tree.get(name(key));
        const shown = model.find((each) => each.startsWith(`${name(key).toString()}=`));
        if ((value && `${name(key).toString()}=${Buffer.from(value).toString()}`) !== shown)
          throw new Error(`seed ${seed}`);
      }
      if (number < viewEndsAt || viewEndsAt >= COMMITS) endView();
    }
    files.kill();
    if (losesPower) directory.losePower();
  }
}

/**
 * Two seeds in three use value files, from their second life on. One of them has so little space that compactions work
 * in parts.
 */
function valueOptions(seed: number, life: number): Pick<TreeOptions, 'separatedBytesMin' | 'space'> {
  if (seed % 3 === 0 || life === 0) return {};
  const space = { scratchBytes: 300, reserveBytes: Infinity, headroomBytes: 0, measure: () => Promise.resolve() };
  return { separatedBytesMin: () => 10, space: seed % 3 === 1 ? space : undefined };
}

/** A write that was cut short by the system and then by a power failure seems to be damage. */
function troubleOf(noise: Noise, losesPower: boolean): Trouble {
  const at = 1 + noise.below(noise.below(2) === 0 ? 20 : 300);
  return {
    ...(noise.below(4) === 0 ? { failsAt: at } : { killedAt: at }),
    shortWrites: !losesPower && noise.below(3) === 0,
  };
}

it(`a tree keeps every acknowledged commit through crashes and I/O errors (${seeds.length} seeds)`, async () => {
  for (const seed of seeds) await live(seed);
  expect.assertions(0);
});

it.each<Lie>(['writes', 'names'])('the crash test fails on a disk that does not sync %s', async (lie) => {
  const all = async (): Promise<void> => {
    for (let seed = 1; seed <= 100; seed += 1) await live(seed, lie);
  };
  await expect(all()).rejects.toThrow();
});
