/** Whatever a disk or a person does to the files of a tree, it is an error to read what is not as it was written. */
import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { LsmTree } from '../../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import { CorruptRecord } from '../../../src/core/index.ts';
import { SimulatedDirectory, SimulatedFiles } from '../simulated-files.ts';
import { allKeys, contentOf, name, someRecords, withRecords } from './tree-model.ts';

const SEEDS = 3000;

const options = {
  newId: () => 7,
  memoryBytesMax: 3000,
  cacheBytesMax: 10_000,
  isObsolete: () => false,
  onFailure: (error: Error) => {
    throw error;
  },
};

/**
 * Changes a file: some of its bits or pages, by others that stand there or in another file, or its length. Returns what
 * undoes it.
 */
function damage(noise: Noise, directory: SimulatedDirectory): () => void {
  const names = [...directory.names.keys()];
  const [file, other] = [names[noise.below(names.length)] ?? '', names[noise.below(names.length)] ?? ''];
  const source = directory.names.get(other)?.shown ?? Buffer.alloc(0);
  const original = directory.names.get(file)?.shown ?? Buffer.alloc(0);
  directory.rewrite(file, (bytes) => {
    const at = noise.below(bytes.length);
    const length = Math.min(1 + noise.below(600), bytes.length - at);
    switch (noise.below(5)) {
      case 0:
        bytes[at] = (bytes[at] as number) ^ (1 << noise.below(8));
        return bytes;
      case 1:
        for (let place = at; place < at + length; place += 1) bytes[place] = noise.below(256);
        return bytes;
      case 2:
        source.copy(bytes, at, noise.below(source.length));
        return bytes;
      case 3:
        return bytes.subarray(0, at);
      default:
        return Buffer.from(source);
    }
  });
  return () => directory.rewrite(file, () => original);
}

it(`a damaged tree throws CorruptRecord or returns a state that was committed (${SEEDS} seeds)`, async () => {
  const found = { error: 0, same: 0, earlier: 0 };
  let { directory, content, earlier } = await makeTree(new Noise(0));
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const noise = new Noise(seed);
    if (seed % 100 === 0) ({ directory, content, earlier } = await makeTree(noise));
    const undo = damage(noise, directory);
    try {
      const tree = await LsmTree.view(new SimulatedFiles(directory, noise), options);
      const read = contentOf(tree.snapshot(allKeys, false));
      for (let key = 0; key < 30; key += 1) {
        const value = tree.get(name(key));
        const line = value && `${name(key).toString()}=${Buffer.from(value).toString()}`;
        expect(line, `seed ${seed}`).toBe(read.find((each) => each.startsWith(name(key).toString())));
      }
      // Zeros in place of the last commits are what there was before them.
      if (earlier.has(read.join())) found.earlier += 1;
      else expect(read, `seed ${seed}`).toEqual(content);
      found.same += 1;
    } catch (error) {
      if (!(error instanceof CorruptRecord)) throw error;
      found.error += 1;
    }
    undo();
  }
  // Both happen often: much of a journal is not in use.
  expect(Math.min(found.error, found.same)).toBeGreaterThan(SEEDS / 10);
  expect(found.earlier).toBeLessThan(SEEDS / 50);
});

async function makeTree(
  noise: Noise,
): Promise<{ directory: SimulatedDirectory; content: readonly string[]; earlier: ReadonlySet<string> }> {
  const directory = new SimulatedDirectory(noise);
  const valueBytes = noise.below(2) === 0 ? 12 : Infinity;
  const tree = await LsmTree.open(new SimulatedFiles(directory, noise), {
    ...options,
    separatedBytesMin: () => valueBytes,
  });
  let content: readonly string[] = [];
  const earlier = new Set<string>();
  for (let number = 0; number < 120; number += 1) {
    const records = someRecords(noise, `${number}.`);
    earlier.add(content.join());
    content = withRecords(content, records);
    await tree.commit(records);
  }
  await tree.close();
  return { directory, content, earlier };
}
