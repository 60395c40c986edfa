/** Copies the next of a parent's stored records into its shadows. No flush may overlap that. Stateless. */
import { Writer } from '@kvorum/common';
import type { Division } from '../../state/division.ts';
import { tallyOf } from '../../state/record-fates.ts';
import { keyAfter } from '../../storage/key-order.ts';
import type { FlushSteps, StateRecord } from '../../storage/record-span.ts';
import { RecordSpan } from '../../storage/record-span.ts';
import { SkipBudget } from '../../storage/skip-budget.ts';
import type { AppliedStateStorage } from '../../storage/storage-ports.ts';
import { DividedRecords } from './divided-records.ts';
import type { Progress } from './progress.ts';
import { addToTally, encodeProgress, noProgress, storedProgress } from './progress.ts';

export interface CopySizes {
  /** The size of one read, which takes one turn of the event loop. */
  readonly chunkBytes: number;
  /** The size of one commit. */
  readonly commitBytes: number;
}

/** The steps of one commit. They begin the shadows if the parent has none, and return the bytes written. */
export function* copySteps(storage: AppliedStateStorage, division: Division, sizes: CopySizes): FlushSteps<number> {
  const stored = storedProgress(storage, division.parent);
  const progress = stored ?? noProgress(division.counts);
  const divided = new DividedRecords(division);
  let { cursor, copiedBytes } = progress;
  // A chunk of tombstones adds no bytes, so the number of reads is bounded too.
  for (let bytes = 0; cursor && Math.max(bytes, divided.bytes) < sizes.commitBytes; bytes += sizes.chunkBytes) {
    const range = { start: cursor, end: undefined };
    let chunk: readonly StateRecord[] = [];
    const read = (): void => {
      const view = storage.snapshot(division.parent, range);
      try {
        chunk = view.next(sizes.chunkBytes, new SkipBudget());
      } finally {
        view.close();
      }
    };
    yield { type: 'read', read };
    copiedBytes += divide(chunk, divided, progress);
    const last = chunk.at(-1);
    cursor = last && keyAfter(last.key);
  }
  const note = encodeProgress({ ...progress, cursor, copiedBytes });
  yield { type: 'write', records: [], shadows: { type: stored ? 'extend' : 'begin', records: divided.byHeir(), note } };
  return divided.bytes;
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
