/**
 * Decodes a mirror for a bucket. Validators may be asynchronous, so the decoded entries follow the source in steps.
 *
 * State: the valid entries, the invalid keys, and the latest change of each key that waits for the next step.
 * Invariants: a step takes all waiting changes and shows them at once, so it never splits a transaction or a reload; at
 * most one change per key waits.
 */
import type { KvorumError } from '@kvorum/common';
import { isIndexKey } from '@kvorum/common/internal';
import { callReporting, Listeners } from '../../coordination/watch/listeners.ts';
import { forEachInSlices } from '../../calls/boundary/time-slices.ts';
import type { OpenMirror } from '../../coordination/watch/open-mirror.ts';
import type { Mirror, MirrorChange } from '../../coordination/watch/watch.ts';
import type { BucketFormat } from './bucket-format.ts';
import type { BucketChange, BucketEntry, BucketMirror } from './buckets.ts';
import { InvalidValueError } from './invalid-value-error.ts';

type Change = Pick<MirrorChange, 'type' | 'entry'>;

export class DecodedMirror<Value> implements BucketMirror<Value> {
  readonly invalid = new Map<string, InvalidValueError>();
  readonly #source: Mirror;
  readonly #format: BucketFormat<Value>;
  readonly #entries = new Map<string, BucketEntry<Value>>();
  readonly #listeners = new Listeners<BucketChange<Value>>();
  readonly #waiting = new Map<string, Change>();
  /** The last step that was scheduled. It never rejects. */
  #step: Promise<void> = Promise.resolve();

  /** `source` must come from `Client.mirror`. */
  static async open<Value>(source: Mirror, format: BucketFormat<Value>): Promise<BucketMirror<Value>> {
    const mirror = new DecodedMirror(source as OpenMirror, format);
    await mirror.#step;
    return mirror;
  }

  private constructor(source: OpenMirror, format: BucketFormat<Value>) {
    this.#source = source;
    this.#format = format;
    for (const [key, entry] of source.entries()) this.#enqueue(key, { type: 'put', entry });
    source.onApplied = (changes) => {
      for (const change of changes) this.#enqueue(change.keyText, change);
    };
  }

  get size(): number {
    return this.#entries.size;
  }

  get isStale(): boolean {
    return this.#source.isStale;
  }

  get closed(): Promise<KvorumError | undefined> {
    return this.#source.closed;
  }

  get(key: string): BucketEntry<Value> | undefined {
    return this.#entries.get(key);
  }

  has(key: string): boolean {
    return this.#entries.has(key);
  }

  entries(): IterableIterator<[string, BucketEntry<Value>]> {
    const sortable = Array.from(this.#entries, (pair) => ({ pair, bytes: Buffer.from(pair[0]) }));
    sortable.sort((a, b) => a.bytes.compare(b.bytes));
    return sortable.map(({ pair }) => pair).values();
  }

  onChange(listener: (change: BucketChange<Value>) => void): () => void {
    return this.#listeners.add(listener);
  }

  close(): Promise<void> {
    this.#listeners.clear();
    return this.#source.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** The source reports a whole transaction or reload synchronously, so no step starts in the middle of one. */
  #enqueue(fullKey: string, change: Change): void {
    if (isIndexKey(fullKey)) return;
    if (this.#waiting.size === 0) this.#step = this.#step.then(() => this.#takeStep());
    this.#waiting.set(this.#format.shortKey(fullKey), change);
  }

  async #takeStep(): Promise<void> {
    const taken = [...this.#waiting];
    this.#waiting.clear();
    const decoding: Promise<BucketEntry<Value> | InvalidValueError | undefined>[] = [];
    await forEachInSlices(taken, ([key, { entry }]) =>
      decoding.push(Promise.resolve(entry && this.#format.entryOrError(key, entry))),
    );
    const decoded = await Promise.all(decoding);
    const changes = taken.flatMap(([key, { type }], index) => this.#show(key, type, decoded[index]) ?? []);
    for (const error of decoded)
      if (error instanceof InvalidValueError) callReporting(() => this.#format.report(error));
    await forEachInSlices(changes, (change) => this.#listeners.notify(change));
  }

  /** Returns undefined for the removal of a key that was never shown. */
  #show(
    key: string,
    type: Change['type'],
    entry: BucketEntry<Value> | InvalidValueError | undefined,
  ): BucketChange<Value> | undefined {
    const previous = this.#entries.get(key);
    const wasPresent = this.#entries.delete(key) || this.invalid.delete(key);
    if (entry instanceof InvalidValueError) {
      this.invalid.set(key, entry);
      return { type: 'invalid', key, entry: undefined, previous };
    }
    if (entry !== undefined) this.#entries.set(key, entry);
    return entry !== undefined || wasPresent ? { type, key, entry, previous } : undefined;
  }
}
