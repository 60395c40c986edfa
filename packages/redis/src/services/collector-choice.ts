/**
 * Chooses the gateway that collects pages: that of the first member in the layout that has a Redis port and reaches a
 * quorum. The choice writes nothing, so it works on a full disk. Two gateways may both collect for a while, which only
 * wastes work.
 *
 * State: the last choice. It lasts `CHOICE_MS`, or until the failure detector suspects the chosen node.
 */
import type { NodeId } from '@kvorum/common';
import type { OwnCluster } from './own-cluster.ts';
import { ignoreOutage } from './own-cluster.ts';

const CHOICE_MS = 30_000;
/** While a quota is nearly full, a delete must make room within ten seconds. */
const URGENT_CHOICE_MS = 4000;
const TIMEOUT_MS = 1000;

export class CollectorChoice {
  readonly #cluster: OwnCluster;
  #chosen: Promise<NodeId | 'self'> = Promise.resolve('self');
  #chosenMs = -Infinity;

  constructor(cluster: OwnCluster) {
    this.#cluster = cluster;
  }

  async isSelf(): Promise<boolean> {
    const former = await this.#chosen.catch(() => undefined);
    const isAlive = former === 'self' || this.#cluster.earlierMembers.some(({ id }) => id === former);
    const validMs = this.#cluster.hasFullQuota ? URGENT_CHOICE_MS : CHOICE_MS;
    if (!isAlive || performance.now() - this.#chosenMs >= validMs) {
      this.#chosenMs = performance.now();
      this.#chosen = this.#choose();
    }
    return (await this.#chosen) === 'self';
  }

  async #choose(): Promise<NodeId | 'self'> {
    for (const { id, address } of this.#cluster.earlierMembers) {
      const status = await this.#cluster.client.inspect(address, { timeoutMs: TIMEOUT_MS }).catch(ignoreOutage);
      if (status?.node === id && status.raw['redisPort'] !== undefined && status.raw['reachesQuorum'] === true)
        return id;
    }
    return 'self';
  }
}
