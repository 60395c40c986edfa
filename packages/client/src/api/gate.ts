/**
 * Limits how many requests of one kind a gateway runs at once. A free slot goes to the holder that has recently used the least time, so a
 * client with one request does not wait behind hundreds from another. A `Turn` is one request's use of a slot.
 *
 * State: the free slots, the waiting turns in order of arrival, and the durations of the last turns that made others wait. Invariant: no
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
  /** Undefined while the turn waits. */
  startMs?: number;
}

/** @internal */
export class Gate {
  readonly #subject: string;
  readonly #waiting = new Set<Turn>();
  /** The durations of the recent turns, keyed by turn number and summed by holder. */
  readonly #usedMs = new Shares<number>();
  #turns = 0;
  #free: number;

  /** `subject` names the requests in a refusal. */
  constructor(places: number, subject: string) {
    this.#free = places;
    this.#subject = subject;
  }

  get isAwaited(): boolean {
    return this.#waiting.size > 0;
  }

  /** Rejects with `busy` if the work does not get a slot within `waitMs`. */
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

  /** Calls `onStart` when the turn gets a slot, which may be at once. The caller must call `leave` exactly once. */
  enter(holder: Holder, onStart: () => void): Turn {
    const turn = { holder, onStart };
    this.#waiting.add(turn);
    this.#startNext();
    return turn;
  }

  /** Frees the turn's slot, or stops waiting for one. */
  leave(turn: Turn): void {
    if (turn.startMs === undefined) return void this.#waiting.delete(turn);
    this.#free += 1;
    if (this.#waiting.size === 0) return;
    this.#usedMs.set((this.#turns += 1), turn.holder, 1 + Math.floor(performance.now() - turn.startMs));
    this.#usedMs.delete(this.#turns - REMEMBERED_TURNS);
    this.#startNext();
  }

  #startNext(): void {
    if (this.#free === 0) return;
    let [next] = this.#waiting as Iterable<Turn> as [Turn];
    for (const turn of this.#waiting)
      if (turn.holder !== next.holder && this.#usedMs.holdsMore(next.holder, turn.holder)) next = turn;
    this.#waiting.delete(next);
    this.#free -= 1;
    next.startMs = performance.now();
    next.onStart();
  }
}
