/**
 * Tells background work in which partitions keys have changed. The node reads the revisions of its own replicas
 * without a request. For the other partitions it asks a few members that together host them all.
 *
 * State: the highest revisions that a member has reported for each partition, and the last limits of its history.
 */
import type { GroupId, NodeLayout, Version } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import type { GroupStatus, HistoryLimits, KeyScope, Unchecked } from '@kvorum/common/internal';
import { fieldsOf, lineageOf } from '@kvorum/common/internal';
import type { OwnCluster } from './own-cluster.ts';

/** For each scope, a revision after which none of its keys has changed. */
type ScopeRevisions = Readonly<Record<KeyScope, Version>>;

export class Revisions {
  readonly #cluster: OwnCluster;
  readonly #reported = new Map<GroupId, ScopeRevisions>();
  readonly #reportedLimits = new Map<GroupId, HistoryLimits>();

  constructor(cluster: OwnCluster) {
    this.#cluster = cluster;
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

  /** The history of a partition continues in its ancestors, so the widest of their limits apply. */
  historyLimitsOf(group: GroupId): HistoryLimits | undefined {
    const { layout } = this.#cluster;
    let limits = this.#ownLimitsOf(group);
    for (const ancestor of layout === undefined ? [] : lineageOf(layout, group)) {
      const former = this.#ownLimitsOf(ancestor);
      if (limits === undefined || former === undefined) return undefined;
      limits = {
        ...limits,
        bytes: Math.max(limits.bytes, former.bytes),
        sinceMs: Math.min(limits.sinceMs, former.sinceMs),
      };
    }
    return limits;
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
      const status = await this.#cluster.statusOf(member, ageMsMax);
      const replicas = [status.groups].flat().map(fieldsOf<GroupStatus>);
      const current = replicas.filter(({ caughtUp }) => caughtUp === true);
      for (const replica of current) this.#learn(replica);
      missing = missing.filter(({ id }) => !current.some(({ group }) => group === id));
    }
  }

  #ownLimitsOf(group: GroupId): HistoryLimits | undefined {
    return this.#cluster.localHistoryLimitsOf(group) ?? this.#reportedLimits.get(group);
  }

  #learn(replica: Unchecked<GroupStatus>): void {
    const { group, revision, keysRevision: all = revision, hiddenKeysRevision: hidden = all, historyLimits } = replica;
    if (typeof group !== 'number' || typeof all !== 'number' || typeof hidden !== 'number') return;
    const known = this.#reported.get(group) ?? { all, hidden };
    this.#reported.set(group, { all: Math.max(known.all, all), hidden: Math.max(known.hidden, hidden) });
    if (areLimits(historyLimits)) this.#reportedLimits.set(group, historyLimits);
  }
}

function areLimits(value: unknown): value is HistoryLimits {
  const { bytes, ageMs, sinceMs } = fieldsOf<HistoryLimits>(value);
  return [bytes, ageMs, sinceMs].every((field) => typeof field === 'number');
}
