/**
 * Bounds the sockets that the server accepts, so that storage and peers always have file descriptors left, and so that
 * idle connections cannot keep a new one out.
 *
 * A connection is pending until it is a WebSocket or has made an authenticated request to the HTTP API. Pending
 * connections have one deadline for TCP, TLS and the head of the first request together, and a small budget, in which a
 * new one evicts the oldest of the address that has the most. Clients get less than the whole budget of descriptors;
 * the remainder is for peers and pending connections. client-registry.ts decides who gets in when the clients' part is
 * full.
 * A connection that pipelines too many HTTP requests is evicted, because Node.js would answer them all in one turn of
 * the event loop.
 */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { CancelTimer, Clock, Counter, Gauge, Metrics, Settings } from '@kvorum/common';
import { Holdings } from '@kvorum/common/internal';

/**
 * The descriptors that accepted sockets never get: they are for tables, journals, log segments, outgoing peer links and
 * Node.js itself.
 */
const RESERVED = { min: 64, share: 1 / 4, max: 1024 };
const NOT_FOR_CLIENTS = { share: 1 / 4, max: 256 };
/**
 * The fraction of the connection limit at which the node warns. The alert KvorumConnectionsNearLimit has the same
 * threshold.
 */
const WARNING_SHARE = 0.8;
const SOCKETS_MIN = 8;
const UNANSWERED_REQUESTS_MAX = 16;

const evictionReasons = [
  'handshake-timeout',
  'handshake-budget',
  'pipelining',
  'silent',
  'idle',
  'displaced',
  'memory',
  'operator',
] as const;
export type EvictionReason = (typeof evictionReasons)[number];

export class SocketBudget {
  /** How many descriptors clients may hold. A relayed client holds two. */
  readonly clientsMax: number;
  /** The lower of `clientsMax` and `--connections-max`. */
  readonly slots: number;
  readonly #socketsMax: number;
  readonly #clock: Pick<Clock, 'setTimer'>;
  readonly #settings: Settings;
  /** The pending connections, with the timers of their deadlines. */
  readonly #pending = new Map<Duplex, CancelTimer>();
  readonly #pendingByAddress = new Holdings<Duplex>();
  readonly #peers = new Set<Duplex>();
  /** The descriptors that each client's connection holds. */
  readonly #upgraded = new Map<Duplex, number>();
  /**
   * The upgraded connections that may have sent nothing since, with the bytes that they had sent by then. Oldest first.
   */
  readonly #silent = new Map<Duplex, number>();
  /** The connections of the HTTP API, oldest first. They count as upgraded. */
  readonly #ofApi = new Set<Duplex>();
  /** The HTTP requests of each connection whose responses have not been sent yet. */
  readonly #unanswered = new WeakMap<Duplex, number>();
  #held = 0;
  readonly #usedGauge: Gauge;
  readonly #pendingGauge: Gauge;
  readonly #evicted: ReadonlyMap<EvictionReason, Counter>;

  constructor(descriptorsMax: number, clock: Pick<Clock, 'setTimer'>, metrics: Metrics, settings: Settings) {
    const reserved = Math.min(Math.max(descriptorsMax * RESERVED.share, RESERVED.min), RESERVED.max);
    this.#socketsMax = Math.max(Math.floor(descriptorsMax - reserved), SOCKETS_MIN);
    this.clientsMax = Math.floor(
      this.#socketsMax - Math.min(this.#socketsMax * NOT_FOR_CLIENTS.share, NOT_FOR_CLIENTS.max),
    );
    this.#clock = clock;
    this.#settings = settings;
    this.slots = Math.min(settings.limits.clientConnectionsMax, this.clientsMax);
    metrics.gauge('connection_slots').set(this.slots);
    this.#usedGauge = metrics.gauge('connection_slots_used');
    this.#pendingGauge = metrics.gauge('pending_connections');
    this.#evicted = new Map(
      evictionReasons.map((reason) => [reason, metrics.counter('connections_evicted_total', { reason })]),
    );
  }

  /**
   * How many descriptors clients may hold now. Peers never count against `--connections-max`, but they do take
   * descriptors.
   */
  get clientLimit(): number {
    return Math.min(this.slots, this.clientsMax - this.#peers.size);
  }

  /** The descriptors of clients' connections. */
  get held(): number {
    return this.#held;
  }

  /** A warning while most of the connection slots for clients are taken. */
  get warning(): string | undefined {
    if (this.#held <= WARNING_SHARE * this.slots) return undefined;
    const limit = this.slots === this.clientsMax ? 'the limit on open files (ulimit -n)' : '--connections-max';
    return `${this.#held} of ${this.slots} connections are in use; share clients, or raise ${limit}`;
  }

  collect(): void {
    this.#usedGauge.set(this.#held);
  }

  onAccepted(socket: Duplex): void {
    const { limits, timings } = this.#settings;
    const pendingMax = Math.min(limits.pendingConnectionsMax, this.#socketsMax - this.#held - this.#peers.size);
    const [oldest] = this.#pending.size >= pendingMax ? this.#pendingByAddress.largest() : [];
    if (oldest !== undefined) this.evict(oldest, 'handshake-budget');
    const cancel = this.#clock.setTimer(timings.headersTimeoutMs, () => this.evict(socket, 'handshake-timeout'));
    this.#addPending(socket, cancel);
    socket.once('close', () => this.#release(socket));
  }

  /**
   * Returns whether to answer an HTTP request; if so, `onAnswered` must follow. The HTTP server's timeouts apply from
   * now on, and the connection is the last to be evicted.
   */
  admitRequest(socket: Duplex): boolean {
    const cancel = this.#pending.get(socket);
    if (cancel === undefined && !this.#ofApi.has(socket)) return false;
    const unanswered = this.#unanswered.get(socket) ?? 0;
    if (unanswered >= UNANSWERED_REQUESTS_MAX) {
      this.evict(socket, 'pipelining');
      return false;
    }
    this.#unanswered.set(socket, unanswered + 1);
    if (cancel === undefined) return true;
    this.#endPending(socket);
    this.#addPending(socket, cancel);
    return true;
  }

  onAnswered(socket: Duplex): void {
    this.#unanswered.set(socket, (this.#unanswered.get(socket) ?? 1) - 1);
  }

  /**
   * Returns whether fewer than `limit` descriptors are held, after evicting silent WebSockets and idle HTTP connections
   * if necessary.
   */
  makeRoomForClient(limit: number, mayEvict: (socket: Duplex) => boolean = () => true): boolean {
    for (const [socket, bytesRead] of this.#silent) {
      if (this.#held < limit) break;
      if (bytesReadBy(socket) !== bytesRead) this.#silent.delete(socket);
      else if (mayEvict(socket)) this.evict(socket, 'silent');
    }
    for (const socket of this.#ofApi) {
      if (this.#held < limit) break;
      if (this.#unanswered.get(socket) === 0 && mayEvict(socket)) this.evict(socket, 'idle');
    }
    return this.#held < limit;
  }

  /** Counts an HTTP connection as a client's from now on. */
  onApiClient(socket: Duplex): void {
    if (!this.#endPending(socket)) return;
    this.#ofApi.add(socket);
    this.#upgraded.set(socket, 1);
    this.#held += 1;
  }

  onUpgraded(socket: Duplex, descriptors: number): void {
    if (this.#ofApi.has(socket)) this.#release(socket);
    else if (!this.#endPending(socket)) return;
    this.#upgraded.set(socket, descriptors);
    this.#silent.set(socket, bytesReadBy(socket));
    this.#held += descriptors;
  }

  onPeer(socket: Duplex): void {
    this.#release(socket);
    this.#peers.add(socket);
  }

  /** Closes every connection. */
  close(): void {
    for (const socket of [...this.#upgraded.keys(), ...this.#peers, ...this.#pending.keys()]) socket.destroy();
  }

  #addPending(socket: Duplex, cancelDeadline: CancelTimer): void {
    this.#pending.set(socket, cancelDeadline);
    this.#pendingByAddress.set(socket, [(socket as Socket).remoteAddress ?? '']);
    this.#pendingGauge.set(this.#pending.size);
  }

  #endPending(socket: Duplex): boolean {
    this.#pendingByAddress.delete(socket);
    this.#pending.get(socket)?.();
    const wasPending = this.#pending.delete(socket);
    this.#pendingGauge.set(this.#pending.size);
    return wasPending;
  }

  #release(socket: Duplex): void {
    this.#endPending(socket);
    this.#held -= this.#upgraded.get(socket) ?? 0;
    this.#upgraded.delete(socket);
    this.#silent.delete(socket);
    this.#ofApi.delete(socket);
    this.#peers.delete(socket);
  }

  evict(socket: Duplex, reason: EvictionReason): void {
    this.#release(socket);
    this.#evicted.get(reason)?.add(1);
    socket.destroy();
  }
}

function bytesReadBy(socket: Duplex): number {
  return (socket as Socket).bytesRead;
}
