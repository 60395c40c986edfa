/**
 * Carries the records of a commit to the tree's thread, as blocks in shared memory that every commit reuses. Buffers in
 * messages would cost two more copies, and tens of MiB until the thread collects them.
 *
 * Invariant: the sender overwrites a block only after the call that carried it has ended.
 */
import { setImmediate, setTimeout } from 'node:timers/promises';
import { Writer } from '@kvorum/common';
import { RecordSpan } from '../../../core/index.ts';
import { Block, BlockWriter, storedBytes } from '../lsm-tree/block.ts';
import type { PageBuffer } from '../page-buffer.ts';
import { pageBuffer } from '../page-buffer.ts';

/**
 * The size of the buffer that both threads use, enough for a typical flush. The system allocates only the pages that
 * are used.
 */
const SHARED_BYTES = 12 * 1024 * 1024;
/**
 * The size of a block of staged records. The main thread makes one block per turn, unless other work makes the turns
 * long.
 */
const BLOCK_BYTES = 256 * 1024;
/**
 * The time after which the main thread also yields, unless its last pause took longer. Small records make a block slow
 * to fill.
 */
const TURN_MS_MIN = 2;
const LONG_TURN_MS = 20;
const RECORDS_PER_CHECK = 64;
/**
 * V8 copies to and from shared memory byte by byte unless both ends are aligned alike. So records are never copied
 * there one by one.
 */
const ALIGNMENT = 8;

/** Records whose keys get a common prefix. The block writer adds it, which saves a copy of each record. */
export interface RecordRun {
  readonly prefix?: Uint8Array;
  readonly records: Iterable<RecordSpan>;
  /** Gets the stored size of each tombstone. */
  readonly onTombstone?: (bytes: number) => void;
}

export class RecordSender {
  readonly #shared = new Uint8Array(new SharedArrayBuffer(SHARED_BYTES));

  /**
   * Packs the runs into blocks, and returns the last of them. Whenever the shared memory fills up, `stage` gets the
   * blocks so far. Calls must not overlap.
   */
  async pack(runs: readonly RecordRun[], stage: (blocks: Uint8Array[]) => Promise<void>): Promise<Uint8Array[]> {
    const blocks: Uint8Array[] = [];
    let end = 0;
    for await (const block of blocksOf(runs)) {
      if (end + block.length > SHARED_BYTES) {
        await stage(blocks.splice(0));
        end = 0;
      }
      if (block.length > SHARED_BYTES) {
        await stage([block.slice()]);
        continue;
      }
      this.#shared.set(block, end);
      blocks.push(this.#shared.subarray(end, end + block.length));
      end += Math.ceil(block.length / ALIGNMENT) * ALIGNMENT;
    }
    return blocks;
  }
}

/** Packs the records into blocks. Each yielded block overwrites the previous one. */
async function* blocksOf(runs: readonly RecordRun[]): AsyncIterable<Uint8Array> {
  const writer = new Writer();
  let block = new BlockWriter(writer);
  let turnEndMs = performance.now() + TURN_MS_MIN;
  for (const run of runs) {
    for (const rest = run.records[Symbol.iterator](); fill(block, run, rest, turnEndMs);) {
      const isFull = block.bytes >= BLOCK_BYTES;
      if (isFull) {
        yield block.finish();
        block = new BlockWriter(writer.truncate(0));
      }
      const pausedMs = performance.now();
      if (turnEndMs - pausedMs > LONG_TURN_MS) continue;
      await (isFull ? setImmediate() : setTimeout(TURN_MS_MIN));
      const nowMs = performance.now();
      turnEndMs = nowMs + Math.max(TURN_MS_MIN, nowMs - pausedMs);
    }
  }
  yield block.finish();
  writer.release();
}

/** Adds the rest of a run until the block is full or the time is up. Returns false after the last record. */
function fill(block: BlockWriter, run: RecordRun, rest: Iterator<RecordSpan>, endMs: number): boolean {
  const { prefix, onTombstone } = run;
  for (let count = 0; block.bytes < BLOCK_BYTES; count += 1) {
    if (count % RECORDS_PER_CHECK === 0 && performance.now() > endMs) break;
    const next = rest.next();
    if (next.done === true) return false;
    block.add(next.value, prefix);
    if (next.value.isRemoved) onTombstone?.(storedBytes(next.value) + (prefix?.length ?? 0));
  }
  return true;
}

/**
 * Holds the blocks of a commit that exceeds the shared memory. The memory of each returns to the system once the block
 * is read. An ordinary buffer would stay resident, because the allocator keeps each thread's freed memory.
 */
export class RecordReceiver {
  readonly #staged: PageBuffer[] = [];

  stage(blocks: readonly Uint8Array[]): void {
    for (const block of blocks) {
      const buffer = pageBuffer(block.length);
      new Uint8Array(buffer).set(block);
      this.#staged.push(buffer);
    }
  }

  /** The records of all staged blocks, and then those of `last`. Each is valid until the next one is read. */
  take(last: readonly Uint8Array[]): Iterable<RecordSpan> {
    return recordsOf(drain(this.#staged.splice(0), last));
  }
}

/** Yields the staged blocks, and then `last`. Frees each staged block when the next one is requested. */
function* drain(staged: readonly PageBuffer[], last: readonly Uint8Array[]): Iterable<Uint8Array> {
  for (const buffer of staged) {
    yield new Uint8Array(buffer);
    buffer.resize(0);
  }
  yield* last;
}

function* recordsOf(blocks: Iterable<Uint8Array>): Iterable<RecordSpan> {
  const [span, copy] = [new RecordSpan(), new Writer()];
  for (const bytes of blocks) {
    const block = new Block(copy.truncate(0).raw(bytes).written);
    for (let place = 0; place < block.length; place += 1) yield block.show(place, span);
  }
  copy.release();
}
