/**
 * The async iterator over a watcher of the core.
 *
 * State: the calls of `next` that wait, and how the watch has ended. Invariants: an error is thrown once, after the
 * events that preceded it; an abort discards the buffered events; an ended watch holds no listener, hook, timer or
 * stream; an event leaves the buffer only in the time slice in which it is returned.
 */
import { KvorumError } from '@kvorum/common';
import type { KeySelection, Watcher, WatchItem } from '../../core/index.ts';
import { clientClosed } from '../../core/steps/errors.ts';
import { checkSignal } from '../../calls/options/arguments.ts';
import { cancelled, onAbort } from '../../calls/boundary/bridge.ts';
import { rejectInCaller } from '../../calls/boundary/call-error.ts';
import { runInSlice } from '../../calls/boundary/time-slices.ts';
import { isTracing, traceCall } from '../../calls/boundary/tracing.ts';
import { formatCursor } from './cursor-text.ts';
import { batchEventOf, eventOf, withOwnFields } from './events.ts';
import { WatchIterator } from './watch-iterator.ts';
import { specOf } from './watch-options.ts';
import type { Watch, WatchEvent, WatchOptions } from './watch.ts';
import type { ClientScope } from '../../calls/client-scope.ts';

type Next<Value = WatchEvent> = IteratorResult<Value, undefined>;

interface Waiter<T> {
  readonly resolve: (result: T) => void;
  readonly reject: (error: KvorumError) => void;
}

/** A call of `next`. It receives the first item, or undefined at the end, and may take further items. */
type Reader = Waiter<WatchItem | undefined>;

/** A consumer handles a batch without yielding to the event loop, so batches are small. */
const BATCH_EVENTS_MAX = 256;

const DONE = { done: true, value: undefined } as const;
const doNothing = (): void => undefined;
const SETTLED: Waiter<void> = { resolve: doNothing, reject: doNothing };

/** Opens a watch of the application, which is traced until it is ready. */
export function openWatch(scope: ClientScope, options: WatchOptions): Watch {
  const watch = new OpenWatch(scope, options);
  // The watch reports its own errors.
  if (isTracing()) traceCall('watch', () => watch.ready).catch(() => undefined);
  return watch;
}

export class OpenWatch extends WatchIterator implements Watch {
  readonly ready: Promise<void>;
  readonly #keys: KeySelection;
  /** The key or prefix that errors name. */
  readonly #subject: unknown;
  readonly #watcher: Watcher;
  readonly #waiters: Reader[] = [];
  readonly #cleanups: (() => void)[] = [];
  #readiness: Waiter<void> = SETTLED;
  /** The error that the iterator has yet to throw. */
  #error: KvorumError | undefined;
  #isEnded = false;
  #isScheduled = false;

  constructor(scope: ClientScope, options: WatchOptions, narrowing?: Pick<KeySelection, 'isExpiryFeed' | 'beside'>) {
    super();
    const { context, keyScope, shutdown } = scope;
    const signal = checkSignal(options);
    const spec = specOf(options, keyScope);
    const keys = { ...spec.keys, ...narrowing };
    this.#keys = keys;
    this.#subject = options.key ?? options.prefix;
    this.ready = new Promise((resolve) => {
      this.#readiness = { resolve, reject: (error) => resolve(this.#failReady(error)) };
    });
    this.#watcher = context.core.watches.watch(
      { ...spec, keys },
      {
        onReady: () => {
          this.#readiness.resolve();
          this.#readiness = SETTLED;
        },
        onItems: () => this.#schedule(),
        onError: (error) => this.#end(error),
      },
    );
    if (signal?.aborted === true) this.#discard(cancelled(signal, 'the watch'));
    else if (shutdown.calls.isDraining) this.#discard(clientClosed());
    if (!this.#isEnded) this.#listenForEnd(scope, signal);
  }

  get cursor(): string | undefined {
    const { cursor } = this.#watcher;
    return cursor && formatCursor(cursor, this.#keys);
  }

  get bufferedBytes(): number {
    return this.#watcher.bufferedBytes;
  }

  next(): Promise<Next> {
    return this.#read((item) => withOwnFields(eventOf(item, this.#keys)));
  }

  batches(): AsyncIterableIterator<WatchEvent[]> {
    return this.batchesOf(() => this.#read((first) => this.#batchFrom(first)));
  }

  close(): Promise<void> {
    this.#discard();
    return Promise.resolve();
  }

  #listenForEnd({ context, shutdown }: ClientScope, signal: AbortSignal | undefined): void {
    this.#cleanups.push(
      shutdown.calls.keepAlive(),
      shutdown.calls.onDrain(() => this.#discard()),
      context.watchSeeds((error) => this.#discard(error)),
      onAbort(signal, () => this.#discard(cancelled(signal, 'the watch'))),
    );
  }

  #read<Value>(valueOf: (item: WatchItem) => Value): Promise<Next<Value>> {
    return new Promise((resolve) => {
      this.#waiters.push({
        resolve: (item) => resolve(item ? { done: false, value: valueOf(item) } : DONE),
        reject: (error) => resolve(rejectInCaller(error, 'watch', this.#subject)),
      });
      this.#schedule();
    });
  }

  async #failReady(error: KvorumError): Promise<void> {
    try {
      await rejectInCaller(error, 'watch', this.#subject);
    } finally {
      // The iterator reports the same error. An earlier handler would keep the caller out of the stack.
      this.ready.catch(doNothing);
    }
  }

  #batchFrom(first: WatchItem): WatchEvent[] {
    const events: WatchEvent[] = [];
    for (let item: WatchItem | undefined = first; item !== undefined; item = this.#watcher.take()) {
      events.push(batchEventOf(item, this.#keys));
      if (events.length >= BATCH_EVENTS_MAX && !(item.type === 'change' && item.hasMore)) break;
    }
    return events;
  }

  get #canServe(): boolean {
    return this.#waiters.length > 0 && (this.#isEnded || this.#watcher.hasItems);
  }

  #schedule(): void {
    if (this.#isScheduled || !this.#canServe) return;
    this.#isScheduled = true;
    runInSlice(this.#onSlice);
  }

  readonly #onSlice = (): void => {
    if (this.#canServe) this.#serveWaiter();
    this.#isScheduled = false;
    this.#schedule();
  };

  #serveWaiter(): void {
    const waiter = this.#waiters.shift();
    const item = this.#watcher.take();
    if (item !== undefined || this.#error === undefined) return waiter?.resolve(item);
    waiter?.reject(this.#error);
    this.#error = undefined;
  }

  #discard(error?: KvorumError): void {
    this.#watcher.close();
    this.#end(error);
  }

  #end(error: KvorumError | undefined): void {
    this.#isEnded = true;
    this.#error = error;
    this.#readiness.reject(error ?? new KvorumError('closed', 'the watch was closed before it was ready'));
    this.#readiness = SETTLED;
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
    while (this.#waiters.length > 0 && !this.#watcher.hasItems) this.#serveWaiter();
    this.#schedule();
  }
}

/** Returns the approximate memory of the events that a watch has received and not yet delivered. */
export function bufferedBytesOf(watch: Watch | undefined): number {
  return watch instanceof OpenWatch ? watch.bufferedBytes : 0;
}
