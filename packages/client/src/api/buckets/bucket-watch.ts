/**
 * Decodes the events of a watch for a bucket. An invalid value becomes an `invalid` event, and the watch continues.
 *
 * State: the last call of `next`, and the last position returned. Invariants: events keep their order, however long a validator
 * takes; `cursor` does not pass an event that is still being validated.
 */
import type { Watch, WatchEvent, WatchKeyEvent } from '../watch/watch.ts';
import type { BucketFormat } from './bucket-format.ts';
import type { BucketEvent } from './buckets.ts';
import { InvalidValueError } from './invalid-value-error.ts';

type Next<Value> = IteratorResult<BucketEvent<Value>, undefined>;

export class BucketWatch<Value> implements Watch<BucketEvent<Value>> {
  readonly #source: Watch;
  readonly #format: BucketFormat<Value>;
  #previousCall: Promise<unknown> = Promise.resolve();
  #returned: Pick<Watch, 'cursor'>;
  #isDecoding = false;

  constructor(source: Watch, format: BucketFormat<Value>) {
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
    const next = this.#previousCall.then(() => this.#take());
    this.#previousCall = next.catch(() => this.close());
    return next;
  }

  async return(): Promise<Next<Value>> {
    await this.close();
    return { done: true, value: undefined };
  }

  close(): Promise<void> {
    return this.#source.close();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #take(): Promise<Next<Value>> {
    const next = await this.#source.next();
    if (next.done === true) return { done: true, value: undefined };
    this.#isDecoding = true;
    const value = await this.#decode(next.value);
    this.#isDecoding = false;
    this.#returned = next.value;
    return { done: false, value };
  }

  async #decode(event: WatchEvent): Promise<BucketEvent<Value>> {
    if (!('key' in event)) return event;
    const key = this.#format.shortKey(event.keyText);
    if (event.type !== 'put') return keyEvent({ type: event.type, key }, event);
    const { isState, value, version } = event;
    const entry = await this.#format.entryOrError(key, { value, version });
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
