import { expect, it } from 'vitest';
import type { ErrorCode, ReplyBody } from '../src/index.ts';
import { dialectOf } from '../src/index.ts';

const failed = { type: 'failed', code: 'out-of-range' } as const;
const explained = { ...failed, breach: { key: Uint8Array.of(1), value: 0n, delta: -1n, bound: 0n } };

function replyWith(outcome: typeof failed): ReplyBody {
  const results = [{ type: 'written', version: 1 }, outcome, { type: 'verdict', outcome, intents: [] }] as const;
  return { type: 'results', results, served: { node: 1, ballot: 1, revision: 1 } };
}

it('sends the cause of an out-of-range only to clients that can decode it', () => {
  const sent = [11, 12, 13].map((version) => dialectOf(version).downgradeReply(replyWith(explained)));
  expect(sent).toEqual([failed, failed, explained].map(replyWith));
});

it('tells every client that the outcome is unknown if a purge has erased a result', () => {
  const refused = (code: ErrorCode): ReplyBody => ({
    type: 'results',
    results: [{ type: 'refused', code, message: 'erased' }],
    served: { node: 1, ballot: 1, revision: 1 },
  });
  const sent = [11, 12, 13].map((version) => dialectOf(version).downgradeReply(refused('idempotency-expired')));
  expect(sent).toEqual([refused('outcome-unknown'), refused('outcome-unknown'), refused('idempotency-expired')]);
});
