/** Copies the next of a parent's stored records into its shadows. No flush may overlap that. */
import { Writer } from '@kvorum/common';
import type { Division } from '../../state/splits/division.ts';
import { tallyOf } from '../../state/heirs/record-fates.ts';
import { keyAfter } from '../../storage/key-order.ts';
import type { FlushSteps, StateRecord } from '../../storage/record-span.ts';
import { RecordSpan } from '../../storage/record-span.ts';
import { SkipBudget } from '../../storage/skip-budget.ts';
import type { AppliedStateStorage } from '../../storage/storage-ports.ts';
import { DividedRecords, TURN } from './divided-records.ts';
import type { Progress } from './progress.ts';
import { addToTally, encodeProgress, noProgress, storedProgress } from './progress.ts';

export interface CopySizes {
  /** The size of one read. A read that finds the disk cold is repeated, so reads are small. */
  readonly chunkBytes: number;
  /** The size of one commit. */
  readonly commitBytes: number;
}

/** The work of one commit. */
export interface Copied {
  /** A chunk counts in full even if it held only tombstones. */
  readonly readBytes: number;
  readonly writtenBytes: number;
}

/** The steps of one commit. They begin the shadows if the parent has none. */
export function* copySteps(storage: AppliedStateStorage, division: Division, sizes: CopySizes): FlushSteps<Copied> {
  const stored = storedProgress(storage, division.parent);
  const copy = new Copy(storage, division, sizes, stored ?? noProgress(division.counts));
  while (copy.wantsMore) yield { type: 'read', read: () => copy.readTurn() };
  const { divided, progress, readBytes } = copy;
  const note = encodeProgress(progress);
  yield { type: 'write', records: [], shadows: { type: stored ? 'extend' : 'begin', records: divided.byHeir(), note } };
  divided.onWritten();
  return { readBytes, writtenBytes: divided.bytes };
}

/** State: the records of one commit so far, and the progress that includes them. */
class Copy {
  readonly divided: DividedRecords;
  progress: Progress;
  readBytes = 0;
  readonly #storage: AppliedStateStorage;
  readonly #division: Division;
  readonly #sizes: CopySizes;

  constructor(storage: AppliedStateStorage, division: Division, sizes: CopySizes, progress: Progress) {
    this.#storage = storage;
    this.#division = division;
    this.#sizes = sizes;
    this.progress = progress;
    this.divided = new DividedRecords(division);
  }

  get wantsMore(): boolean {
    return this.progress.cursor !== undefined && Math.max(this.readBytes, this.divided.bytes) < this.#sizes.commitBytes;
  }

  /**
   * Reads as many chunks as one turn of the event loop may divide, because the turns of a busy node are few. Throws
   * `COLD`, and keeps the chunks before the cold one.
   */
  readTurn(): void {
    const start = this.progress.cursor as Uint8Array;
    const view = this.#storage.snapshot(this.#division.parent, { start, end: undefined });
    const budget = new SkipBudget();
    const endBytes = this.readBytes + TURN.bytes;
    let records = 0;
    try {
      while (this.wantsMore && records < TURN.records && this.readBytes < endBytes && !budget.isSpent) {
        const chunk = view.next(this.#sizes.chunkBytes, budget);
        this.#add(chunk);
        records += chunk.length;
      }
    } finally {
      view.close();
    }
  }

  #add(chunk: readonly StateRecord[]): void {
    const bytes = divide(chunk, this.divided, this.progress);
    const last = chunk.at(-1);
    const copiedBytes = this.progress.copiedBytes + bytes;
    this.progress = { ...this.progress, cursor: last && keyAfter(last.key), copiedBytes };
    this.readBytes += Math.max(bytes, this.#sizes.chunkBytes);
  }
}

/** Adds and counts the records that are no tombstones, and returns their size. */
function divide(chunk: readonly StateRecord[], divided: DividedRecords, progress: Progress): number {
  const joined = new Writer();
  const span = new RecordSpan();
  let bytes = 0;
  for (const { key, value } of chunk) {
    if (value === undefined) continue;
    joined.truncate(0).raw(key).raw(value);
    const heirs = divided.add(span.moveTo(joined.memory, 0, key.length, joined.length, false));
    const tally = tallyOf(span);
    if (tally !== undefined) for (const heir of heirs) addToTally(progress, heir, tally, 1);
    bytes += joined.length;
  }
  joined.release();
  return bytes;
}
