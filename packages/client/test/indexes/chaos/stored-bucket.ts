/** Checks what the partitions store for one bucket: its records, entries, entry lists, marks and orphans. */
import { bytesToMapKey, keysWith, mapKeyToBytes } from '@kvorum/common';
import { keyLock } from '../../../../server/src/core/state/intents/lock-set.ts';
import { encodeText, encodeValue } from '../../../src/records/indexes/index-encoding.ts';
import type { Shadow } from './shadow.ts';
import type { Content, IndexName } from './users.ts';
import { contentOf, INDEX_NAMES, KEYS, VALUES, valuesOf } from './users.ts';

const MARKERS = { email: '#index#uemail,', team: '#index#nteam,', tags: '#index#n*tags,' };

export class StoredBucket {
  readonly #shadow: Shadow;
  readonly #name: string;

  constructor(shadow: Shadow, name: string) {
    this.#shadow = shadow;
    this.#name = name;
  }

  isVerified(): boolean {
    return INDEX_NAMES.every(
      (index) =>
        this.#textAt(this.#markerOf(index)) !== undefined &&
        this.#registrationsOf(index).filter(({ registration }) => registration.isVerified).length ===
          this.#shadow.partitions.length,
    );
  }

  /** The number of registrations that every partition has verified. */
  get readyCopies(): number {
    const counts = this.#shadow.partitions.map(({ indexes }) =>
      indexes.registrations.filter((each) => each.isVerified),
    );
    return Math.min(...counts.map(({ length }) => length));
  }

  /** Whether the markers let clients of 0.8 answer. */
  isMarkedAsBuilt(): boolean {
    return INDEX_NAMES.every((index) => this.#textAt(this.#markerOf(index)) === 'built');
  }

  /** In a verified index, every record has its entries or a mark. An intent excuses the keys that it has locked. */
  uncoveredRecords(): string[] {
    if (!this.isVerified()) return [];
    return INDEX_NAMES.flatMap((index) => {
      const marked = this.#markedIn(index);
      return KEYS.filter((key) => !marked.includes(key) && !this.#isLocked(this.#fullKey(key))).flatMap((key) =>
        this.#entriesFor(index, key)
          .filter((entry) => this.#textAt(entry) !== key && !this.#isLocked(entry))
          .map((entry) => `${key} has neither a mark nor its entry ${entry}`),
      );
    });
  }

  /** The marks and duplicates, which covering writers never cause. */
  unawareTraces(): string[] {
    return [
      ...INDEX_NAMES.flatMap((index) => this.#markedIn(index).map((key) => `${key} has a mark in ${index}`)),
      ...this.duplicatesOf(VALUES.email),
    ];
  }

  duplicatesOf(emails: readonly string[]): string[] {
    const unlocked = KEYS.filter((key) => !this.#isLocked(this.#fullKey(key)));
    return this.#duplicatesAmong(unlocked, emails).map((key) => `${key} is a duplicate`);
  }

  /**
   * What settling and the sweep have not done yet. Duplicates and invalid records stay marked. An invalid record keeps
   * the unique entries that name it, so a record that needs one of them is a duplicate too.
   */
  backlog(): string[] {
    const isHeldByInvalid = (entry: string): boolean => this.#contentOf(this.#textAt(entry) ?? '') === 'invalid';
    const duplicates = [
      ...this.#duplicatesAmong(KEYS),
      ...KEYS.filter((key) => this.#entriesFor('email', key).some(isHeldByInvalid)),
    ];
    return INDEX_NAMES.flatMap((index) => [
      ...this.#marksIn(index)
        .filter(({ key }) => this.#contentOf(key) !== 'invalid' && !(index === 'email' && duplicates.includes(key)))
        .map(
          ({ key, changedKey }) =>
            `${key}, ${JSON.stringify(this.#contentOf(key))}, is marked in ${index} by ${changedKey}`,
        ),
      ...this.#registrationsOf(index)
        .filter(({ registration }) => registration.orphans > 0)
        .map(() => `${index} has an orphan`),
    ]);
  }

  /** The stored and the listed entries that their records do not need. A marked record keeps its old ones. */
  staleEntries(): string[] {
    return INDEX_NAMES.flatMap((index) => {
      const marked = this.#markedIn(index);
      return KEYS.filter((key) => !marked.includes(key)).flatMap((key) => {
        const isStale = (entry: string): boolean => !this.#entriesFor(index, key).includes(entry);
        const [stored, listed] = [this.#entriesNaming(index, key), this.#listOf(index, key)];
        return [
          ...stored.filter(isStale).map((entry) => `${key} has the stale entry ${entry}`),
          ...listed.filter(isStale).map((entry) => `${key} lists the stale entry ${entry}`),
        ];
      });
    });
  }

  #duplicatesAmong(keys: readonly string[], emails: readonly string[] = VALUES.email): string[] {
    return emails.flatMap((email) => {
      const holders = keys.filter((key) => valuesOf('email', this.#contentOf(key)).includes(email));
      return holders.length > 1 ? holders : [];
    });
  }

  #entriesFor(index: IndexName, key: string): string[] {
    const suffix = index === 'email' ? '' : encodeText(key);
    return valuesOf(index, this.#contentOf(key)).map((value) => this.#markerOf(index) + encodeValue(value) + suffix);
  }

  #entriesNaming(index: IndexName, key: string): string[] {
    const range = keysWith(mapKeyToBytes(this.#markerOf(index)));
    const entries = this.#shadow.partitions.flatMap(({ keys }) => [...keys.inOrder(range)]);
    return entries.filter(({ value }) => bytesToMapKey(value) === key).map((entry) => bytesToMapKey(entry.key));
  }

  #listOf(index: IndexName, key: string): string[] {
    const record = mapKeyToBytes(this.#fullKey(key));
    const lists = this.#registrationsOf(index).map(({ indexes, registration }) => indexes.listOf(registration, record));
    return lists.flat().map((entry) => bytesToMapKey(entry));
  }

  #markedIn(index: IndexName): string[] {
    return this.#marksIn(index).map(({ key }) => key);
  }

  #marksIn(index: IndexName): { key: string; changedKey: string }[] {
    const pages = this.#registrationsOf(index).map(({ indexes, registration }) => indexes.marksAfter(registration, 0));
    return pages.flatMap(({ marks }) =>
      marks.map(({ record, changedKey }) => ({
        key: bytesToMapKey(record).slice(this.#fullKey('').length),
        changedKey: bytesToMapKey(changedKey),
      })),
    );
  }

  #registrationsOf(index: IndexName) {
    return this.#shadow.partitions.flatMap(({ indexes }) => {
      const registration = indexes.registrationOf(mapKeyToBytes(this.#markerOf(index)));
      return registration === undefined ? [] : [{ indexes, registration }];
    });
  }

  #isLocked(key: string): boolean {
    return this.#shadow.partitions.some(({ intents }) => intents.isLocked(keyLock(mapKeyToBytes(key))));
  }

  #contentOf(key: string): Content {
    return contentOf(this.#valueAt(this.#fullKey(key)));
  }

  #textAt(key: string): string | undefined {
    const value = this.#valueAt(key);
    return value && bytesToMapKey(value);
  }

  #valueAt(key: string): Uint8Array | undefined {
    return this.#shadow.partitions.map(({ keys }) => keys.get(mapKeyToBytes(key))).find(Boolean)?.value;
  }

  #fullKey(key: string): string {
    return `${this.#name}/${key}`;
  }

  #markerOf(index: IndexName): string {
    return this.#name + MARKERS[index];
  }
}
