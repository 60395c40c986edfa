/**
 * The tables of a tree at one moment, and the reads of them. A version never changes: each commit and compaction makes a new one.
 * Reads throw CorruptRecord, and may throw `COLD`; a snapshot that has thrown `COLD` can be read on.
 */
import type { KeyRange } from '@kvorum/common';
import { fnv1a } from '@kvorum/common';
import type { StateRecord, StateSnapshot } from '../../../core/index.ts';
import type { Block } from './block.ts';
import type { DiskTable } from './disk-table.ts';
import type { SortedTable } from './sorted-table.ts';
import { merged, REMOVED } from './sorted-table.ts';

export type PinnedVersion = Pick<TreeVersion, 'get' | 'snapshot'> & { close(): void };

export class TreeVersion {
  /** The records that are in no table on disk; the newest first. */
  readonly recent: readonly Block[];
  /** The newest first. */
  readonly tables: readonly DiskTable[];
  /** Both. */
  readonly all: readonly SortedTable[];

  constructor(recent: readonly Block[], tables: readonly DiskTable[]) {
    this.recent = recent;
    this.tables = tables;
    this.all = [...recent, ...tables];
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const hash = fnv1a(key);
    for (const table of this.all) {
      const found = table.find(key, hash);
      if (found !== undefined) return found === REMOVED ? undefined : found;
    }
    return undefined;
  }

  /** Keeps the files open until it is closed. */
  snapshot(range: KeyRange, reverse: boolean): StateSnapshot {
    let budget: Parameters<StateSnapshot['next']>[1];
    const records = merged(
      this.all.map((table) => table.inOrder(range, reverse)),
      reverse,
      ({ start, end }) => budget?.charge(end - start),
    );
    // A cold read leaves these for the next call.
    const part: StateRecord[] = [];
    let bytes = 0;
    return {
      next: (maxBytes, ofPart) => {
        budget = ofPart;
        while (bytes < maxBytes) {
          const next = records.next();
          if (next.done === true) break;
          const { key, value } = next.value;
          if (value === undefined && budget === undefined) continue;
          part.push({ key, value });
          bytes += key.length + (value?.length ?? 0);
          if (budget?.isSpent === true) break;
        }
        bytes = 0;
        return part.splice(0);
      },
      close: this.#retain(),
    };
  }

  /** Like `snapshot`, for any number of reads. */
  pin(): PinnedVersion {
    return {
      get: (key) => this.get(key),
      snapshot: (range, reverse) => this.snapshot(range, reverse),
      close: this.#retain(),
    };
  }

  /** Returns the function that releases the tables. */
  #retain(): () => void {
    for (const table of this.tables) table.retain();
    return () => this.tables.forEach((table) => table.release());
  }
}
