/**
 * Writes an earlier version of a key again.
 *
 * Invariant: the revert is a compare-and-swap on the version for which the request's preconditions held.
 */
import type { Version } from '@kvorum/common';
import { asStored } from '@kvorum/client/internal';
import { badRequest } from '../errors.ts';
import * as parameters from '../parameters.ts';
import type { Preconditions } from '../preconditions.ts';
import { failedHeader, readPreconditions } from '../preconditions.ts';
import { json } from '../reply.ts';
import type { Call } from '../route.ts';
import { route } from '../route.ts';
import { boolean, described, integer, object, oneOf } from '../schema.ts';
import { after, beforeWrite, Session, sessionHeader } from '../session.ts';
import { conditionHeaders, failedPrecondition, preconditionFailed } from './conditional-write.ts';

const reverted = object(
  {
    type: oneOf(['put', 'delete']),
    version: described(integer(), 'The version of the new change.'),
  },
  {
    deadlineUnknown: described(
      boolean,
      "Present if the history cannot restore the version's TTL, so the key kept its own.",
    ),
    ttlLost: described(boolean, 'Present if the earlier version had a TTL, and the key now has none.'),
  },
);

export const restoreTtl = parameters.flag(
  'Gives a key the TTL that its value was written with, counted from now. This revives an expired value.',
);

export const revertRoute = route({
  method: 'POST',
  path: '/v1/revert/{key*}',
  id: 'revertKey',
  summary: 'Write an earlier version of a key again',
  description:
    '`version` is required. Reverting to a deletion or an expiry deletes the key. The value regains the deadline that it had when it was replaced, unless `restoreTtl` is set.',
  query: {
    version: parameters.integer("A version from the key's history.", 1),
    restoreTtl,
    after,
    timeout: parameters.timeout,
  },
  headers: conditionHeaders,
  // Each revert holds the current value and a page of the history.
  concurrencyMax: 16,
  responses: {
    200: { description: 'The key was written or deleted.', schema: reverted.json, headers: sessionHeader },
    404: {
      description: 'not-in-history: the version is no longer retained, has expired, or never was one of this key.',
    },
    409: { description: 'conflict: the key changed during the request.' },
    412: failedPrecondition,
  },
  async handle(call) {
    const { client, name, query, options } = call;
    if (query.version === undefined)
      throw badRequest('the query parameter version is missing; GET /v1/history?key=KEY lists the versions');
    const conditions = readPreconditions(call.request.headers);
    await beforeWrite(call);
    const expectedVersion = conditions && (await checkedVersion(call, conditions));
    const revertOptions = { ...options, expectedVersion, restoreTtl: query.restoreTtl };
    const { type, version, isDeadlineUnknown, isTtlLost, served } = await client.revert(
      name,
      query.version,
      revertOptions,
    );
    return json(
      { type, version, deadlineUnknown: isDeadlineUnknown, ttlLost: isTtlLost },
      200,
      new Session(call).note(served, version).headers(type === 'put' ? version : 0),
    );
  },
});

/** Returns the key's current version, or 0 if it is absent. Throws a 412 if the conditions do not hold for it. */
async function checkedVersion({ client, name, options }: Call, conditions: Preconditions): Promise<Version> {
  const version = (await client.get(name, asStored(options)))?.version ?? 0;
  const failed = failedHeader(conditions, version);
  if (failed === undefined) return version;
  throw preconditionFailed(conditions, failed, version, version === 0 ? {} : { etag: `"${version}"` });
}
