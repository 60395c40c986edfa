import { createReadStream } from 'node:fs';
import { decodeAll } from '@kvorum/common';
import { fixturePath } from '@kvorum/test-support/fixture';
import { expect, it } from 'vitest';
import { warningOf } from '../src/backup/backup.ts';
import { checkBackup } from '../src/backup/check-backup.ts';
import { encodeBlock, HEAD_BYTES, readBlock } from '../src/core/backup-blocks.ts';

it('a stored backup of format 5 names its lost groups', async () => {
  const facts = await checkBackup(createReadStream(fixturePath('backup-5.kvorum')));
  expect(facts).toMatchObject({ keys: 3, kind: 'per-partition', isSalvaged: true, lostGroups: [1, 2, 4, 5] });
  expect(warningOf(facts)).toContain('lacks all keys of 4');
  expect(warningOf({ ...facts, lostGroups: undefined })).toContain('the report of');
});

it('a trailer with lost groups keeps its quotas and tokens', () => {
  const quotas = [{ prefix: 'shop/', keysMax: 5 }];
  const tokens = { tokens: [], revoked: [7], seeded: [] };
  for (const settings of [{}, { quotas }, { tokens }, { quotas, tokens }]) {
    const block = { type: 'end', groups: 1, keys: 2, lostGroups: [2], ...settings } as const;
    expect(decodeAll(encodeBlock(block).subarray(HEAD_BYTES), readBlock)).toEqual(block);
  }
});
