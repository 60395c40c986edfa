/**
 * A view of one group's damaged state, in which unreadable records are absent. It scans only forwards.
 *
 * State: what could not be read. Invariant: every value comes from a point read, which fails rather than pass a corrupt
 * block that may have a newer record. No command may run on this view, since it would take a lost key for a deleted
 * one.
 */
import type { GroupId, KeyRange } from '@kvorum/common';
import { bytesToMapKey, mapKeyToBytes } from '@kvorum/common';
import { allKeys } from '../../adapters/storage/lsm-tree/sorted-table.ts';
import type { KeyTable } from '../../core/state/key-value/key-table.ts';
import { MACHINE_RECORD } from '../../core/state/state-machine.ts';
import { checkSeal } from '../../core/storage/sealed-record.ts';
import type { StateRecord, StateSnapshot } from '../../core/storage/storage-ports.ts';
import { isCorruption } from './damage.ts';
import type { Replica } from './replicas.ts';

export class ReadableState {
  readonly #storage: Replica['storage'];
  /** The keys whose stored records a scan has skipped. The log may have replaced them since. */
  readonly #skippedKeys = new Set<string>();
  readonly #lostKeys = new Set<string>();
  readonly #lostRanges = new Map<string, KeyRange>();

  constructor(storage: Replica['storage']) {
    this.#storage = storage;
  }

  get(group: GroupId, key: Uint8Array): Uint8Array | undefined {
    return this.#read(group, key, this.#lostKeys);
  }

  snapshot(group: GroupId, range = allKeys): StateSnapshot {
    const records = this.#records(group, range);
    return {
      next: () => {
        const next = records.next();
        return next.done === true ? [] : [next.value];
      },
      close: () => undefined,
    };
  }

  /** Returns what the reads of `table`, which lies over this view, have missed so far. */
  lossesOf(table: KeyTable): { keys: Uint8Array[]; ranges: KeyRange[] } {
    // The table calls `get` only for the keys that the log has not changed.
    for (const name of this.#skippedKeys) table.get(mapKeyToBytes(name));
    return {
      keys: [...this.#lostKeys].sort().map((name) => mapKeyToBytes(name)),
      ranges: [...this.#lostRanges.values()],
    };
  }

  *#records(group: GroupId, range: KeyRange): Generator<StateRecord, void> {
    const onLost = (lost: KeyRange): void => {
      if (range.start[0] !== MACHINE_RECORD) return;
      const start = userKeyOf(lost.start) ?? allKeys.start;
      const end = lost.end && userKeyOf(lost.end);
      this.#lostRanges.set(`${start.join()} ${end?.join()}`, { start, end });
    };
    for (const key of this.#storage.survivingKeys(group, range, onLost)) {
      const value = this.#read(group, key, this.#skippedKeys);
      if (value !== undefined) yield { key, value };
    }
  }

  #read(group: GroupId, key: Uint8Array, unreadable: Set<string>): Uint8Array | undefined {
    try {
      const record = this.#storage.get(group, key);
      if (record !== undefined) checkSeal(record, 'a record');
      return record;
    } catch (error) {
      if (!isCorruption(error)) throw error;
      const userKey = userKeyOf(key);
      if (userKey !== undefined) unreadable.add(bytesToMapKey(userKey));
      return undefined;
    }
  }
}

function userKeyOf(recordKey: Uint8Array): Uint8Array | undefined {
  return recordKey[0] === MACHINE_RECORD ? recordKey.subarray(1) : undefined;
}
