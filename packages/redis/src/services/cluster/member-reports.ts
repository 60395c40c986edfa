/**
 * What background work needs to know of other members. One status request tells it for all partitions of a member.
 *
 * State: each member's last report, or its failure, and when it was asked.
 */
import type { Address, GroupId, NodeId, NodeLayout, Version } from '@kvorum/common';
import { parseAddress } from '@kvorum/common';
import type { GroupStatus, HistoryLimits, KeyScope, NodeStatus } from '@kvorum/common/internal';
import { fieldsOf } from '@kvorum/common/internal';
import type { OwnCluster } from './own-cluster.ts';
import { ignoreOutage } from './own-cluster.ts';

/** For each scope, a revision after which none of its keys has changed. */
export type ScopeRevisions = Readonly<Record<KeyScope, Version>>;

export interface MemberReport {
  /** Whether the member has a Redis port and reaches a quorum. */
  readonly canCollect: boolean;
  /** The Redis port that the member sends Sentinel clients to. */
  readonly redisPrimary?: Address | undefined;
  /** The revisions of each replica that is caught up. */
  readonly revisions: ReadonlyMap<GroupId, ScopeRevisions>;
  readonly historyLimits: ReadonlyMap<GroupId, HistoryLimits>;
}

const TIMEOUT_MS = 1000;
const NO_ANSWER: MemberReport = { canCollect: false, revisions: new Map(), historyLimits: new Map() };

export class MemberReports {
  readonly #cluster: OwnCluster;
  readonly #last = new Map<NodeId, { readonly report: Promise<MemberReport>; readonly askedMs: number }>();

  constructor(cluster: OwnCluster) {
    this.#cluster = cluster;
  }

  /** Asks the member, unless its last report is younger than `ageMsMax`. */
  of(member: NodeLayout, ageMsMax: number): Promise<MemberReport> {
    const nowMs = performance.now();
    const last = this.#last.get(member.id);
    if (last !== undefined && nowMs - last.askedMs < ageMsMax) return last.report;
    const report = this.#ask(member);
    this.#last.set(member.id, { report, askedMs: nowMs });
    return report;
  }

  async #ask({ id, address }: NodeLayout): Promise<MemberReport> {
    const status = await this.#cluster.client.inspect(address, { timeoutMs: TIMEOUT_MS }).catch(ignoreOutage);
    if (status?.node !== id || status.clusterId !== this.#cluster.layout?.clusterId) return NO_ANSWER;
    const { redisPort, redisPrimary, reachesQuorum, groups } = fieldsOf<NodeStatus>(status.raw);
    const replicas = Array.isArray(groups) ? groups.map(fieldsOf<GroupStatus>) : [];
    const revisions = new Map<GroupId, ScopeRevisions>();
    for (const {
      group,
      caughtUp,
      revision,
      keysRevision: all = revision,
      hiddenKeysRevision: hidden = all,
    } of replicas)
      if (caughtUp === true && typeof group === 'number' && typeof all === 'number' && typeof hidden === 'number')
        revisions.set(group, { all, hidden });
    const historyLimits = new Map<GroupId, HistoryLimits>();
    for (const { group, caughtUp, historyLimits: limits } of replicas)
      if (caughtUp === true && typeof group === 'number' && areLimits(limits)) historyLimits.set(group, limits);
    return {
      canCollect: redisPort !== undefined && reachesQuorum === true,
      redisPrimary: typeof redisPrimary === 'string' ? parseAddress(redisPrimary) : undefined,
      revisions,
      historyLimits,
    };
  }
}

function areLimits(value: unknown): value is HistoryLimits {
  const { bytes, ageMs, sinceMs } = fieldsOf<HistoryLimits>(value);
  return [bytes, ageMs, sinceMs].every((field) => typeof field === 'number');
}
