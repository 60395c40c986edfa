/**
 * Tells what takes the space under a prefix.
 */
import { bytesField, bytesFields } from '../json-bytes.ts';
import * as parameters from '../parameters.ts';
import { json } from '../reply.ts';
import { route } from '../route.ts';
import { array, boolean, described, integer, object } from '../schema.ts';
import { LIMIT_DEFAULT, LIMIT_MAX } from './prefixes.ts';

const usage = { keys: integer(), bytes: described(integer(), 'The size of the live keys and values, counted once.') };
const database = described(integer(0, 15), 'The database of the Redis port. The keys of this API are in database 0.');

const report = object({
  ...usage,
  entries: described(array(object({ database, ...usage }, bytesFields('name'))), 'Largest first.'),
  others: described(object({ ...usage, entries: integer() }), 'The sum and number of the entries beyond `limit`.'),
  isEstimate: described(boolean, 'Whether a partition was written to while it was counted.'),
});

export const duRoute = route({
  method: 'GET',
  path: '/v1/du',
  id: 'getUsage',
  summary: 'Sum keys and bytes by the next segment of the name',
  description:
    'Reads every key under the prefix in pages, and `timeout` applies to each. A token sees only its prefixes.',
  query: {
    prefix: parameters.bytes('Counts only the keys that start with this. Default: all keys.'),
    separator: parameters.repeated(parameters.bytes('Ends a segment. Default: both `/` and `:`.')),
    limit: parameters.integer(`The most entries. Default: ${LIMIT_DEFAULT}.`, 1, LIMIT_MAX),
    timeout: parameters.timeout,
  },
  concurrencyMax: 4,
  responses: { 200: { description: 'The totals, and the largest entries.', schema: report.json } },
  async handle({ client, query: { prefix, separator, limit = LIMIT_DEFAULT }, options, signal }) {
    const found = await client.du({ ...options, prefix, separator, limit, signal });
    const entries = found.entries.map(({ name, database, keys, bytes }) => ({
      ...bytesField('name', name),
      database,
      keys,
      bytes,
    }));
    return json({ ...found, entries });
  },
});
