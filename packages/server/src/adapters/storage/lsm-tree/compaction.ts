/**
 * Makes one table of several. What is between two records of the others is taken as it is, block by block: groups are written one after the
 * other, so that most of what comes together has nothing in common.
 */
import { setImmediate } from 'node:timers/promises';
import { RecordSpan } from '../../../core/index.ts';
import type { DiskTable } from './disk-table.ts';
import { compareRecords } from './sorted-table.ts';
import type { IndexedBlock } from './table-format.ts';
import type { TableWriter } from './table-writer.ts';

const WIDTH_MIN = 14;
/** So many records or blocks are looked at before other work has its turn, though nothing is to be written. */
const STEPS_PER_TURN = 1000;
/** The same for the bytes that are read: a step may skip large values in every table. */
const BYTES_PER_TURN = 1024 * 1024;

/**
 * Says how many tables are to become one, the newest first; 0: none. They are the newest ones, if there are several of about the same size; each
 * older one that is no larger than all of them together goes with them. So a record is written again about as often as the whole
 * has doubled since, and the tables stay few: with random keys a change is written about twice, and there are nine tables, where all is 32 times
 * what comes at a time; 3.5 times, and eleven, where it is 320 times.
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

/** A table that is read from its beginning to its end. */
class Source {
  /** 0 for the newest table. */
  readonly age: number;
  readonly #blocks: Iterator<IndexedBlock, undefined>;
  readonly #onRead: (bytes: number) => void;
  readonly #span = new RecordSpan();
  /** Undefined at the end. */
  block: IndexedBlock | undefined;
  #place = 0;
  /** The next one. */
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

/** Writes the records of all tables, the newest of which is the first; of those with the same key the newest, unless it is not needed. */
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

/** By their next keys, and then the newer table first. */
function compareSources(one: OpenSource, other: OpenSource): number {
  return compareRecords(one.record, other.record) || one.age - other.age;
}

/** Moves a source that has advanced to its new place. Few tables overlap, so that is seldom more than one place away. */
function reorder(queue: OpenSource[], place: number): void {
  const source = queue[place] as Source;
  if (!hasRecord(source)) return void queue.splice(place, 1);
  for (; place + 1 < queue.length && compareSources(queue[place + 1] as OpenSource, source) < 0; place += 1)
    queue[place] = queue[place + 1] as OpenSource;
  queue[place] = source;
}

/** Judges a block by its ends, unless their keys differ in the first byte: a whole obsolete key space may then lie between them. */
function areAllNeeded(indexed: IndexedBlock, isNeeded: (record: RecordSpan) => boolean): boolean {
  const [first, last] = [indexed.block.show(0, new RecordSpan()), lastOf(indexed)];
  return first.bytes[first.start] === last.bytes[last.start] && isNeeded(first) && isNeeded(last);
}

function lastOf({ block }: IndexedBlock): RecordSpan {
  return block.show(block.length - 1, new RecordSpan());
}

/** Whether the block has no tombstone, and ends before the next record of any other table. */
function isApart(block: IndexedBlock, next: OpenSource | undefined): boolean {
  return !block.hasRemoved && (next === undefined || compareRecords(lastOf(block), next.record) < 0);
}
