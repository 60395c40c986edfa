/**
 * Leases. The node keeps nothing of a lease that it has granted: the caller renews and revokes it by its id, at any
 * node.
 */
import { LEASE_TTL_MS_MAX, LEASE_TTL_MS_MIN } from '@kvorum/common';
import { notFound } from '../errors.ts';
import { handOver } from '../hand-over.ts';
import { duration, textOf, timeout } from '../parameters.ts';
import { json } from '../reply.ts';
import { route } from '../route.ts';
import { array, boolean, described, integer, object, string } from '../schema.ts';

export const DEFAULT_TTL_MS = 10_000;
export const leaseTtl = duration(
  'How long the lease lives after each renewal. Default: 10s.',
  LEASE_TTL_MS_MIN,
  LEASE_TTL_MS_MAX,
);

const granted = { id: described(string, '14 hexadecimal digits.'), ttlMs: integer() };
const info = {
  ...granted,
  remainingMs: described(integer(), 'The time until the lease expires, unless it is renewed.'),
};

export const leaseRoutes = [
  route({
    method: 'POST',
    path: '/v1/leases',
    id: 'grantLease',
    takesIdempotencyKey: true,
    summary: 'Grant a lease',
    description:
      'The lease expires unless the caller renews it. Keys that are written with it are deleted when it ends.',
    query: { ttl: leaseTtl, timeout },
    responses: { 200: { description: 'The new lease.', schema: object(granted).json } },
    async handle(call) {
      const { client, query, options } = call;
      const lease = await client.lease({ ...options, ttlMs: query.ttl ?? DEFAULT_TTL_MS, renew: false });
      return handOver(call, lease, json({ id: lease.id, ttlMs: lease.ttlMs }));
    },
  }),
  route({
    method: 'GET',
    path: '/v1/leases',
    id: 'listLeases',
    summary: "List the caller's leases",
    query: { timeout },
    responses: {
      200: {
        description: 'The leases, including those of locks.',
        schema: object({ leases: array(object(info)) }).json,
      },
    },
    handle: async ({ client, options }) => json({ leases: await client.leases.list(options) }),
  }),
  route({
    method: 'GET',
    path: '/v1/leases/{id}',
    id: 'getLease',
    summary: 'Describe a lease',
    query: { timeout },
    responses: {
      200: { description: 'The lease.', schema: object({ ...info, keyCount: integer() }).json },
      404: { description: 'The lease has expired or was revoked.' },
    },
    async handle({ client, name, options }) {
      const lease = await client.leases.get(textOf(name), options);
      if (lease === undefined) throw notFound('the lease has expired or was revoked; grant a new one');
      return json(lease);
    },
  }),
  route({
    method: 'POST',
    path: '/v1/leases/{id}/renew',
    id: 'renewLease',
    summary: 'Renew a lease',
    query: { timeout },
    responses: {
      200: { description: 'The lease lives for its TTL from now.', schema: object(info).json },
      409: { description: 'lease-expired: the lease has expired or was revoked.' },
    },
    handle: async ({ client, name, options }) => json(await client.leases.renew(textOf(name), options)),
  }),
  route({
    method: 'DELETE',
    path: '/v1/leases/{id}',
    id: 'revokeLease',
    summary: 'Revoke a lease, or release its lock',
    query: { timeout },
    responses: {
      200: { description: 'The lease has ended, and its keys are deleted.', schema: object({ existed: boolean }).json },
    },
    handle: async ({ client, name, options }) => json(await client.leases.revoke(textOf(name), options)),
  }),
];
