/**
 * Tells a node that it is erratic (late-replies.ts), so that it can send its clients elsewhere. It cannot find that
 * out by itself: to a node that loses packets, all peers look equally late.
 *
 * 1. In each round, a node complains to its erratic group peers, except to those that are merely far away: they may be
 *    the best node for their own clients.
 * 2. A node is _shunned_ while those that complain are a majority of it and its group peers. So one bad link shuns
 *    nobody, and neither does a peer that needs the node for its quorum.
 *
 * State: the result of the last round. The peers' records hold their complaints.
 */
import type { Clock, NodeId } from '@kvorum/common';
import type { PeerMessage } from '../../messages/peer-protocol.ts';
import type { Heartbeats } from './heartbeats.ts';

/** A complaint outlasts the stalls of the link that carries it. */
const COMPLAINT_LIFETIME_MS = 5000;

interface ComplaintsHost {
  readonly heartbeats: Pick<Heartbeats, 'healthOf'>;
  groupPeers(): readonly NodeId[];
  send(to: NodeId, message: PeerMessage): void;
}

export class Complaints {
  readonly #clock: Clock;
  readonly #host: ComplaintsHost;
  #isShunned = false;

  constructor(clock: Clock, host: ComplaintsHost) {
    this.#clock = clock;
    this.#host = host;
  }

  get isShunned(): boolean {
    return this.#isShunned;
  }

  onComplaint(from: NodeId): void {
    this.#host.heartbeats.healthOf(from).complainedMs = this.#clock.monotonicMs();
  }

  onHeartbeatRound(): void {
    const peers = this.#host.groupPeers();
    const nowMs = this.#clock.monotonicMs();
    let complaints = 0;
    for (const peer of peers) {
      const { isErratic, isFarAway, complainedMs } = this.#host.heartbeats.healthOf(peer);
      if (isErratic && !isFarAway) this.#host.send(peer, { type: 'complaint' });
      if (nowMs - complainedMs < COMPLAINT_LIFETIME_MS) complaints += 1;
    }
    this.#isShunned = 2 * complaints > peers.length + 1;
  }
}
