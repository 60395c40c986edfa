/**
 * The nodes that were added a moment ago and have not answered yet. A spare learns that it is a member from its next
 * join request, and misses its heartbeats until then. Counting it as down would refuse the operator's next change, or
 * spend a second spare on one dead node.
 *
 * State: when this node saw each of them added.
 */
import type { Clock, Layout, NodeId, Timings } from '@kvorum/common';

export class Arrivals {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #graceMs: number;
  readonly #addedMs = new Map<NodeId, number>();

  constructor(clock: Pick<Clock, 'monotonicMs'>, { spareCheckInMs, checkInAnswerMsMax }: Timings) {
    this.#clock = clock;
    this.#graceMs = spareCheckInMs + checkInAnswerMsMax;
  }

  onLayout(before: Layout, layout: Layout): void {
    const known = new Set(before.nodes.map(({ id }) => id));
    for (const { id } of layout.nodes) if (!known.has(id)) this.#addedMs.set(id, this.#clock.monotonicMs());
  }

  onHeartbeatRound(member: { answers(node: NodeId): boolean }): void {
    for (const node of this.#addedMs.keys()) if (member.answers(node) || !this.has(node)) this.#addedMs.delete(node);
  }

  has(node: NodeId): boolean {
    return this.#clock.monotonicMs() - (this.#addedMs.get(node) ?? -Infinity) < this.#graceMs;
  }
}
