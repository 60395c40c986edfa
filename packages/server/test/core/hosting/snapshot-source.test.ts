import { MemoryStateStorage } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { b } from '@kvorum/test-support/core/values';
import { spansOf } from '../../../src/core/index.ts';
import { SnapshotSource } from '../../../src/core/hosting/transfer/snapshot-source.ts';

it('refuses all further changes once one batch of changes has exceeded its byte limit', () => {
  const storage = new MemoryStateStorage();
  storage.write(1, [{ key: b('z'), value: b('stored') }]);
  const applied = { storedIndex: () => 5, snapshotProof: () => new Uint8Array(), isBeingReplaced: false };
  const source = new SnapshotSource(storage, 1, applied, new Uint8Array(), 1000);
  source.readChunk();
  source.takeRecords(0);
  const follow = (bytes) => source.follow(spansOf([{ key: b('k'), value: new Uint8Array(bytes) }]), 5, 10_000);
  expect([1, 20_000, 1].map(follow)).toEqual([true, false, false]);
});
