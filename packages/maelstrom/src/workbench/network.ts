/**
 * The network between nodes, services and clients. Messages between nodes and to services have a latency; those of
 * clients do not.
 *
 * Each destination reads one message at a time. It picks the one that is due first and waits until it is due, so a slow
 * message that was already picked delays faster ones. A cut drops messages when they are read. It affects one
 * direction, and only links between nodes.
 */
import type { Clock } from '@kvorum/common';
import type { Message } from '../node/message.ts';
import type { Chance } from './random.ts';
import { TrafficMeter } from './traffic.ts';

export const latencyDistributions = ['constant', 'uniform', 'exponential'] as const;

export interface Latency {
  /** The mean latency. */
  readonly ms: number;
  readonly distribution: (typeof latencyDistributions)[number];
}

/** One direction of a link in which all messages are dropped. */
export type Cut = readonly [src: string, dest: string];

interface Queued {
  readonly message: Message;
  readonly sentMs: number;
  readonly dueMs: number;
}

interface Endpoint {
  readonly deliver: (message: Message) => void;
  readonly queue: Queued[];
  reading: boolean;
}

/** A message's trip through the network, as recorded for the report. */
export interface Passage {
  readonly message: Message;
  readonly sentMs: number;
  /** When it arrives, or would have. */
  readonly arrivedMs: number;
  /** `cut`: the link was cut. `nobody`: the recipient no longer exists. */
  readonly fate: 'delivered' | 'cut' | 'nobody';
}

/** Observes all messages and cuts, without affecting them. */
export interface NetworkWatcher {
  onPassage(passage: Passage): void;
  /** These links are cut from now on, and no others. */
  onCut(atMs: number, cuts: readonly Cut[]): void;
}

export class Network {
  readonly #clock: Clock;
  readonly #chance: Chance;
  readonly #latency: Latency;
  readonly #endpoints = new Map<string, Endpoint>();
  #cuts = new Set<string>();
  /** The numbers of messages sent: those from or to a client, and all others. */
  readonly counts = { clients: 0, servers: 0 };
  /** Measures the messages that are neither from nor to a client. */
  readonly meter = new TrafficMeter();
  watcher: NetworkWatcher | undefined;

  constructor(clock: Clock, chance: Chance, latency: Latency) {
    this.#clock = clock;
    this.#chance = chance;
    this.#latency = latency;
  }

  has(id: string): boolean {
    return this.#endpoints.has(id);
  }

  register(id: string, deliver: (message: Message) => void): void {
    this.#endpoints.set(id, { deliver, queue: [], reading: false });
  }

  unregister(id: string): void {
    this.#endpoints.delete(id);
  }

  /** From now on these links are cut, and no others. */
  cut(cuts: readonly Cut[]): void {
    this.#cuts = new Set(cuts.map(([src, dest]) => `${src} ${dest}`));
    this.watcher?.onCut(this.#clock.monotonicMs(), cuts);
  }

  /** `dest` must be registered. */
  send(message: Message): void {
    const endpoint = this.#endpoints.get(message.dest);
    if (endpoint === undefined) throw new Error(`there is no "${message.dest}"`);
    const ofClient = isClient(message.src) || isClient(message.dest);
    this.counts[ofClient ? 'clients' : 'servers'] += 1;
    const sentMs = this.#clock.monotonicMs();
    if (!ofClient) this.meter.count(message, sentMs);
    const queued = { message, sentMs, dueMs: sentMs + (ofClient ? 0 : this.#latencyMs()) };
    let place = endpoint.queue.length;
    while (place > 0 && (endpoint.queue[place - 1] as Queued).dueMs > queued.dueMs) place -= 1;
    endpoint.queue.splice(place, 0, queued);
    if (!endpoint.reading) this.#read(endpoint);
  }

  #read(endpoint: Endpoint): void {
    const next = endpoint.queue.shift();
    endpoint.reading = next !== undefined;
    if (next === undefined) return;
    const { message, sentMs, dueMs } = next;
    if (this.#cuts.has(`${message.src} ${message.dest}`)) {
      const arrivedMs = Math.max(dueMs, this.#clock.monotonicMs());
      this.watcher?.onPassage({ message, sentMs, arrivedMs, fate: 'cut' });
      this.#clock.defer(() => this.#read(endpoint));
      return;
    }
    const deliver = (): void => {
      // The recipient may have been removed since the message was sent.
      const isThere = this.#endpoints.get(message.dest) === endpoint;
      const fate = isThere ? 'delivered' : 'nobody';
      this.watcher?.onPassage({ message, sentMs, arrivedMs: this.#clock.monotonicMs(), fate });
      if (isThere) endpoint.deliver(message);
      this.#read(endpoint);
    };
    const waitMs = dueMs - this.#clock.monotonicMs();
    if (waitMs > 0) this.#clock.setTimer(waitMs, deliver);
    else this.#clock.defer(deliver);
  }

  #latencyMs(): number {
    const { ms, distribution } = this.#latency;
    switch (distribution) {
      case 'constant':
        return ms;
      case 'uniform':
        return 2 * ms * this.#chance.fraction();
      case 'exponential':
        return -ms * Math.log(1 - this.#chance.fraction());
    }
  }
}

/** Like the harness, recognizes a client by its name. */
export function isClient(id: string): boolean {
  return id.startsWith('c');
}
