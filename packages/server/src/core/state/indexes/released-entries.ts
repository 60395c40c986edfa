/**
 * Rule 3 of docs/internals/indexes.md: decides whether an entry that has left its record's list is deleted at once, or
 * becomes an orphan. It needs no layout, because an entry that this group holds is local.
 *
 * State: the size of the entries that the latest revision has released.
 */
import type { Version } from '@kvorum/common';
import { bytesToMapKey, equalBytes } from '@kvorum/common';
import type { KeyRecord } from '../key-value/key-record.ts';
import type { KeyTable } from '../key-value/key-table.ts';
import { holderOf } from './index-records.ts';
import type { KeyChange, Released } from './index-rules.ts';
import type { IndexTable } from './index-table.ts';

/** Deletes an entry as a part of the revision, with an event. */
export interface Deleter {
  readonly revision: Version;
  delete(entry: Uint8Array, found: KeyRecord): void;
}

/**
 * The size of the entries that one revision deletes, because watches and the history take a revision whole. It is not a
 * setting, because replicas must agree on it.
 */
const DELETED_BYTES_MAX = 384 * 1024;
/** What an entry counts besides its key and value. */
const ENTRY_BYTES = 32;

export class ReleasedEntries {
  readonly #indexes: IndexTable;
  readonly #keys: Pick<KeyTable, 'get'>;
  /** Whether an intent has locked the key. */
  readonly #isLocked: (key: Uint8Array) => boolean;
  #revision: Version = 0;
  #bytes = 0;

  constructor(indexes: IndexTable, keys: Pick<KeyTable, 'get'>, isLocked: (key: Uint8Array) => boolean) {
    this.#indexes = indexes;
    this.#keys = keys;
    this.#isLocked = isLocked;
  }

  /** The size of the entries that this revision has released so far. */
  bytesAt(revision: Version): number {
    return revision === this.#revision ? this.#bytes : 0;
  }

  /** Whether a command that may stop early should remove no further record at this revision. */
  isCrowded(revision: Version): boolean {
    return this.bytesAt(revision) >= DELETED_BYTES_MAX / 2;
  }

  /** `changes` have been made. Without a `deleter`, every entry that may still name its record becomes an orphan. */
  dispose(released: readonly Released[], changes: readonly KeyChange[], deleter: Deleter | undefined): void {
    const changed = new Set(changes.map(({ key }) => bytesToMapKey(key)));
    for (const { index, record, entry } of released) {
      const holder = holderOf(index, record);
      const hasRoom = deleter !== undefined && this.#count(deleter.revision, entry.length + holder.length);
      const found = this.#keys.get(entry);
      const isLocal = found !== undefined || changed.has(bytesToMapKey(entry));
      if (!isLocal || this.#isLocked(entry)) this.#indexes.addOrphan(index, record, entry);
      else if (found === undefined || !equalBytes(found.value, holder)) continue;
      else if (hasRoom) deleter.delete(entry, found);
      else this.#indexes.addOrphan(index, record, entry);
    }
  }

  /** Returns whether the revision has room for the deletion. */
  #count(revision: Version, bytes: number): boolean {
    this.#bytes = this.bytesAt(revision) + ENTRY_BYTES + bytes;
    this.#revision = revision;
    return this.#bytes <= DELETED_BYTES_MAX;
  }
}
