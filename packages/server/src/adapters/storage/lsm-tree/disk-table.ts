/** Reads a table, whose bytes never change while it is open. table-format.ts describes the file. */
import { setImmediate } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import type { KeyRange } from '@kvorum/common';
import { CorruptRecord, countBefore, RecordSpan } from '../../../core/index.ts';
import type { StorageFiles, StorageView } from '../storage-files.ts';
import { Block, u32At } from './block.ts';
import type { BlockCache } from './block-cache.ts';
import { mayHave } from './bloom-filter.ts';
import type { PageCache } from './page-cache.ts';
import { ReadAhead } from './read-ahead.ts';
import { SharedFile } from './shared-file.ts';
import type { Found, SortedTable } from './sorted-table.ts';
import { allKeys, iteratorOf } from './sorted-table.ts';
import type { IndexedBlock, TableSummary } from './table-format.ts';
import {
  CHECKSUM_AT,
  FILTER_AT,
  filterEndOf,
  hasRemovedAt,
  LENGTH_AT,
  positionAt,
  referencedSumOf,
  tableName,
} from './table-format.ts';
import { TableCursor } from './table-cursor.ts';
import type { IndexDirectory } from './table-index.ts';
import { PAGE_ENTRIES, TableIndex } from './table-index.ts';

export interface TableCaches {
  readonly blocks: BlockCache;
  readonly pages: PageCache;
}

export class DiskTable extends SharedFile implements SortedTable {
  readonly summary: TableSummary;
  readonly #path: string;
  readonly #view: StorageView;
  readonly #cache: BlockCache;
  readonly #index: TableIndex;
  #referencedBytes: number | undefined;

  /** `directory` comes from another reader of the same table, which has verified the index. */
  constructor(files: StorageFiles, summary: TableSummary, { blocks, pages }: TableCaches, directory?: IndexDirectory) {
    super();
    const name = tableName(summary.number);
    this.summary = summary;
    this.#path = files.pathOf(name);
    this.#view = files.view(name);
    this.#cache = blocks;
    this.#index = new TableIndex(this.#view, this.#path, summary, pages);
    if (directory !== undefined) this.#index.adopt(directory);
  }

  /**
   * Verifies the index over several turns, so that the first read does not block the event loop with it. Rejects with
   * CorruptRecord.
   */
  async loadIndex(): Promise<void> {
    for (const steps = this.#index.load(); steps.next().done !== true;) await setImmediate();
  }

  /** Throws CorruptRecord. */
  get directory(): IndexDirectory {
    return this.#index.directory;
  }

  get recordBytes(): number {
    return this.summary.indexAt;
  }

  get referencedBytes(): number {
    return (this.#referencedBytes ??= this.#referencedBefore(this.blocks));
  }

  recordAt(fraction: number): RecordSpan {
    const offset = fraction * (this.recordBytes + this.referencedBytes);
    const startOf = (place: number): number => this.#positionOf(place) + this.#referencedBefore(place);
    const place = countBefore(this.blocks, (each) => startOf(each) <= offset) - 1;
    return this.#read(this.#index.passingPageOf(place), place).recordWithValueAt(offset - startOf(place));
  }

  get blocks(): number {
    return this.#index.length;
  }

  /** The unused bytes between the last block and the index. */
  get holeBytes(): number {
    if (this.blocks === 0) return 0;
    const last = this.blocks - 1;
    const page = this.#index.passingPageOf(last);
    const length = u32At(page.bytes, page.valueStart(last % PAGE_ENTRIES) + LENGTH_AT);
    return this.summary.indexAt - this.#positionOf(last) - length;
  }

  /** The last block that begins at or before this offset of the file; -1 if there is none. */
  blockHolding(position: number): number {
    return countBefore(this.blocks, (each) => this.#positionOf(each) <= position) - 1;
  }

  /** Returns, in parts, the bytes of an index that lists only the first `blocks` blocks. */
  indexOf(blocks: number): Iterable<Uint8Array> {
    return this.#index.prefix(blocks);
  }

  *recordsFrom(block: number): Iterable<RecordSpan> {
    const file = new ReadAhead(this.#view, this.recordBytes);
    for (let place = block; place < this.blocks; place += 1) yield* this.#readOn(file, place).inOrder(allKeys, false);
  }

  protected close(): void {
    this.#cache.dropTable(this.summary.number);
    this.#index.close();
    this.#view.close();
  }

  find(key: Uint8Array, hash: number): Found {
    const place = this.#index.floorOf(key);
    if (place < 0) return undefined;
    const page = this.#index.pageOf(place);
    const entry = place % PAGE_ENTRIES;
    if (!mayHave(hash, page.bytes, page.valueStart(entry) + FILTER_AT, filterEndOf(page, entry))) return undefined;
    return this.#findInBlock(page, place, key);
  }

  /** Whether the table has a record in the range. It reads a block only if none begins there. */
  overlaps({ start, end }: KeyRange): boolean {
    const before = this.#index.countBefore(start);
    if (before < (end === undefined ? this.blocks : this.#index.countBefore(end))) return true;
    const block = before === 0 ? undefined : this.#read(this.#index.pageOf(before - 1), before - 1);
    return (
      block !== undefined && block.countBefore(start) < (end === undefined ? block.length : block.countBefore(end))
    );
  }

  cursor(): TableCursor {
    return new TableCursor(this.#index, (page, place, memoryFor) => this.#read(page, place, memoryFor));
  }

  #findInBlock(page: Block, place: number, key: Uint8Array): Found {
    const bytes = u32At(page.bytes, page.valueStart(place % PAGE_ENTRIES) + LENGTH_AT);
    return this.#cache.find(this.summary.number, place, bytes, key, (into) => this.#read(page, place, () => into));
  }

  inOrder(range: KeyRange, reverse: boolean): Iterable<RecordSpan> {
    const index = this.#index;
    const file = new ReadAhead(this.#view, this.recordBytes);
    let places: { from: number; to: number } | undefined;
    let records: Iterator<RecordSpan> = [].values();
    return iteratorOf(() => {
      places ??= {
        // The range may begin within the block before.
        from: Math.max(0, index.countBefore(range.start) - 1),
        to: range.end === undefined ? index.length : index.countBefore(range.end),
      };
      for (let next = records.next(); ; next = records.next()) {
        if (next.done !== true || places.from >= places.to) return next;
        const place = reverse ? places.to - 1 : places.from;
        // A scan adds nothing to the caches, since it would evict the hot blocks.
        const block = this.#cache.get(this.summary.number, place) ?? this.#readOn(file, place);
        records = block.inOrder(range, reverse)[Symbol.iterator]();
        if (reverse) places.to -= 1;
        else places.from += 1;
      }
    });
  }

  /** Like `inOrder`, but skips each corrupt block and reports its range. Throws CorruptRecord for a corrupt index. */
  *intactRecords(range: KeyRange, onLost: (range: KeyRange) => void): Iterable<RecordSpan> {
    const index = this.#index;
    const firstKeyOf = (place: number): Uint8Array =>
      index.pageOf(place).show(place % PAGE_ENTRIES, new RecordSpan()).key;
    const to = range.end === undefined ? index.length : index.countBefore(range.end);
    for (let place = Math.max(0, index.floorOf(range.start)); place < to; place += 1) {
      try {
        yield* this.#read(index.passingPageOf(place), place).inOrder(range, false);
      } catch (error) {
        if (!(error instanceof CorruptRecord)) throw error;
        onLost({ start: firstKeyOf(place), end: place + 1 < index.length ? firstKeyOf(place + 1) : undefined });
      }
    }
  }

  /** Yields all blocks in order, each with its index entry. A block is valid until the next one is read. */
  *indexedBlocks(): Generator<IndexedBlock, undefined> {
    const file = new ReadAhead(this.#view, this.recordBytes, { isReusing: true });
    for (let place = 0, sumBefore = 0; place < this.blocks; place += 1) {
      const page = this.#index.passingPageOf(place);
      const at = page.valueStart(place % PAGE_ENTRIES);
      const referencedSum = referencedSumOf(page, place % PAGE_ENTRIES);
      yield {
        block: this.#readOn(file, place),
        checksum: u32At(page.bytes, at + CHECKSUM_AT),
        hasRemoved: hasRemovedAt(page.bytes, at),
        filter: page.bytes.subarray(at + FILTER_AT, filterEndOf(page, place % PAGE_ENTRIES)),
        referencedBytes: referencedSum - sumBefore,
      };
      sumBefore = referencedSum;
    }
  }

  /** `page` has the block's index entry. */
  #read(page: Block, place: number, memoryFor = (length: number): Uint8Array => new Uint8Array(length)): Block {
    const at = page.valueStart(place % PAGE_ENTRIES);
    const position = positionAt(page.bytes, at);
    const into = memoryFor(u32At(page.bytes, at + LENGTH_AT));
    this.#view.read(into, position);
    return this.#verified(into, page, at);
  }

  #readOn(file: ReadAhead, place: number): Block {
    const page = this.#index.passingPageOf(place);
    const at = page.valueStart(place % PAGE_ENTRIES);
    return this.#verified(file.read(positionAt(page.bytes, at), u32At(page.bytes, at + LENGTH_AT)), page, at);
  }

  /** The block's index value is at this offset of the page. */
  #verified(bytes: Uint8Array, page: Block, at: number): Block {
    if (crc32(bytes) !== u32At(page.bytes, at + CHECKSUM_AT))
      throw new CorruptRecord(`${this.#path} is corrupt at offset ${positionAt(page.bytes, at)}`);
    return new Block(bytes);
  }

  /** The size of the values that the blocks before this one refer to. */
  #referencedBefore(place: number): number {
    return place === 0 ? 0 : referencedSumOf(this.#index.passingPageOf(place - 1), (place - 1) % PAGE_ENTRIES);
  }

  #positionOf(place: number): number {
    const page = this.#index.passingPageOf(place);
    return positionAt(page.bytes, page.valueStart(place % PAGE_ENTRIES));
  }
}
