/**
 * Broadcasts a client's connection events to any number of readers, including none. Each reader has its own bounded
 * buffer, and loses the oldest events if it falls behind. Nothing here throws into the client.
 */
import { timeSlice } from '../boundary/time-slices.ts';

const BUFFERED_EVENTS_MAX = 256;

interface Reader<Event> {
  readonly buffer: Event[];
  /** The pending calls of `next`. */
  readonly waiting: (() => void)[];
  readonly onEnd: (() => void) | undefined;
}

/** Broadcasts events to async iterators. Each iterator buffers up to 256 events and drops the oldest beyond that. */
export class EventStream<Event> {
  readonly #readers = new Set<Reader<Event>>();
  #closed = false;

  /** Delivers an event to every subscriber. Never blocks or throws. */
  push(event: Event): void {
    for (const reader of this.#readers) {
      reader.buffer.push(event);
      if (reader.buffer.length > BUFFERED_EVENTS_MAX) reader.buffer.shift();
      wake(reader);
    }
  }

  /** Ends every iterator once it has yielded its buffered events. */
  close(): void {
    this.#closed = true;
    for (const reader of this.#readers) this.#end(reader);
  }

  /** Returns an iterator that yields `initial`, then every later event. `onEnd` is called once no more can come. */
  subscribe(initial: readonly Event[], onEnd?: () => void): AsyncIterableIterator<Event> {
    const reader: Reader<Event> = { buffer: [...initial], waiting: [], onEnd };
    this.#readers.add(reader);
    if (this.#closed) this.#end(reader);
    const next = async (): Promise<IteratorResult<Event>> => {
      for (;;) {
        await timeSlice();
        const event = reader.buffer.shift();
        if (event !== undefined) return { done: false, value: event };
        if (!this.#readers.has(reader)) return { done: true, value: undefined };
        await new Promise<void>((resolve) => reader.waiting.push(resolve));
      }
    };
    const iterator: AsyncIterableIterator<Event> = {
      next,
      return: () => {
        reader.buffer.length = 0;
        this.#end(reader);
        return Promise.resolve({ done: true, value: undefined });
      },
      [Symbol.asyncIterator]: () => iterator,
    };
    return iterator;
  }

  #end(reader: Reader<Event>): void {
    if (this.#readers.delete(reader)) reader.onEnd?.();
    wake(reader);
  }
}

function wake(reader: Reader<unknown>): void {
  for (const resume of reader.waiting.splice(0)) resume();
}
