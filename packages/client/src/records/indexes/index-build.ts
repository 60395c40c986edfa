/**
 * One run that makes one index match the records of its bucket. It is safe beside writers and other runs.
 *
 * 1. `begin` registers the index, whose marker must exist. Every later write then covers or marks its record.
 * 2. The caller scans the records. With a scan of the entries, that shows where the two differ.
 * 3. `repairRecords` repairs the scanned records, and marks those that it cannot repair.
 * 4. `finish` repairs the marked records, marks the index as built, and verifies the registration.
 *
 * State: what `begin` has found, the differences, and the counts. Invariants: a run marks an index as built only if
 * its marker has not been dropped since before the run read the first record; while a restore is unfinished, the record
 * of a stale entry may still come, so a run deletes no entry and verifies nothing.
 */
import type { Version, Versioned } from '@kvorum/common';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import { BATCHES_IN_FLIGHT, batchesOf } from './batches.ts';
import { EntryDifferences } from './entry-differences.ts';
import type { KeySource, ScannedKey } from './key-source.ts';
import { markAsBuilt, saysBuilt } from './markers.ts';
import type { Registration } from './registration.ts';
import { isRestoring, isVerified, readRegistration, register, sinceAtHome, verify } from './registration.ts';
import type { RepairResult } from './repair.ts';
import { repair } from './repair.ts';
import { deleteStaleEntries, scanEntries } from './stale-entries.ts';
import type { StoredIndex } from './stored-index.ts';
import type { IndexDuplicate } from './unique-violation-error.ts';
import { markedRecords } from './unsettled-records.ts';
import { writeEach } from '../../calls/boundary/bounded-writer.ts';

export const DUPLICATES_MAX = 1000;

export class IndexBuild {
  readonly index: StoredIndex;
  written = 0;
  deleted = 0;
  readonly #source: KeySource;
  readonly #marker: Versioned | undefined;
  readonly #registration: Registration;
  readonly #needsLists: boolean;
  readonly #isRestoring: boolean;
  readonly #differences = new EntryDifferences();
  readonly #duplicates = new Map<string, IndexDuplicate>();
  /** The entries that the run has found, less those that it has listed. Undefined if all entries have lists. */
  #unlisted: EntryDifferences | undefined;
  #hasTtls = false;
  #isVerified: boolean;

  /** Returns undefined if the cluster has no room for the registration. */
  static async begin(
    source: KeySource,
    index: StoredIndex,
    marker: Versioned | undefined,
  ): Promise<IndexBuild | undefined> {
    const found = saysBuilt(marker) ? await readRegistration(source, index) : undefined;
    const registration = found !== undefined && isVerified(found) ? found : await register(source, index);
    return registration && new IndexBuild(source, index, marker, registration);
  }

  private constructor(
    source: KeySource,
    index: StoredIndex,
    marker: Versioned | undefined,
    registration: Registration,
  ) {
    this.index = index;
    this.#registration = registration;
    this.#source = source;
    this.#marker = marker;
    this.#isVerified = isVerified(registration);
    this.#needsLists = !this.#isVerified;
    this.#isRestoring = isRestoring(registration);
  }

  get isVerified(): boolean {
    return this.#isVerified;
  }

  get since(): Version {
    return sinceAtHome(this.#source, this.index.marker, this.#registration);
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
    if (this.#unlisted === undefined) return;
    const changedKeys = new Set(changed.map(({ key }) => key));
    for (const { key, stored } of repairs)
      if (!changedKeys.has(key)) await this.#toggleEntriesOf(key, stored, this.#unlisted);
  }

  /** Duplicates and invalid records stay marked, so look-ups find them. */
  async finish(): Promise<void> {
    const { index } = this;
    if (this.#isRestoring) return markAsBuilt(this.#source, index, this.#marker);
    const marked = batchesOf(markedRecords(this.#source, index));
    await writeEach(marked, BATCHES_IN_FLIGHT, async (batch) => this.#count(await repair(this.#source, batch)));
    await this.#deleteUnlisted();
    await markAsBuilt(this.#source, index, this.#marker);
    this.#isVerified = await verify(this.#source, index, this.#registration);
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

  #count(result: RepairResult): RepairResult {
    this.written += result.written;
    for (const { key, holder } of result.duplicates)
      if (this.#duplicates.size < DUPLICATES_MAX) this.#duplicates.set(key, { index: this.index.name, key, holder });
    return result;
  }
}
