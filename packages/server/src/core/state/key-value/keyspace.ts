/**
 * The keys of a group with their lifetimes. Every change of a key passes through here, updates the indexes and is reported to watches.
 *
 * State: the keys, the timers of those with a TTL, and the index of those with a lease. Invariants: a key's own record says what ends
 * it; a key with a deadline has a timer for that deadline. A plain put reads nothing, so it may leave one stale timer, which is
 * discarded when it fires.
 */
import type { GroupId, Version } from '@kvorum/common';
import { bytesToMapKey } from '@kvorum/common';
import type { AppliedStateStorage } from '../../storage/storage-ports.ts';
import type { ChangeSink } from '../../watch/change-sink.ts';
import { TimerIndex } from '../expiry/timer-index.ts';
import { LeasedKeys } from '../leases/leased-keys.ts';
import type { KeyRecord } from './key-record.ts';
import type { RecordCache } from './record-cache.ts';
import { RestorableMachine } from './restorable-machine.ts';

export class Keyspace extends RestorableMachine {
  readonly timers: TimerIndex;
  readonly leased: LeasedKeys;
  readonly #changes: ChangeSink;

  constructor(group: GroupId, storage: AppliedStateStorage, cache: RecordCache, changes: ChangeSink) {
    super(group, storage, cache);
    this.timers = new TimerIndex({ group, storage });
    this.leased = new LeasedKeys({ group, storage });
    this.#changes = changes;
  }

  override setSlice(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    version: Version,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
  ): void {
    super.setSlice(key, keyStart, keyEnd, version, value, valueStart, valueEnd);
    this.leased.detach(key, keyStart, keyEnd);
    this.#changes.put(key, keyStart, keyEnd, version, value, valueStart, valueEnd);
  }

  /** Writes a new version. */
  write(key: Uint8Array, record: KeyRecord): void {
    this.rewrite(key, record);
    this.#changes.put(key, 0, key.length, record.version, record.value, 0, record.value.length);
  }

  /** Writes the present version with another lifetime, which is no event. */
  rewrite(key: Uint8Array, record: KeyRecord): void {
    this.setRecord(key, record);
    if (record.deadlineMs === undefined) this.#cancelTimer(key);
    else this.timers.set(bytesToMapKey(key), record.deadlineMs);
    if (record.lease === undefined) this.leased.detach(key);
    else this.leased.attach(key, record.lease);
  }

  /** Removes a key that exists, and reports this event. */
  end(key: Uint8Array, revision: Version, event: 'delete' | 'expired'): void {
    this.remove(key, event === 'expired');
    this.#changes[event](key, revision);
  }

  /** Removes a key without an event. */
  override remove(key: Uint8Array, hasExpired = false): void {
    super.remove(key, hasExpired);
    this.#cancelTimer(key);
    this.leased.detach(key);
  }

  #cancelTimer(key: Uint8Array): void {
    if (this.timers.size > 0) this.timers.cancel(bytesToMapKey(key));
  }
}
