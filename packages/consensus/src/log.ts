/**
 * The log in memory: every entry that is not compacted. The disk holds the same, as of the last persist.
 *
 * Positions are counted from 0 over the whole life of the group; `compactedIndex` entries were dropped because the
 * applied state covers them, and `length` is the position the next entry gets.
 */
import { fnv1a } from '@kvorum/common';
import type { Entry } from './entry.ts';
import { entryBytes } from './entry.ts';
import { strictInvariant } from '@kvorum/common/internal';

/**
 * The number of entries in a log's fingerprint, and of the bytes at the start of each, which identify the senders of
 * its commands.
 */
const COMPARED_ENTRIES = 16;
const COMPARED_BYTES = 256;

export class Log {
  #compactedIndex: number;
  #entries: Entry[];
  #bytes = 0;

  constructor(compactedIndex: number, entries: readonly Entry[]) {
    this.#compactedIndex = compactedIndex;
    this.#entries = [...entries];
    for (const entry of entries) this.#bytes += entryBytes(entry);
  }

  get compactedIndex(): number {
    return this.#compactedIndex;
  }

  get length(): number {
    return this.#compactedIndex + this.#entries.length;
  }

  /** The size of the entries in memory. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the last entry is a stop-sign. */
  get stopped(): boolean {
    return this.#entries.at(-1)?.kind === 'stop-sign';
  }

  at(index: number): Entry {
    const entry = this.#entries[index - this.#compactedIndex];
    if (entry === undefined) throw new RangeError(`no log entry ${index} in [${this.#compactedIndex}, ${this.length})`);
    return entry;
  }

  /** Entries of [from, to), which must be in memory. */
  slice(from: number, to: number): Entry[] {
    if (Math.min(from, to) < this.#compactedIndex || to > this.length) {
      throw new RangeError(`[${from}, ${to}) is not within [${this.#compactedIndex}, ${this.length})`);
    }
    return this.#entries.slice(from - this.#compactedIndex, to - this.#compactedIndex);
  }

  /** Returns as many entries from `from` on as fit into `maxBytes`, and at least one if there is any. */
  chunk(from: number, maxBytes: number): Entry[] {
    let to = from;
    let bytes = 0;
    while (to < this.length) {
      bytes += entryBytes(this.at(to));
      if (to > from && bytes > maxBytes) break;
      to += 1;
    }
    return this.slice(from, to);
  }

  /** Whether all entries from `from` on are in memory and fit into `maxBytes`. */
  endsWithin(from: number, maxBytes: number): boolean {
    return from >= this.#compactedIndex && from + this.chunk(from, maxBytes).length === this.length;
  }

  /**
   * Hashes the last entries before `index`, for comparison with another log. Returns undefined if they are not all in
   * memory.
   */
  fingerprint(index: number): number | undefined {
    const from = Math.max(0, index - COMPARED_ENTRIES);
    if (from < this.#compactedIndex || index > this.length) return undefined;
    const add = (sum: number, { payload }: Entry): number =>
      fnv1a(payload, 0, Math.min(payload.length, COMPARED_BYTES), sum);
    return 1 + this.slice(from, index).reduce(add, 0);
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.#entries.push(entry);
      this.#bytes += entryBytes(entry);
    }
  }

  /** Drops every entry at `length` and above. */
  truncate(length: number): void {
    strictInvariant(length >= this.#compactedIndex, 'a log is never cut below its compacted index');
    this.#forget(this.#entries.splice(length - this.#compactedIndex));
  }

  /** Drops every entry below `index`. If `index` is beyond the end, the log becomes empty and starts there. */
  compact(index: number): void {
    strictInvariant(index >= this.#compactedIndex, 'the compacted index only grows');
    this.#forget(this.#entries.splice(0, index - this.#compactedIndex));
    this.#compactedIndex = index;
  }

  #forget(entries: readonly Entry[]): void {
    for (const entry of entries) this.#bytes -= entryBytes(entry);
  }
}

/** Whether two fingerprints of the same position prove that the logs diverge before it. */
export function differs(one: number | undefined, other: number | undefined): boolean {
  return one !== undefined && other !== undefined && one !== other;
}
