/**
 * The async iterator over a watcher of the core.
 *
 * State: the calls of `next` that wait, and how the watch has ended. Invariants: an error is thrown once, after the events that preceded
 * it; an abort discards the buffered events; an ended watch holds no listener, hook, timer or stream.
 */
import { setMaxListeners } from 'node:events';
import { KvorumError } from '@kvorum/common';
import type { KeySelection, Watcher } from '../../core/index.ts';
import { checkSignal } from '../arguments.ts';
import type { ClientContext } from '../context.ts';
import { formatCursor } from './cursor-text.ts';
import type { FormatTrail } from './events.ts';
import { eventOf } from './events.ts';
import { specOf } from './watch-options.ts';
import type { Watch, WatchEvent, WatchOptions } from './watch.ts';

type Next = IteratorResult<WatchEvent, undefined>;

interface Waiter<T> {
  readonly resolve: (result: T) => void;
  readonly reject: (error: KvorumError) => void;
}

const DONE: Next = { done: true, value: undefined };
const doNothing = (): void => undefined;

export class OpenWatch implements Watch {
  readonly ready: Promise<void>;
  readonly #keys: KeySelection;
  readonly #format: FormatTrail;
  readonly #watcher: Watcher;
  readonly #waiters: Waiter<Next>[] = [];
  readonly #cleanups: (() => void)[] = [];
  #readiness: Waiter<void> = { resolve: doNothing, reject: doNothing };
  /** The error that the iterator has yet to throw. */
  #error: KvorumError | undefined;
  #isEnded = false;

  constructor(context: ClientContext, options: WatchOptions) {
    const signal = checkSignal(options);
    const spec = specOf(options);
    const { keys } = spec;
    this.#keys = keys;
    this.#format = ({ cursor }) => formatCursor(cursor, keys);
    this.ready = new Promise((resolve, reject) => (this.#readiness = { resolve, reject }));
    // The iterator reports the same error.
    this.ready.catch(doNothing);
    this.#watcher = context.core.watches.watch(spec, {
      onReady: () => this.#readiness.resolve(),
      onItems: () => this.#serveWaiters(),
      onError: (error) => this.#end(error),
    });
    if (signal?.aborted === true) this.#abort(signal);
    else if (context.isClosing) this.#discard(new KvorumError('closed', 'the client is closed'));
    if (!this.#isEnded) this.#listenForEnd(context, signal);
  }

  get cursor(): string | undefined {
    const { cursor } = this.#watcher;
    return cursor && formatCursor(cursor, this.#keys);
  }

  next(): Promise<Next> {
    const item = this.#waiters.length === 0 ? this.#watcher.take() : undefined;
    if (item !== undefined) return Promise.resolve({ done: false, value: eventOf(item, this.#format) });
    return new Promise((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
      if (this.#isEnded) this.#serveWaiters();
    });
  }

  return(): Promise<Next> {
    this.#discard();
    return Promise.resolve(DONE);
  }

  close(): Promise<void> {
    this.#discard();
    return Promise.resolve();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #listenForEnd(context: ClientContext, signal: AbortSignal | undefined): void {
    this.#cleanups.push(
      context.onClose(() => this.#discard()),
      context.watchSeeds((error) => this.#discard(error)),
    );
    if (signal === undefined) return;
    const onAbort = (): void => this.#abort(signal);
    // Watches often share a signal; Node.js would warn of a leak from the eleventh listener on.
    setMaxListeners(0, signal);
    signal.addEventListener('abort', onAbort);
    this.#cleanups.push(() => signal.removeEventListener('abort', onAbort));
  }

  #serveWaiters(): void {
    while (this.#waiters.length > 0) {
      const item = this.#watcher.take();
      if (item === undefined && !this.#isEnded) return;
      const waiter = this.#waiters.shift();
      if (item !== undefined) waiter?.resolve({ done: false, value: eventOf(item, this.#format) });
      else if (this.#error === undefined) waiter?.resolve(DONE);
      else {
        waiter?.reject(this.#error);
        this.#error = undefined;
      }
    }
  }

  #abort(signal: AbortSignal): void {
    this.#discard(new KvorumError('cancelled', 'the watch was cancelled', { cause: signal.reason }));
  }

  #discard(error?: KvorumError): void {
    this.#watcher.close();
    this.#end(error);
  }

  #end(error: KvorumError | undefined): void {
    this.#isEnded = true;
    this.#error = error;
    this.#readiness.reject(error ?? new KvorumError('closed', 'the watch was closed before it was ready'));
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
    this.#serveWaiters();
  }
}
