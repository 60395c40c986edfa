/**
 * The main thread's read-only copy of a tree that another thread writes. It has files and caches of its own, so a read
 * never involves that thread.
 *
 * State: the latest version, and its parts by id. Invariant: a table stays open until it has left the version and its
 * last reader is done.
 */
import { Block } from '../lsm-tree/block.ts';
import { BlockCache } from '../lsm-tree/block-cache.ts';
import type { TableCaches } from '../lsm-tree/disk-table.ts';
import { DiskTable } from '../lsm-tree/disk-table.ts';
import { PageCache } from '../lsm-tree/page-cache.ts';
import { TreeVersion } from '../lsm-tree/tree-version.ts';
import { ValueFiles } from '../lsm-tree/value-files.ts';
import type { StorageFiles } from '../storage-files.ts';
import type { PublishedPart, PublishedVersion } from './protocol.ts';

export class TreeMirror {
  version: TreeVersion;
  readonly #files: StorageFiles;
  readonly #caches: TableCaches;
  readonly #onClosed: (id: number) => void;
  #recent = new Map<number, Block>();
  #tables = new Map<number, DiskTable>();
  /** The value files of the latest version. The map has a single entry. */
  #values = new Map<number, ValueFiles>();

  /** `onClosed` gets the id of each table and set of value files once it has no readers left. */
  constructor(files: StorageFiles, cacheBytesMax: number, onClosed: (id: number) => void) {
    this.#files = files;
    this.#caches = { blocks: new BlockCache(cacheBytesMax), pages: new PageCache(cacheBytesMax / 2) };
    this.#onClosed = onClosed;
    this.version = new TreeVersion([], [], new ValueFiles(files, this.#caches.blocks));
  }

  /** Throws if a new file cannot be opened. */
  update({ recent, tables, values }: PublishedVersion): void {
    const before = [...this.#tables, ...this.#values];
    this.#recent = partsOf(recent, this.#recent, (bytes) => new Block(bytes));
    this.#tables = partsOf(tables, this.#tables, ({ summary, directory }, id) =>
      this.#reported(id, new DiskTable(this.#files, summary, this.#caches, directory)),
    );
    this.#values = partsOf([values], this.#values, (summaries, id) =>
      this.#reported(id, this.version.values.with(summaries)),
    );
    const [recentBlocks, diskTables] = [[...this.#recent.values()], [...this.#tables.values()]];
    this.version = new TreeVersion(recentBlocks, diskTables, this.#values.get(values.id) as ValueFiles);
    for (const [id, part] of before) if (!this.#tables.has(id) && !this.#values.has(id)) part.release();
  }

  dropCaches(): void {
    this.#caches.blocks.clear();
    this.#caches.pages.clear();
  }

  #reported<Part extends DiskTable | ValueFiles>(id: number, part: Part): Part {
    void part.closed.then(() => this.#onClosed(id));
    return part;
  }

  close(): void {
    for (const parts of [this.#tables, this.#values]) {
      for (const part of parts.values()) part.release();
      parts.clear();
    }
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
