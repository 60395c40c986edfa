/**
 * A watch that a gateway reads in the background for its subscribers.
 *
 * State: since when the watch has been stale. Invariant: the owner gets no call after `close`.
 */
import type { Watch, WatchEvent } from '@kvorum/client';
import { CUT_OFF_MS_MAX } from '../../limits.ts';
import { ignoreOutage } from '../cluster/own-cluster.ts';

interface Owner {
  /** The next event waits for the returned promise. */
  onEvent(event: WatchEvent): void | Promise<void>;
  /** The watch has failed, and delivers nothing more. */
  onLost(): void;
  readonly onError: (error: unknown) => void;
}

export class FollowedWatch {
  readonly #watch: Watch;
  /** Infinity while the watch is current. */
  #staleSinceMs = Infinity;
  #isClosed = false;

  constructor(watch: Watch, owner: Owner) {
    this.#watch = watch;
    void this.#read(owner)
      .catch(ignoreOutage)
      .catch(owner.onError)
      .then(() => {
        if (!this.#isClosed) owner.onLost();
      });
  }

  get ready(): Promise<void> {
    return this.#watch.ready;
  }

  /** Whether it has been stale for so long that its subscribers should try another node. */
  isCutOff(nowMs: number, waitMs: number): boolean {
    return nowMs - this.#staleSinceMs > Math.max(CUT_OFF_MS_MAX, waitMs);
  }

  close(): void {
    this.#isClosed = true;
    void this.#watch.close();
  }

  async #read(owner: Owner): Promise<void> {
    for await (const events of this.#watch.batches())
      for (const event of events) {
        if (this.#isClosed) return;
        if (event.type === 'stale') this.#staleSinceMs = performance.now() - event.ageMs;
        else if (event.type === 'resumed') this.#staleSinceMs = Infinity;
        else await owner.onEvent(event);
      }
  }
}
