/**
 * Delays a client's writes while one of its watches has no starting point in their group. Otherwise a write could
 * overtake the subscription, and `watch(); put()` would miss the put.
 *
 * State: the open holds of each group. Invariants: a write waits only for holds that are at least as old as it is, so
 * new watches cannot starve it; writes that wait together continue in their order.
 */
import type { GroupId } from '@kvorum/common';

interface Hold {
  readonly sinceMs: number;
  readonly waiting: Set<() => void>;
}

export class WriteGate {
  /** True while there is no hold. Every write reads it. */
  isOpen = true;
  readonly #holds = new Map<GroupId, Set<Hold>>();

  /** The groups in which a write waits. Writes always wait at the oldest hold. */
  get blockedGroups(): GroupId[] {
    return [...this.#holds].filter(([, [oldest]]) => (oldest?.waiting.size ?? 0) > 0).map(([group]) => group);
  }

  /** Returns the function that ends the hold. */
  hold(group: GroupId, sinceMs: number): () => void {
    const hold: Hold = { sinceMs, waiting: new Set() };
    const holds = this.#holds.get(group) ?? new Set();
    this.#holds.set(group, holds.add(hold));
    this.isOpen = false;
    return () => {
      if (!holds.delete(hold)) return;
      if (holds.size === 0) this.#holds.delete(group);
      this.isOpen = this.#holds.size === 0;
      for (const retry of hold.waiting) retry();
    };
  }

  /**
   * Returns undefined if the write may proceed. Otherwise calls `retry` later, unless the returned function is called
   * first.
   */
  wait(group: GroupId, startMs: number, retry: () => void): (() => void) | undefined {
    const [oldest] = this.#holds.get(group) ?? [];
    if (oldest === undefined || oldest.sinceMs > startMs) return undefined;
    oldest.waiting.add(retry);
    return () => oldest.waiting.delete(retry);
  }
}
