/** The WAL on a volume that is filling up. */
import { expect, it } from 'vitest';
import { NoRoom } from '../../../src/adapters/storage/disk-room.ts';
import { WriteAheadLog } from '../../../src/adapters/storage/write-ahead-log/write-ahead-log.ts';
import { CountedFiles, KIB } from '../lsm-tree/counted-tree.ts';

it('gives back the segments of trimmed entries, also without space for a new file', async () => {
  const files = new CountedFiles();
  const options = { known: undefined, newId: 1, segmentBytes: 8 * KIB };
  const log = await WriteAheadLog.open(files, options);
  const unchanged = { hardState: undefined, compactedIndex: undefined, append: undefined };
  const append = (group: number, from: number, bytes: number) =>
    log.commit([
      { ...unchanged, group, append: { from, entries: [{ kind: 'command', payload: new Uint8Array(bytes) }] } },
    ]);
  await append(1, 0, 10);
  for (let index = 0; index < 20; index += 1) await append(2, index, 5 * KIB);
  await log.commit([{ ...unchanged, group: 2, compactedIndex: 20 }]);
  expect(files.bytesOnDisk).toBeGreaterThan(100 * KIB);

  files.create = () => Promise.reject(new NoRoom('full'));
  await log.shrink();
  expect(files.bytesOnDisk).toBeLessThanOrEqual(16 * KIB);
  const reopened = await WriteAheadLog.open(files, { ...options, known: log.known });
  expect(reopened.read(1)?.entries).toHaveLength(1);
  expect(reopened.read(2)).toMatchObject({ compactedIndex: 20, entries: [] });
});
