/**
 * Decides which peers get this node's decisions at once. A frame wakes its receiver, and most followers have no use for
 * a decision until they get more entries. Decisions therefore ride on the next frame, or wait for the heartbeat round.
 *
 * 1. A follower asks its leader's node for decisions when something waits for its new or undecided entries, or a read
 *    for entries that it lacks.
 * 2. A request is valid for `VALID_MS`, in all groups. The follower repeats it after half that time, if rule 1 applies.
 *
 * State: when each peer last asked, and when each was last asked. Invariant: a lost request delays decisions by a
 * heartbeat round at most.
 */
import type { NodeId } from '@kvorum/common';

const VALID_MS = 2000;

export class DecisionRequests {
  readonly #receivedMs = new Map<NodeId, number>();
  readonly #sentMs = new Map<NodeId, number>();

  /** Returns whether a follower that awaits a decision must ask this leader now, and assumes that it does. */
  takeRequest(leader: NodeId, nowMs: number): boolean {
    if (nowMs - (this.#sentMs.get(leader) ?? -Infinity) < VALID_MS / 2) return false;
    this.#sentMs.set(leader, nowMs);
    return true;
  }

  onRequest(from: NodeId, nowMs: number): void {
    this.#receivedMs.set(from, nowMs);
  }

  isAwaitedBy(peer: NodeId, nowMs: number): boolean {
    return nowMs - (this.#receivedMs.get(peer) ?? -Infinity) < VALID_MS;
  }
}
