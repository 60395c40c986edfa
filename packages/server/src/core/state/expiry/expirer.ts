/**
 * Removes the leases and keys that are due when an entry is applied. Leases come first, so that a lock never waits behind a backlog of
 * keys. Each lease and each key takes a revision of its own.
 *
 * Invariants: nothing expires before its deadline; an entry does a bounded amount of work, which depends on the log alone.
 */
import type { Counter, Metrics } from '@kvorum/common';
import { mapKeyToBytes } from '@kvorum/common';
import type { Keyspace } from '../key-value/keyspace.ts';
import type { Leases } from '../leases/leases.ts';
import type { ApplyContext, LogTime } from '../state-machine.ts';
import { KEY_WORK_BYTES } from '../state-machine.ts';
import { chargeLease, tombstoneBytes } from '../tombstone-limit.ts';

/** An entry stops with the lease or key that reaches one of these. They are not settings, because replicas must agree on them. */
const EXPIRED_KEYS_MAX = 1000;
const EXPIRED_BYTES_MAX = 1024 * 1024;
/** The key, its deadline and its timer. */
const RECORDS_PER_KEY = 3;

export class Expirer {
  readonly #keys: Keyspace;
  readonly #leases: Leases;
  readonly #expiredKeys: Counter;
  readonly #expiredLeases: Counter;

  constructor(keys: Keyspace, leases: Leases, metrics: Metrics) {
    this.#keys = keys;
    this.#leases = leases;
    this.#expiredKeys = metrics.counter('expirations_total', { kind: 'key' });
    this.#expiredLeases = metrics.counter('expirations_total', { kind: 'lease' });
  }

  /** No deadline is sooner than this; Infinity if there is none. */
  dueInMs({ logMs, leaseMs }: LogTime): number {
    return Math.min(this.#keys.timers.nextMs() - logMs, (this.#leases.table.first?.deadlineMs ?? Infinity) - leaseMs);
  }

  expire(context: ApplyContext): void {
    this.#expireKeys(context, this.#expireLeases(context));
  }

  /** Returns the number of keys that count against the entry's limit. A lease without keys counts as one. */
  #expireLeases(context: ApplyContext): number {
    let count = 0;
    while (count < EXPIRED_KEYS_MAX) {
      const lease = this.#leases.table.first;
      if (lease === undefined || lease.deadlineMs > context.leaseMs) break;
      if (!chargeLease(context, this.#leases.tombstoneBytesOf(lease.id), 'expiry')) break;
      count += Math.max(1, this.#leases.end(lease, context.nextRevision(), 'expired', context));
      this.#expiredLeases.add(1);
    }
    context.workBytes += KEY_WORK_BYTES * count;
    return count;
  }

  #expireKeys(context: ApplyContext, counted: number): void {
    for (let count = counted, bytes = 0; count < EXPIRED_KEYS_MAX && bytes < EXPIRED_BYTES_MAX; count += 1) {
      if (context.tombstoneBytesLeft <= 0) return;
      const timer = this.#keys.timers.takeDue(context.logMs);
      if (timer === undefined) return;
      const key = mapKeyToBytes(timer.id);
      const found = this.#keys.get(key);
      const readBytes = key.length + (found?.value.length ?? 0);
      bytes += readBytes;
      context.tombstoneBytesLeft -= RECORDS_PER_KEY * tombstoneBytes(key.length);
      context.workBytes += KEY_WORK_BYTES + readBytes;
      if (found?.deadlineMs !== timer.atMs) continue;
      this.#keys.end(key, context.nextRevision(), 'expired');
      this.#expiredKeys.add(1);
    }
  }
}
