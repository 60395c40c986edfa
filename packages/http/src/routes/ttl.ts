/**
 * Reads and changes when a key expires. Its value and version stay.
 */
import type { TouchResult } from '@kvorum/client';
import { badRequest, notFound } from '../errors.ts';
import { timeout } from '../parameters.ts';
import type { Reply } from '../reply.ts';
import { json } from '../reply.ts';
import type { Call, QueryOf } from '../route.ts';
import { route } from '../route.ts';
import { described, integer, object, string } from '../schema.ts';
import { beforeWrite, keyHeaders, sessionHeader } from '../session.ts';
import { expiryQuery, guardOptions, writeQuery } from './options.ts';

const path = '/v1/ttl/{key*}';
const ABSENT = 'the key does not exist';
const absent = { description: 'The key does not exist.' };

const lifetime = object(
  { version: integer() },
  {
    expiresInMs: described(integer(), 'Absent if the key does not expire.'),
    lease: described(string, 'The lease that the key is attached to.'),
  },
);

const getTtl = route({
  method: 'GET',
  path,
  id: 'getTtl',
  summary: 'Read when a key expires',
  query: { timeout },
  responses: { 200: { description: "The key's lifetime.", schema: lifetime.json }, 404: absent },
  async handle({ client, name, options }) {
    const found = await client.ttl(name, options);
    if (found === undefined) throw notFound(ABSENT);
    return json({ version: found.version, expiresInMs: found.expiresInMs, lease: found.lease });
  },
});

const setTtl = route({
  method: 'PUT',
  path,
  id: 'setTtl',
  summary: 'Make a key expire',
  takesIdempotencyKey: true,
  description: "`ttl` is required. It replaces the key's TTL or lease.",
  query: { ttl: expiryQuery.ttl, ...writeQuery },
  responses: { 204: { description: 'The key has the new TTL.', headers: sessionHeader }, 404: absent },
  async handle(call) {
    const { ttl } = call.query;
    if (ttl === undefined) throw badRequest('the query parameter ttl is missing; add one such as ?ttl=10s');
    await beforeWrite(call);
    return touched(call, await call.client.touch(call.name, ttl, guardOptions(call)));
  },
});

const clearTtl = route({
  method: 'DELETE',
  path,
  id: 'clearTtl',
  summary: 'Keep a key from expiring',
  takesIdempotencyKey: true,
  query: writeQuery,
  responses: { 204: { description: 'The key has no TTL or lease.', headers: sessionHeader }, 404: absent },
  async handle(call) {
    await beforeWrite(call);
    return touched(call, await call.client.persist(call.name, guardOptions(call)));
  },
});

export const ttlRoutes = [getTtl, setTtl, clearTtl];

function touched(call: Call<QueryOf<typeof writeQuery>>, { existed, served }: TouchResult): Reply {
  const headers = keyHeaders(call, served);
  if (!existed) throw notFound(ABSENT, headers);
  return { status: 204, headers };
}
