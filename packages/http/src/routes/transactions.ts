/**
 * Commits checks and operations all or nothing. A failed check is a result, not an error.
 */
import type { Atomic, AtomicOperationResult, Bytes, Check, KeyState } from '@kvorum/client';
import { KEY_TTL_MS_MAX, KEY_TTL_MS_MIN, TRANSACTION_CHECKS_MAX, TRANSACTION_OPERATIONS_MAX } from '@kvorum/common';
import { badRequest } from '../errors.ts';
import { bytesField, bytesFields, bytesIn } from '../json-bytes.ts';
import { json } from '../reply.ts';
import { route } from '../route.ts';
import { array, boolean, described, int64, integer, object, oneOf, string } from '../schema.ts';
import { beforeWrite, Session, sessionHeader } from '../session.ts';
import { guardOptions, writeQuery } from './options.ts';
import { valueField, valueFields } from '../json-value.ts';

const keyAndValue = { ...bytesFields('key'), ...bytesFields('value') };
const keyState = { ...bytesFields('key'), ...valueFields };
const type = oneOf(['put', 'add', 'delete', 'get']);

const check = described(
  object({}, { ...keyAndValue, version: integer(), exists: boolean, absent: boolean }),
  'A key and exactly one of `version`, `value`, `exists` and `absent`.',
);

const operation = described(
  object(
    { type },
    {
      ...keyAndValue,
      delta: int64,
      min: int64,
      max: int64,
      ttlMs: integer(KEY_TTL_MS_MIN, KEY_TTL_MS_MAX),
      lease: string,
      keepTtl: boolean,
    },
  ),
  '`put` needs a value. `add` takes `delta` (default 1), `min` and `max`, each also as a string of digits. Both take one of `ttlMs`, `lease` and `keepTtl`. With both `ttlMs` and `keepTtl`, `add` sets the TTL only on a new key.',
);

const expiryFields = ['ttlMs', 'lease', 'keepTtl'];
/** Besides the type and the key. */
const fieldsByType = {
  put: ['value', 'valueBase64', ...expiryFields],
  add: ['delta', 'min', 'max', ...expiryFields],
  delete: [],
  get: [],
};

const outcome = object(
  { applied: boolean },
  {
    version: described(
      integer(),
      'The new version of the first key of a `put` or `add`. Keys in other partitions have other versions; see `results`.',
    ),
    results: described(
      array(object({ type }, { ...keyState, version: integer(), existed: boolean })),
      'One for each operation, if the transaction was applied. An absent key has version 0.',
    ),
    failed: described(array(object({ version: integer() }, keyState)), 'The keys of the failed checks, as they are.'),
  },
);

const transact = route({
  method: 'POST',
  path: '/v1/txn',
  id: 'transact',
  summary: 'Run a transaction',
  takesIdempotencyKey: true,
  description: 'It can name any keys, in any partitions.',
  query: writeQuery,
  body: object(
    {},
    { checks: array(check, TRANSACTION_CHECKS_MAX), operations: array(operation, TRANSACTION_OPERATIONS_MAX) },
  ),
  responses: {
    200: { description: '`applied` tells whether every check held.', schema: outcome.json, headers: sessionHeader },
    409: { description: 'An operation is impossible, or the lock or lease is lost. Nothing was applied.' },
  },
  async handle(call) {
    const atomic = call.client.atomic();
    call.body.checks?.forEach((each, place) => addCheck(atomic, each, `body.checks[${place}]`));
    call.body.operations?.forEach((each, place) => addOperation(atomic, each, `body.operations[${place}]`));
    await beforeWrite(call);
    const result = await atomic.commit(guardOptions(call));
    const body = result.applied
      ? { applied: true, version: result.version, results: result.results.map(resultJson) }
      : { applied: false, failed: result.failed.map(stateJson) };
    const keys = [...(call.body.checks ?? []), ...(call.body.operations ?? [])].map((each) =>
      required(each, 'key', 'body'),
    );
    return json(body, 200, new Session(call).noteTransaction(result.served, keys).headers());
  },
});

export const transactionRoutes = [transact];

function required(fields: object, name: string, where: string): Bytes {
  const bytes = bytesIn(fields, name, where);
  if (bytes === undefined) throw badRequest(`${where} needs the field ${name} or ${name}Base64`);
  return bytes;
}

function addCheck(atomic: Atomic, fields: ReturnType<typeof check.parse>, where: string): void {
  const { version, exists, absent } = fields;
  const value = bytesIn(fields, 'value', where);
  const conditions: Check[] = [];
  if (version !== undefined) conditions.push({ version });
  if (value !== undefined) conditions.push({ value });
  if (exists !== undefined) conditions.push(exists ? { exists } : { absent: true });
  if (absent !== undefined) conditions.push(absent ? { absent } : { exists: true });
  const [condition] = conditions;
  if (condition === undefined || conditions.length > 1)
    throw badRequest(`${where} needs exactly one of version, value, exists and absent`);
  atomic.check(required(fields, 'key', where), condition);
}

function addOperation(atomic: Atomic, fields: ReturnType<typeof operation.parse>, where: string): void {
  const { type, delta = 1, min, max, ttlMs, lease, keepTtl } = fields;
  const allowed = ['type', 'key', 'keyBase64', ...fieldsByType[type]];
  const stray = Object.keys(fields).find((name) => !allowed.includes(name));
  if (stray !== undefined) throw badRequest(`${where} has the field ${stray}, which ${type} does not take`);
  const key = required(fields, 'key', where);
  if (type === 'put') atomic.put(key, required(fields, 'value', where), { ttlMs, lease, keepTtl });
  else if (type === 'add') atomic.add(key, delta, { min, max, ttlMs, lease, keepTtl });
  else atomic[type](key);
}

function stateJson(state: KeyState): object {
  return { ...bytesField('key', state.key), ...valueField(state), version: state.version };
}

function resultJson(result: AtomicOperationResult): object {
  return result.type === 'get' ? { type: 'get', ...stateJson(result) } : result;
}
