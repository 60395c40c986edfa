/**
 * The ports through which the deterministic cores reach the outside world. The production adapters and the simulated
 * ones implement the same interfaces and pass the same acceptance suites.
 */
import type { Credential } from './access/tokens.ts';
import type { ClientAccount } from './access/clients.ts';
import type { ErrorCode } from './errors/errors.ts';
import type { Address, NodeId } from './ids.ts';

/** Cancels a timer; does nothing when it has fired or was cancelled. */
export type CancelTimer = () => void;

export interface Clock {
  /** Milliseconds since an arbitrary start; never goes back. For timeouts and durations. */
  monotonicMs(): number;
  /** Milliseconds since the Unix epoch; may jump. For times that outlast the process. */
  wallMs(): number;
  /**
   * The total time that `monotonicMs` has not counted because the machine was suspended; never goes back. Default: 0.
   *
   * @internal
   */
  suspendedMs?(): number;
  setTimer(delayMs: number, callback: () => void): CancelTimer;
  /** Calls back at the end of the current turn of the event loop, after the turn's other events. */
  defer(callback: () => void): void;
}

export interface Random {
  /** A uniform unsigned 32-bit integer. */
  nextUint32(): number;
}

/**
 * Returns the first 48 bits, at most, of a cryptographic hash of the text. The result cannot be guessed without the
 * text.
 */
export type Digest = (text: string) => number;

/**
 * The fields of a log line. Set `event` to a name such as `peer.suspected` if the line may be frequent. Lines with the
 * same `event`, `peer`, `group` and `epoch` are then rate-limited, and the suppressed ones are counted.
 */
export type LogFields = Readonly<Record<string, string | number | boolean | undefined>>;

export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
}

/** The cluster id and node id of a process. A server that is not a member has node id 0. */
export interface NodeIdentity {
  readonly clusterId: string;
  readonly node: NodeId;
}

export interface Peer {
  readonly id: NodeId;
  readonly address: Address;
}

export interface PeerHandlers {
  onFrame(from: NodeId, frame: Uint8Array): void;
  /** A link to the peer has opened or reopened. Frames that were sent earlier may have been lost. */
  onLinked(peer: NodeId): void;
  /**
   * The link is lost and the peer's address refuses connections, so its process has exited. Adapters that cannot tell
   * never call this.
   */
  onEnded(peer: NodeId): void;
  /**
   * Bulk data is moving over the link, so heartbeats may be queued behind it. `inbound` means that bytes have arrived
   * from the peer, and `outbound` that the peer has confirmed the arrival of this node's bytes.
   *
   * @internal
   */
  onProgress?(peer: NodeId, direction: 'inbound' | 'outbound'): void;
  /** The peer refuses this process because it knows another one with the same node id. */
  onDuplicate?(peer: NodeId, evidence: string): void;
}

/**
 * Carries frames between the nodes of one cluster. Delivery is best effort: a frame may be lost, duplicated or
 * reordered, but is never altered. The adapter verifies the cluster id and node id before it delivers a frame, and
 * connects and reconnects by itself.
 *
 * If a link receives no byte for `peerSilenceRoundsMax` heartbeat rounds although it sends in each, the adapter reopens
 * it, even without an error. Frames then get through in both directions within three times that period.
 *
 * For a peer that does not read, the adapter queues up to `peerBacklogBytesMax` bytes, plus the frame that crosses that
 * limit. Until the peer reads again, further frames are dropped and counted in `peer_frames_dropped_total`.
 */
export interface PeerTransport {
  /** Sets the peers and their addresses. It is called again whenever an address changes. */
  setPeers(self: NodeId, clusterId: string, peers: readonly Peer[], handlers: PeerHandlers): void;
  /** Sends, or drops when the peer is unreachable or its queue is full. */
  send(to: NodeId, frame: Uint8Array): void;
  /**
   * Sends a small frame ahead of those that are queued for the peer. Without it, heartbeats share the frames of `send`.
   */
  sendUrgent?(to: NodeId, frame: Uint8Array): void;
  /** The bytes that are queued for the peer. */
  backlogBytes?(peer: NodeId): number;
  /**
   * The protocol version negotiated with the peer; 0 while there is no link. Omit it if all nodes always run the same
   * binary.
   */
  protocolVersionOf?(peer: NodeId): number;
  /** The address that the connected process of the peer advertises; undefined while there is no link. */
  linkedAddressOf?(peer: NodeId): Address | undefined;
  /** Whether there is a link to the peer, and it uses mutual TLS. */
  isSecure?(peer: NodeId): boolean;
}

/** One end of a client connection. */
export interface Connection {
  /** The other end's address, for logs. */
  readonly remote: string;
  /** The client protocol version negotiated when the connection opened. Default: the newest. */
  readonly protocolVersion?: number | undefined;
  /** The node that accepted the connection, if it said so when the connection opened. */
  readonly identity?: NodeIdentity | undefined;
  /**
   * What the client presented when the connection opened. It counts only if the connection is encrypted. Default:
   * anonymous.
   */
  readonly credential?: Credential | undefined;
  /** Whether the connection uses TLS. A dialed connection knows this once it is open. Default: false. */
  readonly isEncrypted?: boolean | undefined;
  /** Where a node records what an accepted connection uses. @internal */
  readonly account?: ClientAccount | undefined;
  send(frame: Uint8Array): void;
  /** Returns the bytes that were passed to `send` and are still queued. */
  backlogBytes(): number;
  /** Tells the client that its requests are waiting for a slow link between nodes. @internal */
  reportDelay?(): void;
  close(reason: string): void;
}

export interface ConnectionHandlers {
  onOpen(): void;
  onFrame(frame: Uint8Array): void;
  /**
   * The connection has advanced without completing a frame: a stage of the handshake has ended, or part of a frame has
   * reached either end. `isDelayed`: the server has called `reportDelay` instead.
   *
   * @internal
   */
  onProgress?(isDelayed: boolean): void;
  /**
   * Called once, after an error, a refusal or a close by either side. No handler is called afterwards. Only a refusal
   * can have a `code`.
   */
  onClose(reason: string, code?: ErrorCode): void;
}

/** Opens client connections. The client library uses it, and so does a node that sends a join request. */
export interface Dialer {
  dial(address: Address, handlers: ConnectionHandlers): Connection;
  /**
   * Asks the server at `relay` to forward the connection to a member.
   * The connection closes with the code `unavailable` if the relay cannot reach the member.
   */
  dialVia?(relay: Address, target: NodeIdentity, handlers: ConnectionHandlers): Connection;
  /**
   * How long connecting should take, if the dialer knows the distance of the servers before it has dialled one.
   *
   * @internal
   */
  expectedConnectMs?(): number;
  /** Drops what the dialer has learned about an address that is no longer used. @internal */
  forget?(address: Address): void;
  /** The address of the server that the dialer reaches without the network. @internal */
  readonly localAddress?: Address;
  /** True if all connections use one local port, so that a server accepts only one of them at a time. @internal */
  readonly hasFixedPort?: boolean;
}
