/** A tree on a simulated directory that counts the bytes read from its tables. */
import { Noise } from '@kvorum/testing';
import type { TreeOptions } from '../../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import { LsmTree } from '../../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import type { StorageFiles, StorageView } from '../../../src/adapters/storage/storage-files.ts';
import { SimulatedDirectory, SimulatedFiles } from '../simulated-files.ts';

export const KIB = 1024;
export const MIB = 1024 * KIB;

export class CountedFiles extends SimulatedFiles {
  bytesRead = 0;
  readonly #directory: SimulatedDirectory;

  constructor(noise = new Noise(1), directory = new SimulatedDirectory(noise)) {
    super(directory, noise);
    this.#directory = directory;
  }

  get bytesOnDisk(): number {
    return [...this.#directory.names.values()].reduce((sum, { shown }) => sum + shown.length, 0);
  }

  override view(name: string): StorageView {
    const view = super.view(name);
    return {
      read: (into, position) => {
        this.bytesRead += into.length;
        view.read(into, position);
      },
      close: () => view.close(),
    };
  }
}

export function openTree(files: StorageFiles, options?: Partial<TreeOptions>): Promise<LsmTree> {
  return LsmTree.open(files, {
    newId: () => 7,
    memoryBytesMax: MIB,
    cacheBytesMax: 0,
    isObsolete: () => false,
    onFailure: (error) => {
      throw error;
    },
    ...options,
  });
}

export function keyOf(number: number): Buffer {
  return Buffer.from(`key/${`${number}`.padStart(8, '0')}`);
}

export function numbers(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, place) => from + place);
}
