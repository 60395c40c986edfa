/** How the names of Redis become keys of the cluster, and the keys of the gateway's own data. Stateless. */
import { EVENT_NONCE_BYTES, hiddenKinds } from '@kvorum/common/internal';
import { KEY_BYTES_MAX, NAME_BYTES_MAX } from '../limits.ts';
import { fail } from '../resp/reply.ts';

export const DATABASES = 16;
/** The prefix of all hidden keys. */
const HIDDEN = hiddenKinds.named.slice(0, -1);

/** The prefixes of the temporary keys. The subscriber counts have the tag of the events, and so their partition. */
export const ownKeys = {
  subscribers: `${hiddenKinds.temporary}{e}`,
  scripts: `${hiddenKinds.temporary}{s}`,
  cursors: `${hiddenKinds.temporary}c`,
};

/** Shard channels are a name space of their own. */
export type ChannelKind = 'channel' | 'shard';

/** The prefix of the messages of both kinds. Nodes treat every key under it as an event. */
export const ALL_MESSAGES = hiddenKinds.event.slice(0, HIDDEN.length + 1);
/** It has the tag of the other messages, but lies outside the prefix that gateways up to 0.5 watch. */
export const SHARD_MESSAGES = `${ALL_MESSAGES}s{e}`;

export function databasePrefix(database: number): string {
  return database === 0 ? '' : hiddenKinds.named + database.toString(DATABASES);
}

export function isValidName(database: number, name: string): boolean {
  return name.length > 0 && name.length <= KEY_BYTES_MAX && (database > 0 || !name.startsWith(HIDDEN));
}

export function keyOf(database: number, name: string): string {
  if (isValidName(database, name)) return database === 0 ? name : databasePrefix(database) + name;
  if (database === 0 && name.startsWith(HIDDEN)) fail('ERR the key begins with the prefix of hidden keys; rename it');
  return fail(`ERR a key must have 1 to ${KEY_BYTES_MAX} bytes, not ${name.length}`);
}

export function isHiddenKey(key: string): boolean {
  return key.startsWith(HIDDEN);
}

export function isPageOrMessage(key: string): boolean {
  return [hiddenKinds.attachment, hiddenKinds.owner, ALL_MESSAGES].some((prefix) => key.startsWith(prefix));
}

export function checkChannel({ length }: string): void {
  if (length > NAME_BYTES_MAX) fail(`ERR a channel has at most ${NAME_BYTES_MAX} bytes, not ${length}`);
}

/**
 * Returns the key of a published message. The nonce keeps the messages of concurrent transactions, and those of one,
 * from sharing a key.
 */
export function eventKeyOf(nonce: string, channel: string, kind: ChannelKind = 'channel'): string {
  const padded = nonce.padEnd(EVENT_NONCE_BYTES);
  // Nodes check a token's prefixes at a fixed offset, so the longer prefix takes a byte from the nonce.
  return (kind === 'shard' ? SHARD_MESSAGES + padded.slice(1) : hiddenKinds.event + padded) + channel;
}

/** What a draft can ask for besides a key. A query looks like a hidden key, and is never checked at the commit. */
export type QueryKind = 'page' | 'chunk' | 'ttl' | 'keys' | 'receivers' | 'cursor' | 'kept' | 'command';

export function queryOf(kind: QueryKind, argument: string): string {
  return `${HIDDEN}?${kind} ${argument}`;
}

/** The query for the number of subscribers that a message would reach. */
export function receiversQuery(kind: ChannelKind, channel: string): string {
  return queryOf('receivers', (kind === 'shard' ? 's' : 'c') + channel);
}

export function parseReceiversQuery(argument: string): { readonly kind: ChannelKind; readonly channel: string } {
  return { kind: argument.startsWith('s') ? 'shard' : 'channel', channel: argument.slice(1) };
}

/** The query for the prefixes of `--keep-previous`. */
export const KEPT_PREFIXES = queryOf('kept', '');

/** Whether a guess is the key of a name, or asks for the receivers of a channel. */
export function isReadAhead(need: string): boolean {
  const isKnown = !isHiddenKey(need) || need.startsWith(hiddenKinds.named) || parseQuery(need)?.[0] === 'receivers';
  return isKnown && need.length > 0 && need.length <= KEY_BYTES_MAX;
}

export function parseQuery(need: string): readonly [QueryKind, string] | undefined {
  if (!need.startsWith(HIDDEN) || need[HIDDEN.length] !== '?') return undefined;
  const space = need.indexOf(' ');
  return [need.slice(HIDDEN.length + 1, space) as QueryKind, need.slice(space + 1)];
}
