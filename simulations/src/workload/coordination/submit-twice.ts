/**
 * Sends a transaction twice under one idempotency key. Each request has its own sequence number, so only the key
 * prevents a second execution.
 */
import { isDeepStrictEqual } from 'node:util';
import type { AtomicCommand } from '@kvorum/common';
import { encodeUtf8, IDEMPOTENCY_DIGEST_BYTES, withIdempotency } from '@kvorum/common';
import type { Application, Reply } from './application.ts';

/**
 * The second request follows the first one's reply or, across groups, may run beside it. `done` gets the most definite
 * reply.
 */
export function submitTwice(app: Application, transaction: AtomicCommand, done: (reply: Reply) => void): void {
  const { host } = app;
  const key = encodeUtf8(host.freshValue().padEnd(IDEMPOTENCY_DIGEST_BYTES));
  const command = withIdempotency(transaction, { key, fingerprint: key });
  const overlaps = host.spansGroups && host.random.chance(0.5);
  const replies: Reply[] = [];
  const send = (): void =>
    app.submit(command, (reply) => {
      if (replies.push(reply) === 1) return overlaps ? undefined : send();
      const [first, second] = replies.filter((each) => 'result' in each);
      if (second !== undefined && !isDeepStrictEqual(first?.result, second.result))
        host.complain(`not atomic: ${app.name} got two different results for one idempotency key`);
      done(first ?? replies.find((each) => each instanceof Error && each.outcome === 'unknown') ?? reply);
    });
  send();
  if (overlaps) app.after(host.random.int(0, 10), send);
}
