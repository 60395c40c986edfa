/**
 * Spreads the batches that run on the event loop over its turns. The reads of many batches can arrive in one turn, and
 * running them all would delay the node's heartbeats and its other clients.
 *
 * State: the time that batches have taken in this turn. Invariant: a reset is scheduled while that time is defined.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';

export interface TurnLimits {
  /** The time after which no further batch starts in a turn. */
  readonly turnMs: number;
  /** The time for one batch. */
  readonly batchMs: number;
}

export const COMMAND_TURNS: TurnLimits = { turnMs: 20, batchMs: 20 };
/** The meters end a batch of scripts well before `batchMs`, which leaves room for a busy machine and for cold code. */
export const SCRIPT_TURNS: TurnLimits = { turnMs: 1, batchMs: 10 };

export class LoopTurns {
  readonly #limits: TurnLimits;
  #usedMs: number | undefined;

  constructor(limits: TurnLimits) {
    this.#limits = limits;
  }

  /** Whether further work would have to wait for a later turn. */
  get isTurnUsedUp(): boolean {
    return (this.#usedMs ?? 0) >= this.#limits.turnMs;
  }

  /** Runs the work in this turn or a later one. The work must end soon after `hasTime` turns false. */
  async run<Result>(work: (hasTime: () => boolean) => Result): Promise<Result> {
    while (this.isTurnUsedUp) await nextTurn();
    if (this.#usedMs === undefined) setImmediate(() => (this.#usedMs = undefined));
    const startMs = performance.now();
    try {
      return work(() => performance.now() < startMs + this.#limits.batchMs);
    } finally {
      this.#usedMs = (this.#usedMs ?? 0) + performance.now() - startMs;
    }
  }
}
