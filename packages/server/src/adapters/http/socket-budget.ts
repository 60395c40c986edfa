/**
 * Bounds the sockets that the server accepts, so that storage and peers always have file descriptors left, and so that idle connections
 * cannot keep a new one out.
 *
 * A connection is pending until it is a WebSocket or has made an authenticated request to the HTTP API. Pending connections have a small budget, in which a new one evicts the oldest, and one
 * deadline for TCP, TLS and the head of the first request together. Clients get less than the whole budget of descriptors; the remainder
 * is for peers and pending connections. When the clients' part is full, a new client evicts the oldest WebSocket that has sent nothing,
 * or else the oldest idle HTTP connection.
 * A connection that pipelines too many HTTP requests is evicted, because Node.js would answer them all in one turn of the event loop.
 */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { CancelTimer, Clock, Counter, Gauge, Metrics, Settings } from '@kvorum/common';

/** Not accepted at all: tables, journals, log segments, outgoing peer links and Node.js itself. */
const RESERVED = { min: 64, share: 1 / 4, max: 1024 };
const NOT_FOR_CLIENTS = { share: 1 / 4, max: 256 };
/** The alert KvorumConnectionsNearLimit has the same threshold. */
const WARNING_SHARE = 0.8;
const SOCKETS_MIN = 8;
const UNANSWERED_REQUESTS_MAX = 16;

type EvictionReason = 'handshake-timeout' | 'handshake-budget' | 'pipelining' | 'silent' | 'idle';

export class SocketBudget {
  /** How many descriptors clients may hold. A relayed client holds two. */
  readonly clientsMax: number;
  readonly #socketsMax: number;
  readonly #clock: Pick<Clock, 'setTimer'>;
  readonly #settings: Settings;
  /** With their deadlines, oldest first. */
  readonly #pending = new Map<Duplex, CancelTimer>();
  /** The descriptors that each upgraded connection holds. */
  readonly #upgraded = new Map<Duplex, number>();
  /** The upgraded connections that may have sent nothing since, with the bytes that they had sent by then. Oldest first. */
  readonly #silent = new Map<Duplex, number>();
  /** The connections of the HTTP API, oldest first. They count as upgraded. */
  readonly #ofApi = new Set<Duplex>();
  /** The HTTP requests of each connection whose responses have not been sent yet. */
  readonly #unanswered = new WeakMap<Duplex, number>();
  #held = 0;
  readonly #slots: number;
  readonly #usedGauge: Gauge;
  readonly #pendingGauge: Gauge;
  readonly #evicted: Readonly<Record<EvictionReason, Counter>>;

  constructor(descriptorsMax: number, clock: Pick<Clock, 'setTimer'>, metrics: Metrics, settings: Settings) {
    const reserved = Math.min(Math.max(descriptorsMax * RESERVED.share, RESERVED.min), RESERVED.max);
    this.#socketsMax = Math.max(Math.floor(descriptorsMax - reserved), SOCKETS_MIN);
    this.clientsMax = Math.floor(
      this.#socketsMax - Math.min(this.#socketsMax * NOT_FOR_CLIENTS.share, NOT_FOR_CLIENTS.max),
    );
    this.#clock = clock;
    this.#settings = settings;
    this.#slots = Math.min(settings.limits.clientConnectionsMax, this.clientsMax);
    metrics.gauge('connection_slots').set(this.#slots);
    this.#usedGauge = metrics.gauge('connection_slots_used');
    this.#pendingGauge = metrics.gauge('pending_connections');
    const evicted = (reason: EvictionReason): Counter => metrics.counter('connections_evicted_total', { reason });
    this.#evicted = {
      'handshake-timeout': evicted('handshake-timeout'),
      'handshake-budget': evicted('handshake-budget'),
      pipelining: evicted('pipelining'),
      silent: evicted('silent'),
      idle: evicted('idle'),
    };
  }

  /** The descriptors of upgraded connections. */
  get held(): number {
    return this.#held;
  }

  /** Present while most of the room for clients is taken. */
  get warning(): string | undefined {
    if (this.#held <= WARNING_SHARE * this.#slots) return undefined;
    const limit = this.#slots === this.clientsMax ? 'the limit on open files (ulimit -n)' : '--connections-max';
    return `${this.#held} of ${this.#slots} connections are in use; share clients, or raise ${limit}`;
  }

  collect(): void {
    this.#usedGauge.set(this.#held);
  }

  onAccepted(socket: Duplex): void {
    const { limits, timings } = this.#settings;
    const [oldest] = this.#pending.keys();
    const pendingMax = Math.min(limits.pendingConnectionsMax, this.#socketsMax - this.#held);
    if (oldest !== undefined && this.#pending.size >= pendingMax) this.#evict(oldest, 'handshake-budget');
    const cancel = this.#clock.setTimer(timings.headersTimeoutMs, () => this.#evict(socket, 'handshake-timeout'));
    this.#pending.set(socket, cancel);
    this.#pendingGauge.set(this.#pending.size);
    socket.once('close', () => this.#release(socket));
  }

  /**
   * Returns whether to answer an HTTP request; if so, `onAnswered` must follow. The HTTP server's timeouts apply from now on, and the
   * connection is the last to be evicted.
   */
  admitRequest(socket: Duplex): boolean {
    const cancel = this.#pending.get(socket);
    if (cancel === undefined && !this.#ofApi.has(socket)) return false;
    const unanswered = this.#unanswered.get(socket) ?? 0;
    if (unanswered >= UNANSWERED_REQUESTS_MAX) {
      this.#evict(socket, 'pipelining');
      return false;
    }
    this.#unanswered.set(socket, unanswered + 1);
    if (cancel === undefined) return true;
    this.#endPending(socket);
    this.#pending.set(socket, cancel);
    this.#pendingGauge.set(this.#pending.size);
    return true;
  }

  onAnswered(socket: Duplex): void {
    this.#unanswered.set(socket, (this.#unanswered.get(socket) ?? 1) - 1);
  }

  /** Returns whether fewer than `limit` descriptors are held, after evicting silent WebSockets and idle HTTP connections if necessary. */
  makeRoomForClient(limit: number): boolean {
    for (const [socket, bytesRead] of this.#silent) {
      if (this.#held < limit) break;
      if (bytesReadBy(socket) === bytesRead) this.#evict(socket, 'silent');
      else this.#silent.delete(socket);
    }
    for (const socket of this.#ofApi) {
      if (this.#held < limit) break;
      if (this.#unanswered.get(socket) === 0) this.#evict(socket, 'idle');
    }
    return this.#held < limit;
  }

  /** Counts an HTTP connection as a client's from now on. Returns false if there is no room for it. */
  admitApiClient(socket: Duplex, limit: number): boolean {
    if (this.#ofApi.has(socket)) return true;
    if (!this.makeRoomForClient(limit) || !this.#endPending(socket)) return false;
    this.#ofApi.add(socket);
    this.#upgraded.set(socket, 1);
    this.#held += 1;
    return true;
  }

  onUpgraded(socket: Duplex, descriptors: number): void {
    if (this.#ofApi.has(socket)) this.#release(socket);
    else if (!this.#endPending(socket)) return;
    this.#upgraded.set(socket, descriptors);
    this.#silent.set(socket, bytesReadBy(socket));
    this.#held += descriptors;
  }

  /** Closes every connection. */
  close(): void {
    for (const socket of [...this.#upgraded.keys(), ...this.#pending.keys()]) socket.destroy();
  }

  #endPending(socket: Duplex): boolean {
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
  }

  #evict(socket: Duplex, reason: EvictionReason): void {
    this.#release(socket);
    this.#evicted[reason].add(1);
    socket.destroy();
  }
}

function bytesReadBy(socket: Duplex): number {
  return (socket as Socket).bytesRead;
}
