/**
 * Logs and counts what a node refuses its clients, and whom it disconnects.
 *
 * State: the tokens that have a label in the metrics. Invariant: no metric holds a client's name or address, because
 * every role may read the metrics.
 */
import type { Logger, Metrics } from '@kvorum/common';
import type { SharedResource } from '@kvorum/common/internal';
import type { Origin } from './origin.ts';

const LABELLED_TOKENS_MAX = 64;
const NOUNS: Readonly<Record<SharedResource, string>> = {
  connections: 'connections',
  watches: 'watches',
  bytes: 'bytes in flight',
  reads: 'reads',
};

export class ClientLog {
  readonly #logger: Logger;
  readonly #metrics: Metrics;
  readonly #labelled = new Set<string>();

  constructor(logger: Logger, metrics: Metrics) {
    this.#logger = logger;
    this.#metrics = metrics;
  }

  onRefused(origin: Origin, resource: SharedResource): void {
    const name = origin.token || '(none)';
    if (this.#labelled.size < LABELLED_TOKENS_MAX) this.#labelled.add(name);
    const token = this.#labelled.has(name) ? name : '(other)';
    this.#metrics.counter('client_refusals_total', { token, resource }).add(1);
    this.#logger.warn(
      `this node is at its limit of ${NOUNS[resource]}, and refused some to ${describe(origin)}; see "kvorum cluster clients"`,
      { event: `clients.refused-${resource}`, token },
    );
  }

  onDisconnected(origin: Origin, bytes: number, reason: string): void {
    this.#logger.warn(`disconnected ${describe(origin)}, which held ${bytes} bytes: ${reason}`, {
      event: 'clients.disconnected',
      token: origin.token,
    });
  }
}

function describe({ token, address, name }: Origin): string {
  const who = `${token === '' ? 'a client' : `token ${token}`}${name && ` (${JSON.stringify(name)})`}`;
  return `${who} ${address === '' ? 'over HTTP or Redis' : `at ${address}`}`;
}
