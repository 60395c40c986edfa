/**
 * A full disk ends nothing: a write for which there is no room is asked for again until there is some, and who waits for it learns no
 * more than that it takes long.
 */
import type { Clock } from '@kvorum/common';
import { isOutOfSpace, systemErrorOf } from './system-error.ts';

/** Nothing of a write was made, since there is no room for it. */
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
  /** Writes that wait for room. */
  #waiting = 0;
  #isOverQuota = false;

  /** `onChange` is told when writes begin to wait, and when none does any more. `makeRoom` returns whether it freed space. */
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

  /** Makes the write, again and again while it rejects with {@link NoRoom}. Rejects as it does otherwise. */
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
