/**
 * Finds out whether the entries of a verified copy are those that a function computes. It writes nothing, and is safe
 * beside writers.
 *
 * One scan of the records and one of the entries show where the two may differ. Concurrent writes cause such suspects
 * too, so each is read again. Marked records and invalid ones prove nothing.
 *
 * State: the differences, and the records that were marked at any time during the comparison.
 */
import type { Versioned } from '@kvorum/common';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import { resultIn } from '../../calls/boundary/results.ts';
import { timeSlice } from '../../calls/boundary/time-slices.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import { atomicCommand } from '../../keys/writes/commit.ts';
import { batchesOf } from './batches.ts';
import { readStored, unchanged } from './commit-plans.ts';
import { EntryDifferences } from './entry-differences.ts';
import { hasAbsentPart } from './index-encoding.ts';
import type { KeySource, ScannedKey } from './key-source.ts';
import { scanEntries } from './stale-entries.ts';
import type { StoredIndex } from './stored-index.ts';
import type { States } from './unsettled-records.ts';
import { readMarkedSince } from './unsettled-records.ts';

const READS_AT_ONCE = 64;
const SPOT_CHECKS = 16;
/** Beyond this backlog, a copy of its own costs a function no more than settling would. */
const MARKED_MAX = 100_000;

interface Entry {
  readonly entryKey: string;
  /** The record's key within the bucket. */
  readonly key: string;
}

export class EntryComparison {
  /** Whether a record needs an entry for a tuple with an absent part, which release 0.8 does not write. */
  hasAbsentParts = false;
  readonly #source: KeySource;
  readonly #index: StoredIndex;
  readonly #isInherited: boolean;
  readonly #differences = new EntryDifferences();
  readonly #marked = new Set<string>();
  #states: States = new Map();

  constructor(source: KeySource, index: StoredIndex, isInherited: boolean) {
    this.#source = source;
    this.#index = index;
    this.#isInherited = isInherited;
  }

  async agrees(): Promise<boolean> {
    const sides = [() => this.#needed(), () => this.#stored()];
    for (const side of sides)
      for await (const entries of side())
        for (const { entryKey, key } of entries) this.#differences.toggle(entryKey, key);
    if (this.#differences.isEmpty) return true;
    for (const side of sides)
      for await (const entries of side()) {
        const suspects = entries.filter(({ entryKey, key }) => this.#differences.mayInclude(entryKey, key));
        while (suspects.length > 0) if (await this.#anyDiffers(suspects.splice(0, READS_AT_ONCE))) return false;
      }
    return true;
  }

  /** Looks only for the entries that the first few records need. */
  async agreesAtStart(): Promise<boolean> {
    const records: ScannedKey[] = [];
    for await (const stored of this.#source.records(this.#index.format, 'values', SPOT_CHECKS))
      if (records.push(stored) === SPOT_CHECKS) break;
    const entries = (await this.#entriesOf(records)).slice(0, READS_AT_ONCE);
    const areStored = await Promise.all(entries.map((entry) => this.#isStored(entry)));
    const suspects = entries.filter((_, at) => !areStored[at]);
    return suspects.length === 0 || !(await this.#anyDiffers(suspects));
  }

  async *#needed(): AsyncGenerator<Entry[], void, undefined> {
    for await (const records of batchesOf(this.#source.records(this.#index.format))) {
      yield await this.#entriesOf(records);
      await timeSlice();
    }
  }

  async #entriesOf(records: readonly ScannedKey[]): Promise<Entry[]> {
    const index = this.#index;
    const entries: Entry[] = [];
    for (const stored of records) {
      const key = index.format.shortKey(stored.key);
      for (const entryKey of (await index.positionsOfStored(key, stored)).keys()) entries.push({ entryKey, key });
    }
    const comparable = entries.filter((entry) => this.#isComparable(entry));
    this.hasAbsentParts ||= comparable.length < entries.length;
    return comparable;
  }

  async *#stored(): AsyncGenerator<Entry[], void, undefined> {
    for await (const batch of batchesOf(scanEntries(this.#source, this.#index.marker))) {
      const entries = batch.map(({ key, value }) => ({ entryKey: key, key: this.#index.holderIn(value) }));
      yield entries.filter((entry) => this.#isComparable(entry));
    }
  }

  #isComparable({ entryKey }: Entry): boolean {
    return !this.#isInherited || !hasAbsentPart(entryKey.slice(this.#index.marker.length));
  }

  /** A record that has no mark after it was read has been repaired by then, or has changed again. */
  async #anyDiffers(suspects: readonly Entry[]): Promise<boolean> {
    const records = await Promise.all(suspects.map(({ key }) => this.#readRecord(key)));
    this.#states = await readMarkedSince(this.#source, this.#index, this.#states, (marked) => {
      for (const { key } of marked) if (this.#marked.size < MARKED_MAX) this.#marked.add(key);
      return Promise.resolve();
    });
    if (this.#marked.size === MARKED_MAX) return true;
    return (await Promise.all(suspects.map((entry, at) => this.#differs(entry, records[at])))).includes(true);
  }

  async #differs({ entryKey, key }: Entry, record: Versioned | undefined): Promise<boolean> {
    if (record === undefined || this.#marked.has(key)) return false;
    const located = await this.#index.locate(key, record);
    if (located instanceof InvalidValueError) return false;
    const isStored = await this.#isStored({ entryKey, key });
    if (located?.positions.has(entryKey) !== true) return isStored && this.#isListed(entryKey, key, record);
    return !isStored && (await this.#readRecord(key))?.version === record.version;
  }

  async #isStored({ entryKey, key }: Entry): Promise<boolean> {
    const entry = await readStored(this.#source, entryKey);
    return entry !== undefined && this.#index.holderIn(entry.value) === key;
  }

  /** An entry that has left its record's list only awaits the sweep. */
  async #isListed(entryKey: string, key: string, record: Versioned): Promise<boolean> {
    const { context, options } = this.#source;
    const isUnchanged = unchanged(this.#index.format.fullKey(key), record);
    const marker = keyBytes(this.#index.marker);
    const isUnlisted = { type: 'unlisted', key: isUnchanged.key, marker, entry: keyBytes(entryKey) } as const;
    const { reply } = await context.submit(atomicCommand([isUnchanged, isUnlisted], [], {}), options);
    const verdict = resultIn(reply);
    return verdict.type === 'rejected' && verdict.failed.every(({ index }) => index === 1);
  }

  #readRecord(key: string): Promise<Versioned | undefined> {
    return readStored(this.#source, this.#index.format.fullKey(key));
  }
}
