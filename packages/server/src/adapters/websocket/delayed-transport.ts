/**
 * A PeerTransport that simulates slow links, by delaying the frames that this node sends. Messages from a node to
 * itself bypass it.
 */
import type { Address, NodeId, Peer, PeerHandlers, PeerTransport } from '@kvorum/common';
import { formatAddress } from '@kvorum/common';

export interface PeerDelay {
  /** The address of the peer whose frames are delayed. */
  readonly address: Address;
  readonly ms: number;
}

export class DelayedTransport implements Required<PeerTransport> {
  readonly #transport: Required<PeerTransport>;
  readonly #byAddress: ReadonlyMap<string, number>;
  readonly #byNode = new Map<NodeId, number>();

  constructor(transport: Required<PeerTransport>, delays: readonly PeerDelay[]) {
    this.#transport = transport;
    this.#byAddress = new Map(delays.map(({ address, ms }) => [formatAddress(address), ms]));
  }

  setPeers(self: NodeId, clusterId: string, peers: readonly Peer[], handlers: PeerHandlers): void {
    for (const { id, address } of peers) this.#byNode.set(id, this.#byAddress.get(formatAddress(address)) ?? 0);
    this.#transport.setPeers(self, clusterId, peers, handlers);
  }

  linkedAddressOf(peer: NodeId): Address | undefined {
    return this.#transport.linkedAddressOf(peer);
  }

  isSecure(peer: NodeId): boolean {
    return this.#transport.isSecure(peer);
  }

  protocolVersionOf(peer: NodeId): number {
    return this.#transport.protocolVersionOf(peer);
  }

  /** Frames that wait for their delay count as in flight, not as queued. */
  backlogBytes(peer: NodeId): number {
    return this.#transport.backlogBytes(peer);
  }

  send(to: NodeId, frame: Uint8Array): void {
    this.#delay(to, () => this.#transport.send(to, frame));
  }

  sendUrgent(to: NodeId, frame: Uint8Array): void {
    this.#delay(to, () => this.#transport.sendUrgent(to, frame));
  }

  /**
   * Calls `send` after the peer's delay. Timers of equal duration fire in the order in which they were set, so frames
   * stay in order.
   */
  #delay(to: NodeId, send: () => void): void {
    const ms = this.#byNode.get(to) ?? 0;
    if (ms === 0) send();
    else setTimeout(send, ms);
  }
}
