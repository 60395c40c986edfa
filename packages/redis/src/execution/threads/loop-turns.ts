/**
 * Spreads the batches that run on the event loop over its turns. The reads of many batches can arrive in one turn, and
 * running them all would delay the node's heartbeats and its other clients.
 *
 * State: the time that batches have taken in this turn. Invariant: a reset is scheduled while that time is defined.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';

/** The time for one batch, and the time after which no further batch starts in a turn. */
const TURN_MS_MAX = 20;

export class LoopTurns {
  #usedMs: number | undefined;

  /** Runs the work in this turn or a later one. The work must end soon after `hasTime` turns false. */
  async run<Result>(work: (hasTime: () => boolean) => Result): Promise<Result> {
    while ((this.#usedMs ?? 0) >= TURN_MS_MAX) await nextTurn();
    if (this.#usedMs === undefined) setImmediate(() => (this.#usedMs = undefined));
    const startMs = performance.now();
    try {
      return work(() => performance.now() < startMs + TURN_MS_MAX);
    } finally {
      this.#usedMs = (this.#usedMs ?? 0) + performance.now() - startMs;
    }
  }
}
