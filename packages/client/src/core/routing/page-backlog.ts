/**
 * The timeout of a page that waits behind the client's other pages, with or without a cluster snapshot. A node that has
 * no time for one page, but serves the others, is slow rather than unavailable. So the timeout counts from the last of
 * those.
 *
 * State: when each node last returned a page.
 */
import type { Clock, NodeId } from '@kvorum/common';
import { hasPhrase } from '@kvorum/common/internal';

export class PageBacklog {
  readonly #clock: Clock;
  readonly #lastPageMs = new Map<NodeId, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  onPage(node: NodeId): void {
    this.#lastPageMs.set(node, this.#clock.monotonicMs());
  }

  /** Returns the new deadline of a page that the node has refused. */
  extend(deadlineMs: number, timeoutMs: number, node: NodeId, { message }: { readonly message: string }): number {
    const isBacklog = hasPhrase(message, 'over-read-share') || hasPhrase(message, 'over-read-budget');
    return isBacklog ? Math.max(deadlineMs, (this.#lastPageMs.get(node) ?? -Infinity) + timeoutMs) : deadlineMs;
  }
}
