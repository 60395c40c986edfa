import { afterEach, expect, it, vi } from 'vitest';
import { RecordReceiver, RecordSender } from '../../src/adapters/storage/tree-thread/staging.ts';
import { spansOf } from '../../src/core/index.ts';

afterEach(() => vi.restoreAllMocks());

it('packs records that are slow to encode in several turns, even if they fit into one block', async () => {
  const records = Array.from({ length: 1000 }, (_, n) => ({ key: Uint8Array.of(n >> 8, n & 255), value: undefined }));
  let [nowMs, inThisTurn, mostInOneTurn] = [0, 0, 0];
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  function* slowly() {
    for (const span of spansOf(records)) {
      nowMs += 0.02;
      if (inThisTurn === 0) setImmediate(() => (inThisTurn = 0));
      mostInOneTurn = Math.max(mostInOneTurn, (inThisTurn += 1));
      yield span;
    }
  }
  const blocks = await new RecordSender().pack([{ records: slowly() }], () =>
    Promise.reject(new Error('nothing is to be staged')),
  );
  expect(mostInOneTurn).toBeLessThanOrEqual(256);
  const keys = Array.from(new RecordReceiver().take(blocks), ({ key }) => [...key]);
  expect(keys).toEqual(records.map(({ key }) => [...key]));
});

it('frees each staged block of a large commit once its records are read', async () => {
  const value = new Uint8Array(1024 * 1024).fill(7);
  const records = Array.from({ length: 30 }, (_, n) => ({ key: Uint8Array.of(n), value }));
  const resize = vi.spyOn(ArrayBuffer.prototype, 'resize');
  const receiver = new RecordReceiver();
  let stagedBlocks = 0;
  const last = await new RecordSender().pack([{ records: spansOf(records) }], (blocks) => {
    stagedBlocks += blocks.length;
    return Promise.resolve(receiver.stage(blocks));
  });
  const seen = Array.from(receiver.take(last), (record) => ({
    key: record.key[0],
    isWhole: Buffer.compare(record.value, value) === 0,
    freedBlocks: resize.mock.calls.length,
  }));
  expect(stagedBlocks).toBeGreaterThan(12);
  expect(seen).toEqual(records.map((_, n) => ({ key: n, isWhole: true, freedBlocks: Math.min(n, stagedBlocks) })));
  expect(resize.mock.contexts.map((buffer) => buffer.byteLength)).toEqual(Array(stagedBlocks).fill(0));
});
