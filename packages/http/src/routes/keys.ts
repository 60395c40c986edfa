/**
 * Reads, writes and deletes one key. A value is only ever served as `application/octet-stream`.
 */
import type { Atomic, Client, GuardOptions, ServedBy } from '@kvorum/client';
import { notFound } from '../errors.ts';
import { failedHeader, readPreconditions } from '../preconditions.ts';
import { json } from '../reply.ts';
import { route } from '../route.ts';
import { boolean, integer, object } from '../schema.ts';
import { beforeRead, beforeWrite, keyHeaders, Session, sessionHeader } from '../session.ts';
import type { Attempted, VersionCheck } from './conditional-write.ts';
import { conditionHeaders, failedPrecondition, preconditionFailed, writeIf } from './conditional-write.ts';
import { expiryOptions, expiryQuery, guardOptions, readQuery, versionHeaders, writeQuery } from './options.ts';
import { largeRedisValueResponse } from '../json-value.ts';

const path = '/v1/kv/{key*}';
const VALUE_TYPE = 'application/octet-stream';

const getKey = route({
  method: 'GET',
  path,
  id: 'getKey',
  summary: 'Read a key',
  query: readQuery,
  headers: conditionHeaders,
  responses: {
    200: { description: 'The value.', contentType: VALUE_TYPE, headers: versionHeaders },
    304: { description: 'The key has a version that `If-None-Match` names.', headers: versionHeaders },
    404: { description: 'The key does not exist.' },
    409: largeRedisValueResponse,
    412: failedPrecondition,
  },
  async handle(call) {
    const { level, fallback, after } = call.query;
    const conditions = readPreconditions(call.request.headers);
    if (after !== undefined) await beforeRead(call, level, call.name);
    let served: ServedBy | undefined;
    const options = { timeoutMs: call.options.timeoutMs, level, fallback, onServed: (by: ServedBy) => (served = by) };
    const found = await call.client.get(call.name, options);
    if (found === undefined) throw notFound('the key does not exist', served && keyHeaders(call, served));
    const headers = keyHeaders(call, found.served, found.version);
    const failed = conditions && failedHeader(conditions, found.version);
    if (failed === 'If-None-Match') return { status: 304, headers };
    if (conditions && failed !== undefined) throw preconditionFailed(conditions, failed, found.version, headers);
    headers['content-type'] = VALUE_TYPE;
    return { status: 200, headers, body: found.value };
  },
});

const putKey = route({
  method: 'PUT',
  path,
  id: 'putKey',
  summary: 'Write a key',
  takesIdempotencyKey: true,
  description: 'The body is the value, whatever its content type.',
  query: { ...expiryQuery, ...writeQuery },
  headers: conditionHeaders,
  body: 'bytes',
  responses: {
    200: { description: 'The key was written.', schema: object({ version: integer() }).json, headers: versionHeaders },
    412: failedPrecondition,
  },
  async handle(call) {
    const { client, name, bytes, query } = call;
    const conditions = readPreconditions(call.request.headers);
    const guarded = guardOptions(call);
    const expiry = expiryOptions(query);
    const options = expiry === undefined ? guarded : { ...guarded, ...expiry };
    if (query.after !== undefined) await beforeWrite(call);
    const { version, served } = await (conditions === undefined
      ? client.put(name, bytes, options)
      : writeIf<Attempted>(call, conditions, (check, idempotency) =>
          'version' in check
            ? client.cas(name, { expectedVersion: check.version }, bytes, { ...options, idempotency })
            : commit(client.atomic().check(name, check).put(name, bytes, expiry), { ...guarded, idempotency }),
        ));
    return json({ version }, 200, keyHeaders(call, served, version));
  },
});

const deleteKey = route({
  method: 'DELETE',
  path,
  id: 'deleteKey',
  summary: 'Delete a key',
  takesIdempotencyKey: true,
  query: writeQuery,
  headers: conditionHeaders,
  responses: {
    200: { description: 'The key is absent now.', schema: object({ existed: boolean }).json, headers: sessionHeader },
    412: failedPrecondition,
  },
  async handle(call) {
    const { client, name } = call;
    const conditions = readPreconditions(call.request.headers);
    const options = guardOptions(call);
    await beforeWrite(call);
    const { existed, version, served } = await (conditions === undefined
      ? client.delete(name, options)
      : writeIf(call, conditions, (check, idempotency) => deleteIf(client, name, check, { ...options, idempotency })));
    return json({ existed }, 200, new Session(call).note(served, version).headers());
  },
});

export const keyRoutes = [getKey, putKey, deleteKey];

async function commit(atomic: Atomic, options: GuardOptions) {
  const result = await atomic.commit(options);
  return result.applied ? result : { ...result, version: result.failed[0]?.version ?? 0 };
}

async function deleteIf(client: Client, key: Uint8Array, check: VersionCheck, options: GuardOptions) {
  const result = await commit(client.atomic().check(key, check).delete(key), options);
  const step = result.applied ? result.results[0] : undefined;
  return { ...result, existed: step?.type === 'delete' && step.existed };
}
