/**
 * The main thread's read-only copy of a tree that another thread writes. It has files and caches of its own, so a read never involves that thread.
 *
 * State: the latest version, and its parts by id. Invariant: a table stays open until it has left the version and its last reader is done.
 */
import { Block } from '../lsm-tree/block.ts';
import { BlockCache } from '../lsm-tree/block-cache.ts';
import type { TableCaches } from '../lsm-tree/disk-table.ts';
import { DiskTable } from '../lsm-tree/disk-table.ts';
import { PageCache } from '../lsm-tree/page-cache.ts';
import { TreeVersion } from '../lsm-tree/tree-version.ts';
import type { StorageFiles } from '../storage-files.ts';
import type { PublishedPart, PublishedVersion } from './protocol.ts';

export class TreeMirror {
  version = new TreeVersion([], []);
  readonly #files: StorageFiles;
  readonly #caches: TableCaches;
  readonly #onClosed: (id: number) => void;
  #recent = new Map<number, Block>();
  #tables = new Map<number, DiskTable>();

  /** `onClosed` gets the id of each table that nobody reads any more. */
  constructor(files: StorageFiles, cacheBytesMax: number, onClosed: (id: number) => void) {
    this.#files = files;
    this.#caches = { blocks: new BlockCache(cacheBytesMax), pages: new PageCache(cacheBytesMax / 2) };
    this.#onClosed = onClosed;
  }

  /** Throws if a new table cannot be opened. */
  update({ recent, tables }: PublishedVersion): void {
    const before = this.#tables;
    this.#recent = partsOf(recent, this.#recent, (bytes) => new Block(bytes));
    this.#tables = partsOf(tables, before, ({ summary, directory }, id) => {
      const table = new DiskTable(this.#files, summary, this.#caches, directory);
      void table.closed.then(() => this.#onClosed(id));
      return table;
    });
    this.version = new TreeVersion([...this.#recent.values()], [...this.#tables.values()]);
    for (const [id, table] of before) if (!this.#tables.has(id)) table.release();
  }

  close(): void {
    for (const table of this.#tables.values()) table.release();
    this.#tables.clear();
  }
}

/** Keeps the order of `published`. */
function partsOf<Content, Part>(
  published: readonly PublishedPart<Content>[],
  known: ReadonlyMap<number, Part>,
  open: (content: Content, id: number) => Part,
): Map<number, Part> {
  return new Map(published.map(({ id, content }) => [id, known.get(id) ?? open(content as Content, id)]));
}
