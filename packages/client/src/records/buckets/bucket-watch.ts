/**
 * Decodes the events of a watch for a bucket. An invalid value becomes an `invalid` event, and the watch continues.
 *
 * State: the last call of `next`, and the last position returned. Invariants: events keep their order, however long a
 * validator takes; `cursor` does not pass an event that is still being validated.
 */
import { timeSlice } from '../../calls/boundary/time-slices.ts';
import { WatchIterator } from '../../coordination/watch/watch-iterator.ts';
import type { Watch, WatchEvent, WatchKeyEvent } from '../../coordination/watch/watch.ts';
import type { BucketFormat } from './bucket-format.ts';
import type { BucketEvent } from './buckets.ts';
import { InvalidValueError } from './invalid-value-error.ts';
import { storedValueOf } from '../../calls/boundary/large-redis-values.ts';

type Next<Value> = IteratorResult<BucketEvent<Value>, undefined>;

export class BucketWatch<Value> extends WatchIterator implements Watch<BucketEvent<Value>> {
  readonly #source: Watch;
  readonly #format: BucketFormat<Value>;
  #previousCall: Promise<unknown> = Promise.resolve();
  #returned: Pick<Watch, 'cursor'>;
  #isDecoding = false;

  constructor(source: Watch, format: BucketFormat<Value>) {
    super();
    this.#source = source;
    this.#format = format;
    this.#returned = { cursor: source.cursor };
  }

  get ready(): Promise<void> {
    return this.#source.ready;
  }

  get cursor(): string | undefined {
    return (this.#isDecoding ? this.#returned : this.#source).cursor;
  }

  next(): Promise<Next<Value>> {
    return this.#read(this.#source, (event) => this.#decode(event));
  }

  batches(): AsyncIterableIterator<BucketEvent<Value>[]> {
    const source = this.#source.batches();
    return this.batchesOf(() => this.#read(source, (events) => this.#decodeAll(events)));
  }

  close(): Promise<void> {
    return this.#source.close();
  }

  #read<Raw extends WatchEvent | WatchEvent[], Decoded>(
    source: AsyncIterator<Raw>,
    decode: (raw: Raw) => Promise<Decoded>,
  ): Promise<IteratorResult<Decoded, undefined>> {
    const result = this.#previousCall.then(async (): Promise<IteratorResult<Decoded, undefined>> => {
      const next = await source.next();
      if (next.done === true) return { done: true, value: undefined };
      this.#isDecoding = true;
      const value = await decode(next.value);
      this.#isDecoding = false;
      const raw: WatchEvent | WatchEvent[] = next.value;
      this.#returned = Array.isArray(raw) ? (raw.at(-1) as WatchEvent) : raw;
      return { done: false, value };
    });
    this.#previousCall = result.catch(() => this.close());
    return result;
  }

  async #decodeAll(events: readonly WatchEvent[]): Promise<BucketEvent<Value>[]> {
    const decoded: BucketEvent<Value>[] = [];
    for (const event of events) decoded.push(await this.#decode(event));
    // Decoding takes many microtasks, in which the batches of other watches were released too.
    await timeSlice();
    return decoded;
  }

  async #decode(event: WatchEvent): Promise<BucketEvent<Value>> {
    if (!('key' in event)) return event;
    const key = this.#format.shortKey(event.keyText);
    if (event.type !== 'put') return keyEvent({ type: event.type, key }, event);
    const { isState, version } = event;
    const entry = await this.#format.entryOrError(key, { value: storedValueOf(event), version });
    if (!(entry instanceof InvalidValueError))
      return keyEvent({ type: 'put', key, value: entry.value, isState }, event);
    this.#format.report(entry);
    return keyEvent({ type: 'invalid', key, error: entry, isState }, event);
  }
}

function keyEvent<const Head>(head: Head, source: WatchKeyEvent): Head & Omit<WatchKeyEvent, 'key' | 'keyText'> {
  const { version, revision, group, hasMore } = source;
  return {
    ...head,
    version,
    revision,
    group,
    hasMore,
    get cursor() {
      return source.cursor;
    },
  };
}
