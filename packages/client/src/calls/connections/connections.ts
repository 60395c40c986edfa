/**
 * Tracks a client's connections, and explains why the servers do not answer.
 *
 * State: the open connections, the subscribers to connection events, and the callers that watch the seeds.
 */
import type { Address } from '@kvorum/common';
import { formatAddress, KvorumError } from '@kvorum/common';
import type { DialTrouble } from '../../adapters/dial-trouble.ts';
import { TIMED_OUT } from '../../adapters/dial-trouble.ts';
import type { ConnectionEvent } from '../../core/index.ts';
import { EventStream } from './event-stream.ts';
import { lastingFailure } from './seed-failure.ts';
import type { OpenTransport, Transport } from './transport.ts';

/**
 * The symptoms of failed dials, by precedence. If the seeds fail differently, the first of these describes the error.
 */
const SYMPTOMS = ['connection-limit', 'local-port', 'no-server'] as const;

export class Connections {
  readonly seeds: readonly Address[];
  readonly transport: Transport;
  readonly events = new EventStream<ConnectionEvent>();
  readonly #failureNotes: readonly string[];
  readonly #open = new Map<string, Address>();
  readonly #seedWatchers = new Set<() => void>();

  constructor(
    seeds: readonly Address[],
    openTransport: OpenTransport,
    dialMsMax: number,
    failureNotes: readonly string[] = [],
  ) {
    this.seeds = seeds;
    this.#failureNotes = failureNotes;
    this.transport = openTransport(() => {
      for (const check of this.#seedWatchers) check();
    }, dialMsMax);
  }

  get open(): Address[] {
    return [...this.#open.values()];
  }

  get doAllSeedsRefuse(): boolean {
    return this.#open.size === 0 && this.seeds.every((seed) => this.transport.trouble(seed)?.refused);
  }

  onEvent(event: ConnectionEvent): void {
    if (event.type === 'connected') this.#open.set(formatAddress(event.address), event.address);
    if (event.type === 'disconnected') this.#open.delete(formatAddress(event.address));
    this.events.push(event);
  }

  /**
   * Calls back when the seeds have failed in a way that waiting will not fix. Returns a function that stops watching.
   */
  watchSeeds(onFailure: (error: KvorumError) => void): () => void {
    const check = (): void => {
      const error = lastingFailure(this.seeds, (seed) => this.transport.trouble(seed));
      if (error !== undefined) onFailure(this.#withNotes(error));
    };
    this.#seedWatchers.add(check);
    return () => this.#seedWatchers.delete(check);
  }

  /** Explains the error of a first connection. An `unavailable` one gets each seed's failure, unless one is open. */
  explain(error: KvorumError): KvorumError {
    const { seeds } = this;
    if (error.code === 'unauthenticated') return this.#withNotes(error);
    if (error.code !== 'unavailable' || this.#open.size > 0) return error;
    const each = seeds.map((seed) => this.describeTrouble(seed)).join('; ');
    const message = seeds.length === 1 ? `no answer from ${each}` : `none of ${seeds.length} servers answered: ${each}`;
    const symptoms = seeds.map((seed) => this.#troubleAt(seed).symptom);
    const symptom = SYMPTOMS.find((each) => symptoms.includes(each)) ?? 'unreachable';
    return this.#withNotes(new KvorumError('unavailable', message, { cause: error, outcome: error.outcome, symptom }));
  }

  #withNotes(error: KvorumError): KvorumError {
    if (this.#failureNotes.length === 0) return error;
    const { code, detail, cause, outcome, reason, symptom } = error;
    return new KvorumError(code, [detail, ...this.#failureNotes].join('; '), { cause, outcome, reason, symptom });
  }

  describeTrouble(address: Address): string {
    return `${formatAddress(address)}: ${this.#troubleAt(address).reason}`;
  }

  #troubleAt(address: Address): DialTrouble {
    return this.transport.trouble(address) ?? TIMED_OUT;
  }

  /** `isForced` skips the closing handshakes. */
  async close(isForced: boolean): Promise<void> {
    await this.transport.closed(isForced ? 0 : undefined);
    this.events.close();
  }
}
