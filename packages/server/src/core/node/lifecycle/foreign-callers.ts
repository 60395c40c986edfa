/**
 * Reports that another cluster keeps dialling this member as one of its own. The usual cause is a founder that lost its
 * data directory, and formed a second cluster when it was started with its old command.
 *
 * State: the handshakes counted in the present interval. Invariant: at most one error per interval.
 */
import type { Address } from '@kvorum/common';
import { formatAddress } from '@kvorum/common';
import type { NodePorts } from '../node-options.ts';

const HANDSHAKES_MIN = 3;
const INTERVAL_MS = 60_000;

export class ForeignCallers {
  readonly #ports: Pick<NodePorts, 'clock' | 'logger'>;
  #sinceMs = -Infinity;
  #handshakes = 0;

  constructor(ports: Pick<NodePorts, 'clock' | 'logger'>) {
    this.#ports = ports;
  }

  onHandshake(address: Address): void {
    const nowMs = this.#ports.clock.monotonicMs();
    if (nowMs - this.#sinceMs >= INTERVAL_MS) {
      this.#sinceMs = nowMs;
      this.#handshakes = 0;
    }
    this.#handshakes += 1;
    if (this.#handshakes !== HANDSHAKES_MIN) return;
    const caller = formatAddress(address);
    this.#ports.logger.error(
      `${caller} belongs to another cluster, and keeps dialling this address as one of its members. If this node lost its data, it has ` +
        `formed a second cluster: back up what clients have written to it, stop it, and start it on an empty --data-dir with "-s ${caller}" ` +
        'instead of --cluster-size or --seeds. ' +
        'Otherwise drain this address from the other cluster',
      { event: 'cluster.foreign-caller' },
    );
  }
}
