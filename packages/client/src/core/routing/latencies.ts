/**
 * Tracks the read latency of each node, to choose the member for reads that need no leader, and the delay before a
 * hedge. Old measurements expire. The state is in the nodes' records.
 */
import type { NodeId } from '@kvorum/common';
import { SmoothedTime } from '@kvorum/common';
import type { ClientTimings } from '../timings.ts';
import type { KnownNodes } from './known-nodes.ts';

/**
 * The factor by which another member must be faster, beyond a margin of `SLOWER_MS_MIN`, for the client to switch to
 * it.
 */
const SLOWER = 2;
const SLOWER_MS_MIN = 1;

export class Latencies {
  readonly #timings: ClientTimings;
  readonly #nodes: KnownNodes;

  constructor(timings: ClientTimings, nodes: KnownNodes) {
    this.#timings = timings;
    this.#nodes = nodes;
  }

  note(node: NodeId, tookMs: number, nowMs: number): void {
    const known = this.#nodes.get(node)?.latency;
    if (known === undefined || nowMs - known.notedMs > this.#timings.latencyAgeMsMax) {
      this.#restart(node, tookMs, nowMs);
      return;
    }
    known.usual.note(tookMs);
    known.shortestMs = Math.min(tookMs, known.shortestMs + (tookMs - known.shortestMs) / 32);
    known.notedMs = nowMs;
  }

  /** Makes a node that refused a read count as slow for a while, so that other members are preferred. */
  noteRefusal(node: NodeId, nowMs: number): void {
    this.#restart(node, this.#timings.attemptTimeoutMs, nowMs);
  }

  #restart(node: NodeId, tookMs: number, nowMs: number): void {
    const record = this.#nodes.get(node);
    if (record !== undefined) record.latency = { shortestMs: tookMs, usual: new SmoothedTime(tookMs), notedMs: nowMs };
  }

  isKnown(node: NodeId, nowMs: number): boolean {
    return nowMs - (this.#nodes.get(node)?.latency?.notedMs ?? -Infinity) <= this.#timings.latencyAgeMsMax;
  }

  /** A bound that the node's read latency rarely exceeds. */
  longestMs(node: NodeId): number {
    return this.#nodes.get(node)?.latency?.usual.longestMs ?? this.#timings.unknownLatencyMs;
  }

  /**
   * Keeps `reader` unless another of `members` is much faster. Otherwise returns the faster of two random members, so
   * that clients do not all choose the same one (Mitzenmacher, "The Power of Two Choices in Randomized Load Balancing",
   * 2001). `draw(n)` returns a random integer below n.
   */
  choose(members: readonly NodeId[], reader: NodeId, draw: (below: number) => number): NodeId {
    const distanceOf = (node: NodeId): number => this.#nodes.get(node)?.latency?.shortestMs ?? 0;
    const fastestMs = Math.min(...members.map(distanceOf));
    if (members.includes(reader) && distanceOf(reader) <= SLOWER * fastestMs + SLOWER_MS_MIN) return reader;
    const place = draw(members.length);
    const one = members[place] as NodeId;
    const other = members[(place + 1 + draw(Math.max(1, members.length - 1))) % members.length] as NodeId;
    return distanceOf(one) <= distanceOf(other) ? one : other;
  }
}
