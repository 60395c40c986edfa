/**
 * Monitors the cluster's health for the REPL: which node answers, and whether each group is available. The monitor
 * polls in the background, which also restores a lost connection.
 */
import { formatAddress } from '@kvorum/common';
import type { Client } from '@kvorum/client';
import { surveyCluster } from '@kvorum/client/internal';
import { groupTroubles } from '../cluster/group-troubles.ts';

export interface Health {
  /** The node this session talks to; undefined while none answers. */
  readonly address: string | undefined;
  /** The reasons why groups are unavailable; empty when all groups are available. */
  readonly troubles: readonly string[];
}

export interface HealthEvents {
  onChange(health: Health, news: string | undefined): void;
}

const POLL_INTERVAL_MS = 2000;
const RECONNECT_INTERVAL_MS = 500;
const CONNECTED_TIMEOUT_MS = 5000;
const DISCONNECTED_TIMEOUT_MS = 1000;

export class HealthWatch {
  readonly #client: Client;
  readonly #events: HealthEvents;
  readonly #stopped = new AbortController();
  #health: Health;
  #timer: NodeJS.Timeout | undefined;

  constructor(client: Client, events: HealthEvents) {
    this.#client = client;
    this.#events = events;
    this.#health = { address: this.#connectedAddress(), troubles: [] };
    void this.#followConnectionEvents();
    this.#schedulePoll();
  }

  get health(): Health {
    return this.#health;
  }

  stop(): void {
    this.#stopped.abort();
    clearTimeout(this.#timer);
  }

  /** Follows the client's connection events, which report a change sooner than polling does. */
  async #followConnectionEvents(): Promise<void> {
    const events = this.#client.status();
    this.#stopped.signal.addEventListener('abort', () => void events.return?.(), { once: true });
    for await (const event of events) {
      if (event.type !== 'layout') this.#update({ ...this.#health, address: this.#connectedAddress() });
    }
  }

  #schedulePoll(): void {
    const delayMs = this.#health.address === undefined ? RECONNECT_INTERVAL_MS : POLL_INTERVAL_MS;
    this.#timer = setTimeout(() => {
      void this.#poll().finally(() => {
        if (!this.#stopped.signal.aborted) this.#schedulePoll();
      });
    }, delayMs);
    this.#timer.unref();
  }

  async #poll(): Promise<void> {
    const { layout } = this.#client;
    // Wait longer while a connection is open, because a silent node may just be distant. Without a connection, the
    // prompt should soon show that no node answers.
    const timeoutMs = this.#client.connected.length > 0 ? CONNECTED_TIMEOUT_MS : DISCONNECTED_TIMEOUT_MS;
    const options = { timeoutMs, signal: this.#stopped.signal };
    try {
      if (layout === undefined) {
        await this.#client.ready(options);
        return;
      }
      const { groups } = await surveyCluster(this.#client, layout, options);
      if (!this.#stopped.signal.aborted)
        this.#update({ address: this.#connectedAddress(), troubles: groupTroubles(groups) });
    } catch {
      // The next poll retries.
    }
  }

  /** The address of the first configured server that is connected, or else of any connected node. */
  #connectedAddress(): string | undefined {
    const connected = this.#client.connected.map(formatAddress);
    const configured = this.#client.servers.map(formatAddress);
    return configured.find((name) => connected.includes(name)) ?? connected[0];
  }

  #update(next: Health): void {
    const before = this.#health;
    this.#health = next;
    const changed = before.address !== next.address || before.troubles.join() !== next.troubles.join();
    if (changed && !this.#stopped.signal.aborted) this.#events.onChange(next, newsOf(before, next));
  }
}

/** The notification for a change of health; undefined if the change needs none. */
function newsOf(before: Health, next: Health): string | undefined {
  if (before.address === undefined && next.address === undefined) return undefined;
  if (next.address === undefined) return `disconnected from ${before.address}; reconnecting`;
  if (before.address === undefined) return `connected to ${next.address}`;
  if (before.address !== next.address) return `now at ${next.address}: ${before.address} does not answer`;
  const wasAvailable = before.troubles.length === 0;
  const isAvailable = next.troubles.length === 0;
  if (wasAvailable === isAvailable) return undefined;
  return isAvailable ? 'every group serves again' : next.troubles.join('; ');
}
