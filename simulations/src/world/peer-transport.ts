/**
 * The simulated peer transport of one incarnation of a node. It implements the same port as the production transport,
 * with the same bounds on silence and backlog, and the same rules for two processes that claim one node id.
 */
import type {
  Address,
  Clock,
  Counter,
  Gauge,
  MetricsRegistry,
  NodeId,
  Peer,
  PeerHandlers,
  PeerTransport,
  Settings,
} from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import type { Network, ProcessId } from './network.ts';
import type { Fence } from './process.ts';

interface PeerLink {
  process: ProcessId;
  /** The transport of the process that is currently accepted under the peer's id. */
  holder: SimulatedPeerTransport | undefined;
  /** When a frame was last received and last sent, by the node's clock. */
  heardMs: number;
  sentMs: number;
  readonly dropped: Counter;
  readonly backlog: Gauge;
}

/** The identity that the node presents to its peers, and its handlers for their frames. */
interface Identity {
  readonly id: NodeId;
  readonly clusterId: string;
  readonly handlers: PeerHandlers;
}

/** The parts of the world that the transport uses. */
export interface TransportSurroundings {
  readonly process: ProcessId;
  readonly address: Address;
  isPaused(): boolean;
  readonly network: Network;
  readonly settings: Settings;
  readonly metrics: MetricsRegistry;
  readonly fence: Fence;
  /** Returns -1 if no process has the address. */
  processAt(address: Address): ProcessId;
  /** The transport of the node that runs in the process. */
  transportOf(process: ProcessId): SimulatedPeerTransport | undefined;
  /** Called when the node in `process` refuses this node's handshake, because it has no such peer. */
  onStranger(process: ProcessId, clusterId: string): void;
  onPoint(what: string, frame: Uint8Array): void;
  /** Called when the node has learned its id. */
  onIdentified(id: NodeId): void;
}

export class SimulatedPeerTransport implements PeerTransport {
  readonly #world: TransportSurroundings;
  readonly #clock: Clock;
  readonly #links = new Map<NodeId, PeerLink>();
  readonly #superseded = new Set<SimulatedPeerTransport>();
  #identity: Identity | undefined;

  constructor(world: TransportSurroundings) {
    this.#world = world;
    this.#clock = world.fence.clock();
  }

  /** Every link counts as authenticated, so that members can read the token table. */
  isSecure(): boolean {
    return true;
  }

  get id(): NodeId | undefined {
    return this.#identity?.id;
  }

  get clusterId(): string | undefined {
    return this.#identity?.clusterId;
  }

  setPeers(id: NodeId, clusterId: string, peers: readonly Peer[], handlers: PeerHandlers): void {
    for (const known of this.#links.keys()) if (!peers.some((peer) => peer.id === known)) this.#links.delete(known);
    this.#identity = { id, clusterId, handlers };
    for (const peer of peers) {
      const process = this.#world.processAt(peer.address);
      const known = this.#links.get(peer.id);
      if (known === undefined) this.#dial(this.#link(peer.id, process), peer.id);
      else known.process = process;
    }
    this.#world.onIdentified(id);
  }

  /** Notifies both ends of the new link. A peer that is not running yet dials when it starts. */
  #dial({ process }: PeerLink, id: NodeId): void {
    const { network, process: self } = this.#world;
    if (process < 0) return;
    network.at(network.arrivalUs(self, process, network.schedule.nowUs), () => {
      const other = this.#world.transportOf(process);
      if (other?.id !== id || network.isCut(self, process) || network.isCut(process, self)) return;
      other.#onLinked(self);
      this.#onLinked(process);
    });
  }

  #onLinked(process: ProcessId): void {
    this.#tell(process, (handlers, id) => handlers.onLinked(id));
  }

  #tell(process: ProcessId, tell: (handlers: PeerHandlers, id: NodeId) => void): void {
    for (const [id, link] of this.#links) {
      if (link.process === process) this.#world.fence.enter(() => this.#identity && tell(this.#identity.handlers, id));
    }
  }

  send(to: NodeId, frame: Uint8Array): void {
    const { network, process, settings } = this.#world;
    const link = this.#links.get(to);
    const identity = this.#identity;
    if (link === undefined || link.process < 0 || identity === undefined) return;
    const target = link.process;
    this.#giveUpIfSilent(link);
    if (network.backlogBytes(process, target) > settings.limits.peerBacklogBytesMax) {
      link.dropped.add(1);
      network.drop(process, target, frame);
      return;
    }
    this.#world.onPoint('frame: before', frame);
    network.send(
      process,
      target,
      frame,
      () => {
        const other = this.#world.transportOf(target);
        if (other !== undefined && !other.#links.has(identity.id)) this.#world.onStranger(target, identity.clusterId);
        // A real handshake would have verified the peer's node id and cluster id.
        if (other === undefined || other.id !== to || other.clusterId !== identity.clusterId) return undefined;
        if (!other.#admits(identity.id, this)) return undefined;
        return (bytes, taken) => other.#receive(identity.id, process, bytes, taken);
      },
      () => this.#reportProgress(to, target),
    );
    this.#world.onPoint('frame: sent', frame);
  }

  /** Reports that bytes were sent over a link of limited bandwidth. The peer notices them, and acknowledges them. */
  #reportProgress(to: NodeId, target: ProcessId): void {
    const { network, process } = this.#world;
    network.signal(process, target, () => {
      const other = this.#world.transportOf(target);
      const { id = 0 } = this;
      if (other?.id !== to || other.#links.get(id)?.holder !== this || network.isSilent(process, target)) return;
      other.#world.fence.enter(() => {
        other.#identity?.handlers.onProgress?.(id, 'inbound');
        network.signal(target, process, () =>
          this.#world.fence.enter(() => this.#identity?.handlers.onProgress?.(to, 'outbound')),
        );
      });
    });
  }

  linkedAddressOf(peer: NodeId): Address | undefined {
    const holder = this.#links.get(peer)?.holder;
    return holder !== undefined && this.#isAnswering(holder) ? holder.#world.address : undefined;
  }

  /**
   * Whether `claimant` may act as the node `id`. A second process is refused while the first one answers, and a
   * superseded process is refused permanently.
   */
  #admits(id: NodeId, claimant: SimulatedPeerTransport): boolean {
    const link = this.#links.get(id);
    if (link === undefined) return false;
    const { holder = claimant } = link;
    // A frame may outlive its sender.
    if (!claimant.#isRunning) return holder.#world.process === claimant.#world.process;
    if (this.#superseded.has(claimant) || (holder !== claimant && this.#isAnswering(holder))) {
      const { network, process } = this.#world;
      network.at(network.arrivalUs(process, claimant.#world.process, 0), () =>
        claimant.#world.fence.enter(() => claimant.#identity?.handlers.onDuplicate?.(this.id ?? 0, 'it has a rival')),
      );
      return false;
    }
    if (holder !== claimant) this.#superseded.add(holder);
    link.holder = claimant;
    return true;
  }

  get #isRunning(): boolean {
    return this.#world.transportOf(this.#world.process) === this;
  }

  #isAnswering(other: SimulatedPeerTransport): boolean {
    const { network, process } = this.#world;
    const isCut = network.isCut(process, other.#world.process) || network.isCut(other.#world.process, process);
    return other.#isRunning && !other.#world.isPaused() && !isCut;
  }

  /** Called when a peer's process has ended and its address refuses connections. */
  onEnded(process: ProcessId): void {
    this.#tell(process, (handlers, id) => handlers.onEnded(id));
  }

  /** Updates the backlog gauges of the links. */
  collect(): void {
    const { network, process } = this.#world;
    for (const link of this.#links.values()) link.backlog.set(network.backlogBytes(process, link.process));
  }

  #receive(from: NodeId, at: ProcessId, frame: Uint8Array, taken: () => void): void {
    const link = this.#links.get(from);
    // The sender may have left the layout since it sent the frame.
    if (link === undefined) return taken();
    // Reply to the process that sent the frame: a connection carries frames both ways, whichever end dialled.
    link.process = at;
    this.#world.fence.enter(() => {
      taken();
      link.heardMs = this.#clock.monotonicMs();
      this.#identity?.handlers.onFrame(from, frame);
    });
  }

  #link(id: NodeId, process: ProcessId): PeerLink {
    const { metrics } = this.#world;
    const peer = nodeName(id);
    const link = {
      process,
      holder: undefined,
      heardMs: this.#clock.monotonicMs(),
      sentMs: 0,
      dropped: metrics.counter('peer_frames_dropped_total', { peer }),
      backlog: metrics.gauge('peer_backlog_bytes', { peer }),
    };
    this.#links.set(id, link);
    return link;
  }

  /**
   * Replaces a link that has been silent for too long. Checking at each send suffices, because a node that waits for an
   * answer sends in every heartbeat round.
   */
  #giveUpIfSilent(link: PeerLink): void {
    const { network, process, settings } = this.#world;
    const { heartbeatRoundMs, peerSilenceRoundsMax, suspicionFactorMax } = settings.timings;
    const nowMs = this.#clock.monotonicMs();
    // Time in which this node sent nothing does not count as the peer's silence.
    link.heardMs += Math.max(0, nowMs - Math.max(link.sentMs, link.heardMs) - suspicionFactorMax * heartbeatRoundMs);
    link.sentMs = nowMs;
    if (!network.isSilent(process, link.process)) return;
    if (nowMs - link.heardMs <= heartbeatRoundMs * peerSilenceRoundsMax) return;
    network.renewLink(process, link.process);
    link.heardMs = nowMs;
  }
}
