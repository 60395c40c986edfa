/**
 * Keeps a full disk from being fatal. A write that finds no space is retried until it succeeds, so its caller only sees
 * a delay.
 */
import type { Clock } from '@kvorum/common';
import { isOutOfSpace, systemErrorOf } from './system-error.ts';

/** A write failed for lack of disk space, and had no effect. */
export class NoRoom extends Error {
  override readonly name = 'NoRoom';
}

/** Turns the error of a full disk or an exceeded quota into NoRoom, and returns any other unchanged. */
export function asNoRoom(error: unknown): unknown {
  return isOutOfSpace(error) ? new NoRoom(systemErrorOf(error).message, { cause: error }) : error;
}

export class DiskRoom {
  readonly #clock: Clock;
  readonly #retryMs: number;
  readonly #onChange: (isFull: boolean) => void;
  readonly #makeRoom: () => Promise<boolean>;
  /** The number of writes that are waiting for space. */
  #waiting = 0;
  #isOverQuota = false;

  /**
   * `onChange` is called when the first write begins to wait, and when the last one stops. `makeRoom` returns whether
   * it freed space.
   */
  constructor(
    clock: Clock,
    retryMs: number,
    onChange: (isFull: boolean) => void,
    makeRoom = () => Promise.resolve(false),
  ) {
    this.#makeRoom = makeRoom;
    this.#clock = clock;
    this.#retryMs = retryMs;
    this.#onChange = onChange;
  }

  get isFull(): boolean {
    return this.#waiting > 0;
  }

  /** Whether the last write that found no space hit a quota, which `df` does not show. */
  get isOverQuota(): boolean {
    return this.#isOverQuota;
  }

  /**
   * Runs the write, and retries it as long as it rejects with {@link NoRoom}. Any other error is passed to the caller.
   */
  async write<Result>(attempt: () => Promise<Result>): Promise<Result> {
    for (let isWaiting = false; ;) {
      try {
        const result = await attempt();
        if (isWaiting) this.#count(-1);
        return result;
      } catch (error) {
        if (!(error instanceof NoRoom)) throw error;
        this.#isOverQuota = systemErrorOf(error.cause ?? error).code === 'EDQUOT';
      }
      if (await this.#makeRoom()) continue;
      if (!isWaiting) this.#count(1);
      isWaiting = true;
      await new Promise<void>((resolve) => void this.#clock.setTimer(this.#retryMs, resolve));
    }
  }

  #count(change: 1 | -1): void {
    const wasFull = this.isFull;
    this.#waiting += change;
    if (this.isFull !== wasFull) this.#onChange(this.isFull);
  }
}
