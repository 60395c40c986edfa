/**
 * Repairs the marked records of one index in the background, one batch at a time.
 *
 * State: the records that wait, those of the running batch, and how a repair has failed. Invariants: no failure reaches
 * a caller; after one, nothing is repaired until `resume`, because a reader's token or a full quota would refuse every
 * batch.
 */
import { KvorumError } from '@kvorum/common';
import type { IndexMark } from '@kvorum/common/internal';
import type { ClientContext } from '../../calls/context.ts';
import { readStored } from './commit-plans.ts';
import { warnOfDuplicate } from './index-warnings.ts';
import { KeySource } from './key-source.ts';
import type { MarkedRecord } from './unsettled-records.ts';
import { isEntryMark } from './unsettled-records.ts';
import type { Repair } from './repair.ts';
import { repair } from './repair.ts';
import type { StoredIndex } from './stored-index.ts';

/** A repair reads for all of its records at once, and must leave the client's queue to the application. */
const BATCH_RECORDS_MAX = 250;

type Failure = 'refusal' | 'outage';

interface Waiting extends Repair {
  readonly record: MarkedRecord;
  readonly marks: readonly IndexMark[];
}

export class RepairQueue {
  readonly #context: ClientContext;
  readonly #onRepaired: (records: readonly MarkedRecord[]) => void;
  readonly #waiting = new Map<string, Waiting>();
  readonly #running = new Set<string>();
  #draining: Promise<void> | undefined;
  #failure: Failure | undefined;

  constructor(context: ClientContext, onRepaired: (records: readonly MarkedRecord[]) => void) {
    this.#context = context;
    this.#onRepaired = onRepaired;
  }

  /** Whether the repairs have stopped for a passing cause, such as a failover. */
  get isInterrupted(): boolean {
    return this.#failure === 'outage';
  }

  add(index: StoredIndex, records: readonly MarkedRecord[]): void {
    if (this.#failure !== undefined) return;
    for (const record of records) {
      const { key, stored } = record;
      const marks = merged(this.#waiting.get(key)?.marks ?? [], record.marks);
      this.#waiting.set(key, { index, key, stored, marks, record });
    }
    if (this.#waiting.size > 0) this.#draining ??= this.#drain();
  }

  /** Whether the record with this key waits, or is being repaired. */
  has(key: string): boolean {
    return this.#waiting.has(key) || this.#running.has(key);
  }

  /** Resolves once no record waits. */
  async drained(): Promise<void> {
    await this.#draining;
  }

  resume(): void {
    this.#failure = undefined;
  }

  async #drain(): Promise<void> {
    try {
      while (this.#waiting.size > 0) await this.#repairWaiting().finally(() => this.#running.clear());
    } catch (error) {
      this.#failure = failureOf(error);
      this.#waiting.clear();
    }
    this.#draining = undefined;
  }

  async #repairWaiting(): Promise<void> {
    // Of two records that want one unique value, the older one gets it.
    const oldestFirst = [...this.#waiting.values()].sort((a, b) => (a.stored?.version ?? 0) - (b.stored?.version ?? 0));
    const batch = oldestFirst.slice(0, BATCH_RECORDS_MAX);
    for (const { key } of batch) {
      this.#waiting.delete(key);
      this.#running.add(key);
    }
    const source = await KeySource.open(this.#context, {});
    const { changed, duplicates, invalid } = await repair(source, batch);
    for (const { index, key, holder } of duplicates) warnOfDuplicate(this.#context, index, key, holder);
    const changedKeys = new Set(changed.map(({ key }) => key));
    const unfinished = batch.filter(({ key, marks }) => changedKeys.has(key) && marks.some(isEntryMark));
    const stillMarked = new Set([...duplicates, ...invalid, ...unfinished].map(({ key }) => key));
    this.#onRepaired(batch.filter(({ key }) => !stillMarked.has(key)).map(({ record }) => record));
    await Promise.all(unfinished.map((each) => this.#addAgain(source, each)));
  }

  /** No later round reads the marks of a changed record's entries again, so they stay in the queue. */
  async #addAgain(source: KeySource, earlier: Waiting): Promise<void> {
    const { index, key } = earlier;
    const stored = await readStored(source, index.format.fullKey(key));
    const next = this.#waiting.get(key) ?? { ...earlier, stored };
    this.#waiting.set(key, { ...next, marks: merged(earlier.marks, next.marks) });
  }
}

function failureOf(error: unknown): Failure | undefined {
  if (!(error instanceof KvorumError)) return 'refusal';
  // A conflict says nothing about later repairs. A deleted index, for example, may be built again at once.
  if (error.code === 'conflict') return undefined;
  return error.retryable ? 'outage' : 'refusal';
}

/** A later mark replaces an earlier one with the same changed key. */
function merged(earlier: readonly IndexMark[], later: readonly IndexMark[]): IndexMark[] {
  const isRenewed = ({ changedKey }: IndexMark) =>
    later.some((mark) => Buffer.compare(mark.changedKey, changedKey) === 0);
  return [...earlier.filter((mark) => !isRenewed(mark)), ...later];
}
