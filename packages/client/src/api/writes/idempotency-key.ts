/**
 * The idempotency keys of the library and the command line. Stateless.
 *
 * A key begins with the time of its creation, so any process can tell whether the cluster still has the result of its
 * first use.
 * Invariant: the digests depend on the key and the request alone, and are the same in every release.
 */
import { createHash, randomBytes } from 'node:crypto';
import type { Command, Idempotency, Layout } from '@kvorum/common';
import {
  encodeCommands,
  encodeUtf8,
  hasLeader,
  IDEMPOTENCY_DIGEST_BYTES,
  IDEMPOTENCY_RETENTION_MS,
} from '@kvorum/common';
import { supports } from '@kvorum/common/internal';
import { backgroundClock } from '../../adapters/system-clock.ts';
import { badArgument, badRequest } from '../options/arguments.ts';
import type { IdempotencyOptions } from '../key-value.ts';

/**
 * How long a key is valid: half the retention. The other half covers a retry that the network delays, and clocks that
 * disagree.
 */
const LIFETIME_MS = IDEMPOTENCY_RETENTION_MS / 2;
/** How far in the future a key's time may be. A later key would outlive its result. */
const CLOCK_SKEW_MS_MAX = 60_000;
const KEY = /^(\d{10})-[!-~]{1,200}$/;

/**
 * Returns a new key for the option `idempotencyKey`. Create it just before the first attempt of a write, and pass it to
 * every repeat of that write. It expires after five minutes.
 */
export function createIdempotencyKey(): string {
  return `${Math.floor(backgroundClock.wallMs() / 1000)}-${randomBytes(12).toString('hex')}`;
}

export function isIdempotencyKey(key: unknown): boolean {
  return typeof key === 'string' && KEY.test(key);
}

/** The wall-clock time at which a key expires. Throws `bad-request` for anything that is not a key. */
export function idempotencyKeyExpiryMs(key: unknown): number {
  const seconds = typeof key === 'string' ? KEY.exec(key)?.[1] : undefined;
  if (seconds === undefined) {
    const form = 'the Unix time of the first attempt in seconds, "-" and a unique id, as from createIdempotencyKey()';
    throw badArgument(`an idempotency key is ${form}`, key);
  }
  const createdAtMs = Number(seconds) * 1000;
  if (createdAtMs > backgroundClock.wallMs() + CLOCK_SKEW_MS_MAX)
    throw badRequest("the idempotency key is dated in the future; check this machine's clock");
  return createdAtMs + LIFETIME_MS;
}

/** Whether the cluster stores the results of writes with a key. The protocols with a leader have a log. */
export function hasIdempotencyKeys(layout: Layout): boolean {
  return supports(layout, 'idempotencyKeys') && layout.groups.every(({ protocol }) => hasLeader(protocol));
}

/**
 * Returns the digests of a write's idempotency key and request, if it has a key. `request` is the command, or the
 * arguments of a call whose command depends on what it has read.
 */
export function idempotencyOf(
  { idempotency, idempotencyKey, isFirstAttempt }: IdempotencyOptions,
  request: Command | readonly Uint8Array[],
): Idempotency | undefined {
  if (idempotencyKey === undefined) return idempotency;
  const expiresAtMs = idempotencyKeyExpiryMs(idempotencyKey);
  return {
    key: digestOf([encodeUtf8('client'), encodeUtf8(idempotencyKey)]),
    fingerprint: digestOf('type' in request ? [encodeCommands([{ sequence: 1, command: request }]).bytes] : request),
    expiresAtMs: isFirstAttempt === true ? undefined : expiresAtMs,
  };
}

export function digestOf(parts: readonly Uint8Array[]): Uint8Array {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(`${part.length}:`).update(part);
  return hash.digest().subarray(0, IDEMPOTENCY_DIGEST_BYTES);
}
