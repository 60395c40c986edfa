/**
 * Chooses the gateway that collects pages: that of the first unsuspected member in the layout that has a Redis port and
 * reaches a quorum. The choice writes nothing, so it works on a full disk. Two gateways may both collect for a while,
 * which only wastes work. Stateless.
 */
import type { NodeLayout } from '@kvorum/common';
import type { OwnCluster } from '../cluster/own-cluster.ts';

const CHOICE_MS = 30_000;
/** While a quota is nearly full, a delete must make room within ten seconds. So the next in line checks more often. */
const URGENT_CHOICE_MS = 4000;

export class CollectorChoice {
  readonly #cluster: OwnCluster;

  constructor(cluster: OwnCluster) {
    this.#cluster = cluster;
  }

  async isSelf(): Promise<boolean> {
    const { earlierMembers, hasFullQuota } = this.#cluster;
    const chosen = await this.#firstAble(earlierMembers);
    if (chosen === undefined) return true;
    if (!hasFullQuota) return false;
    const successor = await this.#firstAble(earlierMembers.filter((member) => member !== chosen));
    if (successor !== undefined) return false;
    return !(await this.#canCollect(chosen, URGENT_CHOICE_MS));
  }

  async #firstAble(members: readonly NodeLayout[]): Promise<NodeLayout | undefined> {
    for (const member of members) if (await this.#canCollect(member, CHOICE_MS)) return member;
    return undefined;
  }

  async #canCollect(member: NodeLayout, ageMsMax: number): Promise<boolean> {
    const { redisPort, reachesQuorum } = await this.#cluster.statusOf(member, ageMsMax);
    return redisPort !== undefined && reachesQuorum === true;
  }
}
