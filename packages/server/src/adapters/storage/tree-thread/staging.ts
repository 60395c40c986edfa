/**
 * Carries the records of a commit to the tree's thread, as blocks in shared memory that every commit reuses. Buffers in messages would
 * cost two more copies, and tens of MiB until the thread collects them.
 *
 * Invariant: the sender overwrites a block only after the call that carried it has ended.
 */
import { setImmediate, setTimeout } from 'node:timers/promises';
import { copyBytes, Writer } from '@kvorum/common';
import { RecordSpan } from '../../../core/index.ts';
import { Block, BlockWriter } from '../lsm-tree/block.ts';

/** Holds a usual flush. The system allocates only the pages that are used. */
const SHARED_BYTES = 12 * 1024 * 1024;
/** The main thread makes at most one block per turn. */
const BLOCK_BYTES = 256 * 1024;
/** Small records make a block slow to fill. So the thread also pauses after this time, or after as long as its last pause took. */
const TURN_MS_MIN = 2;
const RECORDS_PER_CHECK = 64;
/** V8 copies to and from shared memory byte by byte unless both ends are aligned alike. So records are never copied there one by one. */
const ALIGNMENT = 8;

export class RecordSender {
  readonly #shared = new Uint8Array(new SharedArrayBuffer(SHARED_BYTES));

  /** One at a time. Returns the last blocks. Whenever the shared memory is full before that, `stage` gets the blocks so far. */
  async pack(records: Iterable<RecordSpan>, stage: (blocks: Uint8Array[]) => Promise<void>): Promise<Uint8Array[]> {
    const blocks: Uint8Array[] = [];
    let end = 0;
    for await (const block of blocksOf(records)) {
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

/** Each block overwrites the one before. */
async function* blocksOf(records: Iterable<RecordSpan>): AsyncIterable<Uint8Array> {
  const [rest, writer] = [records[Symbol.iterator](), new Writer()];
  let block = new BlockWriter(writer);
  for (let turnMs = TURN_MS_MIN; fill(block, rest, turnMs);) {
    const isFull = block.bytes >= BLOCK_BYTES;
    if (isFull) {
      yield block.finish();
      block = new BlockWriter(writer.truncate(0));
    }
    const pausedMs = performance.now();
    await (isFull ? setImmediate() : setTimeout(TURN_MS_MIN));
    turnMs = Math.max(TURN_MS_MIN, performance.now() - pausedMs);
  }
  yield block.finish();
  writer.release();
}

/** Adds records until the block is full or the time is up. Returns false after the last record. */
function fill(block: BlockWriter, records: Iterator<RecordSpan>, durationMs: number): boolean {
  const endMs = performance.now() + durationMs;
  for (let count = 1; block.bytes < BLOCK_BYTES; count += 1) {
    const next = records.next();
    if (next.done === true) return false;
    block.add(next.value);
    if (count % RECORDS_PER_CHECK === 0 && performance.now() > endMs) break;
  }
  return true;
}

export class RecordReceiver {
  readonly #staged: Uint8Array[] = [];

  stage(blocks: readonly Uint8Array[]): void {
    this.#staged.push(...blocks.map(copyBytes));
  }

  /** The records of all staged blocks, and then those of `last`. Each is valid until the next one is read. */
  take(last: readonly Uint8Array[]): Iterable<RecordSpan> {
    return recordsOf([...this.#staged.splice(0), ...last]);
  }
}

function* recordsOf(blocks: readonly Uint8Array[]): Iterable<RecordSpan> {
  const [span, copy] = [new RecordSpan(), new Writer()];
  for (const bytes of blocks) {
    const block = new Block(copy.truncate(0).raw(bytes).written);
    for (let place = 0; place < block.length; place += 1) yield block.show(place, span);
  }
  copy.release();
}
