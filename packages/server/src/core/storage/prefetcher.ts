/**
 * Runs one read at a time without waiting for the disk. A read that is cold is run again by its owner after `onLoaded`.
 *
 * State: what was loaded for the current read. It is dropped when that read has succeeded.
 */
import type { AppliedStateStorage, Prefetch } from './storage-ports.ts';

export class Prefetcher {
  readonly #begin: () => Prefetch;
  #prefetch: Prefetch | undefined;
  #wasCold = false;

  /** The loads of an urgent prefetcher go before all others. */
  constructor(storage: Pick<AppliedStateStorage, 'prefetch'>, onLoaded: () => void, isUrgent = false) {
    this.#begin = () => storage.prefetch?.(onLoaded, isUrgent) ?? inMemory;
  }

  get isLoading(): boolean {
    return this.#prefetch?.isLoading === true;
  }

  /**
   * Returns the result, or undefined if the read is cold. `read` must be safe to abandon at any access to the storage.
   */
  read<T extends object>(read: () => T): T | undefined {
    if (this.isLoading) return undefined;
    const prefetch = (this.#prefetch ??= this.#begin());
    const result = prefetch.attempt(read);
    if (result !== undefined) return this.#end(result);
    this.#wasCold = true;
    return prefetch.isLoading ? undefined : this.#end(prefetch.complete(read));
  }

  /**
   * Returns false if `probe` is cold. Otherwise runs `work`, which finds in memory what the probe has read, and is
   * never abandoned.
   */
  prefetch(probe: () => void, work?: () => void): boolean {
    if (this.isLoading) return false;
    const prefetch = (this.#prefetch ??= this.#begin());
    if (prefetch.attempt(() => (probe(), true)) === undefined) this.#wasCold = true;
    if (prefetch.isLoading) return false;
    if (work !== undefined) prefetch.complete(work);
    return this.#end(true);
  }

  #end<T>(result: T): T {
    if (this.#wasCold) this.#prefetch = undefined;
    this.#wasCold = false;
    return result;
  }
}

const inMemory: Prefetch = { isLoading: false, attempt: (read) => read(), complete: (read) => read() };
