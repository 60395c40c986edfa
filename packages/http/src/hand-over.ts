/**
 * Hands a new lease, or the lease of a lock, over to an HTTP caller. Stateless.
 *
 * Invariant: the lease is revoked only if its reply can no longer be sent. A caller that closes its connection later
 * may have read the reply, and may rely on the lock.
 */
import { setImmediate } from 'node:timers/promises';
import type { Lease } from '@kvorum/client';
import { handOverLease, KvorumError } from '@kvorum/client';
import type { Reply } from './reply.ts';
import type { Call } from './route.ts';

/** The handler must return the reply at once. With an idempotency key, the lease stays for the caller's repeat. */
export async function handOver(call: Pick<Call, 'request' | 'options'>, lease: Lease, reply: Reply): Promise<Reply> {
  // The end of the connection may be among the events of this turn.
  await setImmediate();
  // A socket stops being writable before it closes, which is when the call's signal aborts.
  if (call.request.socket.writable || call.options.idempotency !== undefined) {
    handOverLease(lease);
    return reply;
  }
  await lease[Symbol.asyncDispose]();
  throw new KvorumError('cancelled', 'the caller has disconnected');
}
