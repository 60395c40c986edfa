/**
 * Lists the past changes of a key or a prefix. A page token is the client's cursor, so any node can continue the
 * listing.
 */
import type { HistoryEntry } from '@kvorum/client';
import { KvorumError } from '@kvorum/common';
import { storedValueOf } from '@kvorum/client/internal';
import { badRequest, HttpError } from '../errors.ts';
import { bytesField, bytesFields } from '../json-bytes.ts';
import * as parameters from '../parameters.ts';
import { json } from '../reply.ts';
import { route } from '../route.ts';
import { array, boolean, described, integer, object, oneOf, string } from '../schema.ts';
import { LIMIT_DEFAULT, LIMIT_MAX, PAGE_BYTES } from './prefixes.ts';
import { valueField, valueFields } from '../json-value.ts';

const SINCE_MS_MAX = 3650 * 86_400_000;
const BAD_PAGE =
  'page must be the field next of the previous page, for the same key or prefix; omit it for the first page';

const change = object(
  {
    type: oneOf(['put', 'delete', 'expired']),
    version: described(integer(), 'The version that a put gave the key, or the revision of the removal.'),
    time: described(string, "By the servers' clocks, in RFC 3339 format and UTC."),
  },
  {
    ...bytesFields('key'),
    ...valueFields,
    author: described(string, "The token's name. Absent without a token, and for an expiry."),
    previous: described(
      object({ version: integer() }, valueFields),
      'What the change replaced. Absent if the key was absent, or with `previousMissing`.',
    ),
    previousMissing: described(boolean, 'Present if the change has not kept what it replaced.'),
    transaction: described(string, 'The id that all changes of a transaction share.'),
    ttlMs: described(integer(), 'The TTL that a put was written with.'),
  },
);

const listing = object(
  { entries: array(change) },
  { next: described(string, 'Pass it as `page` to continue. Absent on the last page.') },
);

export const historyRoute = route({
  method: 'GET',
  path: '/v1/history',
  id: 'listHistory',
  summary: 'List the past changes of a key or a prefix',
  description:
    'Give either `key` or `prefix`. Newest first within each partition; partitions are merged by time. A page also ends after about 1 MiB.',
  query: {
    key: parameters.bytes('Lists the changes of this key.'),
    prefix: parameters.bytes('Lists the changes of the keys that start with this. Empty for all keys.'),
    since: parameters.duration('Lists only the changes of this last period, such as `1h`.', 1, SINCE_MS_MAX),
    limit: parameters.integer(`The most entries of a page. Default: ${LIMIT_DEFAULT}.`, 1, LIMIT_MAX),
    page: parameters.text('The `next` of the previous page.'),
    timeout: parameters.timeout,
  },
  // Each listing holds a page of every group.
  concurrencyMax: 16,
  responses: { 200: { description: 'One page. It is empty if no change is retained.', schema: listing.json } },
  async handle({ client, query, options, signal }) {
    const { key, prefix, limit = LIMIT_DEFAULT, page: cursor } = query;
    if ((key === undefined) === (prefix === undefined))
      throw badRequest('give either key or prefix; an empty prefix selects all keys');
    const since = query.since === undefined ? undefined : new Date(Date.now() - query.since);
    // One entry more than the page tells whether there is a next one.
    const changes = client.history({ ...options, signal, key, prefix, since, cursor, limit: limit + 1 });
    try {
      return json(await readPage(changes, limit));
    } catch (error) {
      throw error instanceof KvorumError && error.code === 'bad-cursor'
        ? new HttpError(400, error.code, BAD_PAGE)
        : error;
    }
  },
});

async function readPage(changes: AsyncIterable<HistoryEntry>, limit: number): Promise<object> {
  const entries: object[] = [];
  let bytes = 0;
  let last: HistoryEntry | undefined;
  for await (const entry of changes) {
    if (entries.length === limit || bytes >= PAGE_BYTES) return { entries, next: last?.cursor };
    entries.push(entryToJson(entry));
    bytes +=
      entry.key.length +
      (storedValueOf(entry)?.length ?? 0) +
      (entry.previous ? storedValueOf(entry.previous).length : 0);
    last = entry;
  }
  return { entries };
}

function entryToJson(entry: HistoryEntry): object {
  const { type, key, version, time, transaction, author, ttlMs, previous, isPreviousMissing } = entry;
  return {
    type,
    ...bytesField('key', key),
    ...valueField(entry),
    version,
    time: time.toISOString(),
    transaction,
    author,
    ttlMs,
    previousMissing: isPreviousMissing || undefined,
    previous: previous && { ...valueField(previous), version: previous.version },
  };
}
