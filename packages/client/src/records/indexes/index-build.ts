/**
 * One run that makes one index match the records of its bucket. It is safe beside writers and other runs.
 *
 * 1. `begin` writes the marker, and registers the index. Every later write then covers or marks its record.
 * 2. The caller scans the records. With a scan of the entries, that shows where the two differ.
 * 3. `repairRecords` repairs the scanned records, and marks those that it cannot repair.
 * 4. `finish` repairs the marked records, verifies the registration, and marks the index as built.
 *
 * State: what `begin` has found, the differences, and the counts. Invariants: a run marks an index as built only if
 * its marker has not been dropped since before the run read the first record; while a restore is unfinished, the record
 * of a stale entry may still come, so a run deletes no entry and verifies nothing.
 */
import type { Versioned } from '@kvorum/common';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import { BATCHES_IN_FLIGHT, batchesOf } from './batches.ts';
import { readStored } from './commit-plans.ts';
import { EntryDifferences } from './entry-differences.ts';
import type { KeySource, ScannedKey } from './key-source.ts';
import { droppedMeanwhile, saysBuilt, setMarker } from './markers.ts';
import type { Registration } from './registration.ts';
import { isRestoring, isVerified, readRegistration, register, verify } from './registration.ts';
import type { Repair, RepairResult } from './repair.ts';
import { repair } from './repair.ts';
import { deleteStaleEntries, scanEntries } from './stale-entries.ts';
import type { StoredIndex } from './stored-index.ts';
import type { IndexDuplicate } from './unique-violation-error.ts';
import { markedRecords } from './unsettled-records.ts';
import { writeEach } from '../../calls/boundary/bounded-writer.ts';

export const DUPLICATES_MAX = 1000;

export class IndexBuild {
  readonly index: StoredIndex;
  /** Undefined if the cluster has no room. */
  readonly registration: Registration | undefined;
  written = 0;
  deleted = 0;
  readonly #source: KeySource;
  readonly #marker: Versioned | undefined;
  readonly #needsLists: boolean;
  readonly #isRestoring: boolean;
  readonly #differences = new EntryDifferences();
  readonly #duplicates = new Map<string, IndexDuplicate>();
  /** The entries that the run has found, less those that it has listed. Undefined if all entries have lists. */
  #unlisted: EntryDifferences | undefined;
  #hasTtls = false;
  #isVerified: boolean;

  static async begin(source: KeySource, index: StoredIndex): Promise<IndexBuild> {
    const marker = (await readStored(source, index.marker)) ?? (await setMarker(source, index, 0, 'building'));
    return IndexBuild.resume(source, index, marker);
  }

  /** Begins with a marker that the caller has read. */
  static async resume(source: KeySource, index: StoredIndex, marker: Versioned | undefined): Promise<IndexBuild> {
    const found = saysBuilt(marker) ? await readRegistration(source, index) : undefined;
    const registration = found !== undefined && isVerified(found) ? found : await register(source, index);
    return new IndexBuild(source, index, marker, registration);
  }

  private constructor(
    source: KeySource,
    index: StoredIndex,
    marker: Versioned | undefined,
    registration: Registration | undefined,
  ) {
    this.index = index;
    this.registration = registration;
    this.#source = source;
    this.#marker = marker;
    this.#isVerified = registration !== undefined && isVerified(registration);
    this.#needsLists = registration !== undefined && !this.#isVerified;
    this.#isRestoring = registration !== undefined && isRestoring(registration);
  }

  get isVerified(): boolean {
    return this.#isVerified;
  }

  get isRestoring(): boolean {
    return this.#isRestoring;
  }

  /** The first of the duplicates that the run has found. */
  get duplicates(): IndexDuplicate[] {
    return [...this.#duplicates.values()];
  }

  /** Notes the entries that a scanned record needs. Returns the error of an invalid record. */
  expect(key: string, stored: Versioned): Promise<InvalidValueError | undefined> {
    return this.#toggleEntriesOf(key, stored, this.#differences);
  }

  /** Deletes the stored entries that were not expected. Returns whether any record may need a repair. */
  async compare(recordsMayExpire: boolean): Promise<boolean> {
    const { marker } = this.index;
    let hasEntries = false;
    for await (const entry of scanEntries(this.#source, marker)) {
      const holder = this.index.holderIn(entry.value);
      this.#differences.toggle(entry.key, holder);
      if (this.#needsLists) this.#unlisted ??= new EntryDifferences();
      this.#unlisted?.toggle(entry.key, holder);
      hasEntries = true;
    }
    const differs = !this.#differences.isEmpty;
    if (differs && hasEntries && !this.#isRestoring)
      this.deleted += await deleteStaleEntries(this.#source, this.index, this.#isSuspect);
    // Scans do not return TTLs, so each record is checked by itself if anything expires.
    this.#hasTtls = recordsMayExpire || (hasEntries && (await this.#source.mayExpire(marker)));
    return differs || this.#hasTtls || this.#needsLists;
  }

  async repairRecords(records: readonly ScannedKey[]): Promise<void> {
    const { index } = this;
    const repairs = records.map((stored) => ({ index, key: index.format.shortKey(stored.key), stored }));
    const hints = { hasTtls: this.#hasTtls, areListsComplete: !this.#needsLists, seemsAbsent: this.#isSuspect };
    const { changed } = this.#count(await repair(this.#source, repairs, hints));
    if (this.registration === undefined) await this.#repairAgain(changed);
    if (this.#unlisted === undefined) return;
    const changedKeys = new Set(changed.map(({ key }) => key));
    for (const { key, stored } of repairs)
      if (!changedKeys.has(key)) await this.#toggleEntriesOf(key, stored, this.#unlisted);
  }

  /** An index with duplicates does not become built, but stays so. */
  async finish(): Promise<void> {
    const { index, registration } = this;
    if (registration !== undefined && !this.#isRestoring) {
      const marked = batchesOf(markedRecords(this.#source, index));
      await writeEach(marked, BATCHES_IN_FLIGHT, async (batch) => this.#count(await repair(this.#source, batch)));
      await this.#deleteUnlisted();
      // Look-ups take a verified index for built, and duplicates keep a new index unbuilt.
      if (saysBuilt(this.#marker) || this.#duplicates.size === 0)
        this.#isVerified = await verify(this.#source, index, registration);
    }
    if (this.#duplicates.size === 0) await this.#markAsBuilt();
  }

  readonly #isSuspect = (entryKey: string, holder: string): boolean => this.#differences.mayInclude(entryKey, holder);

  async #toggleEntriesOf(
    key: string,
    stored: Versioned,
    differences: EntryDifferences,
  ): Promise<InvalidValueError | undefined> {
    const located = await this.index.locate(key, stored);
    if (located instanceof InvalidValueError) return located;
    for (const entryKey of located?.positions.keys() ?? []) differences.toggle(entryKey, key);
    return undefined;
  }

  /** A record that changed before it got its list has left entries that the servers do not release. */
  async #deleteUnlisted(): Promise<void> {
    const unlisted = this.#unlisted;
    if (unlisted === undefined || unlisted.isEmpty) return;
    const isSuspect = (entryKey: string, holder: string): boolean => unlisted.mayInclude(entryKey, holder);
    this.deleted += await deleteStaleEntries(this.#source, this.index, isSuspect);
  }

  /** Without a registration, no mark reveals that a changed record is a duplicate. */
  async #repairAgain(changed: readonly Repair[]): Promise<void> {
    const { prefix } = this.index.format;
    const reads = changed.map(async (each) => ({ ...each, stored: await readStored(this.#source, prefix + each.key) }));
    this.#count(await repair(this.#source, await Promise.all(reads), { hasTtls: true, areListsComplete: true }));
  }

  #count(result: RepairResult): RepairResult {
    this.written += result.written;
    for (const { key, holder } of result.duplicates)
      if (this.#duplicates.size < DUPLICATES_MAX) this.#duplicates.set(key, { index: this.index.name, key, holder });
    return result;
  }

  async #markAsBuilt(): Promise<void> {
    const { index } = this;
    const begun = this.#marker;
    const isBuilding = begun !== undefined && !saysBuilt(begun);
    const source = this.#source;
    const marker = await (isBuilding
      ? setMarker(source, index, begun.version, 'built')
      : readStored(source, index.marker));
    if (!saysBuilt(marker)) throw droppedMeanwhile(index);
  }
}
