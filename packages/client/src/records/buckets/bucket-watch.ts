/**
 * Decodes the events of a watch for a bucket. An invalid value becomes an `invalid` event, and the watch continues.
 * The events of index keys are omitted.
 *
 * State: the last call of `next`, the last position returned, and an event that was read ahead. Invariants: events keep
 * their order, however long a validator takes; `cursor` does not pass an event that has not been returned.
 */
import { isIndexKey } from '@kvorum/common/internal';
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
  /** Whether an event has left the source and has not been returned. */
  #isBehind = false;
  #ahead: WatchEvent | undefined;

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
    return (this.#isBehind ? this.#returned : this.#source).cursor;
  }

  next(): Promise<Next<Value>> {
    return this.#read(
      () => this.#takeOne(),
      async (events) => (await this.#decodeAll(events))[0] as BucketEvent<Value>,
    );
  }

  batches(): AsyncIterableIterator<BucketEvent<Value>[]> {
    const source = this.#source.batches();
    const take = async (): Promise<WatchEvent[]> => {
      const first = this.#takeAhead();
      const next = first.length === 0 || first.some(hasMore) ? await source.next() : undefined;
      return next?.done === false ? [...first, ...next.value] : first;
    };
    // Decoding takes many microtasks, in which the batches of other watches were released too.
    return this.batchesOf(() => this.#read(take, (events) => this.#decodeAll(events).finally(timeSlice)));
  }

  close(): Promise<void> {
    this.#ahead = undefined;
    return this.#source.close();
  }

  /** `take` returns no event at the end of the watch. */
  #read<Decoded>(
    take: () => Promise<WatchEvent[]>,
    decode: (events: WatchEvent[]) => Promise<Decoded>,
  ): Promise<IteratorResult<Decoded, undefined>> {
    const result = this.#previousCall.then(async (): Promise<IteratorResult<Decoded, undefined>> => {
      let events = await take();
      while (events.length > 0 && events.every(isOfIndex)) events = await take();
      if (events.length === 0) return { done: true, value: undefined };
      this.#isBehind = true;
      const value = await decode(events);
      this.#isBehind = this.#ahead !== undefined;
      this.#returned = events.at(-1) as WatchEvent;
      return { done: false, value };
    });
    this.#previousCall = result.catch(() => this.close());
    return result;
  }

  /** Takes an event, and the events of index keys that follow it in its transaction. */
  async #takeOne(): Promise<WatchEvent[]> {
    const events = this.#takeAhead();
    while (events.length === 0 || hasMore(events.at(-1))) {
      const next = await this.#source.next();
      if (next.done === true) break;
      this.#isBehind ||= !isOfIndex(next.value);
      if (events.length > 0 && !isOfIndex(next.value)) {
        this.#ahead = next.value;
        break;
      }
      events.push(next.value);
    }
    return events;
  }

  #takeAhead(): WatchEvent[] {
    const events = this.#ahead === undefined ? [] : [this.#ahead];
    this.#ahead = undefined;
    return events;
  }

  async #decodeAll(events: readonly WatchEvent[]): Promise<BucketEvent<Value>[]> {
    const decoded: BucketEvent<Value>[] = [];
    for (const [at, event] of events.entries()) {
      if (isOfIndex(event)) continue;
      let last = at;
      while (hasMore(events[last]) && isOfIndex(events[last + 1])) last += 1;
      decoded.push('key' in event ? await this.#decode(event, events[last] as WatchKeyEvent) : event);
    }
    return decoded;
  }

  /** `last` is the event, or the last omitted one that follows it in its transaction. */
  async #decode(event: Extract<WatchEvent, WatchKeyEvent>, last: WatchKeyEvent): Promise<BucketEvent<Value>> {
    const key = this.#format.shortKey(event.keyText);
    if (event.type !== 'put') return keyEvent({ type: event.type, key }, event, last);
    const { isState, version } = event;
    const entry = await this.#format.entryOrError(key, { value: storedValueOf(event), version });
    if (!(entry instanceof InvalidValueError))
      return keyEvent({ type: 'put', key, value: entry.value, isState }, event, last);
    this.#format.report(entry);
    return keyEvent({ type: 'invalid', key, error: entry, isState }, event, last);
  }
}

function isOfIndex(event: WatchEvent | undefined): boolean {
  return event !== undefined && 'key' in event && isIndexKey(event.keyText);
}

function hasMore(event: WatchEvent | undefined): boolean {
  return event !== undefined && 'key' in event && event.hasMore;
}

function keyEvent<const Head>(
  head: Head,
  source: WatchKeyEvent,
  last: WatchKeyEvent,
): Head & Omit<WatchKeyEvent, 'key' | 'keyText'> {
  const { version, revision, group } = source;
  return {
    ...head,
    version,
    revision,
    group,
    hasMore: last.hasMore,
    get cursor() {
      return last.cursor;
    },
  };
}
