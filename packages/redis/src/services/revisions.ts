/**
 * Tells background work which partitions have changed. Every write and expiry raises its partition's revision, which
 * the node reads from its own replica without a request. Only a partition without such a replica is asked.
 *
 * State: the last known revision of each partition, and when it was read.
 */
import { transactionPartsOf } from '@kvorum/client/internal';
import type { GroupId, Version } from '@kvorum/common';
import type { OwnCluster } from './own-cluster.ts';
import { ignoreOutage } from './own-cluster.ts';

const TIMEOUT_MS = 1000;

export class Revisions {
  readonly #cluster: OwnCluster;
  readonly #known = new Map<GroupId, { revision: Version; readMs: number }>();

  constructor(cluster: OwnCluster) {
    this.#cluster = cluster;
  }

  /**
   * Returns the partitions whose revision differs from the one in `seen`, with the new revision. A partition that was
   * never written has not changed. A revision that costs a request may be `ageMsMax` old.
   */
  async changedSince(seen: ReadonlyMap<GroupId, Version>, ageMsMax: number): Promise<Map<GroupId, Version>> {
    await Promise.all(this.#cluster.groups.map((group) => this.#refresh(group, ageMsMax)));
    const changed = new Map<GroupId, Version>();
    for (const [group, { revision }] of this.#known)
      if (revision !== (seen.get(group) ?? 0)) changed.set(group, revision);
    return changed;
  }

  async #refresh(group: GroupId, ageMsMax: number): Promise<void> {
    const nowMs = performance.now();
    const known = this.#known.get(group) ?? { revision: 0, readMs: -Infinity };
    this.#known.set(group, known);
    let revision = this.#cluster.localRevisionOf(group);
    if (revision === undefined && nowMs - known.readMs < ageMsMax) return;
    known.readMs = nowMs;
    revision ??= await transactionPartsOf(this.#cluster.client).revisionOf(group, TIMEOUT_MS).catch(ignoreOutage);
    known.revision = revision ?? known.revision;
  }
}
