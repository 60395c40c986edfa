/**
 * Delays a client's writes while one of its watches has no starting point in their group. Otherwise a write could
 * overtake the subscription, and `watch(); put()` would miss the put.
 *
 * State: the barriers of each group. Invariants: a write waits only for barriers that are at least as old as it is, so
 * new watches cannot starve it; writes that wait together continue in their order.
 */
import type { GroupId } from '@kvorum/common';

interface Barrier {
  readonly sinceMs: number;
  readonly waiting: Set<() => void>;
}

export class WriteGate {
  /** True while there is no barrier. Every write reads it. */
  isOpen = true;
  readonly #barriers = new Map<GroupId, Set<Barrier>>();

  /** The groups in which a write waits. Writes always wait at the oldest barrier. */
  get blockedGroups(): GroupId[] {
    return [...this.#barriers].filter(([, [oldest]]) => (oldest?.waiting.size ?? 0) > 0).map(([group]) => group);
  }

  /** Returns the function that removes the barrier. */
  addBarrier(group: GroupId, sinceMs: number): () => void {
    const barrier: Barrier = { sinceMs, waiting: new Set() };
    const barriers = this.#barriers.get(group) ?? new Set();
    this.#barriers.set(group, barriers.add(barrier));
    this.isOpen = false;
    return () => {
      if (!barriers.delete(barrier)) return;
      if (barriers.size === 0) this.#barriers.delete(group);
      this.isOpen = this.#barriers.size === 0;
      for (const retry of barrier.waiting) retry();
    };
  }

  /**
   * Returns undefined if the write may proceed. Otherwise calls `retry` later, unless the returned function is called
   * first.
   */
  wait(group: GroupId, startMs: number, retry: () => void): (() => void) | undefined {
    const [oldest] = this.#barriers.get(group) ?? [];
    if (oldest === undefined || oldest.sinceMs > startMs) return undefined;
    oldest.waiting.add(retry);
    return () => oldest.waiting.delete(retry);
  }
}
