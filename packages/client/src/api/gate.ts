/**
 * Limits how many requests of one kind a gateway runs at once. A free slot goes to the holder that has recently used the least time, so a
 * client with one request does not wait behind hundreds from another. A `Turn` is one request's use of a slot.
 *
 * State: the running turns, the waiting ones in order of arrival, and the durations of the last turns that made others wait. Invariant: no
 * turn waits while a slot is free.
 */
import { KvorumError } from '@kvorum/common';
import type { ClientAccount, Holder } from '@kvorum/common/internal';
import { Shares } from '@kvorum/common/internal';

const REMEMBERED_TURNS = 32;

/** @internal */
export interface Turn {
  readonly holder: Holder;
  readonly onStart: () => void;
  /** When the slot was granted; undefined while the request waits. */
  startMs?: number;
}

/** @internal */
export class Gate {
  readonly #subject: string;
  readonly #waiting = new Set<Turn>();
  /** How long the recent slots were held, keyed by their number and summed by holder. */
  readonly #usedMs = new Shares<number>();
  #turns = 0;
  readonly #running = new Set<Turn>();
  readonly #places: number;
  readonly #spares: readonly number[];

  /**
   * `subject` names the requests in a refusal. A request is not interrupted, so a holder that runs none may exceed `capacity`: by
   * `spares[0]` if its token runs none, and so on for each level.
   */
  constructor(places: number, subject: string, spares: readonly number[] = []) {
    this.#places = places;
    this.#spares = spares;
    this.#subject = subject;
  }

  get isAwaited(): boolean {
    return this.#waiting.size > 0;
  }

  /** Runs `work` in a slot. Rejects with `busy` if it gets none within `waitMs`. */
  async run<Result>(account: ClientAccount, waitMs: number, work: () => Result | Promise<Result>): Promise<Result> {
    let turn: Turn | undefined;
    let timer: NodeJS.Timeout | undefined;
    try {
      await new Promise<void>((resolve, reject) => {
        const refuse = (): void => {
          account.onRefused('bytes');
          reject(new KvorumError('busy', `this node is serving too many ${this.#subject}; retry later`));
        };
        if (waitMs <= 0) return refuse();
        turn = this.enter(account.holder, resolve);
        if (turn.startMs === undefined && waitMs < Infinity) timer = setTimeout(refuse, waitMs);
      });
      clearTimeout(timer);
      return await work();
    } finally {
      if (turn !== undefined) this.leave(turn);
    }
  }

  /** Asks for a slot, and calls `onStart` when it is granted, which may be at once. The caller must call `leave` exactly once. */
  enter(holder: Holder, onStart: () => void): Turn {
    const turn = { holder, onStart };
    if (this.#hasPlaceFor(turn)) this.#start(turn);
    else this.#waiting.add(turn);
    return turn;
  }

  /** Frees the slot, or stops waiting for it. */
  leave(turn: Turn): void {
    if (turn.startMs === undefined) return void this.#waiting.delete(turn);
    this.#running.delete(turn);
    if (this.#waiting.size === 0) return;
    this.#usedMs.set((this.#turns += 1), turn.holder, 1 + Math.floor(performance.now() - turn.startMs));
    this.#usedMs.delete(this.#turns - REMEMBERED_TURNS);
    this.#startNext();
  }

  #hasPlaceFor({ holder }: Turn): boolean {
    const excess = this.#running.size - this.#places;
    const runsNone = (level: number): boolean =>
      [...this.#running].every((turn) => holder.some((key, at) => at <= level && key !== turn.holder[at]));
    return excess < 0 || this.#spares.some((spares, level) => excess < spares && runsNone(level));
  }

  #startNext(): void {
    let next: Turn | undefined;
    for (const turn of this.#waiting) {
      const isBefore =
        next === undefined || (turn.holder !== next.holder && this.#usedMs.holdsMore(next.holder, turn.holder));
      if (isBefore && this.#hasPlaceFor(turn)) next = turn;
    }
    if (next !== undefined) this.#start(next);
  }

  #start(turn: Turn): void {
    this.#waiting.delete(turn);
    this.#running.add(turn);
    turn.startMs = performance.now();
    turn.onStart();
  }
}
