/**
 * Reads what commands will read, before they are applied. A probe changes no state, and its results are discarded.
 *
 * While the disk is fast, a sample of the reads is enough: it only has to notice when the disk has become slow.
 */
import { COLD, isWarm } from '../storage/cold-read.ts';
import type { AppliedStateStorage } from '../storage/storage-ports.ts';

/** The intervals between samples cycle from 1 to this. A fixed one could always hit the same kind of step. */
const SAMPLE_INTERVAL_MAX = 15;

export class ReadProbe {
  readonly #storage: Pick<AppliedStateStorage, 'isSlow'>;
  #interval = 8;
  #skipped = 0;
  #isCold = false;
  #listedEntries = 0;

  constructor(storage: Pick<AppliedStateStorage, 'isSlow'>) {
    this.#storage = storage;
  }

  /** The number of index entries in the lists that were read since the last `end`. */
  get listedEntries(): number {
    return this.#listedEntries;
  }

  countListed(entries: number): void {
    this.#listedEntries += entries;
  }

  /** Whether the next command or key is to be probed. It counts as `weight` of them. */
  takeSample(weight = 1): boolean {
    this.#skipped += weight;
    if (this.#skipped < this.#interval) return this.#storage.isSlow === true;
    this.#skipped = 0;
    this.#interval = (this.#interval % SAMPLE_INTERVAL_MAX) + 1;
    return true;
  }

  /** A cold read does not stop the probe, so that the loads of all its reads overlap. */
  read(read: () => unknown): void {
    if (!isWarm(read, undefined)) this.#isCold = true;
  }

  /** Throws `COLD` if any read since the last call was cold. */
  end(): void {
    this.#listedEntries = 0;
    if (!this.#isCold) return;
    this.#isCold = false;
    throw COLD;
  }
}
