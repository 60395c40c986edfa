/**
 * The subscriptions by which Sentinel clients wait for a failover. They share the port with ordinary subscribers and
 * send no other command, so only these names tell them apart. A connection with any other subscription, such as the
 * pattern `*`, is ordinary. Stateless.
 */
import type { ChannelKind } from '../../data/names.ts';

const FIRST_CHANNELS = [
  '+switch-master',
  '+sdown',
  '-sdown',
  '+odown',
  '-odown',
  '+sentinel',
  '+slave',
  '+slave-reconf-done',
  '+replica-reconf-done',
];
/** node-redis also uses the last three. */
const FIRST_PATTERNS = [...FIRST_CHANNELS, 'switch-master', '[-+]sdown', '[-+]odown'];
const REBOOT = '+reboot';
const CHANNELS = [...FIRST_CHANNELS, REBOOT];
const PATTERNS = [...FIRST_PATTERNS, REBOOT];

export type SubscriptionKind = ChannelKind | 'pattern';

/** Nodes report their subscribers in this order, so new entries go at the end. */
export const sentinelSubscriptions: readonly { readonly kind: SubscriptionKind; readonly name: string }[] = [
  ...FIRST_CHANNELS.map((name) => ({ kind: 'channel' as const, name })),
  ...FIRST_PATTERNS.map((name) => ({ kind: 'pattern' as const, name })),
  { kind: 'channel', name: REBOOT },
  { kind: 'pattern', name: REBOOT },
];

export function isSentinelSubscription(kind: SubscriptionKind, name: string): boolean {
  return kind !== 'shard' && (kind === 'channel' ? CHANNELS : PATTERNS).includes(name);
}

/** Whether a Sentinel client would take the message for an event about the master of this name. */
export function resemblesEvent(channel: string, payload: string, name: string): boolean {
  if (channel === '+switch-master') return payload.startsWith(`${name} `);
  return CHANNELS.includes(channel) && (payload.startsWith(`master ${name} `) || payload.includes(` @ ${name} `));
}
