/**
 * A gateway's clients: one per credential, shared by that credential's requests so that they are batched together.
 *
 * State: the clients, with the requests that use each. Invariants: there are at most `clientsMax`; a client is never
 * closed while it is in use, except by `close`; an empty pool has no timer.
 */
import { KvorumError } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import type { Client } from '../client/client.ts';

/** An authenticated caller. @internal */
export interface Caller {
  /** Equal for callers with the same credential, and only for those. */
  readonly id: string;
  /** The account of the caller's connection. */
  readonly account?: ClientAccount;
  /** Creates an account for the work that the connections of this credential do together. */
  sharedAccount?(): ClientAccount;
  /** Creates a client that has the caller's rights and no others. */
  connect(): Client;
}

export interface PooledClient {
  readonly client: Client;
  users: number;
  usedMs: number;
}

export class ClientPool {
  readonly #clientsMax: number;
  readonly #idleMs: number;
  readonly #entries = new Map<string, PooledClient>();
  #sweeper: NodeJS.Timeout | undefined;

  constructor(clientsMax: number, idleMs: number) {
    this.#clientsMax = clientsMax;
    this.#idleMs = idleMs;
  }

  /**
   * Returns the caller's client, which must be released afterwards. Throws `busy` if the pool is full of clients in
   * use.
   */
  acquire(caller: Caller): PooledClient {
    const entry = this.#entries.get(caller.id) ?? this.#add(caller);
    entry.users += 1;
    return entry;
  }

  release(entry: PooledClient): void {
    entry.users -= 1;
    if (entry.users === 0) entry.usedMs = performance.now();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#entries].map((entry) => this.#remove(entry)));
  }

  #add(caller: Caller): PooledClient {
    if (this.#entries.size >= this.#clientsMax) {
      const [oldest] = this.#unused().sort(([, a], [, b]) => a.usedMs - b.usedMs);
      if (oldest === undefined) {
        const message = `this node is serving its limit of ${this.#clientsMax} tokens at once; retry, or use another node`;
        throw new KvorumError('busy', message);
      }
      void this.#remove(oldest);
    }
    const entry = { client: caller.connect(), users: 0, usedMs: 0 };
    this.#entries.set(caller.id, entry);
    this.#sweeper ??= setInterval(() => this.#sweep(), this.#idleMs / 2).unref();
    return entry;
  }

  #sweep(): void {
    for (const entry of this.#unused())
      if (performance.now() - entry[1].usedMs >= this.#idleMs) void this.#remove(entry);
  }

  #unused(): [string, PooledClient][] {
    return [...this.#entries].filter(([, { users }]) => users === 0);
  }

  #remove([id, { client }]: [string, PooledClient]): Promise<void> {
    this.#entries.delete(id);
    if (this.#entries.size === 0) {
      clearInterval(this.#sweeper);
      this.#sweeper = undefined;
    }
    // The gateway has had its own grace period.
    return client.close({ timeoutMs: 0 });
  }
}
