/** The channels on which Redis announces that a key has expired. Stateless. */
import { hiddenKinds } from '@kvorum/common/internal';
import { Glob } from '../../data/glob.ts';
import { databasePrefix, DATABASES, isHiddenKey } from '../../data/names.ts';
import { KEY_BYTES_MAX } from '../../limits.ts';
import type { SubscriptionKind } from './sentinel-channels.ts';

export interface KeyspaceEvent {
  readonly channel: string;
  readonly message: string;
  /** The name of the key, which a subscriber must be allowed to read. */
  readonly name: string;
}

/** What the channels of both families begin with. */
export const KEYSPACE_PREFIX = '__key';
const FAMILIES = ['__keyspace@', '__keyevent@'];
const KEY_CHANNEL = /^__keyspace@\d\d?__:(.+)$/s;
const EXPIRED_CHANNEL = /^__keyevent@\d\d?__:expired$/;
const DATABASE_PREFIXES = Array.from({ length: DATABASES }, (_, database) => databasePrefix(database));

/** The events for an expired key of the cluster, in Redis's order. A key outside the databases has none. */
export function eventsOf(key: string, flags: string): KeyspaceEvent[] {
  const prefix = isHiddenKey(key) ? key.slice(0, hiddenKinds.named.length + 1) : '';
  const database = DATABASE_PREFIXES.indexOf(prefix);
  if (database < 0) return [];
  const name = key.slice(prefix.length);
  const events: KeyspaceEvent[] = [];
  if (flags.includes('K')) events.push({ channel: `__keyspace@${database}__:${name}`, message: 'expired', name });
  if (flags.includes('E')) events.push({ channel: `__keyevent@${database}__:expired`, message: name, name });
  return events;
}

/** Whether the subscription can get an event. A pattern is judged by the text before its first wildcard. */
export function canGetEvents(kind: SubscriptionKind, name: string): boolean {
  if (kind === 'shard') return false;
  if (kind === 'channel') return KEY_CHANNEL.test(name) || EXPIRED_CHANNEL.test(name);
  const { prefix } = new Glob(name);
  return FAMILIES.some((family) => family.startsWith(prefix) || prefix.startsWith(family));
}

/**
 * Whether a token may subscribe for the events of its keys, whatever its right to the channel. All channels of such a
 * subscription begin with `KEYSPACE_PREFIX`, where the hub checks the rights for each message.
 */
export function isForOwnEvents(
  kind: SubscriptionKind,
  name: string,
  token: { readonly seesAllKeys: boolean; mayRead(scope: string): boolean },
): boolean {
  if (!name.startsWith(KEYSPACE_PREFIX) || !canGetEvents(kind, name)) return false;
  const key = kind === 'channel' ? KEY_CHANNEL.exec(name)?.[1] : undefined;
  return key === undefined ? !token.seesAllKeys : key.length <= KEY_BYTES_MAX && token.mayRead(key);
}
