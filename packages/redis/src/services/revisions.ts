/**
 * Tells background work in which partitions keys have changed. The node reads the revisions of its own replicas
 * without a request. For the other partitions it asks a few members that together host them all.
 *
 * State: the highest revision that a member has reported for each partition.
 */
import type { GroupId, NodeLayout, Version } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import type { MemberReports } from './member-reports.ts';
import type { OwnCluster } from './own-cluster.ts';

export class Revisions {
  readonly #cluster: OwnCluster;
  readonly #reports: MemberReports;
  readonly #reported = new Map<GroupId, Version>();

  constructor(cluster: OwnCluster, reports: MemberReports) {
    this.#cluster = cluster;
    this.#reports = reports;
  }

  /** Returns the partitions whose revision is above the one in `seen`, with the new revision. */
  changedSince(seen: ReadonlyMap<GroupId, Version>): Map<GroupId, Version> {
    const changed = new Map<GroupId, Version>();
    for (const group of this.#cluster.groups) {
      const revision = this.#cluster.localRevisionOf(group) ?? this.#reported.get(group) ?? 0;
      if (revision > (seen.get(group) ?? 0)) changed.set(group, revision);
    }
    return changed;
  }

  /** Learns the revisions that this node lacks, from reports younger than `ageMsMax`. */
  async refresh(ageMsMax: number): Promise<void> {
    const { groups = [], nodes = [] } = this.#cluster.layout ?? {};
    let missing = groups.filter(({ id }) => id !== METADATA_GROUP && this.#cluster.localRevisionOf(id) === undefined);
    const missingAt = ({ id }: NodeLayout): number => missing.filter(({ members }) => members.includes(id)).length;
    const unasked = [...nodes];
    while (missing.length > 0) {
      unasked.sort((a, b) => missingAt(b) - missingAt(a));
      const member = unasked.shift();
      if (member === undefined || missingAt(member) === 0) return;
      const { revisions } = await this.#reports.of(member, ageMsMax);
      for (const [group, revision] of revisions)
        this.#reported.set(group, Math.max(revision, this.#reported.get(group) ?? 0));
      missing = missing.filter(({ id }) => !revisions.has(id));
    }
  }
}
