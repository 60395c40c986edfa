/** The commands that, when they come alone, are one call of the client and need no transaction. Stateless. */
import type { Client } from '@kvorum/client';
import { KvorumError } from '@kvorum/common';
import { linkOf } from '@kvorum/common/internal';
import type { Arguments } from '../commands/command.ts';
import { argumentsOf } from '../commands/command.ts';
import { deltas } from '../commands/strings.ts';
import { WRONG_TYPE } from '../data/draft.ts';
import { decodeLink, decodeValue, encodeValue } from '../data/value.ts';
import { BATCH_KEYS_MAX } from '../limits.ts';
import type { Reply } from '../resp/reply.ts';
import { error, fromBytes, OK, toBytes } from '../resp/reply.ts';
import { ignoreOutage } from '../services/own-cluster.ts';
import type { Request } from './request.ts';
import type { Store } from './store.ts';

/** Its arguments have stored keys instead of names. Resolves with undefined if it has changed nothing, and a transaction must give the reply. May throw a `ReplyError`. */
type NativeCall = (client: Client, args: Arguments) => Promise<Reply | undefined>;

/** Bounds the values that a DEL holds in memory. The pages of further keys wait for a sweep. */
const READ_KEYS_MAX = 8;

const calls = new Map<string, NativeCall>([
  ['get', get],
  ['set', (client, [key, value]) => client.put(toBytes(key), toBytes(encodeValue(value))).then(() => OK)],
  ['del', remove],
  ['unlink', remove],
  ...Object.entries(deltas).map(([name, deltaOf]): [string, NativeCall] => [
    name,
    async (client, args) => add(client, args[0], deltaOf(args)),
  ]),
]);

/** Undefined if the request has no native call. */
export function callNatively(store: Store, request: Request): Promise<Reply | undefined> | undefined {
  const words = request.commands[0];
  if (words === undefined || request.watched !== undefined || request.keys.length === 0) return undefined;
  if (words[0] === 'set' && words.length > 3) return undefined;
  const call = calls.get(words[0] as string);
  // An invalid name has no key.
  if (call === remove)
    return request.keys.length === words.length - 1 ? removeWithPages(store, request.keys) : undefined;
  return call?.(store.client, argumentsOf(words.with(1, request.keys[0] as string)));
}

async function get(client: Client, [key]: Arguments): Promise<Reply | undefined> {
  const found = await client.get(toBytes(key));
  if (found === undefined) return null;
  const stored = fromBytes(found.value);
  if (decodeLink(stored) !== undefined) return undefined;
  const value = decodeValue(stored);
  return typeof value === 'string' ? value : error(WRONG_TYPE);
}

function add(client: Client, key: string, delta: bigint): Promise<Reply | undefined> {
  return client.add(toBytes(key), delta).then(
    ({ value }) => value,
    (cause: unknown) => {
      if (hasCode(cause, 'not-a-number') || hasCode(cause, 'out-of-range')) return undefined;
      throw cause;
    },
  );
}

/** In a cluster with quotas, it first reads the keys, to tell the sweeper of their pages. */
async function removeWithPages({ client, services }: Store, keys: readonly string[]): Promise<number> {
  if (services.cluster.shape?.hasQuotas !== true) return remove(client, keys);
  const idOf = (key: string) => client.get(toBytes(key)).then((found) => found && linkOf(found.value), ignoreOutage);
  const ids = await Promise.all(keys.slice(0, READ_KEYS_MAX).map(idOf));
  const removed = await remove(client, keys);
  for (const id of ids) if (id !== undefined) services.sweeper.onUnlinked(id);
  return removed;
}

async function remove(client: Client, keys: readonly string[]): Promise<number> {
  if (keys.length === 1) return Number((await client.delete(toBytes(keys[0] as string))).existed);
  if (keys.length > BATCH_KEYS_MAX) return removeInHalves(client, keys);
  try {
    const result = await keys.reduce((atomic, key) => atomic.delete(toBytes(key)), client.atomic()).commit();
    return result.applied ? result.results.filter((step) => step.type === 'delete' && step.existed).length : 0;
  } catch (cause) {
    if (!hasCode(cause, 'too-large')) throw cause;
    return removeInHalves(client, keys);
  }
}

/** Programs delete the result of KEYS with one command, which may be too much for one transaction. */
async function removeInHalves(client: Client, keys: readonly string[]): Promise<number> {
  const half = keys.length >> 1;
  const removed = await remove(client, keys.slice(0, half));
  return remove(client, keys.slice(half)).then(
    (more) => removed + more,
    (cause: unknown) => {
      if (!(cause instanceof KvorumError) || removed === 0) throw cause;
      throw new KvorumError(cause.code, `only some keys were deleted: ${cause.detail}`, { outcome: 'unknown' });
    },
  );
}

function hasCode(cause: unknown, code: KvorumError['code']): boolean {
  return cause instanceof KvorumError && cause.code === code && cause.outcome === 'not-applied';
}
