/**
 * Implements the PeerTransport port with WebSockets: one connection per pair of nodes, which either may dial. Both
 * sides dial while they have none. If both succeed, the connection that the lower node id dialled is kept.
 */
import { randomUUID } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type {
  Address,
  Counter,
  ErrorCode,
  Gauge,
  LogFields,
  Logger,
  Metrics,
  NodeId,
  Peer,
  PeerHandlers,
  PeerTransport,
  ProtocolRange,
  Settings,
  Timings,
} from '@kvorum/common';
import { formatAddress, FRAME_BYTES_MAX, nodeName, shortcutWholeMessages } from '@kvorum/common';
import { atReceiptRate, hasPhrase, PartialRecords, RECEIPT_INTERVAL_MS, sendReceipt } from '@kvorum/common/internal';
import { WebSocket } from 'ws';
import { systemClock } from '../process/system-clock.ts';
import type { NodeTls } from '../tls/node-tls.ts';
import { HandshakeFailure } from '../tls/tls-errors.ts';
import { openWebSocket } from './open-websocket.ts';
import { DUPLICATE_NODE, PeerClaims, refuseDuplicate } from './peer-claims.ts';
import type { PeerIdentity } from './peer-handshake.ts';
import { CALLEE, PEER_PATH, peerHeaders, peerProtocolsAt, readPeerHeaders } from './peer-handshake.ts';
import { PeerOutbox } from './peer-outbox.ts';
import { readRefusal } from './read-refusal.ts';
import { sendWhole } from './whole-frame.ts';

const LOOKS_PER_SILENCE = 3;
/** A read of this size counts as bulk data, as does one that ends within a message. */
const BULK_BYTES_MIN = 1024;
const NOT_A_MEMBER = 'it is not a member of a cluster yet';

interface Link {
  readonly id: NodeId;
  readonly claims: PeerClaims;
  address: Address;
  socket: WebSocket | undefined;
  /** The socket under the WebSocket. */
  stream: Duplex | undefined;
  outbox: PeerOutbox | undefined;
  /** The node that dialled the socket. */
  dialler: NodeId;
  dialling: WebSocket | undefined;
  redialMs: number;
  redialTimer: NodeJS.Timeout | undefined;
  /**
   * How many silence checks have found the link in use since bytes last arrived, and whether a frame was sent since the
   * last check.
   */
  silentLooks: number;
  isInUse: boolean;
  /** Whether the connection was lost, and it is not yet known whether the peer's process has ended. */
  isInDoubt: boolean;
  lastTrouble: string;
  readonly backlog: Gauge;
  readonly dropped: Counter;
}

/** The log line for a broken link. Its `event` field limits it to one per link and interval if the link flaps. */
function connectionLost({ id, address }: Link): [string, LogFields] {
  const peer = nodeName(id);
  return [
    `the connection to ${peer} at ${formatAddress(address)} was lost; reconnecting`,
    { event: 'peer.lost', peer },
  ];
}

export class WsPeerTransport implements PeerTransport {
  readonly #logger: Logger;
  readonly #backlogBytesMax: number;
  readonly #timings: Timings;
  /** The time without a byte after which the peer counts as gone, even if the connection still seems open. */
  readonly #silenceMsMax: number;
  readonly #metrics: Metrics;
  readonly #tls: NodeTls | undefined;
  readonly #links = new Map<NodeId, Link>();
  readonly #records = new PartialRecords(systemClock, RECEIPT_INTERVAL_MS);
  readonly #run = randomUUID();
  #self: PeerIdentity | undefined;
  #listening: Address;
  #handlers: PeerHandlers | undefined;
  #silenceTimer: NodeJS.Timeout | undefined;
  #protocols = peerProtocolsAt();
  #closed = false;
  /** The number of frames that were dropped because a queue was full. */
  #dropped = 0;

  /** Called with the size of each frame that a peer has sent. @internal */
  onTraffic: ((bytes: number) => void) | undefined;

  constructor(logger: Logger, listening: Address, metrics: Metrics, { limits, timings }: Settings, tls?: NodeTls) {
    this.#tls = tls;
    this.#backlogBytesMax = limits.peerBacklogBytesMax;
    this.#timings = timings;
    this.#silenceMsMax = timings.peerSilenceRoundsMax * timings.heartbeatRoundMs;
    this.#logger = logger;
    this.#metrics = metrics;
    this.#listening = listening;
  }

  get dropped(): number {
    return this.#dropped;
  }

  get protocols(): ProtocolRange {
    return this.#protocols;
  }

  /** Speaks only these versions from now on, and closes the links that use an older one. */
  restrictTo(protocols: ProtocolRange): void {
    this.#protocols = protocols;
    for (const { socket } of this.#links.values())
      if (socket !== undefined && this.#isOutdated(socket)) socket.terminate();
  }

  #isOutdated(socket: WebSocket): boolean {
    return !this.#protocols.subprotocols.includes(socket.protocol);
  }

  protocolVersionOf(peer: NodeId): number {
    return this.#protocols.versionOf(this.#links.get(peer)?.socket?.protocol ?? '') ?? 0;
  }

  isSecure(peer: NodeId): boolean {
    const link = this.#links.get(peer);
    return link?.socket !== undefined && link.stream instanceof TLSSocket;
  }

  closePlaintext(): void {
    for (const { id, socket } of this.#links.values()) if (!this.isSecure(id)) socket?.terminate();
  }

  linkedAddressOf(peer: NodeId): Address | undefined {
    return this.#links.get(peer)?.claims.address;
  }

  setPeers(self: NodeId, clusterId: string, peers: readonly Peer[], handlers: PeerHandlers): void {
    this.#self = { clusterId, node: self, address: this.#listening, run: this.#run };
    this.#handlers = handlers;
    this.#silenceTimer ??= setInterval(() => this.#dropSilent(), this.#silenceMsMax / LOOKS_PER_SILENCE);
    for (const [id, link] of this.#links) if (!peers.some((peer) => peer.id === id)) this.#forget(link);
    for (const { id, address } of peers) {
      const link = this.#links.get(id);
      if (link !== undefined) {
        link.address = address;
        continue;
      }
      const fresh: Link = {
        id,
        claims: new PeerClaims(id, this.#timings.claimAnswerMsMax),
        address,
        socket: undefined,
        stream: undefined,
        outbox: undefined,
        dialler: 0,
        dialling: undefined,
        redialMs: this.#timings.redialMsMin,
        redialTimer: undefined,
        silentLooks: 0,
        isInUse: false,
        isInDoubt: false,
        lastTrouble: '',
        backlog: this.#metrics.gauge('peer_backlog_bytes', { peer: nodeName(id) }),
        dropped: this.#metrics.counter('peer_frames_dropped_total', { peer: nodeName(id) }),
      };
      this.#links.set(id, fresh);
      this.#dial(fresh);
    }
  }

  /** Closes the link to a node that is no longer a peer. */
  #forget(link: Link): void {
    this.#links.delete(link.id);
    clearTimeout(link.redialTimer);
    link.dialling?.terminate();
    link.socket?.terminate();
  }

  send(to: NodeId, frame: Uint8Array): void {
    this.#outboxFor(to, this.#backlogBytesMax)?.send(frame);
  }

  sendUrgent(to: NodeId, frame: Uint8Array): void {
    // Heartbeats must pass a queue that is full.
    this.#outboxFor(to, this.#backlogBytesMax + 2 * FRAME_BYTES_MAX)?.sendUrgent(frame);
  }

  /** Returns undefined if the frame must be dropped. */
  #outboxFor(to: NodeId, backlogBytesMax: number): PeerOutbox | undefined {
    const link = this.#links.get(to);
    if (link?.socket?.readyState !== WebSocket.OPEN || link.outbox === undefined) return undefined;
    link.isInUse = true;
    if (link.outbox.backlogBytes <= backlogBytesMax) return link.outbox;
    this.#dropped += 1;
    link.dropped.add(1);
    return undefined;
  }

  backlogBytes(peer: NodeId): number {
    return this.#links.get(peer)?.outbox?.backlogBytes ?? 0;
  }

  /** Updates the metrics that are sampled only when they are read. */
  collect(): void {
    for (const { id, backlog } of this.#links.values()) backlog.set(this.backlogBytes(id));
  }

  close(): void {
    this.#closed = true;
    clearInterval(this.#silenceTimer);
    for (const link of this.#links.values()) this.#forget(link);
  }

  // ---- handshake ----

  /** Returns the headers that identify this node. */
  headers(): readonly string[] {
    if (this.#self === undefined) return [];
    return Object.entries(peerHeaders(this.#self)).map(([name, value]) => `${name}: ${value}`);
  }

  /** Returns why the calling node is refused, or undefined if it is allowed. */
  check(request: IncomingMessage): string | undefined {
    if (this.#self === undefined) return NOT_A_MEMBER;
    const { node } = this.#self;
    // This node may have the address of a lost one. A call for that node must not replace the caller's link to this
    // one.
    const callee = Number(request.headers[CALLEE] ?? node);
    const mistaken = callee === node ? undefined : `it is not ${nodeName(callee)}, but ${nodeName(node)}`;
    return this.#refusal(readPeerHeaders(request.headers)) ?? mistaken;
  }

  #refusal(peer: PeerIdentity | undefined): string | undefined {
    const self = this.#self;
    if (peer === undefined) return 'the handshake does not identify a node and a cluster';
    if (peer.clusterId !== self?.clusterId) {
      return `this node belongs to cluster ${self?.clusterId ?? '?'}, but the caller belongs to cluster ${peer.clusterId}`;
    }
    return this.#links.has(peer.node) ? undefined : `cluster ${peer.clusterId} has no peer ${nodeName(peer.node)}`;
  }

  /** Accepts the connection of a peer that has passed `check`. */
  accept(socket: WebSocket, request: IncomingMessage): void {
    const peer = readPeerHeaders(request.headers);
    const link = peer && this.#links.get(peer.node);
    if (link === undefined || peer === undefined || this.#closed) {
      socket.terminate();
      return;
    }
    this.#read(link, socket, request.socket, false);
    this.#admit(link, peer, socket, () => {
      link.address = peer.address;
      this.#adopt(link, peer, socket, request.socket, link.id);
    });
  }

  /** Counts bytes as progress in both directions, since a message can take many heartbeat rounds on a slow link. */
  #read(link: Link, socket: WebSocket, stream: Socket, isDialler: boolean): void {
    const onProgress = (direction: 'inbound' | 'outbound'): void => {
      if (link.socket !== socket) return;
      link.silentLooks = 0;
      link.claims.onProgress();
      this.#handlers?.onProgress?.(link.id, direction);
    };
    const onBulk = atReceiptRate(systemClock, () => {
      sendReceipt(socket);
      onProgress('inbound');
    });
    socket.on('pong', () => onProgress('outbound'));
    this.#records.watch(stream, onBulk);
    shortcutWholeMessages(socket, stream, isDialler, queueMicrotask, (bytes, isPartial) => {
      if (isPartial || bytes >= BULK_BYTES_MIN) onBulk();
    });
  }

  /** Calls `adopt` unless another process speaks for the peer. */
  #admit(link: Link, peer: PeerIdentity, socket: WebSocket, adopt: () => void): void {
    socket.on('error', () => socket.terminate());
    link.claims.judge(peer, socket, (refusal) => {
      const isWanted = this.#links.get(link.id) === link && !this.#isOutdated(socket);
      if (refusal === undefined && isWanted && socket.readyState === WebSocket.OPEN) return adopt();
      this.#redialLater(link);
      if (refusal === undefined) return socket.terminate();
      const name = nodeName(link.id);
      this.#logger.warn(
        `refused a second process that claims to be ${name}, at ${formatAddress(peer.address)}: ${refusal}`,
        {
          event: 'peer.duplicate',
          peer: name,
        },
      );
      refuseDuplicate(socket, refusal);
    });
  }

  #dial(link: Link): void {
    const self = this.#self;
    if (this.#closed || self === undefined || link.socket !== undefined || link.dialling !== undefined) return;
    const socket = this.#open(link, self);
    if (socket === undefined) return;
    link.dialling = socket;
    // The `upgrade` event sets this before `open` fires.
    let answered = undefined as unknown as IncomingMessage;
    socket.on('upgrade', (response) => {
      answered = response;
    });
    socket.on('open', () => {
      link.dialling = undefined;
      const answer = readPeerHeaders(answered.headers);
      const refusal =
        answer?.node === link.id
          ? (this.#refusal(answer) ?? this.#tls?.peerRefusal(answered.socket, answer.address.host))
          : `it is not ${nodeName(link.id)}`;
      // The cluster version may have risen during the handshake.
      if (answer !== undefined && refusal === undefined && !this.#isOutdated(socket)) {
        this.#read(link, socket, answered.socket, true);
        this.#admit(link, answer, socket, () => this.#adopt(link, answer, socket, answered.socket, self.node));
        return;
      }
      this.#report(link, refusal ?? 'it runs an older release');
      socket.terminate();
      this.#redialLater(link);
    });
    const failed = (): void => {
      if (link.dialling !== socket) return;
      link.dialling = undefined;
      this.#redialLater(link);
    };
    socket.on('unexpected-response', (request, response) => {
      readRefusal(request, response, ({ reason, code }) => {
        this.#report(link, reason, code);
        failed();
      });
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'ECONNREFUSED' && link.isInDoubt) {
        link.isInDoubt = false;
        this.#handlers?.onEnded(link.id);
      }
      if (error instanceof HandshakeFailure) this.#reportHandshake(link, error.message);
      failed();
    });
  }

  /** Returns undefined if the address is invalid. A later layout may bring a valid one. */
  #open(link: Link, self: PeerIdentity): WebSocket | undefined {
    try {
      return openWebSocket(link.address, {
        path: PEER_PATH,
        subprotocols: this.#protocols.subprotocols,
        headers: { ...peerHeaders(self), [CALLEE]: `${link.id}` },
        timeoutMs: this.#timings.handshakeTimeoutMs,
        tls: this.#tls,
      });
    } catch (error) {
      this.#report(link, `invalid address: ${(error as Error).message}`);
      this.#redialLater(link);
      return undefined;
    }
  }

  /** Makes the socket the link's connection, unless the existing one has precedence. */
  #adopt(link: Link, peer: PeerIdentity, socket: WebSocket, stream: Duplex, dialler: NodeId): void {
    const present = link.socket;
    // If both nodes dialled at once, the lower id's connection stays. Between two from the same dialler, the newer one
    // stays.
    if (present?.readyState === WebSocket.OPEN && link.dialler < dialler && link.claims.isHeldBy(peer)) {
      socket.terminate();
      return;
    }
    link.claims.hold(peer, socket);
    link.socket = socket;
    link.stream = stream;
    link.outbox = new PeerOutbox(stream, (frame) => sendWhole(socket, stream, frame, dialler !== link.id));
    link.dialler = dialler;
    link.redialMs = this.#timings.redialMsMin;
    link.silentLooks = 0;
    link.isInDoubt = false;
    link.lastTrouble = '';
    present?.terminate();
    socket.on('message', (data, isBinary) => this.#onMessage(link, socket, data as Buffer, isBinary));
    socket.on('close', (code, reason) => {
      if (code === DUPLICATE_NODE && !this.#closed) this.#handlers?.onDuplicate?.(link.id, reason.toString());
      if (link.socket !== socket) return;
      link.socket = undefined;
      link.outbox = undefined;
      if (this.#closed || this.#links.get(link.id) !== link) return;
      this.#logger.info(...connectionLost(link));
      link.isInDoubt = true;
      if (code === DUPLICATE_NODE) this.#redialLater(link);
      else this.#dial(link);
    });
    this.#handlers?.onLinked(link.id);
  }

  #onMessage(link: Link, socket: WebSocket, data: Buffer, isBinary: boolean): void {
    if (!isBinary) {
      socket.close(1003, 'binary frames only');
      return;
    }
    link.silentLooks = 0;
    this.#handlers?.onFrame(link.id, data);
    this.onTraffic?.(data.length);
  }

  #redialLater(link: Link): void {
    if (this.#closed || this.#links.get(link.id) !== link) return;
    clearTimeout(link.redialTimer);
    // Jitter keeps two nodes from repeatedly dialling each other at the same time.
    const delayMs = link.redialMs * (0.5 + Math.random() / 2);
    link.redialMs = Math.min(link.redialMs * 2, this.#timings.redialMsMax);
    link.redialTimer = setTimeout(() => this.#dial(link), delayMs);
  }

  #report(link: Link, trouble: string, code?: ErrorCode): void {
    if (link.lastTrouble === trouble) return;
    link.lastTrouble = trouble;
    if (hasPhrase(trouble, 'not-a-member')) {
      // Members dial a new node before it has its layout.
      const peer = nodeName(link.id);
      this.#logger.info(`waiting for ${peer} at ${formatAddress(link.address)} to join`, {
        event: 'peer.joining',
        peer,
      });
      return;
    }
    this.#logger.warn(
      `${formatAddress(link.address)}, the address of ${nodeName(link.id)}, rejected this node: ${trouble}`,
      { event: 'peer.refused', peer: nodeName(link.id), ...(code && { code }) },
    );
  }

  #reportHandshake(link: Link, trouble: string): void {
    if (link.lastTrouble === trouble) return;
    link.lastTrouble = trouble;
    const peer = nodeName(link.id);
    this.#logger.warn(`cannot connect to ${peer} at ${formatAddress(link.address)}: ${trouble}`, {
      event: 'peer.tls-failed',
      peer,
    });
  }

  #dropSilent(): void {
    for (const link of this.#links.values()) {
      if (link.isInUse) link.silentLooks += 1;
      link.isInUse = false;
      if (link.silentLooks > LOOKS_PER_SILENCE) link.socket?.terminate();
    }
  }
}
