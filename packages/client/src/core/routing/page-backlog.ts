/**
 * The timeout of a page that waits behind the client's other pages, with or without a cluster snapshot. A node that has
 * no time for one page, but serves the others, is slow rather than unavailable. So the timeout counts from the last of
 * those.
 *
 * State: when each node last returned a page, in its record.
 */
import type { Clock, NodeId } from '@kvorum/common';
import { hasPhrase } from '@kvorum/common/internal';
import type { KnownNodes } from './known-nodes.ts';

const PAGE_TYPES = new Set(['scan', 'page', 'usage', 'history', 'index-entries']);

/** Whether a query or an answer of this type is one page of a range. */
export function isPage(type: string): boolean {
  return PAGE_TYPES.has(type);
}

export class PageBacklog {
  readonly #clock: Clock;
  readonly #nodes: KnownNodes;

  constructor(clock: Clock, nodes: KnownNodes) {
    this.#clock = clock;
    this.#nodes = nodes;
  }

  onPage(node: NodeId): void {
    const record = this.#nodes.get(node);
    if (record !== undefined) record.lastPageMs = this.#clock.monotonicMs();
  }

  /** Returns the new deadline of a page that the node has refused. */
  extend(deadlineMs: number, timeoutMs: number, node: NodeId, { message }: { readonly message: string }): number {
    const isBacklog = hasPhrase(message, 'over-read-share') || hasPhrase(message, 'over-read-budget');
    return isBacklog ? Math.max(deadlineMs, (this.#nodes.get(node)?.lastPageMs ?? -Infinity) + timeoutMs) : deadlineMs;
  }
}
