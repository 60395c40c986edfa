/**
 * Carries the records of a commit to the tree's thread, as blocks in shared memory that every commit reuses. Buffers in messages would
 * cost two more copies, and tens of MiB until the thread collects them.
 *
 * Invariant: the sender overwrites a block only after the call that carried it has ended.
 */
import { setImmediate } from 'node:timers/promises';
import { copyBytes, Writer } from '@kvorum/common';
import { RecordSpan } from '../../../core/index.ts';
import { Block, BlockWriter } from '../lsm-tree/block.ts';

/** Holds a usual flush. The system allocates only the pages that are used. */
const SHARED_BYTES = 6 * 1024 * 1024;
/** The main thread makes one block per turn. */
const BLOCK_BYTES = 256 * 1024;
/** V8 copies to and from shared memory byte by byte unless both ends are aligned alike. So records are never copied there one by one. */
const ALIGNMENT = 8;

export class RecordSender {
  readonly #shared = new Uint8Array(new SharedArrayBuffer(SHARED_BYTES));

  /** One at a time. Returns the last blocks. Whenever the shared memory is full before that, `stage` gets the blocks so far. */
  async pack(records: Iterable<RecordSpan>, stage: (blocks: Uint8Array[]) => Promise<void>): Promise<Uint8Array[]> {
    const blocks: Uint8Array[] = [];
    let end = 0;
    for (const block of blocksOf(records)) {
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
      if (block.length >= BLOCK_BYTES) await setImmediate();
    }
    return blocks;
  }
}

/** Each block overwrites the one before. */
function* blocksOf(records: Iterable<RecordSpan>): Iterable<Uint8Array> {
  const writer = new Writer();
  let block = new BlockWriter(writer);
  for (const record of records) {
    block.add(record);
    if (block.bytes < BLOCK_BYTES) continue;
    yield block.finish();
    block = new BlockWriter(writer.truncate(0));
  }
  yield block.finish();
  writer.release();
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
