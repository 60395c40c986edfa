/**
 * The only ways in which the deterministic core touches the world. The production adapters and the simulated ones
 * implement the same interfaces and pass the same acceptance suites.
 */
import type { Credential } from './access/tokens.ts';
import type { ClientAccount } from './client-protocol/clients.ts';
import type { ErrorCode } from './errors.ts';
import type { Address, NodeId } from './ids.ts';

/** Cancels a timer; does nothing when it has fired or was cancelled. */
export type CancelTimer = () => void;

export interface Clock {
  /** Milliseconds since an arbitrary start; never goes back. For timeouts and durations. */
  monotonicMs(): number;
  /** Milliseconds since the Unix epoch; may jump. For log time. */
  wallMs(): number;
  setTimer(delayMs: number, callback: () => void): CancelTimer;
  /** Calls back once this turn's other events have been taken in: the end of a turn of the event loop. */
  defer(callback: () => void): void;
}

export interface Random {
  /** A uniform unsigned 32-bit integer. */
  nextUint32(): number;
}

/** A number of at most 48 bits that nobody can tell who does not know the text: the beginning of a cryptographic hash. */
export type Digest = (text: string) => number;

/**
 * `event` names the kind of event, such as `peer.suspected`, where it may come often: then only so many lines of one kind are
 * written about the same `peer`, `group` and `epoch`, and the rest is counted.
 */
export type LogFields = Readonly<Record<string, string | number | boolean | undefined>>;

export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
}

/** Which node of which cluster a process is. A server that is not a member has node 0. */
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
  /** There is a link to the peer, for the first time or again: what was sent before may be lost. */
  onLinked(peer: NodeId): void;
  /** The link is lost, and nothing listens where the peer did: its process has ended. Adapters that cannot tell never call it. */
  onEnded(peer: NodeId): void;
  /**
   * Bulk data is moving over the link, so heartbeats may be queued behind it. `inbound`: bytes of the peer have arrived.
   * `outbound`: the peer has confirmed that bytes of this node have. @internal
   */
  onProgress?(peer: NodeId, direction: 'inbound' | 'outbound'): void;
  /** The peer refuses this process because it knows another one with the same node id. */
  onDuplicate?(peer: NodeId, evidence: string): void;
}

/**
 * Frames between the nodes of one cluster. Delivery is best effort: a frame may be lost, repeated or overtaken, and is
 * never changed. The adapter proves cluster and node id before it hands over a frame, connects and reconnects by itself.
 *
 * A link over which no byte comes for `peerSilenceRoundsMax` heartbeat rounds, while something is sent in each, is given up, though no error was seen, and
 * made again: frames get through both ways within three times as long. For a peer that does not read, frames of at most
 * `peerBacklogBytesMax` are kept, and the one that goes over it; those after them are dropped and counted in
 * `peer_frames_dropped_total`, until it reads again.
 */
export interface PeerTransport {
  /** Names the peers and where they listen; called again whenever an address changes. */
  setPeers(self: NodeId, clusterId: string, peers: readonly Peer[], handlers: PeerHandlers): void;
  /** Sends, or drops when the peer is unreachable or its queue is full. */
  send(to: NodeId, frame: Uint8Array): void;
  /** Sends a small frame ahead of those that are queued for the peer. Without it, heartbeats share the frames of `send`. */
  sendUrgent?(to: NodeId, frame: Uint8Array): void;
  /** The bytes that are queued for the peer. */
  backlogBytes?(peer: NodeId): number;
  /** The protocol version negotiated with the peer; 0 while there is no link. Omit it if all nodes always run the same binary. */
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
  /** What the client presented when the connection opened. It counts only if the connection is encrypted. Default: anonymous. */
  readonly credential?: Credential | undefined;
  /** Whether the connection uses TLS. A dialed connection knows this once it is open. Default: false. */
  readonly isEncrypted?: boolean | undefined;
  /** Where a node records what an accepted connection uses. @internal */
  readonly account?: ClientAccount | undefined;
  send(frame: Uint8Array): void;
  /** Bytes handed to `send` that have not left yet. */
  backlogBytes(): number;
  /** Tells the client that its requests are waiting for a slow link between nodes. @internal */
  reportDelay?(): void;
  close(reason: string): void;
}

export interface ConnectionHandlers {
  onOpen(): void;
  onFrame(frame: Uint8Array): void;
  /**
   * The connection has advanced without completing a frame: a stage of the handshake has ended, or part of a frame has reached either
   * end. `isDelayed`: the server has called `reportDelay` instead. @internal
   */
  onProgress?(isDelayed: boolean): void;
  /** Called once, after an error, a refusal or a close of either side; nothing is called afterwards. `code`: of a refusal that has one. */
  onClose(reason: string, code?: ErrorCode): void;
}

/** Opens client connections: the client library's way out, and a node's way to check in. */
export interface Dialer {
  dial(address: Address, handlers: ConnectionHandlers): Connection;
  /**
   * Asks the server at `relay` to pass the connection on to a member. An older server answers as itself instead.
   * The connection closes with the code `unavailable` if the relay cannot reach the member.
   */
  dialVia?(relay: Address, target: NodeIdentity, handlers: ConnectionHandlers): Connection;
  /** How long connecting should take, if the dialer knows the distance of the servers before it has dialled one. @internal */
  expectedConnectMs?(): number;
  /** True if all connections use one local port, so that a server accepts only one of them at a time. @internal */
  readonly hasFixedPort?: boolean;
}
