/**
 * Bounds the sockets that the server accepts, so that storage and peers always have file descriptors left.
 *
 * Clients get less than the whole budget. The remainder is for peers, probes and handshakes. When it runs out, the oldest connection that
 * is not a WebSocket is closed, so idle connections cannot keep a new one out.
 */
import type { Duplex } from 'node:stream';

/** Not accepted at all: tables, journals, log segments, outgoing peer links and Node.js itself. */
const RESERVED = { min: 64, share: 1 / 4, max: 1024 };
const NOT_FOR_CLIENTS = { share: 1 / 4, max: 256 };
const SOCKETS_MIN = 8;

export class SocketBudget {
  /** How many descriptors clients may hold. A relayed client holds two. */
  readonly clientsMax: number;
  readonly #socketsMax: number;
  /** Plain HTTP or still in the handshake, oldest first. */
  readonly #evictable = new Set<Duplex>();
  /** The descriptors that each upgraded connection holds. */
  readonly #upgraded = new Map<Duplex, number>();
  #held = 0;

  constructor(descriptorsMax: number) {
    const reserved = Math.min(Math.max(descriptorsMax * RESERVED.share, RESERVED.min), RESERVED.max);
    this.#socketsMax = Math.max(Math.floor(descriptorsMax - reserved), SOCKETS_MIN);
    this.clientsMax = Math.floor(
      this.#socketsMax - Math.min(this.#socketsMax * NOT_FOR_CLIENTS.share, NOT_FOR_CLIENTS.max),
    );
  }

  /** The descriptors of upgraded connections. */
  get held(): number {
    return this.#held;
  }

  onAccepted(socket: Duplex): void {
    const [oldest] = this.#evictable;
    if (oldest !== undefined && this.#held + this.#evictable.size >= this.#socketsMax) {
      this.#evictable.delete(oldest);
      oldest.destroy();
    }
    this.#evictable.add(socket);
    socket.once('close', () => {
      this.#evictable.delete(socket);
      this.#held -= this.#upgraded.get(socket) ?? 0;
      this.#upgraded.delete(socket);
    });
  }

  onUpgraded(socket: Duplex, descriptors: number): void {
    if (!this.#evictable.delete(socket)) return;
    this.#upgraded.set(socket, descriptors);
    this.#held += descriptors;
  }

  closeUpgraded(): void {
    for (const socket of this.#upgraded.keys()) socket.destroy();
  }
}
