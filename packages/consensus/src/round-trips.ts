/**
 * How long a node's peers take to answer its heartbeats.
 *
 * Of what a peer answers during a round the fastest counts. A process that stood still answers all that it owes at once, the oldest
 * question first, which says how long it stood still and nothing of the way; where the way is long, answers come one by one.
 */
import type { NodeId } from '@kvorum/common';
import { SmoothedTime } from '@kvorum/common';

interface RoundTrip {
  readonly usual: SmoothedTime;
  /** Of the answers in this round. */
  fastestMs: number;
}

export class RoundTrips {
  /** What takes less does not matter. */
  readonly #msMin: number;
  /** What takes longer is no way there and back: the peer stood still, or was cut off. */
  readonly #msMax: number;
  /** When each heartbeat round began whose answers may still count. */
  readonly #startedMs = new Map<number, number>();
  readonly #byPeer = new Map<NodeId, RoundTrip>();

  constructor(msMin: number, msMax: number) {
    this.#msMin = msMin;
    this.#msMax = msMax;
  }

  start(round: number, nowMs: number): void {
    for (const [earlier, startedMs] of this.#startedMs) {
      if (nowMs - startedMs <= this.#msMax) break;
      this.#startedMs.delete(earlier);
    }
    this.#startedMs.set(round, nowMs);
  }

  /** Returns whether the answer may tell how long the way is. */
  onAnswer(from: NodeId, round: number, nowMs: number): boolean {
    return this.note(from, nowMs - (this.#startedMs.get(round) ?? -Infinity));
  }

  /** Takes a sample. Returns false if it is too long to count. */
  note(from: NodeId, tookMs: number): boolean {
    if (tookMs > this.#msMax) return false;
    let peer = this.#byPeer.get(from);
    if (peer === undefined) this.#byPeer.set(from, (peer = { usual: new SmoothedTime(0), fastestMs: Infinity }));
    peer.fastestMs = Math.min(peer.fastestMs, tookMs);
    return true;
  }

  endRound(): void {
    for (const peer of this.#byPeer.values()) {
      if (peer.fastestMs === Infinity) continue;
      // One that was held up by chance is no reason to wait much longer for all others.
      peer.usual.note(Math.min(peer.fastestMs, 2 * Math.max(this.#msMin, peer.usual.longestMs)));
      peer.fastestMs = Infinity;
    }
  }

  forget(peer: NodeId): void {
    this.#byPeer.delete(peer);
  }

  /** Hardly an answer takes longer, whoever gives it. */
  get longestMs(): number {
    let longestMs = 0;
    for (const { usual } of this.#byPeer.values()) longestMs = Math.max(longestMs, usual.longestMs);
    return longestMs;
  }
}
