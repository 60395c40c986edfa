/**
 * Adds to a counter.
 */
import { parsed } from '../parameters.ts';
import { json } from '../reply.ts';
import { route } from '../route.ts';
import { described, int64, integer, object, string } from '../schema.ts';
import { beforeWrite, keyHeaders } from '../session.ts';
import { expiryOptions, expiryQuery, guardOptions, versionHeaders, writeQuery } from './options.ts';

const delta = parsed('A 64-bit integer, which may be negative. Default: 1.', int64.json, (text, name) =>
  int64.parse(text, name),
);

const sum = object({ value: described(string, 'The sum, in decimal.'), version: integer() });

const add = route({
  method: 'POST',
  path: '/v1/add/{key*}',
  id: 'add',
  summary: 'Add to a counter',
  takesIdempotencyKey: true,
  description:
    'A counter is a value in decimal. An absent key counts as 0. With both `ttl` and `keepTtl`, only a new counter gets the TTL.',
  query: { delta, ...expiryQuery, ...writeQuery },
  responses: {
    200: { description: 'The addition was applied.', schema: sum.json, headers: versionHeaders },
    409: { description: 'The value is not a number, or the sum would not fit into 64 bits.' },
  },
  async handle(call) {
    const options = { ...guardOptions(call), ...expiryOptions(call.query, true) };
    await beforeWrite(call);
    const { value, version, served } = await call.client.add(call.name, call.query.delta ?? 1, options);
    return json({ value: String(value), version }, 200, keyHeaders(call, served, version));
  },
});

export const counterRoutes = [add];
