/**
 * What the changes of one command do to the marks and entry lists of the registered indexes, by rules 1, 2, 4 and 5 of
 * docs/internals/indexes.md. The keyspace calls this before it makes the changes, and applies rule 3 after them.
 *
 * State: the number of entries that the current log entry has released. It bounds their work (rule 6).
 */
import { bytesToMapKey, equalBytes } from '@kvorum/common';
import type { Coverage, IndexOperation } from '@kvorum/common/internal';
import { INDEX_ENTRIES_PER_RECORD_MAX, isEntryKey } from '@kvorum/common/internal';
import type { KeyTable } from '../key-value/key-table.ts';
import type { ReadProbe } from '../read-probe.ts';
import { recordNamedBy } from './index-records.ts';
import type { IndexTable } from './index-table.ts';
import type { RegisteredIndex, Role } from './registration-table.ts';

/** What a write says about the indexes that its sender maintains. */
export interface Awareness {
  readonly covers?: readonly Coverage[] | undefined;
  readonly covered?: true | undefined;
}

export interface KeyChange extends Awareness {
  readonly key: Uint8Array;
  /** Undefined for a removal. */
  readonly value: Uint8Array | undefined;
}

/** An operation that changes no key. A transaction turns `delete-entry` into a write. */
export type ListOperation = Exclude<IndexOperation, { type: 'delete-entry' }>;

/** What an operation says about the indexes that it changes. */
export interface IndexedStep {
  readonly key: Uint8Array;
  readonly marker?: Uint8Array;
  readonly covers?: readonly Coverage[] | undefined;
}

/** An entry that has left its record's list. */
export interface Released {
  readonly index: RegisteredIndex;
  readonly record: Uint8Array;
  readonly entry: Uint8Array;
}

export interface Effects {
  readonly released: readonly Released[];
  /** The number of times that a changed key has had a role in an index. */
  readonly roles: number;
}

type ChangeInIndex = KeyChange & Role;

/** An uncovered change that gives an entry to a record, or takes it away. */
interface Handover extends Released {
  readonly isGiven: boolean;
  /** Whether the same command leaves the record marked, or removes it with the entry. The entry then needs no mark. */
  readonly isImplied: boolean;
}

/**
 * A log entry that has released this many entries releases no further list. It is not a setting, because replicas must
 * agree on it.
 */
const RELEASED_PER_LOG_ENTRY_MAX = 16 * 1024;

export class IndexRules {
  readonly #indexes: IndexTable;
  readonly #keys: Pick<KeyTable, 'get'>;
  #released = 0;
  #markerLossInterrupts = false;

  constructor(indexes: IndexTable, keys: Pick<KeyTable, 'get'>) {
    this.#indexes = indexes;
    this.#keys = keys;
  }

  beginLogEntry(markerLossInterrupts: boolean): void {
    this.#released = 0;
    this.#markerLossInterrupts = markerLossInterrupts;
  }

  /** Leaves the marks of an intent's changes, whose client may have its reply before they are applied here. */
  announce(keyChanges: readonly KeyChange[]): Effects {
    const changes = this.#inIndexes(keyChanges);
    for (const change of changes)
      if (this.#leavesOwnMark(change)) this.#indexes.mark(change.index, change.key, change.key);
    for (const { index, entry, record, isImplied } of this.#handoversOf(changes))
      if (!isImplied) this.#indexes.mark(index, entry, record);
    return { released: [], roles: changes.length };
  }

  /** Each key changes at most once. The operations follow the changes. */
  apply(keyChanges: readonly KeyChange[], operations: readonly ListOperation[]): Effects {
    const changes = this.#inIndexes(keyChanges);
    const released: Released[] = [];
    for (const handover of this.#handoversOf(changes))
      if (!handover.isImplied || !this.#relist(handover))
        this.#indexes.mark(handover.index, handover.entry, handover.record);
    for (const change of changes) {
      if (change.type === 'record') released.push(...this.#changeRecord(change));
      else if (change.type === 'marker')
        this.#indexes.setHasMarker(change.index, change.value !== undefined, this.#markerLossInterrupts);
      else if (change.covered) this.#confirmEntry(change);
    }
    for (const operation of operations) released.push(...this.#operate(operation));
    return { released: operations.length === 0 ? released : this.#stillUnlisted(released), roles: changes.length };
  }

  /** Reads what the rules read for a change of the key, and calls back with each entry that may be released. */
  probe(key: Uint8Array, probe: ReadProbe, onListed: (entry: Uint8Array) => void, step?: IndexedStep): void {
    const roles = this.#indexes.rolesOf(key);
    // The history records the holder of an entry, even if its own index is not registered.
    if (roles.length === 0 && isEntryKey(key)) probe.read(() => this.#keys.get(key));
    for (const { type, index } of roles) {
      if (step?.marker !== undefined && !equalBytes(step.marker, index.marker)) continue;
      if (type === 'record') {
        probe.read(() => this.#indexes.isMarked(index, key));
        const isKept = coverageOf({ covers: step?.covers, index })?.isKept === true;
        if (isKept || probe.listedEntries >= RELEASED_PER_LOG_ENTRY_MAX) continue;
        probe.read(() => {
          const listed = this.#indexes.listOf(index, key);
          probe.countListed(listed.length);
          listed.forEach(onListed);
        });
      } else if (type === 'entry') {
        probe.read(() => {
          const record = recordIn(index, this.#keys.get(key)?.value);
          if (record !== undefined) this.#indexes.sequenceOf(index, key, record);
        });
      }
    }
  }

  /** Reads the marks and orphans that a put or an operation names besides its key. */
  probeNamed(step: KeyChange | ListOperation, probe: ReadProbe): void {
    const indexes = this.#indexes;
    const { key } = step;
    if ('marker' in step) {
      const index = indexes.registrationOf(step.marker);
      if (index === undefined || step.type === 'mark') return;
      if (step.type === 'unmark') return probe.read(() => indexes.sequenceOf(index, key, step.record));
      for (const entry of step.type === 'cover' ? step.entries : [step.entry])
        probe.read(() => indexes.hasOrphan(index, key, entry));
      return;
    }
    for (const change of this.#inIndexes([step])) {
      const { index, type, value } = change;
      for (const entry of coverageOf(change)?.entries ?? []) probe.read(() => indexes.hasOrphan(index, key, entry));
      const record = type === 'entry' ? recordIn(index, value) : undefined;
      if (record === undefined) continue;
      probe.read(() => indexes.sequenceOf(index, key, record));
      probe.read(() => indexes.hasOrphan(index, record, key));
    }
  }

  #inIndexes(changes: readonly KeyChange[]): ChangeInIndex[] {
    return changes.flatMap(({ key, value, covers, covered }) =>
      this.#indexes.rolesOf(key).map(({ type, index }) => ({ key, value, covers, covered, type, index })),
    );
  }

  /** Rules 1 and 2. */
  #changeRecord(change: ChangeInIndex): Released[] {
    const { index, key, value } = change;
    if (this.#leavesOwnMark(change)) this.#indexes.mark(index, key, key);
    else this.#indexes.unmark(index, key, key);
    if (value === undefined) return this.#replaceList(index, key, []);
    const coverage = coverageOf(change);
    return coverage === undefined || coverage.isKept ? [] : this.#replaceList(index, key, coverage.entries);
  }

  #leavesOwnMark(change: ChangeInIndex): boolean {
    const { type, index, key, value } = change;
    if (type !== 'record' || value === undefined) return false;
    const coverage = coverageOf(change);
    // Until a build has verified the index, a record without a mark may lack its entries.
    if (coverage?.isKept)
      return !this.#indexes.registrationOf(index.marker)?.isVerified || this.#indexes.isMarked(index, key);
    return coverage === undefined || coverage.isPartial === true;
  }

  /** Rules 4 and 5. */
  #handoversOf(changes: readonly ChangeInIndex[]): Handover[] {
    const uncovered = changes.filter(({ type, covered }) => type === 'entry' && !covered);
    if (uncovered.length === 0) return [];
    const byKey = new Map(changes.map((change) => [nameIn(change.index, change.key), change]));
    const handovers: Handover[] = [];
    for (const { index, key: entry, value } of uncovered) {
      const add = (record: Uint8Array, isGiven: boolean): void => {
        const change = byKey.get(nameIn(index, record));
        const isImplied = change !== undefined && (change.value === undefined ? !isGiven : !coverageOf(change));
        handovers.push({ index, entry, record, isGiven, isImplied });
      };
      const before = recordIn(index, this.#keys.get(entry)?.value);
      const after = recordIn(index, value);
      if (before !== undefined && (after === undefined || !equalBytes(before, after))) add(before, false);
      if (after !== undefined) add(after, true);
    }
    return handovers;
  }

  /** Adds the entry to the record's list, or takes it out without releasing it. Returns false if the list is full. */
  #relist({ index, record, entry, isGiven }: Omit<Handover, 'isImplied'>): boolean {
    const listed = this.#indexes.listOf(index, record);
    const others = listed.filter((each) => !equalBytes(each, entry));
    if (isGiven && others.length < listed.length) return true;
    if (isGiven && others.length === INDEX_ENTRIES_PER_RECORD_MAX) return false;
    this.#indexes.replaceList(index, record, isGiven ? [...others, entry] : others);
    return true;
  }

  /** A covered put of an entry settles what any earlier change of it has done to this holder. */
  #confirmEntry({ index, key, value }: ChangeInIndex): void {
    const record = recordIn(index, value);
    if (record !== undefined) this.#indexes.unmark(index, key, record);
  }

  #operate(operation: ListOperation): Released[] {
    const indexes = this.#indexes;
    const { key } = operation;
    const index = indexes.registrationOf(operation.marker);
    if (index === undefined) return [];
    switch (operation.type) {
      case 'cover':
        if (!operation.isPartial) indexes.unmark(index, key, key);
        else if (!indexes.isMarked(index, key)) indexes.mark(index, key, key);
        return this.#replaceList(index, key, operation.entries);
      case 'mark':
        if (!indexes.isMarked(index, key)) indexes.mark(index, key, key);
        return [];
      case 'unmark':
        if (indexes.sequenceOf(index, key, operation.record) === operation.sequence)
          indexes.unmark(index, key, operation.record);
        return [];
      case 'drop-orphan':
        indexes.removeOrphan(index, key, operation.entry);
        return [];
      case 'relist-orphan': {
        const { entry } = operation;
        const applies = indexes.isMarked(index, key) && indexes.hasOrphan(index, key, entry);
        // An entry that no list has room for stays behind, and look-ups skip it.
        if (applies && !this.#relist({ index, record: key, entry, isGiven: true }))
          indexes.removeOrphan(index, key, entry);
        return [];
      }
    }
  }

  #replaceList(index: RegisteredIndex, record: Uint8Array, entries: readonly Uint8Array[]): Released[] {
    const listed = this.#released < RELEASED_PER_LOG_ENTRY_MAX ? entries : this.#postpone(index, record, entries);
    const released = listed === undefined ? [] : this.#indexes.replaceList(index, record, listed);
    this.#released += released.length;
    return released.map((entry) => ({ index, record, entry }));
  }

  /**
   * Rule 6. Marks the record, so that a later `cover` releases its old entries. Returns the new entries and as many old
   * ones as a list holds; undefined if the list stays as it is.
   */
  #postpone(index: RegisteredIndex, record: Uint8Array, entries: readonly Uint8Array[]): Uint8Array[] | undefined {
    this.#indexes.mark(index, record, record);
    if (entries.length === 0) return undefined;
    const both = [...entries, ...this.#indexes.listOf(index, record)];
    const distinct = new Map(both.map((entry) => [bytesToMapKey(entry), entry]));
    return [...distinct.values()].slice(0, INDEX_ENTRIES_PER_RECORD_MAX);
  }

  /** A later `cover` of the same command may have listed an entry again, or have released it a second time. */
  #stillUnlisted(released: readonly Released[]): Released[] {
    const taken = new Map<string, Set<string>>();
    return released.filter(({ index, record, entry }) => {
      const name = nameIn(index, record);
      const entries = taken.get(name) ?? new Set(this.#indexes.listOf(index, record).map(bytesToMapKey));
      const isUnlisted = !entries.has(bytesToMapKey(entry));
      taken.set(name, entries.add(bytesToMapKey(entry)));
      return isUnlisted;
    });
  }
}

function coverageOf({ covers, index }: Pick<ChangeInIndex, 'covers' | 'index'>): Coverage | undefined {
  return covers?.find(({ marker }) => equalBytes(marker, index.marker));
}

function recordIn({ prefix }: RegisteredIndex, holder: Uint8Array | undefined): Uint8Array | undefined {
  return holder && recordNamedBy(prefix, holder);
}

function nameIn({ id }: RegisteredIndex, key: Uint8Array): string {
  return `${id} ${bytesToMapKey(key)}`;
}
