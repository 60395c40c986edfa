/**
 * Decides which scripts may try the event loop, so that few of them run twice.
 *
 * 1. A script must first have ended in the thread. So an endless script never reaches the event loop.
 * 2. A script that was handed over to the thread stays there for a number of runs, its _penalty_. Each hand-over more
 *    than doubles the penalty, and each run that ends on the event loop lowers it by an eighth.
 * 3. A run that only lacked time raises the penalty to a low bound at most. The meters found it short, so the likely
 *    cause is a busy machine, or code that V8 optimizes only if it keeps running.
 *
 * State: the records of the latest scripts, by SHA-1.
 */
import { LRUCache } from 'lru-cache';

const RECORDS_MAX = 1024;
export const PENALTY_MAX = 1024;
const LATE_PENALTY_MAX = 8;
const PENALTY_DECAY = 7 / 8;

interface ScriptRecord {
  penalty: number;
  threadRunsLeft: number;
}

export class ScriptRecords {
  readonly #records = new LRUCache<string, ScriptRecord>({ max: RECORDS_MAX });

  mayTryLoop(sha: string): boolean {
    return this.#records.get(sha)?.threadRunsLeft === 0;
  }

  onEndedInThread(sha: string): void {
    const record = this.#records.get(sha);
    if (record === undefined) this.#records.set(sha, { penalty: 0, threadRunsLeft: 0 });
    else record.threadRunsLeft = Math.max(0, record.threadRunsLeft - 1);
  }

  onEndedOnLoop(sha: string): void {
    const record = this.#records.get(sha);
    if (record !== undefined) record.penalty = Math.floor(record.penalty * PENALTY_DECAY);
  }

  onHandedOver(sha: string, wasLate: boolean): void {
    const before = this.#records.get(sha)?.penalty ?? 0;
    const bound = wasLate ? Math.max(before, LATE_PENALTY_MAX) : PENALTY_MAX;
    const penalty = Math.min(bound, 2 * before + 2);
    this.#records.set(sha, { penalty, threadRunsLeft: penalty });
  }
}
