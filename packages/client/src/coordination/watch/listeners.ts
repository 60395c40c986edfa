/**
 * The change listeners of a mirror. As with an EventTarget, a listener's exception is reported as uncaught, and the
 * others still run.
 */
import { badArgument } from '../../calls/options/arguments.ts';
import { outsideAttempts } from '../../calls/boundary/enclosing-attempts.ts';

export class Listeners<Event> {
  readonly #listeners = new Set<(event: Event) => void>();

  /** Returns a function that removes the listener. */
  add(listener: (event: Event) => void): () => void {
    if (typeof listener !== 'function') throw badArgument('the listener must be a function', listener);
    // A wrapper, so that a function that is added twice is also removed twice.
    const added = (event: Event): void => listener(event);
    this.#listeners.add(added);
    return () => void this.#listeners.delete(added);
  }

  notify(event: Event): void {
    for (const listener of [...this.#listeners])
      if (this.#listeners.has(listener)) callReporting(() => listener(event));
  }

  clear(): void {
    this.#listeners.clear();
  }
}

/** Runs a callback of the application that has no caller to throw to. */
export function callReporting(callback: () => void): void {
  try {
    outsideAttempts(callback);
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
