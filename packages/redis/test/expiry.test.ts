/** The TTL commands on a key that the cluster is late to remove. */
import { expect, it } from 'vitest';
import { requestOf } from '../src/execution/request.ts';
import { runBatch } from '../src/execution/run-batch.ts';

it('gives an overdue key a positive PTTL', () => {
  const reads = new Map([['hits', { value: '7', version: 1, expiresInMs: 0 }]]);
  const steps = ['pttl', 'ttl'].map((name) => requestOf([[name, 'hits']], 2));
  expect(runBatch({ steps, reads, nowMs: 0 }, { hasTime: () => true })).toMatchObject({
    replies: [':1\r\n', ':0\r\n'],
  });
});
