/**
 * Measures how long a node's peers take to answer its heartbeats.
 *
 * Only a peer's fastest answer in each round counts. A process that was paused answers all pending requests at once,
 * and the older ones measure the pause, not the network. Over a slow network the answers arrive one by one, and all are
 * slow.
 */
import type { NodeId } from '@kvorum/common';
import { SmoothedTime } from '@kvorum/common';

interface RoundTrip {
  readonly usual: SmoothedTime;
  /** The fastest answer in the current round. */
  fastestMs: number;
}

export class RoundTrips {
  /** The smallest difference between round trips that matters. */
  readonly #msMin: number;
  /** The longest sample that counts as a round trip. After a longer one, the peer was paused or cut off. */
  readonly #msMax: number;
  /** The start time of each heartbeat round whose answers may still count. */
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

  /** Returns whether the answer counts as a round-trip sample. */
  onAnswer(from: NodeId, round: number, nowMs: number): boolean {
    const askedMs = this.#startedMs.get(round) ?? -Infinity;
    return this.note(from, nowMs - askedMs);
  }

  /** Takes a sample. Returns false if it is too long to count. */
  note(from: NodeId, tookMs: number): boolean {
    if (tookMs > this.#msMax) return false;
    let peer = this.#byPeer.get(from);
    if (peer === undefined) {
      peer = { usual: new SmoothedTime(0), fastestMs: Infinity };
      this.#byPeer.set(from, peer);
    }
    peer.fastestMs = Math.min(peer.fastestMs, tookMs);
    return true;
  }

  endRound(): void {
    for (const peer of this.#byPeer.values()) {
      if (peer.fastestMs === Infinity) continue;
      // Caps the sample, so that one outlier does not lengthen the rounds for all peers.
      const sampleMsMax = 2 * Math.max(this.#msMin, peer.usual.longestMs);
      peer.usual.note(Math.min(peer.fastestMs, sampleMsMax));
      peer.fastestMs = Infinity;
    }
  }

  forget(peer: NodeId): void {
    this.#byPeer.delete(peer);
  }

  /** The time within which nearly every answer of every peer arrives. */
  get longestMs(): number {
    let longestMs = 0;
    for (const { usual } of this.#byPeer.values()) longestMs = Math.max(longestMs, usual.longestMs);
    return longestMs;
  }
}
