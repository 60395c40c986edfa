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

export function databasePrefix(database: number): string {
  return database === 0 ? '' : hiddenKinds.named + database.toString(DATABASES);
}

export function isValidName(database: number, name: string): boolean {
  if (database > 0) return name.length > 0 && name.length <= NAME_BYTES_MAX;
  return name.length > 0 && name.length <= KEY_BYTES_MAX && !name.startsWith(HIDDEN);
}

export function keyOf(database: number, name: string): string {
  if (isValidName(database, name)) return database === 0 ? name : databasePrefix(database) + name;
  if (database === 0 && name.startsWith(HIDDEN)) fail('ERR the key begins with the prefix of hidden keys; rename it');
  return fail(`ERR a key must have 1 to ${database === 0 ? KEY_BYTES_MAX : NAME_BYTES_MAX} bytes, not ${name.length}`);
}

export function isHiddenKey(key: string): boolean {
  return key.startsWith(HIDDEN);
}

export function isPageOrMessage(key: string): boolean {
  return [hiddenKinds.attachment, hiddenKinds.owner, hiddenKinds.event].some((prefix) => key.startsWith(prefix));
}

export function checkChannel({ length }: string): void {
  if (length > NAME_BYTES_MAX) fail(`ERR a channel has at most ${NAME_BYTES_MAX} bytes, not ${length}`);
}

/**
 * Returns the key of a published message. The nonce keeps the messages of concurrent transactions, and those of one, from sharing a
 * key.
 */
export function eventKeyOf(nonce: string, channel: string): string {
  return hiddenKinds.event + nonce.padEnd(EVENT_NONCE_BYTES) + channel;
}

/** What a draft can ask for besides a key. A query looks like a hidden key, and is never checked at the commit. */
export type QueryKind = 'page' | 'chunk' | 'ttl' | 'keys' | 'receivers' | 'cursor' | 'kept';

export function queryOf(kind: QueryKind, argument: string): string {
  return `${HIDDEN}?${kind} ${argument}`;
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
