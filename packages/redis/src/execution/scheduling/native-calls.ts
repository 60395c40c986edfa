/** The commands that map to a single client call, and so need no transaction when they arrive alone. Stateless. */
import type { Client } from '@kvorum/client';
import type { KeyStep } from '@kvorum/client/internal';
import { forEachInSlices, formOf } from '@kvorum/client/internal';
import type { KvorumError } from '@kvorum/common';
import type { Arguments } from '../../commands/command.ts';
import { argumentsOf } from '../../commands/command.ts';
import type { Request } from '../../commands/request.ts';
import { deltas } from '../../commands/strings.ts';
import type { Change } from '../../data/draft-host.ts';
import { checkKeyCount } from '../../data/draft-host.ts';
import { WRONG_TYPE } from '../../data/draft.ts';
import { decodeLink, decodeValue, encodeValue } from '../../data/value.ts';
import { needsChunks } from '../../data/writes.ts';
import { BATCH_KEYS_MAX, REQUEST_BYTES_MAX } from '../../limits.ts';
import type { Reply } from '../../resp/reply.ts';
import { error, fromBytes, OK, toBytes } from '../../resp/reply.ts';
import { failAfterDeleting, isNotApplied, isOverQuota } from '../failures.ts';
import type { TransactionHost } from '../transaction/host.ts';
import type { Store } from '../transaction/store.ts';
import type { LargeRequests } from '../transaction/large-requests.ts';

/**
 * A command as one call of the client. Its arguments have stored keys instead of names. Resolves with undefined if it
 * has changed nothing, and a transaction must give the reply. May throw a `ReplyError`.
 */
type NativeCall = (store: Store, args: Arguments) => Promise<Reply | undefined>;

type Host = TransactionHost & { readonly large: LargeRequests };

const nativeCalls = new Map<string, NativeCall>([
  ['get', get],
  ['set', set],
  ['del', removeKeys],
  ['unlink', removeKeys],
  ...Object.entries(deltas).map(([name, deltaOf]): [string, NativeCall] => [
    name,
    async ({ client }, args) => add(client, args[0], deltaOf(args)),
  ]),
]);

/** Runs the request as a native call. Returns undefined if no native call fits the request. */
export function callNatively(host: Host, request: Request): Promise<Reply | undefined> | undefined {
  const { store } = host;
  const words = request.commands[0];
  if (words === undefined || (request.watched ?? request.watching) !== undefined || request.keys.length === 0)
    return undefined;
  if (words[0] === 'set' && (words.length > 3 || needsChunks(words[2] as string))) return undefined;
  const call = nativeCalls.get(words[0] as string);
  if (call === undefined) return undefined;
  if (request.writes) {
    for (const key of request.keys) host.residents.drop(key);
  }
  if (call === removeKeys) {
    // An invalid name has no key.
    if (request.keys.length !== words.length - 1) return undefined;
    return request.keys.length > 1 ? removeMany(host, request) : removeKeys(store, request.keys);
  }
  const wordsWithStoredKey = words.with(1, request.keys[0] as string);
  return call(store, argumentsOf(wordsWithStoredKey));
}

function set({ client }: Store, [key, value]: Arguments): Promise<Reply | undefined> {
  return client.put(toBytes(key), toBytes(encodeValue(value))).then(
    () => OK,
    (cause: unknown) => {
      // The key may link to a larger value, which only a transaction sees.
      if (isOverQuota(cause)) return undefined;
      throw cause;
    },
  );
}

function removeKeys({ client }: Store, keys: readonly string[]): Promise<number> {
  return remove(client, keys);
}

async function get({ parts, budget }: Store, [key]: Arguments): Promise<Reply | undefined> {
  const { found } = await parts.read(toBytes(key), false);
  if (found === undefined) return null;
  if (!budget.takeReply(found.value.length)) return undefined;
  const stored = fromBytes(found.value);
  if (decodeLink(stored) !== undefined) return undefined;
  const value = decodeValue(stored);
  return typeof value === 'string' ? value : error(WRONG_TYPE);
}

function add(client: Client, key: string, delta: bigint): Promise<Reply | undefined> {
  return client.add(toBytes(key), delta).then(
    ({ value }) => value,
    (cause: unknown) => {
      if (isRefusedWith(cause, 'not-a-number') || isRefusedWith(cause, 'out-of-range')) return undefined;
      throw cause;
    },
  );
}

/**
 * Deletes the keys of a DEL, and returns how many existed. It reads nothing, so no writer can starve it. A DEL of
 * ordinary size that no transaction can hold is split into several transactions.
 */
async function removeMany(host: Host, { keys, bytes }: Request): Promise<number> {
  const changes = keys.map((key) => ({ type: 'delete', key }) as const);
  try {
    if (formOf([], changes) !== 'multi-part') return await removeAtOnce(host.store, changes);
  } catch (cause) {
    if (!isRefusedWith(cause, 'too-large')) throw cause;
  }
  return removeInParts(host, keys).catch((cause: unknown) => {
    if (!isRefusedWith(cause, 'too-large') || bytes > REQUEST_BYTES_MAX) throw cause;
    return remove(host.store.client, keys);
  });
}

function removeInParts(host: Host, keys: readonly string[]): Promise<number> {
  return host.large.run(host, async ({ store }) => {
    const steps = new Map<string, KeyStep>();
    await forEachInSlices(keys, (name) => {
      const key = toBytes(name);
      steps.set(name, { key, operation: { type: 'delete', key } });
      checkKeyCount(steps.size, host.large.limits.keysMax);
    });
    const { deleted } = await store.parts.commitLarge(steps.values());
    return deleted;
  });
}

async function removeAtOnce(store: Host['store'], changes: readonly Change[]): Promise<number> {
  let removed = 0;
  await store.services.cluster.announceCommit(changes.length);
  await store.commit([], changes, store.parts.newReservation(), ({ results }) => {
    removed = results.filter((step) => step.type === 'deleted' && step.existed).length;
  });
  return removed;
}

async function remove(client: Client, keys: readonly string[]): Promise<number> {
  if (keys.length === 1) {
    const { existed } = await client.delete(toBytes(keys[0] as string));
    return existed ? 1 : 0;
  }
  if (keys.length > BATCH_KEYS_MAX) return removeInHalves(client, keys);
  try {
    const transaction = keys.reduce((atomic, key) => atomic.delete(toBytes(key)), client.atomic());
    const result = await transaction.commit();
    if (!result.applied) return 0;
    return result.results.filter((step) => step.type === 'delete' && step.existed).length;
  } catch (cause) {
    if (!isRefusedWith(cause, 'too-large')) throw cause;
    return removeInHalves(client, keys);
  }
}

/**
 * Deletes each half of the keys separately. Programs delete the result of KEYS with one command, which may be too much
 * for one transaction.
 */
async function removeInHalves(client: Client, keys: readonly string[]): Promise<number> {
  const half = Math.floor(keys.length / 2);
  const removed = await remove(client, keys.slice(0, half));
  return remove(client, keys.slice(half)).then(
    (more) => removed + more,
    (cause: unknown) => failAfterDeleting(removed, cause),
  );
}

function isRefusedWith(cause: unknown, code: KvorumError['code']): boolean {
  return isNotApplied(cause) && cause.code === code;
}
