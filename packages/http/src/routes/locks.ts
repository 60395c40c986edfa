/**
 * Mutexes and semaphores.
 *
 * Invariant: the node renews a claim only while its request is open. It then hands the claim's lease over to the caller, or withdraws it,
 * unless the group may have stored it for an idempotency key. That outcome is reported as unknown.
 */
import type { HeldLock, Lock } from '@kvorum/client';
import { handOverLease, KvorumError } from '@kvorum/client';
import { LOCK_PERMITS_MAX } from '@kvorum/common';
import { HttpError } from '../errors.ts';
import * as parameter from '../parameters.ts';
import { json } from '../reply.ts';
import type { Call } from '../route.ts';
import { route } from '../route.ts';
import { array, described, integer, object, string } from '../schema.ts';
import { bytesField, bytesFields } from '../json-bytes.ts';
import { DEFAULT_TTL_MS, leaseTtl } from './leases.ts';

const WAIT_MS_MAX = 3_600_000;

const path = '/v1/locks/{name*}';
const token = described(integer(), 'The fencing token. A later claim on the same lock has a higher one.');

export const lockRoutes = [
  route({
    method: 'POST',
    path,
    id: 'acquireLock',
    takesIdempotencyKey: true,
    summary: 'Acquire a lock',
    description: 'Renew the lease to keep the lock, and revoke it to release the lock. A disconnect ends the wait.',
    query: {
      ttl: leaseTtl,
      wait: parameter.duration('How long to wait in the queue of the lock. Default: 0.', 0, WAIT_MS_MAX),
      permits: parameter.integer('How many may hold the lock at once. Default: 1.', 1, LOCK_PERMITS_MAX),
      timeout: parameter.timeout,
    },
    responses: {
      200: { description: 'The lock is held.', schema: object({ token, lease: string, ttlMs: integer() }).json },
      409: { description: 'conflict: others hold the lock. permits-mismatch: they use another number of permits.' },
    },
    async handle(call) {
      const { client, name, query, options, signal } = call;
      const { ttl: ttlMs = DEFAULT_TTL_MS, wait = 0, permits = 1 } = query;
      const lock = client.semaphore(name, permits, { ttlMs });
      const held = await (wait === 0 ? lock.tryAcquire({ ...options, signal }) : waitFor(lock, permits, wait, call));
      if (held === undefined)
        throw new HttpError(409, 'conflict', 'the lock is held; retry later, or wait longer with ?wait=');
      handOverLease(held.lease);
      return json({ token: held.token, lease: held.lease.id, ttlMs });
    },
  }),
  route({
    method: 'GET',
    path,
    id: 'getLock',
    summary: "List a lock's holders",
    query: { timeout: parameter.timeout },
    responses: {
      200: {
        description: 'The holders, and the number of claims that wait. Only the leader of an election has a value.',
        schema: object({ holders: array(object({ token }, bytesFields('value'))), waiting: integer() }).json,
      },
    },
    async handle({ client, name, options }) {
      const { holders, waiting } = await client.mutex(name).state(options);
      return json({
        holders: holders.map(({ token, value }) => ({ token, ...(value.length > 0 && bytesField('value', value)) })),
        waiting,
      });
    },
  }),
];

/** Returns the lock with its whole TTL ahead, or undefined if others still hold it after `waitMs`. */
async function waitFor(lock: Lock, permits: number, waitMs: number, call: Call): Promise<HeldLock | undefined> {
  const { client, options, signal } = call;
  let held: HeldLock;
  try {
    held = await lock.acquire({ ...options, timeoutMs: waitMs, signal });
  } catch (error) {
    const isLate = error instanceof KvorumError && error.code === 'timeout' && error.outcome === 'not-applied';
    // A wait also times out during an outage, which the caller should be told instead.
    if (isLate && (await lock.state({ timeoutMs: options.timeoutMs, signal })).holders.length >= permits)
      return undefined;
    throw error;
  }
  // Such a claim was renewed by its last command, and a retry of the request may share it.
  if (options.idempotency !== undefined) return held;
  try {
    await client.leases.renew(held.lease.id, { timeoutMs: options.timeoutMs, signal });
    return held;
  } catch (error) {
    void held[Symbol.asyncDispose]();
    throw error;
  }
}
