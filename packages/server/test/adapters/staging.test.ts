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
