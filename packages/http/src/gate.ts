/**
 * Limits how many requests of one route run at once.
 *
 * State: the free places, and the waiting requests in order. Invariant: nobody waits while a place is free.
 */
import { HttpError } from './errors.ts';

export class Gate {
  #free: number;
  readonly #waiting = new Set<() => void>();

  constructor(places: number) {
    this.#free = places;
  }

  /** Rejects with a 503 if no place becomes free within `waitMs`. */
  async run<Result>(waitMs: number, work: () => Result | Promise<Result>): Promise<Result> {
    if (this.#free > 0) this.#free -= 1;
    else await this.#wait(waitMs);
    try {
      return await work();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#free += 1;
      else next();
    }
  }

  #wait(waitMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const admit = (): void => {
        this.#waiting.delete(admit);
        clearTimeout(timer);
        resolve();
      };
      const timer = setTimeout(() => {
        this.#waiting.delete(admit);
        reject(new HttpError(503, 'busy', 'this node is serving too many requests of this kind; retry later'));
      }, waitMs);
      this.#waiting.add(admit);
    });
  }
}
