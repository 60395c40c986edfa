/**
 * Describes the versions of a tree for its mirror on the main thread.
 *
 * State: the ids of the parts that were published, and the files that the mirror has open. Invariant: the mirror counts
 * as a reader of each such file, so that the tree does not shorten it.
 */
import type { DiskTable } from '../lsm-tree/disk-table.ts';
import type { TreeVersion } from '../lsm-tree/tree-version.ts';
import type { ValueFiles } from '../lsm-tree/value-files.ts';
import type { PublishedPart, PublishedVersion } from './protocol.ts';

export class VersionPublisher {
  readonly #ids = new WeakMap<object, number>();
  readonly #retained = new Map<number, DiskTable | ValueFiles>();
  #lastId = 0;

  /** Throws CorruptRecord. */
  describe({ recent, tables, values }: TreeVersion): PublishedVersion {
    return {
      recent: recent.map((block) => this.#partOf(block, () => block.bytes)),
      tables: tables.map((table) =>
        this.#partOf(table, (id) => {
          this.#retained.set(id, table.retain());
          return { summary: table.summary, directory: table.directory };
        }),
      ),
      values: this.#partOf(values, (id) => {
        this.#retained.set(id, values.retain());
        return values.summaries;
      }),
    };
  }

  release(id: number): void {
    this.#retained.get(id)?.release();
    this.#retained.delete(id);
  }

  #partOf<Content>(part: object, introduce: (id: number) => Content): PublishedPart<Content> {
    const known = this.#ids.get(part);
    if (known !== undefined) return { id: known };
    const id = (this.#lastId += 1);
    this.#ids.set(part, id);
    return { id, content: introduce(id) };
  }
}
