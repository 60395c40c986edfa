/**
 * The peer links of the in-process cluster. A frame arrives in a later turn of the event loop, or is lost in a split.
 *
 * State: the running members. Invariant: a frame reaches only the incarnation of a node that it was sent to.
 */
import { SystemClock } from '@kvorum/client';
import type { NodeId, PeerHandlers, PeerTransport } from '@kvorum/common';
import { copyBytes } from '@kvorum/common';
import type { Topology } from './topology.ts';

export class PeerNetwork {
  readonly #clock = new SystemClock();
  readonly #topology: Topology;
  readonly #members = new Map<NodeId, PeerHandlers>();

  constructor(topology: Topology) {
    this.#topology = topology;
    topology.onChange(() => {
      for (const node of this.#members.keys()) this.#tellPeers(node, (peer) => peer.onLinked(node));
    });
  }

  transportOf(self: NodeId): PeerTransport {
    return {
      setPeers: (_self, _clusterId, _peers, handlers) => {
        this.#members.set(self, handlers);
        this.#tellPeers(self, (peer) => peer.onLinked(self));
        for (const peer of this.#peersOf(self)) this.#deliver(peer, self, (own) => own.onLinked(peer));
      },
      send: (to, frame) => {
        const copy = copyBytes(frame);
        this.#deliver(self, to, (peer) => peer.onFrame(self, copy));
      },
    };
  }

  remove(node: NodeId): void {
    if (this.#members.delete(node)) this.#tellPeers(node, (peer) => peer.onEnded(node));
  }

  #peersOf(node: NodeId): NodeId[] {
    return [...this.#members.keys()].filter((peer) => peer !== node);
  }

  #tellPeers(node: NodeId, tell: (peer: PeerHandlers) => void): void {
    for (const peer of this.#peersOf(node)) this.#deliver(node, peer, tell);
  }

  #deliver(from: NodeId, to: NodeId, tell: (receiver: PeerHandlers) => void): void {
    const receiver = this.#members.get(to);
    if (receiver === undefined || !this.#topology.reaches(from, to)) return;
    this.#clock.defer(() => {
      if (this.#members.get(to) === receiver) tell(receiver);
    });
  }
}
