/**
 * The query parameters and responses that the routes on keys share, and their translation into the client's options.
 */
import type { ExpiryOptions, GuardOptions, ReadLevel } from '@kvorum/client';
import { fallbacks, levelNames, parseLevel } from '@kvorum/client';
import { KEY_TTL_MS_MAX, KEY_TTL_MS_MIN } from '@kvorum/common';
import { badRequest, quote } from '../errors.ts';
import { bytes, duration, flag, integer, oneOf, parsed, text, timeout } from '../parameters.ts';
import type { Call, QueryOf } from '../route.ts';
import { after, sessionHeader } from '../session.ts';

const levels = levelNames.join(', ');

const level = parsed(`The read level: ${levels}. Default: linearizable.`, { type: 'string' }, (value) => {
  if (parseLevel(value) !== undefined) return value as ReadLevel;
  throw badRequest(`level must be one of ${levels} (MS in milliseconds, at most one day), not ${quote(value)}`);
});

export const readQuery = {
  level,
  fallback: oneOf('What to do if the replica lags too far behind for `level`. Default: leader.', fallbacks),
  after,
  timeout,
};

export const writeQuery = {
  lock: bytes('Applies the write only while `token` holds this lock. Any lock can guard any key.'),
  token: integer('The fencing token of `lock`.', 1),
  after,
  timeout,
};

export const expiryQuery = {
  ttl: duration('Deletes the key after this time, such as `10s`.', KEY_TTL_MS_MIN, KEY_TTL_MS_MAX),
  lease: text('Deletes the key when this lease ends.'),
  keepTtl: flag("Keeps the key's current TTL or lease. Default: true for an addition, otherwise false."),
};

export const versionHeaders = { ETag: "The key's version, in double quotes.", ...sessionHeader };

export function guardOptions({ query: { lock, token }, options }: Call<QueryOf<typeof writeQuery>>): GuardOptions {
  if (lock === undefined && token === undefined) return options;
  if (lock === undefined || token === undefined)
    throw badRequest("a guard needs both lock and token: the lock's name and its fencing token");
  return { ...options, guard: { name: lock, token } };
}

export function expiryOptions(
  { ttl, lease, keepTtl }: QueryOf<typeof expiryQuery>,
  isAddition = false,
): ExpiryOptions | undefined {
  if (ttl === undefined && lease === undefined && keepTtl === undefined) return undefined;
  const given = isAddition ? [ttl ?? keepTtl, lease] : [ttl, lease, keepTtl];
  if (given.filter(Boolean).length > 1)
    throw badRequest('give only one of ttl, lease and keepTtl; only an addition takes ttl with keepTtl');
  return { ttlMs: ttl, lease, keepTtl };
}
