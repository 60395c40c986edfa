/**
 * The indexes of a group: their registrations, and the entry lists, marks and orphans of each. index-rules.ts says how
 * changes of keys affect them.
 *
 * Invariants: a registration counts its marks and orphans; no record both lists an entry and has it as an orphan.
 */
import type { Version } from '@kvorum/common';
import { bytesToMapKey, equalBytes } from '@kvorum/common';
import type { IndexMark, Routed } from '@kvorum/common/internal';
import type { Flush } from '../../storage/record-span.ts';
import type { StateRecord } from '../../storage/storage-ports.ts';
import type { RecordCache } from '../key-value/record-cache.ts';
import type { GroupStorage } from '../side-records.ts';
import { flushAll } from '../side-records.ts';
import type { Table } from '../state-machine.ts';
import { storedSplits } from '../stored-counts.ts';
import type { Orphan } from './index-records.ts';
import { IndexRecords } from './index-records.ts';
import type { NewRegistration, RegisteredIndex, Registration, Role } from './registration-table.ts';
import { RegistrationTable } from './registration-table.ts';

/** What queries read, from the table or from a pin of it. */
export interface IndexReader extends Pick<IndexRecords, 'listedPositions' | 'isMarked' | 'marksAfter'> {
  readonly registrations: readonly Registration[];
  registrationOf(marker: Uint8Array): Registration | undefined;
}

/** What the sweep, the status and the memory guard read. */
export type IndexView = IndexReader &
  Pick<IndexTable, 'backlog' | 'bytes' | 'bytesHeldBy' | 'changes' | 'hasEnded' | 'orphansFrom'>;

/** The most records that one `index-clean` removes. */
const CLEANED_RECORDS_MAX = 1000;

export class IndexTable implements Table, IndexReader {
  /** The number of splits that the group has passed. */
  readonly #splits: number;
  readonly #registrations: RegistrationTable;
  readonly #records: IndexRecords;
  readonly #backlog = { marks: 0, orphans: 0 };
  #changes = 0;

  constructor(place: GroupStorage, cache: RecordCache) {
    this.#splits = storedSplits(place);
    this.#registrations = new RegistrationTable(place);
    this.#records = IndexRecords.load(place, cache);
    for (const registration of this.registrations) this.#addToBacklog(registration, 1);
  }

  /** Whether the group has the same keys as when the client planned the check. A check may leave that open. */
  hasKeysOf({ splits = this.#splits }: Routed): boolean {
    return splits === this.#splits;
  }

  get size(): number {
    return this.#registrations.size;
  }

  /** The approximate memory of the registrations, with the ended ones. */
  get bytes(): number {
    return this.#registrations.bytes;
  }

  /** The registrations that have not ended, oldest first. */
  get registrations(): readonly Registration[] {
    return this.#registrations.all;
  }

  /** The marks and orphans of those registrations. */
  get backlog(): { readonly marks: number; readonly orphans: number } {
    return { ...this.#backlog };
  }

  /** Whether an ended registration awaits `index-clean`. */
  get hasEnded(): boolean {
    return this.#registrations.hasEnded;
  }

  /** Counts the changes since the table was loaded that may give the sweep work. */
  get changes(): number {
    return this.#changes;
  }

  get unflushedBytes(): number {
    return this.#registrations.unflushedBytes + this.#records.unflushedBytes;
  }

  bytesHeldBy(principal: number): number {
    return this.#registrations.bytesHeldBy(principal);
  }

  registrationOf(marker: Uint8Array): Registration | undefined {
    return this.#registrations.get(marker);
  }

  /** False only if the key between these offsets has no role in any index. */
  mayConcern(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    return this.#registrations.mayConcern(bytes, start, end);
  }

  rolesOf(key: Uint8Array): Role[] {
    return this.#registrations.rolesOf(key);
  }

  /** Returns undefined if there is no room for a new registration. */
  register(wanted: NewRegistration): Registration | undefined {
    this.#changes += 1;
    const known = this.registrationOf(wanted.marker);
    if (known === undefined) return this.#registrations.add(wanted);
    return this.#registrations.update(known, { registeredAt: wanted.revision });
  }

  verify(index: RegisteredIndex): Registration {
    return this.#registrations.update(index, { isVerified: true });
  }

  /** After a fence or a recovery, the other groups may lack entries or records that this group counts on. */
  distrustAll(revision: Version): void {
    for (const index of this.registrations) this.#registrations.update(index, { since: revision, isVerified: false });
  }

  /**
   * The marker may return before the sweep ends the registration, and another function may then build the index. With
   * `interrupts`, clients see that by a new `since`, which stays below all future revisions.
   */
  setHasMarker(index: RegisteredIndex, hasMarker: boolean, interrupts: boolean): void {
    const since = this.#registrations.current(index).since + (interrupts ? 1 : 0);
    this.#changes += 1;
    this.#registrations.update(index, hasMarker ? { hasMarker } : { hasMarker, since, isVerified: false });
  }

  unregister(registration: Registration): void {
    this.#changes += 1;
    this.#addToBacklog(registration, -1);
    this.#registrations.end(registration);
  }

  /** The names of the records that the next `clean` removes. */
  nextToClean(): Uint8Array[] {
    const ended = this.#registrations.firstEnded;
    return ended === undefined ? [] : this.#records.firstNamesOf(ended, CLEANED_RECORDS_MAX);
  }

  /** Removes a batch of an ended registration's records, and after them the registration. Returns their number. */
  clean(): number {
    const ended = this.#registrations.firstEnded;
    const names = this.nextToClean();
    for (const name of names) this.#records.removeNamed(name);
    if (ended !== undefined && names.length < CLEANED_RECORDS_MAX) this.#registrations.remove(ended);
    return names.length;
  }

  listOf(index: RegisteredIndex, record: Uint8Array): Uint8Array[] {
    return this.#records.listOf(index, record);
  }

  listedPositions(index: RegisteredIndex, record: Uint8Array): Uint8Array[] {
    return this.#records.listedPositions(index, record);
  }

  /** Sets the record's entry list, and returns the entries that have left it. */
  replaceList(index: RegisteredIndex, record: Uint8Array, entries: readonly Uint8Array[]): Uint8Array[] {
    const before = this.listOf(index, record);
    if (before.length === entries.length && before.every((entry, at) => equalBytes(entry, entries[at] as Uint8Array)))
      return [];
    const listed = new Map(entries.map((entry) => [bytesToMapKey(entry), entry]));
    this.#records.setList(index, record, [...listed.values()]);
    const released: Uint8Array[] = [];
    for (const entry of before) if (!listed.delete(bytesToMapKey(entry))) released.push(entry);
    // The entries that are left in the map are new to the list.
    for (const entry of listed.values()) this.removeOrphan(index, record, entry);
    return released;
  }

  sequenceOf(index: RegisteredIndex, changedKey: Uint8Array, record: Uint8Array): number | undefined {
    return this.#records.sequenceOf(this.#registrations.current(index), changedKey, record);
  }

  isMarked(index: RegisteredIndex, record: Uint8Array): boolean {
    return this.#records.isMarked(this.#registrations.current(index), record);
  }

  /** Sets a mark with a new sequence number, in place of any earlier one. */
  mark(index: RegisteredIndex, changedKey: Uint8Array, record: Uint8Array): void {
    this.unmark(index, changedKey, record);
    const { newestMark, marks } = this.#registrations.current(index);
    this.#records.addMark(this.#registrations.current(index), { sequence: newestMark + 1, changedKey, record });
    this.#registrations.update(index, { newestMark: newestMark + 1, marks: marks + 1 });
    this.#backlog.marks += 1;
    this.#changes += 1;
  }

  unmark(index: RegisteredIndex, changedKey: Uint8Array, record: Uint8Array): void {
    const sequence = this.sequenceOf(index, changedKey, record);
    if (sequence === undefined) return;
    this.#records.removeMark(index, { sequence, changedKey, record });
    this.#registrations.update(index, { marks: this.#registrations.current(index).marks - 1 });
    this.#backlog.marks -= 1;
  }

  marksAfter(index: RegisteredIndex, after: number): { marks: IndexMark[]; next: number | undefined } {
    return this.#records.marksAfter(this.#registrations.current(index), after);
  }

  hasOrphan(index: RegisteredIndex, record: Uint8Array, entry: Uint8Array): boolean {
    return this.#records.hasOrphan(this.#registrations.current(index), record, entry);
  }

  /** The record has just released the entry, so the orphan does not exist. */
  addOrphan(index: RegisteredIndex, record: Uint8Array, entry: Uint8Array): void {
    this.#records.setOrphan(this.#registrations.current(index), record, entry, true);
    this.#countOrphans(index, 1);
    this.#changes += 1;
  }

  removeOrphan(index: RegisteredIndex, record: Uint8Array, entry: Uint8Array): void {
    if (!this.hasOrphan(index, record, entry)) return;
    this.#records.setOrphan(this.#registrations.current(index), record, entry, false);
    this.#countOrphans(index, -1);
  }

  /** A page of the index's orphans. `from` is the `next` of the page before. */
  orphansFrom(index: RegisteredIndex, from?: Uint8Array): { orphans: Orphan[]; next: Uint8Array | undefined } {
    return this.#records.orphansFrom(this.#registrations.current(index), from);
  }

  /** Returns a copy that later entries do not change. `storage` must hold what this table's storage holds now. */
  pin(storage: GroupStorage['storage']): IndexReader & { readonly unflushedBytes: number } {
    const { registrations } = this;
    const records = this.#records.copyOver(storage);
    return {
      registrations,
      unflushedBytes: records.unflushedBytes,
      registrationOf: (marker) => registrations.find((each) => equalBytes(each.marker, marker)),
      listedPositions: (index, record) => records.listedPositions(index, record),
      isMarked: (index, record) => records.isMarked(index, record),
      marksAfter: (index, after) => records.marksAfter(index, after),
    };
  }

  recordsWith(changesOf: (registration: Registration) => Partial<Registration>): StateRecord[] {
    return this.#registrations.recordsWith(changesOf);
  }

  checkRecord(record: StateRecord): void {
    this.#records.checkRecord(record);
  }

  startFlush(): Flush {
    return flushAll([this.#registrations, this.#records]);
  }

  #countOrphans(index: RegisteredIndex, change: 1 | -1): void {
    this.#registrations.update(index, { orphans: this.#registrations.current(index).orphans + change });
    this.#backlog.orphans += change;
  }

  #addToBacklog({ marks, orphans }: Registration, sign: 1 | -1): void {
    this.#backlog.marks += sign * marks;
    this.#backlog.orphans += sign * orphans;
  }
}
