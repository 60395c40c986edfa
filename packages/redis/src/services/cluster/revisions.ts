/**
 * Tells background work in which partitions keys have changed. The node reads the revisions of its own replicas
 * without a request. For the other partitions it asks a few members that together host them all.
 *
 * State: the highest revisions that a member has reported for each partition, and the last limits of its history.
 */
import type { GroupId, NodeLayout, Version } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import type { HistoryLimits, KeyScope } from '@kvorum/common/internal';
import type { MemberReports, ScopeRevisions } from './member-reports.ts';
import type { OwnCluster } from './own-cluster.ts';

export class Revisions {
  readonly #cluster: OwnCluster;
  readonly #reports: MemberReports;
  readonly #reported = new Map<GroupId, ScopeRevisions>();
  readonly #reportedLimits = new Map<GroupId, HistoryLimits>();

  constructor(cluster: OwnCluster, reports: MemberReports) {
    this.#cluster = cluster;
    this.#reports = reports;
  }

  /** Returns the partitions whose revision is above the one in `seen`, with the new revision. */
  changedSince(seen: ReadonlyMap<GroupId, Version>, scope: KeyScope = 'all'): Map<GroupId, Version> {
    const changed = new Map<GroupId, Version>();
    for (const group of this.#cluster.groups) {
      const revision = this.#cluster.localRevisionOf(group, scope) ?? this.#reported.get(group)?.[scope] ?? 0;
      if (revision > (seen.get(group) ?? 0)) changed.set(group, revision);
    }
    return changed;
  }

  historyLimitsOf(group: GroupId): HistoryLimits | undefined {
    return this.#cluster.localHistoryLimitsOf(group) ?? this.#reportedLimits.get(group);
  }

  /** Learns the revisions that this node lacks, from reports younger than `ageMsMax`. */
  async refresh(ageMsMax: number): Promise<void> {
    const { groups = [], nodes = [] } = this.#cluster.layout ?? {};
    let missing = groups.filter(
      ({ id }) => id !== METADATA_GROUP && this.#cluster.localRevisionOf(id, 'all') === undefined,
    );
    const missingAt = ({ id }: NodeLayout): number => missing.filter(({ members }) => members.includes(id)).length;
    const unasked = [...nodes];
    while (missing.length > 0) {
      unasked.sort((a, b) => missingAt(b) - missingAt(a));
      const member = unasked.shift();
      if (member === undefined || missingAt(member) === 0) return;
      const { revisions, historyLimits } = await this.#reports.of(member, ageMsMax);
      for (const [group, limits] of historyLimits) this.#reportedLimits.set(group, limits);
      for (const [group, reported] of revisions) {
        const { all, hidden } = this.#reported.get(group) ?? reported;
        this.#reported.set(group, {
          all: Math.max(all, reported.all),
          hidden: Math.max(hidden, reported.hidden),
        });
      }
      missing = missing.filter(({ id }) => !revisions.has(id));
    }
  }
}
