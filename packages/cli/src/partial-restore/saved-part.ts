/**
 * The keys that a backup has under one prefix of one database, with the pages of their collections.
 *
 * The first pass over the backup checks it and notes the ids in the selected links, because pages may precede their
 * link. The second copies the keys and pages of its complete sections. Strings hold one byte per character.
 *
 * State, all in temporary files: the values, the sorted keys, an index of the pages, and the marks of indexes.
 */
import type { BackupEntry, BackupFacts, SavedMarks } from '@kvorum/client/internal';
import { openBackup, savedBlocksOf } from '@kvorum/client/internal';
import { fnv1a } from '@kvorum/common';
import { isHidden, linkOf, nameStartOf, pluralize } from '@kvorum/common/internal';
import type { Entry, ReadSaved } from '@kvorum/redis/internal';
import { databasePrefix, fromBytes, toBytes } from '@kvorum/redis/internal';
import { ScratchFile } from '../scratch/scratch-file.ts';
import { FileSorter } from '../scratch/file-sorter.ts';
import { FileIndex } from '../scratch/file-index.ts';
import type { PartOptions } from './options.ts';
import { DATABASE_MAX } from './options.ts';
import type { Progress } from './progress.ts';

const ID_FILTER_BYTES = 8 * 1024 * 1024;
const DATABASE_PREFIXES = Array.from({ length: DATABASE_MAX + 1 }, (_, database) => databasePrefix(database));

/** Refers to a value in the temporary file. */
export interface SavedValue {
  readonly position: number;
  readonly length: number;
  /** The TTL that the key had left at the backup. */
  readonly ttlMs?: number | undefined;
  readonly isLink?: true | undefined;
}

export class SavedPart {
  /** The number of keys with the prefix in each database, selected or not. */
  readonly keysByDatabase = new Map<number, number>();
  /** Whether a complete section has any hidden key. */
  hasHiddenKeys = false;
  readonly #options: PartOptions;
  readonly #values = new ScratchFile();
  readonly #keys = new FileSorter();
  readonly #pages = new FileIndex();
  /** Each entry is a block of marks: a unique number, and the marker with the records' keys. */
  readonly #marks = new FileSorter();
  #markBlocks = 0;
  /** A Bloom filter of the selected attachment ids. A false positive only copies pages that nothing reads. */
  readonly #idFilter = new Uint8Array(ID_FILTER_BYTES);

  constructor(options: PartOptions) {
    this.#options = options;
  }

  get keyCount(): number {
    return this.keysByDatabase.get(this.#options.database) ?? 0;
  }

  /** Rejects unless the backup is intact. */
  async load(read: () => AsyncIterable<Uint8Array>, progress: Progress, signal: AbortSignal): Promise<BackupFacts> {
    let checked = 0;
    const onEntries = (entries: readonly BackupEntry[]): void => {
      this.#noteLinks(entries);
      checked += entries.length;
      progress.show(() => `checked ${pluralize(checked, 'key')} of the backup`);
    };
    const backup = await openBackup(read, signal, { onEntries, skipsMissing: true });
    let searched = 0;
    for await (const block of savedBlocksOf(backup)) {
      if (block.type === 'marks') {
        await this.#copyMarks(block);
        continue;
      }
      await this.#copy(block.entries);
      searched += block.entries.length;
      progress.show(() => `searched ${searched} of the backup's ${pluralize(backup.keys, 'key')}`);
    }
    await this.#pages.seal((pages) => progress.step(() => `indexed ${pluralize(pages, 'page')}`));
    return backup;
  }

  /** Yields the selected keys in order. */
  async *keys(): AsyncGenerator<{ readonly key: string; readonly saved: SavedValue }, void, undefined> {
    for await (const entries of this.#keys.read())
      for (const [key, saved] of entries) yield { key, saved: JSON.parse(saved) as SavedValue };
  }

  /** Yields the marks of the selected indexes. */
  async *marks(): AsyncGenerator<SavedMarks, void, undefined> {
    for await (const entries of this.#marks.read()) {
      for (const [, keys] of entries) {
        const [marker, ...records] = (JSON.parse(keys) as string[]).map((key) => toBytes(key));
        yield { marker: marker as Uint8Array, records };
      }
    }
  }

  read({ position, length }: SavedValue): Buffer {
    return this.#values.read(position, length);
  }

  readonly readPage: ReadSaved = (key) => {
    const saved = this.#pages.get(key);
    return saved === undefined ? undefined : fromBytes(this.read(JSON.parse(saved) as SavedValue));
  };

  async close(): Promise<void> {
    await Promise.all([this.#values.close(), this.#keys.close(), this.#pages.close(), this.#marks.close()]);
  }

  #noteLinks(entries: readonly BackupEntry[]): void {
    for (const { key, value } of entries) {
      const id = linkOf(value);
      if (id !== undefined && this.#databaseOf(key) === this.#options.database) this.#idFilter[slotOf(id)] = 1;
    }
  }

  async #copy(entries: readonly BackupEntry[]): Promise<void> {
    const keys: Entry[] = [];
    const pages: Entry[] = [];
    const values: Uint8Array[] = [];
    let position = this.#values.size;
    for (const { key, value, expiresInMs } of entries) {
      this.hasHiddenKeys ||= isHidden(key);
      const database = this.#databaseOf(key);
      if (database !== undefined) this.keysByDatabase.set(database, (this.keysByDatabase.get(database) ?? 0) + 1);
      const isSelected = database === this.#options.database;
      if (!isSelected && !this.#isSelectedPage(key)) continue;
      const saved: SavedValue = {
        position,
        length: value.length,
        ttlMs: expiresInMs,
        isLink: linkOf(value) === undefined ? undefined : true,
      };
      (isSelected ? keys : pages).push([fromBytes(key), JSON.stringify(saved)]);
      values.push(value);
      position += value.length;
    }
    await this.#values.append(Buffer.concat(values));
    await this.#keys.add(keys);
    await this.#pages.add(pages);
  }

  /** An index outside the prefix needs no saved marks: the cluster marks the records that the restore writes. */
  async #copyMarks({ marker, records }: SavedMarks): Promise<void> {
    const isSelected = (key: Uint8Array): boolean => this.#databaseOf(key) === this.#options.database;
    const selected = records.filter(isSelected);
    if (!isSelected(marker) || selected.length === 0) return;
    this.#markBlocks += 1;
    const keys = [marker, ...selected].map((key) => fromBytes(key));
    await this.#marks.add([[String(this.#markBlocks), JSON.stringify(keys)]]);
  }

  /** The key of a head or a page begins as the link to it does. */
  #isSelectedPage(key: Uint8Array): boolean {
    const id = linkOf(key);
    return id !== undefined && this.#idFilter[slotOf(id)] === 1;
  }

  /** Returns the key's database; undefined if it lies in none, or its name lacks the prefix. */
  #databaseOf(key: Uint8Array): number | undefined {
    const start = nameStartOf(key);
    if (start === undefined || !this.#options.prefix.every((byte, at) => key[start + at] === byte)) return undefined;
    const database = start === 0 ? 0 : DATABASE_PREFIXES.indexOf(fromBytes(key.subarray(0, start)));
    return database === -1 ? undefined : database;
  }
}

function slotOf(id: string): number {
  return (fnv1a(toBytes(id)) >>> 0) % ID_FILTER_BYTES;
}
