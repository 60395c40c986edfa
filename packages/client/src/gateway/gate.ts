/**
 * Limits how many requests of one kind a gateway runs at once. A free slot goes to the holder that has recently used
 * the least time, so a client with one request does not wait behind hundreds from another. A `Slot` is one request's,
 * granted or awaited.
 *
 * State: the granted slots, the awaited ones in order of arrival, and the durations of the last slots that made others
 * wait. Invariant: no request waits while a slot is free.
 */
import { KvorumError } from '@kvorum/common';
import type { ClientAccount, Holder } from '@kvorum/common/internal';
import { Holdings } from '@kvorum/common/internal';

const REMEMBERED_SLOTS = 32;

/** @internal */
export interface Slot {
  readonly holder: Holder;
  readonly onStart: () => void;
  /** When the slot was granted; undefined while the request waits. */
  startMs?: number;
}

/** @internal */
export class Gate {
  readonly #subject: string;
  readonly #waiting = new Set<Slot>();
  /** How long the recent slots were held, keyed by their number and summed by holder. */
  readonly #usedMs = new Holdings<number>();
  #releases = 0;
  readonly #running = new Set<Slot>();
  readonly #capacity: number;
  readonly #spares: readonly number[];

  /**
   * `subject` names the requests in a refusal. A request is not interrupted, so a holder that runs none may exceed
   * `capacity`: by `spares[0]` if its token runs none, and so on for each level.
   */
  constructor(capacity: number, subject: string, spares: readonly number[] = []) {
    this.#capacity = capacity;
    this.#spares = spares;
    this.#subject = subject;
  }

  get isAwaited(): boolean {
    return this.#waiting.size > 0;
  }

  /** Runs `work` in a slot. Rejects with `busy` if it gets none within `waitMs`, or `signal` aborts first. */
  async run<Result>(
    account: Pick<ClientAccount, 'holder' | 'onRefused'>,
    waitMs: number,
    work: () => Result | Promise<Result>,
    signal?: AbortSignal,
  ): Promise<Result> {
    let slot: Slot | undefined;
    let timer: NodeJS.Timeout | undefined;
    let refuse = (): void => undefined;
    const endWait = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', refuse);
    };
    try {
      await new Promise<void>((resolve, reject) => {
        refuse = (): void => {
          account.onRefused('bytes');
          reject(new KvorumError('busy', `this node is serving too many ${this.#subject}; retry later`));
        };
        if (waitMs <= 0 || signal?.aborted === true) return refuse();
        signal?.addEventListener('abort', refuse);
        slot = this.enter(account.holder, resolve);
        if (slot.startMs === undefined && waitMs < Infinity) timer = setTimeout(refuse, waitMs);
      });
      endWait();
      return await work();
    } finally {
      endWait();
      if (slot !== undefined) this.leave(slot);
    }
  }

  /**
   * Asks for a slot, and calls `onStart` when it is granted, which may be at once. The caller must call `leave` exactly
   * once.
   */
  enter(holder: Holder, onStart: () => void): Slot {
    const slot = { holder, onStart };
    if (this.#hasCapacityFor(slot)) this.#start(slot);
    else this.#waiting.add(slot);
    return slot;
  }

  /** Frees the slot, or stops waiting for it. */
  leave(slot: Slot): void {
    if (slot.startMs === undefined) {
      this.#waiting.delete(slot);
      return;
    }
    this.#running.delete(slot);
    if (this.#waiting.size === 0) return;
    this.#releases += 1;
    this.#usedMs.set(this.#releases, slot.holder, 1 + Math.floor(performance.now() - slot.startMs));
    this.#usedMs.delete(this.#releases - REMEMBERED_SLOTS);
    this.#startNext();
  }

  #hasCapacityFor({ holder }: Slot): boolean {
    const excess = this.#running.size - this.#capacity;
    const runsNone = (level: number): boolean =>
      [...this.#running].every((slot) => holder.some((key, at) => at <= level && key !== slot.holder[at]));
    return excess < 0 || this.#spares.some((spares, level) => excess < spares && runsNone(level));
  }

  #startNext(): void {
    let next: Slot | undefined;
    for (const slot of this.#waiting) {
      const isBefore =
        next === undefined || (slot.holder !== next.holder && this.#usedMs.holdsMore(next.holder, slot.holder));
      if (isBefore && this.#hasCapacityFor(slot)) next = slot;
    }
    if (next !== undefined) this.#start(next);
  }

  #start(slot: Slot): void {
    this.#waiting.delete(slot);
    this.#running.add(slot);
    slot.startMs = performance.now();
    slot.onStart();
  }
}
