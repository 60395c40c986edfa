/**
 * The metrics of the core: counters and histograms that are updated as it runs, and gauges of groups and peers that are
 * set on demand. All go through the `Metrics` port, in production and in simulation.
 */
import type { Counter, Gauge, GroupId, Histogram, Layout, Limits, Metrics, NodeId } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import type { QuotaStatus } from '@kvorum/common/internal';
import { GroupMeasures } from './group-measures.ts';
import type { ElectionCause } from './group-event-log.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { ElsewhereReason } from '../../requests/router.ts';
import { RequestMetrics } from '../../requests/request-metrics.ts';

interface MeasuredMember {
  readonly self: NodeId;
  readonly layout: Layout;
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  /** @internal */
  readonly components: {
    readonly clocks: { offsetMsOf(peer: NodeId): number | undefined };
    readonly disk: { readonly isSlowOrHung: boolean };
    readonly features: { readonly quotas: { readonly status: QuotaStatus[] } };
  };
  suspects(node: NodeId): boolean;
}

const QUOTA_GAUGES = [
  ['quota_used_bytes', 'bytes'],
  ['quota_limit_bytes', 'bytesMax'],
  ['quota_used_keys', 'keys'],
  ['quota_limit_keys', 'keysMax'],
] as const;

export class NodeMeasures {
  readonly metrics: Metrics;
  readonly requests: RequestMetrics;
  readonly pending: Gauge;
  readonly elections: Readonly<Record<ElectionCause, Counter>>;
  readonly leaderChanges: Counter;
  readonly retentionExceeded: Counter;
  readonly leaderTransfers: Counter;
  readonly leaderless: Counter;
  readonly suspicions: Counter;
  readonly heartbeatRoundTrip: Histogram;
  readonly forwards: Readonly<Record<ElsewhereReason, Counter>>;
  readonly redirects: Readonly<Record<ElsewhereReason, Counter>>;
  readonly badFrames: Counter;
  readonly turnDuration: Histogram;
  readonly turnsCut: Counter;
  readonly queueing: Histogram;
  readonly syncing: Histogram;
  readonly checkpointDuration: Histogram;
  readonly #groups: GroupMeasures;
  /** The names of the peers that have series. A node that leaves the layout loses them. */
  #peers: readonly string[] = [];
  #quotas: readonly QuotaStatus[] = [];

  constructor(metrics: Metrics, limits: Limits) {
    this.metrics = metrics;
    this.requests = new RequestMetrics(metrics);
    this.pending = metrics.gauge('pending_commands');
    const electionsBy = (cause: ElectionCause) => metrics.counter('elections_started_total', { cause });
    this.elections = {
      'no-leader': electionsBy('no-leader'),
      silent: electionsBy('silent'),
      unable: electionsBy('unable'),
      asked: electionsBy('asked'),
    };
    this.leaderChanges = metrics.counter('leader_changes_total');
    this.retentionExceeded = metrics.counter('log_retention_exceeded_total');
    this.leaderTransfers = metrics.counter('leader_transfers_total');
    this.leaderless = metrics.counter('leaderless_seconds_total');
    this.suspicions = metrics.counter('suspicions_total');
    this.heartbeatRoundTrip = metrics.histogram('heartbeat_round_trip_seconds');
    const byReason = (name: 'forwards_total' | 'redirects_total') => ({
      'not-leader': metrics.counter(name, { reason: 'not-leader' }),
      'not-member': metrics.counter(name, { reason: 'not-member' }),
    });
    this.forwards = byReason('forwards_total');
    this.redirects = byReason('redirects_total');
    this.badFrames = metrics.counter('bad_frames_total');
    this.turnDuration = metrics.histogram('turn_duration_seconds');
    this.turnsCut = metrics.counter('turns_cut_total');
    this.queueing = metrics.histogram('stage_duration_seconds', { stage: 'queue' });
    this.syncing = metrics.histogram('stage_duration_seconds', { stage: 'sync' });
    this.checkpointDuration = metrics.histogram('checkpoint_duration_seconds');
    this.#groups = new GroupMeasures(metrics, limits.measuredGroupsMax);
  }

  /** Sets the gauges of the hosted groups, the peers and the quotas to their current values. */
  collect(groups: MeasuredMember): void {
    this.#groups.collect(groups.replicas.values(), groups.self, (node) => groups.suspects(node));
    for (const peer of this.#peers) {
      this.metrics.forget('peer_suspected', { peer });
      this.metrics.forget('peer_clock_offset_seconds', { peer });
    }
    const peers = groups.layout.nodes.filter(({ id }) => id !== groups.self);
    this.#peers = peers.map(({ id }) => nodeName(id));
    for (const { id } of peers) {
      const labels = { peer: nodeName(id) };
      this.metrics.gauge('peer_suspected', labels).set(groups.suspects(id) ? 1 : 0);
      const offsetMs = groups.components.clocks.offsetMsOf(id);
      if (offsetMs !== undefined) this.metrics.gauge('peer_clock_offset_seconds', labels).set(offsetMs / 1000);
    }
    this.metrics.gauge('disk_slow').set(groups.components.disk.isSlowOrHung ? 1 : 0);
    this.#collectQuotas(groups.components.features.quotas.status);
  }

  #collectQuotas(quotas: readonly QuotaStatus[]): void {
    for (const [name, field] of QUOTA_GAUGES) {
      for (const { prefix } of this.#quotas) this.metrics.forget(name, { prefix });
      for (const { prefix, [field]: value } of quotas)
        if (value !== undefined) this.metrics.gauge(name, { prefix }).set(value);
    }
    this.#quotas = quotas;
  }
}
