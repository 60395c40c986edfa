/**
 * Wakes groups at the times that they ask for.
 *
 * State: at most one timer per group, for the earliest time requested. A group that is woken too early simply asks
 * again.
 */
import type { CancelTimer, Clock, GroupId } from '@kvorum/common';

export class WakeUps {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly #wake: (group: GroupId) => void;
  readonly #timers = new Map<GroupId, { readonly atMs: number; readonly cancel: CancelTimer }>();

  constructor(clock: Pick<Clock, 'monotonicMs' | 'setTimer'>, wake: (group: GroupId) => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  /** Infinity requests nothing. */
  request(group: GroupId, atMs: number): void {
    if (atMs === Infinity) return;
    const pending = this.#timers.get(group);
    // Requests for one deadline differ by the fraction of a millisecond that log time leaves out.
    if (pending !== undefined && pending.atMs < atMs + 1) return;
    pending?.cancel();
    const cancel = this.#clock.setTimer(Math.max(0, Math.ceil(atMs - this.#clock.monotonicMs())), () => {
      this.#timers.delete(group);
      this.#wake(group);
    });
    this.#timers.set(group, { atMs, cancel });
  }

  stop(): void {
    for (const { cancel } of this.#timers.values()) cancel();
    this.#timers.clear();
  }
}
