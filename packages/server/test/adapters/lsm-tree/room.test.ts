/** A tree on a disk that has room for some files, and not for others. */
import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { NoRoom } from '../../../src/adapters/storage/disk-room.ts';
import { LsmTree } from '../../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import { SimulatedDirectory, SimulatedFiles } from '../simulated-files.ts';
import { name } from './tree-model.ts';

it('a commit without space for a new journal leaves no file behind, keeps foreign files and can be retried', async () => {
  const noise = new Noise(1);
  const directory = new SimulatedDirectory(noise);
  const files = new SimulatedFiles(directory, noise);
  await files.create('lost+found', 1);
  const tree = await LsmTree.open(files, {
    newId: () => 7,
    memoryBytesMax: 300,
    cacheBytesMax: 1000,
    isObsolete: () => false,
    onFailure: (error) => {
      throw error;
    },
  });
  const before = [...directory.names.keys()];
  expect(before).toContain('lost+found');
  const create = files.create.bind(files);
  files.create = () => Promise.reject(new NoRoom('no room'));
  const large = [{ key: name(1), value: Buffer.alloc(1000) }];
  for (let attempt = 0; attempt < 3; attempt += 1) await expect(tree.commit(large)).rejects.toThrow(NoRoom);
  expect([...directory.names.keys()]).toEqual(before);
  files.create = create;
  await tree.commit(large);
  expect(tree.get(name(1))).toHaveLength(1000);
  await tree.close();
});
