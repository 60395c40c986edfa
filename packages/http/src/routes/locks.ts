/**
 * Acquires, lists and breaks locks.
 *
 * Invariant: the node renews a claim only while its request is open. It then hands the claim's lease over to the
 * caller, or withdraws it, unless the group may have stored it for an idempotency key. That outcome is reported as
 * unknown.
 */
import { isUtf8 } from 'node:buffer';
import type { HeldLock, Lock, LockHolder, LockHolderInfo } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import { decodeUtf8, LOCK_PERMITS_MAX } from '@kvorum/common';
import { LOCK_LABEL_BYTES_MAX } from '@kvorum/common/internal';
import { badRequest, HttpError } from '../errors.ts';
import { handOver } from '../hand-over.ts';
import * as parameter from '../parameters.ts';
import { json } from '../reply.ts';
import type { Call } from '../route.ts';
import { route } from '../route.ts';
import { array, boolean, described, integer, object, string } from '../schema.ts';
import { bytesField, bytesFields } from '../json-bytes.ts';
import { DEFAULT_TTL_MS, leaseTtl } from './leases.ts';
import { LIMIT_DEFAULT, LIMIT_MAX, page } from './prefixes.ts';

const WAIT_MS_MAX = 3_600_000;

const path = '/v1/locks/{name*}';
const token = described(integer(), 'The fencing token. A later claim on the same lock has a higher one.');

const holder = object(
  { token },
  {
    label: described(string, 'Names the holder. Absent for a claim of an older client.'),
    lease: described(string, "The id of the holder's lease."),
    ageMs: described(integer(), 'How long it has held the lock. May be absent without a label.'),
    ...bytesFields('value'),
  },
);

const listing = object(
  { locks: array(object({ permits: integer(), holders: array(holder), waiting: integer() }, bytesFields('name'))) },
  { next: described(string, 'Pass it as `page` to continue. Absent on the last page.') },
);

const label: parameter.Parameter<string> = {
  description: `Names the holder in listings: one line of at most ${LOCK_LABEL_BYTES_MAX} bytes. Default: "HTTP" and the caller's address.`,
  schema: string.json,
  parse(bytes, name) {
    if (isUtf8(bytes)) return decodeUtf8(bytes);
    throw badRequest(`${name} must be text, percent-encoded as UTF-8`);
  },
};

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
      label,
      timeout: parameter.timeout,
    },
    responses: {
      200: { description: 'The lock is held.', schema: object({ token, lease: string, ttlMs: integer() }).json },
      409: { description: 'conflict: others hold the lock. permits-mismatch: they use another number of permits.' },
    },
    async handle(call) {
      const { client, name, query, options, signal, request } = call;
      const { ttl: ttlMs = DEFAULT_TTL_MS, wait = 0, permits = 1 } = query;
      // The client's default would name this node.
      const label = query.label ?? `HTTP ${request.socket.remoteAddress ?? 'client'}`;
      const lock = client.semaphore(name, permits, { ttlMs, label });
      const held = await (wait === 0 ? lock.tryAcquire({ ...options, signal }) : waitFor(lock, permits, wait, call));
      if (held === undefined)
        throw new HttpError(409, 'conflict', 'the lock is held; retry later, or wait longer with ?wait=');
      return handOver(call, held.lease, json({ token: held.token, lease: held.lease.id, ttlMs }));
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
        schema: object({ holders: array(holder), waiting: integer() }).json,
      },
    },
    async handle({ client, name, options }) {
      const lock = await client.locks.get(name, options);
      return json({ holders: lock?.holders.map(holderToJson) ?? [], waiting: lock?.waiting ?? 0 });
    },
  }),
  route({
    method: 'DELETE',
    path,
    id: 'breakLock',
    summary: 'Break a lock',
    description:
      'Takes the lock from one holder. Only an admin, or the access token that acquired the lock, may do so. It is safe to repeat.',
    query: {
      token: parameter.integer('Required: the fencing token of the holder, so that a retry spares a later holder.', 1),
      timeout: parameter.timeout,
    },
    responses: {
      200: {
        description: '`token` no longer holds the lock. `broken` is false if it did not before.',
        schema: object({ broken: boolean }, { holder }).json,
      },
    },
    async handle({ client, name, query: { token }, options }) {
      // Proxies and HTTP libraries repeat a DELETE on their own.
      if (token === undefined)
        throw badRequest(
          "add ?token= with the holder's fencing token, which a GET of this path shows; a retry then cannot break a later holder",
        );
      const broken = await client.locks.break(name, { ...options, token });
      return json({ broken: broken !== undefined, holder: broken && holderToJson(broken) });
    },
  }),
  route({
    method: 'GET',
    path: '/v1/locks',
    id: 'listLocks',
    summary: 'List locks and elections',
    description: 'The locks that are held, in byte order. A page may end before `limit`. A listing is not a snapshot.',
    query: {
      prefix: parameter.bytes('Lists only the names that start with this. Default: all names.'),
      limit: parameter.integer(`The most locks of a page. Default: ${LIMIT_DEFAULT}.`, 1, LIMIT_MAX),
      page,
      timeout: parameter.timeout,
    },
    // Each listing holds a page of every group.
    concurrencyMax: 16,
    responses: { 200: { description: 'One page.', schema: listing.json } },
    async handle({ client, query: { prefix, limit = LIMIT_DEFAULT, page }, options }) {
      const { locks, cursor } = await client.locks.list({ ...options, prefix, limit, cursor: page });
      return json({
        locks: locks.map(({ name, permits, holders, waiting }) => ({
          ...bytesField('name', name),
          permits,
          holders: holders.map(holderToJson),
          waiting,
        })),
        next: cursor && Buffer.from(cursor).toString('base64url'),
      });
    },
  }),
];

function holderToJson({ token, label, lease, ageMs, value }: LockHolder & Partial<LockHolderInfo>): object {
  return { token, label, lease, ageMs, ...(value.length > 0 && bytesField('value', value)) };
}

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
