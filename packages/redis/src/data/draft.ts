/**
 * The keys as the commands of one transaction see them: what was read from the cluster, under the changes so far.
 *
 * A key that was not read appears absent and is noted in `unread`. The caller then discards the draft, reads those keys too, and starts
 * again. Invariant: every stored key that a reply or a change can depend on is in `used` or in `unread`.
 */
import type { Version } from '@kvorum/common';
import { KEY_TTL_MS_MAX, KvorumError } from '@kvorum/common';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../limits.ts';
import { fail } from '../resp/reply.ts';
import type { ServerClock } from './server-clock.ts';
import type { Value, Values, ValueType } from './value.ts';
import { decodeValue, encodeValue, typeOf } from './value.ts';

export interface Stored {
  readonly value: string;
  readonly version: Version;
  readonly expiresInMs: number | undefined;
}

/** Undefined stands for an absent key. */
export type Reads = ReadonlyMap<string, Stored | undefined>;

/** Milliseconds from now. `keep` also keeps a lease. */
export type Ttl = number | 'none' | 'keep';

export type Change =
  | { readonly type: 'put'; readonly key: string; readonly value: string; readonly ttl: Ttl }
  | { readonly type: 'expire'; readonly key: string; readonly ttl: Ttl }
  | { readonly type: 'delete'; readonly key: string };

export const WRONG_TYPE = 'WRONGTYPE Operation against a key holding the wrong kind of value';

export function isValidKey(key: string): boolean {
  return key.length > 0 && key.length <= KEY_BYTES_MAX;
}

export function checkKey(key: string): void {
  if (!isValidKey(key)) fail(`ERR a key must have 1 to ${KEY_BYTES_MAX} bytes, not ${key.length}`);
}

export class Draft {
  readonly used = new Set<string>();
  readonly unread = new Set<string>();
  /** The wall-clock time for absolute deadlines, which is the same for all commands of a transaction. */
  readonly nowMs: number;
  readonly clock: ServerClock;
  readonly #reads: Reads;
  /** The current values of the keys that were decoded or written. */
  readonly #values = new Map<string, Value | undefined>();
  readonly #changed = new Map<string, { readonly isWritten: boolean; readonly ttl: Ttl }>();
  /** What `reportTtl` has returned for the keys whose stored TTL was unchanged. */
  readonly #reportedTtls = new Map<string, number>();

  constructor(reads: Reads, nowMs: number, clock: ServerClock) {
    this.#reads = reads;
    this.nowMs = nowMs;
    this.clock = clock;
  }

  /** Whether `reportTtl` has given time to a key that has none left. */
  get hasReportedOverdue(): boolean {
    return [...this.#reportedTtls.keys()].some((key) => this.#reads.get(key)?.expiresInMs === 0);
  }

  /** A command may change a collection in place, and must then `save` it. */
  value(key: string): Value | undefined {
    if (!this.#values.has(key)) {
      const stored = this.#stored(key);
      this.#values.set(key, stored && decodeValue(stored.value));
    }
    return this.#values.get(key);
  }

  /** Fails if the key has another type. */
  get<Type extends ValueType>(key: string, type: Type): Values[Type] | undefined {
    const value = this.value(key);
    return value === undefined || typeOf(value) === type ? (value as Values[Type]) : fail(WRONG_TYPE);
  }

  has(key: string): boolean {
    return (this.#values.has(key) ? this.#values.get(key) : this.#stored(key)) !== undefined;
  }

  /** The remaining milliseconds; Infinity without a TTL. */
  ttlOf(key: string): number {
    const ttl = this.#changed.get(key)?.ttl ?? 'keep';
    if (ttl === 'keep') return this.#stored(key)?.expiresInMs ?? Infinity;
    return ttl === 'none' ? Infinity : ttl;
  }

  /**
   * The TTL for a reply. It is at least 1, because rate limiters take 0 for a missing TTL, and would renew an overdue key with its old count.
   * Writing this number back keeps the stored deadline, which would otherwise move by the time that the commit takes.
   */
  reportTtl(key: string): number {
    const ms = Math.max(1, this.ttlOf(key));
    if (this.#keepsTtl(key)) this.#reportedTtls.set(key, ms);
    return ms;
  }

  /** Whether the key is still as it was at this version, which is 0 for an absent key. */
  isAt(key: string, version: Version): boolean {
    return (this.#stored(key)?.version ?? 0) === version && !this.#changed.has(key);
  }

  /** A TTL that has run out deletes the key. */
  set(key: string, value: Value, ttl: Ttl): void {
    if (typeof ttl === 'number' && ttl <= 0) return this.delete(key);
    this.#values.set(key, value);
    this.#changed.set(key, { isWritten: true, ttl: this.#nextTtl(key, ttl) });
  }

  /** Keeps the TTL. An empty collection is deleted. */
  save(key: string, value: Value): void {
    const isEmpty = typeof value !== 'string' && (Array.isArray(value) ? value.length : value.size) === 0;
    if (isEmpty) this.delete(key);
    else this.set(key, value, 'keep');
  }

  /** The key must exist. */
  expire(key: string, ttl: Exclude<Ttl, 'keep'>): void {
    if (ttl !== 'none' && ttl <= 0) return this.delete(key);
    this.#changed.set(key, { isWritten: this.#changed.get(key)?.isWritten ?? false, ttl: this.#nextTtl(key, ttl) });
  }

  delete(key: string): void {
    this.#values.set(key, undefined);
    this.#changed.set(key, { isWritten: true, ttl: 'none' });
  }

  /** One for each changed key. Throws `too-large`. */
  changes(): Change[] {
    return Array.from(this.#changed, ([key, { isWritten, ttl }]): Change => {
      if (!isWritten) return { type: 'expire', key, ttl };
      const value = this.#values.get(key);
      if (value === undefined) return { type: 'delete', key };
      const encoded = encodeValue(value);
      if (encoded.length <= VALUE_BYTES_MAX) return { type: 'put', key, value: encoded, ttl };
      const size = `the ${typeOf(value)} would have ${encoded.length} bytes, the limit is ${VALUE_BYTES_MAX}`;
      throw new KvorumError('too-large', `${size}; spread it over several keys`);
    });
  }

  #stored(key: string): Stored | undefined {
    (this.#reads.has(key) ? this.used : this.unread).add(key);
    return this.#reads.get(key);
  }

  #keepsTtl(key: string): boolean {
    return (this.#changed.get(key)?.ttl ?? 'keep') === 'keep';
  }

  /** A TTL that is too long for the cluster never ends. */
  #nextTtl(key: string, ttl: Ttl): Ttl {
    if (ttl === 'keep') return this.#changed.get(key)?.ttl ?? ttl;
    if (ttl === 'none' || ttl > KEY_TTL_MS_MAX) return 'none';
    return ttl === this.#reportedTtls.get(key) ? 'keep' : ttl;
  }
}
