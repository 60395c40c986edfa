/**
 * Merges several tables into one. A block that overlaps no other table is copied whole. That is the common case,
 * because groups are flushed one after the other, so most tables have disjoint key ranges.
 */
import { setImmediate } from 'node:timers/promises';
import { RecordSpan } from '../../../core/index.ts';
import type { DiskTable } from './disk-table.ts';
import { compareRecords } from './sorted-table.ts';
import type { IndexedBlock } from './table-format.ts';
import type { TableWriter } from './table-writer.ts';

const WIDTH_MIN = 14;
/** The length of the key prefix that distinguishes the groups of the state and their generations. */
const KEY_SPACE_BYTES = 4;
/** The number of records or blocks after which a merge yields to the event loop, even if it has nothing to write. */
const STEPS_PER_TURN = 1000;
/** The bytes read after which a merge also yields, since a step may skip large values in every table. */
const BYTES_PER_TURN = 1024 * 1024;

/**
 * Returns how many of the newest tables to merge, or 0. `sizes` lists the tables from newest to oldest. A run starts at
 * the newest table, and takes each older one that is no larger than the run so far. It is merged once it has
 * `WIDTH_MIN` tables.
 *
 * So a record is rewritten about as often as the tree doubles in size, and the tables stay few. With random keys and a
 * tree of 32 flushes, a change is written about twice and there are nine tables. With 320 flushes, it is written 3.5
 * times and there are eleven.
 */
export function tablesToMerge(sizes: readonly number[]): number {
  let count = 0;
  let bytes = 0;
  for (const size of sizes) {
    if (count > 0 && size > bytes) break;
    bytes += size;
    count += 1;
  }
  return count < WIDTH_MIN ? 0 : count;
}

/** A cursor that reads a table from its beginning to its end. */
class Source {
  /** The table's rank by age; 0 for the newest. */
  readonly age: number;
  readonly #blocks: Iterator<IndexedBlock, undefined>;
  readonly #onRead: (bytes: number) => void;
  readonly #span = new RecordSpan();
  /** The current block; undefined at the end of the table. */
  block: IndexedBlock | undefined;
  #place = 0;
  /** The next record to merge. */
  record: RecordSpan | undefined;

  constructor(table: DiskTable, age: number, onRead: (bytes: number) => void) {
    this.age = age;
    this.#blocks = table.indexedBlocks();
    this.#onRead = onRead;
    this.nextBlock();
  }

  get isAtBlock(): boolean {
    return this.#place === 0;
  }

  nextBlock(): void {
    this.block = this.#blocks.next().value;
    this.#onRead(this.block?.block.bytes.length ?? 0);
    this.#place = 0;
    this.record = this.block?.block.show(0, this.#span);
  }

  nextRecord(): void {
    this.#place += 1;
    if (this.#place === this.block?.block.length) this.nextBlock();
    else this.block?.block.show(this.#place, this.#span);
  }
}

type OpenSource = Source & { readonly block: IndexedBlock; readonly record: RecordSpan };

/** Merges the tables, given newest first. For each key it writes the newest record, unless that is not needed. */
export async function mergeTables(
  tables: readonly DiskTable[],
  writer: TableWriter,
  isNeeded: (record: RecordSpan) => boolean,
): Promise<void> {
  const turn = { steps: 0, bytes: 0 };
  const queue = tables
    .map((table, age) => new Source(table, age, (bytes) => (turn.bytes += bytes)))
    .filter(hasRecord)
    .sort(compareSources);
  for (let first = queue[0]; first !== undefined; first = queue[0]) {
    const { record, block } = first;
    const second = queue[1];
    const isShadowing = second !== undefined && compareRecords(record, second.record) === 0;
    if (isShadowing) second.nextRecord();
    else if (first.isAtBlock && isApart(block, second) && writer.canTake(block) && areAllNeeded(block, isNeeded)) {
      writer.addBlock(block);
      first.nextBlock();
    } else {
      if (isNeeded(record)) writer.add(record);
      first.nextRecord();
    }
    reorder(queue, isShadowing ? 1 : 0);
    turn.steps += 1;
    if (writer.hasPart || turn.steps >= STEPS_PER_TURN || turn.bytes >= BYTES_PER_TURN) {
      await (writer.hasPart ? writer.writePart() : setImmediate());
      turn.steps = 0;
      turn.bytes = 0;
    }
  }
}

function hasRecord(source: Source): source is OpenSource {
  return source.record !== undefined;
}

/** Orders sources by their next key, and puts the newer table first on a tie. */
function compareSources(one: OpenSource, other: OpenSource): number {
  return compareRecords(one.record, other.record) || one.age - other.age;
}

/**
 * Moves a source that has advanced to its new place. Few tables overlap, so that is seldom more than one place away.
 */
function reorder(queue: OpenSource[], place: number): void {
  const source = queue[place] as Source;
  if (!hasRecord(source)) {
    queue.splice(place, 1);
    return;
  }
  for (; place + 1 < queue.length && compareSources(queue[place + 1] as OpenSource, source) < 0; place += 1)
    queue[place] = queue[place + 1] as OpenSource;
  queue[place] = source;
}

/**
 * Judges a block by its ends if they are in one key space. Otherwise a whole obsolete key space may lie between them.
 */
function areAllNeeded(indexed: IndexedBlock, isNeeded: (record: RecordSpan) => boolean): boolean {
  const { block } = indexed;
  const [first, last] = [block.show(0, new RecordSpan()), lastOf(indexed)];
  const isOneSpace = first.key.subarray(0, KEY_SPACE_BYTES).every((byte, at) => byte === last.bytes[last.start + at]);
  if (isOneSpace) return isNeeded(first) && isNeeded(last);
  for (let place = 0; place < block.length; place += 1) if (!isNeeded(block.show(place, first))) return false;
  return true;
}

function lastOf({ block }: IndexedBlock): RecordSpan {
  return block.show(block.length - 1, new RecordSpan());
}

/** Whether the block has no tombstone, and ends before the next record of any other table. */
function isApart(block: IndexedBlock, next: OpenSource | undefined): boolean {
  return !block.hasRemoved && (next === undefined || compareRecords(lastOf(block), next.record) < 0);
}
