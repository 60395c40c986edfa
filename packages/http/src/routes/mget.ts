/**
 * Reads several keys, as they were at one instant or separately.
 */
import { setMaxListeners } from 'node:events';
import type { Client, GetManyOptions, GetOptions, GetResult, ServedBy } from '@kvorum/client';
import { badRequest, HttpError } from '../errors.ts';
import { bytesField, bytesFields } from '../json-bytes.ts';
import { bytes, flag, repeated } from '../parameters.ts';
import { json } from '../reply.ts';
import { route } from '../route.ts';
import { array, described, integer, object } from '../schema.ts';
import { beforeRead, Session, sessionHeader } from '../session.ts';
import { readQuery } from './options.ts';
import { largeRedisValueResponse } from '../json-value.ts';

const KEYS_MAX = 100;
const VALUES_MIB_MAX = 4;
const UNMEASURED_KEYS_MAX = 8;

const entry = object({ version: integer() }, { ...bytesFields('key'), ...bytesFields('value') });
const entries = described(array(entry), 'One for each key, in order. An absent key has version 0 and no value.');

export const mgetRoute = route({
  method: 'GET',
  path: '/v1/mget',
  id: 'getKeys',
  summary: 'Read several keys',
  description: `The values may have ${VALUES_MIB_MAX} MiB together.`,
  query: {
    key: repeated(bytes(`A key to read. Give the parameter 1 to ${KEYS_MAX} times.`)),
    snapshot: flag(
      'Whether to return the values that all keys had at one instant. `false` is faster, but can show part of a transaction. `true` takes no weaker `level`. Default: true for a linearizable read.',
    ),
    ...readQuery,
  },
  // Each request holds all of its values.
  concurrencyMax: 8,
  responses: {
    200: { description: 'The keys.', schema: object({ entries }).json, headers: sessionHeader },
    409: largeRedisValueResponse,
  },
  async handle(call) {
    const { key: keys = [], snapshot, level, fallback } = call.query;
    if (keys.length === 0 || keys.length > KEYS_MAX)
      throw badRequest(`give the parameter key 1 to ${KEYS_MAX} times, not ${keys.length} times`);
    await beforeRead(call, level);
    const session = new Session(call);
    const options = { timeoutMs: call.options.timeoutMs, level, fallback, onServed: session.note.bind(session) };
    const found = await getBounded(call.client, keys, { ...options, snapshot });
    checkSize(found.reduce((sum, each) => sum + (each?.value.length ?? 0), 0));
    const states = keys.map((key, index) => {
      const { value, version = 0 } = found[index] ?? {};
      return { ...bytesField('key', key), ...bytesField('value', value), version };
    });
    return json({ entries: states }, 200, session.headers());
  },
});

/** `getMany` holds all values before their size is known, so many keys are measured first. */
async function getBounded(
  client: Client,
  keys: readonly Uint8Array[],
  { snapshot, ...options }: GetManyOptions,
): Promise<(GetResult | undefined)[]> {
  if (keys.length > UNMEASURED_KEYS_MAX) {
    const states = new Set<string>();
    const onServed = (served: ServedBy): void => {
      states.add(`${served.group} ${served.revision}`);
      options.onServed?.(served);
    };
    const measured = await getEach(client, keys, { ...options, onServed });
    const isWeak = options.level?.startsWith('linearizable') === false;
    // One group at one revision is one instant already.
    if (snapshot === false || (snapshot === undefined && (isWeak || states.size === 1))) return measured;
  }
  return client.getMany(keys, { ...options, snapshot });
}

/** Reads the keys in parallel. Cancels the other reads as soon as the values are too large. */
async function getEach(
  client: Client,
  keys: readonly Uint8Array[],
  options: GetOptions,
): Promise<(GetResult | undefined)[]> {
  const others = new AbortController();
  setMaxListeners(KEYS_MAX, others.signal);
  let bytes = 0;
  const get = async (key: Uint8Array): Promise<GetResult | undefined> => {
    const found = await client.get(key, { ...options, signal: others.signal });
    checkSize((bytes += found?.value.length ?? 0));
    return found;
  };
  try {
    return await Promise.all(keys.map(get));
  } catch (error) {
    others.abort();
    throw error;
  }
}

function checkSize(bytes: number): void {
  if (bytes <= VALUES_MIB_MAX * 2 ** 20) return;
  const message = `the values have more than ${VALUES_MIB_MAX} MiB; read fewer keys at once`;
  throw new HttpError(413, 'too-large', message, {}, 'result-size');
}
