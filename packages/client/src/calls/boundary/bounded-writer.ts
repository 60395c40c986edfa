/**
 * Sends the writes of a long call, such as an import or a restore, several at a time.
 *
 * State: the number and size of the writes in flight, and the failure to report.
 * Invariants: no write starts after one has failed; a failure is reported only when no write is in flight.
 */
import { KvorumError } from '@kvorum/common';

/** A write waits while the writes in flight, or their bytes, have reached these bounds. */
export interface Bounds {
  readonly writes: number;
  readonly bytes?: number;
}

export class BoundedWriter {
  readonly #bounds: Bounds;
  readonly #signal: AbortSignal | undefined;
  #writes = 0;
  #bytes = 0;
  #failure: { readonly error: unknown } | undefined;
  #wake = (): void => undefined;

  /** `signal` makes the waits reject at once, which leaves the outcome of the writes in flight unknown. */
  constructor(bounds: Bounds, signal?: AbortSignal) {
    this.#bounds = bounds;
    this.#signal = signal;
  }

  /** Whether another write may start now. */
  get hasRoom(): boolean {
    const { writes, bytes = Infinity } = this.#bounds;
    return !this.#isStopped && this.#writes < writes && this.#bytes < bytes;
  }

  /** Resolves when another write may start. After a failure, it rejects as `finish` does. */
  async waitForRoom(): Promise<void> {
    while (!this.hasRoom && !this.#isStopped) await this.#nextChange();
    if (this.#isStopped) await this.finish();
  }

  /** The requests of `send` should get no signal: a listener for each on one signal costs more than the writes. */
  start(bytes: number, send: () => Promise<void>): void {
    if (!this.#isStopped) void this.#run(bytes, send);
  }

  /** Waits for the writes in flight, and rejects if any write has failed. */
  async finish(): Promise<void> {
    while (this.#writes > 0 && !this.#signal?.aborted) await this.#nextChange();
    this.#signal?.throwIfAborted();
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  get #isStopped(): boolean {
    return this.#failure !== undefined || this.#signal?.aborted === true;
  }

  async #run(bytes: number, send: () => Promise<void>): Promise<void> {
    this.#writes += 1;
    this.#bytes += bytes;
    try {
      await send();
    } catch (error) {
      if (this.#failure === undefined || hasUnknownOutcome(error)) this.#failure = { error };
    }
    this.#writes -= 1;
    this.#bytes -= bytes;
    this.#wake();
  }

  async #nextChange(): Promise<void> {
    const changed = new Promise<void>((resolve) => (this.#wake = resolve));
    this.#signal?.addEventListener('abort', this.#wake);
    await changed;
    this.#signal?.removeEventListener('abort', this.#wake);
  }
}

/** Runs `write` for each item, `writes` at a time. `onResult` gets the results, one after the other. */
export async function writeEach<Item, Result>(
  items: Iterable<Item> | AsyncIterable<Item>,
  writes: number,
  write: (item: Item) => Promise<Result>,
  onResult?: (result: Result) => unknown,
): Promise<void> {
  const writer = new BoundedWriter({ writes });
  const results: Result[] = [];
  try {
    for await (const item of items) {
      writer.start(0, async () => void results.push(await write(item)));
      await writer.waitForRoom();
      for (const result of results.splice(0)) await onResult?.(result);
    }
  } finally {
    await writer.finish();
  }
  for (const result of results) await onResult?.(result);
}

/** Like `Promise.all`, but it rejects only when nothing is in flight any more. */
export async function finishAll<Result>(running: readonly Promise<Result>[]): Promise<Result[]> {
  for (const result of await Promise.allSettled(running))
    if (result.status === 'rejected' && hasUnknownOutcome(result.reason)) throw result.reason;
  return Promise.all(running);
}

/** Such a failure is reported before any other, because it makes the outcome of the whole command unknown. */
function hasUnknownOutcome(error: unknown): boolean {
  return error instanceof KvorumError && error.outcome === 'unknown';
}
