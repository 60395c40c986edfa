/**
 * The flags that give a write an expiry, a guard or an idempotency key.
 */
import type { Guard } from '@kvorum/client';
import type { Flags } from './command-arguments.ts';
import { atMostOne, wholeNumber } from './command-arguments.ts';
import type { FlagSpec } from './command-spec.ts';
import { keyTtlRange, parseDuration } from './duration.ts';
import { UsageError } from '../text/words.ts';

export const expiryFlags: readonly FlagSpec[] = [
  { name: '--ttl', value: 'DURATION', summary: 'delete the key after this time, such as 500ms, 10s or 1h30m' },
  { name: '--lease', value: 'ID', summary: 'delete the key when this lease ends: see "help lease"' },
  { name: '--keep-ttl', summary: 'keep the TTL or lease that the key has' },
];

export const idempotencyFlag: FlagSpec = {
  name: '--idempotency-key',
  value: 'KEY',
  summary: 'repeat a write safely: a printed key, or an id of your own',
};

export const guardFlags: readonly FlagSpec[] = [
  {
    name: '--lock',
    value: 'NAME',
    summary: 'write only while this lock is held with --fencing-token: see "help lock"',
  },
  { name: '--fencing-token', value: 'N', summary: 'the token of the holder of --lock' },
];

export interface Expiry {
  readonly ttlMs?: number;
  readonly lease?: string;
  readonly keepTtl?: boolean;
}

export interface Guarded {
  readonly guard?: Guard;
}

/** The client refuses a `guard` that is present but undefined. */
export function guardOption({ guard }: Guarded): Guarded {
  return guard === undefined ? {} : { guard };
}

/** Only `add` takes --ttl together with --keep-ttl. */
export function parseExpiryFlags(flags: Flags, isAdd = false): Expiry {
  const isInitialTtl = isAdd && flags.has('--ttl') && flags.has('--keep-ttl');
  atMostOne(flags, isInitialTtl ? ['--ttl', '--lease'] : ['--ttl', '--lease', '--keep-ttl']);
  const ttl = flags.get('--ttl');
  if (ttl !== undefined)
    return { ttlMs: parseDuration('--ttl', ttl, keyTtlRange), ...(isInitialTtl && { keepTtl: true }) };
  const lease = flags.get('--lease');
  if (lease !== undefined) return { lease: lease.text };
  return flags.has('--keep-ttl') ? { keepTtl: true } : {};
}

export function parseGuardFlags(flags: Flags): Guarded {
  const name = flags.get('--lock');
  const token = flags.get('--fencing-token');
  if (name === undefined && token === undefined) return {};
  if (name === undefined || token === undefined) {
    throw new UsageError(
      'a guard needs both flags: --lock "$KVORUM_LOCK_NAME" --fencing-token "$KVORUM_FENCING_TOKEN"',
    );
  }
  return { guard: { name: name.bytes, token: wholeNumber('--fencing-token', token, 1) } };
}
