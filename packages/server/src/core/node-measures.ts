/**
 * What the core counts while it runs, and what it says of its groups and peers when somebody asks. All through the Metrics port,
 * in production and in simulation.
 */
import type { Counter, Gauge, GroupId, Histogram, Layout, Limits, Metrics, NodeId } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { GroupMeasures } from './group-measures.ts';
import type { ElectionCause } from './group-news.ts';
import type { GroupReplica } from './replication/group-replica.ts';
import type { ElsewhereReason } from './requests/router.ts';
import { RequestMetrics } from './requests/request-metrics.ts';

interface MeasuredMember {
  readonly self: NodeId;
  readonly layout: Layout;
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  suspects(node: NodeId): boolean;
}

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
  readonly #suspected = new Map<NodeId, Gauge>();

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

  /** Takes the gauges of what is hosted down as it is now. */
  collect(groups: MeasuredMember): void {
    this.#groups.collect(groups.replicas.values(), groups.self, (node) => groups.suspects(node));
    const peers = groups.layout.nodes.filter(({ id }) => id !== groups.self);
    for (const { id } of peers) this.#suspectedOf(id);
    for (const [id, gauge] of this.#suspected) gauge.set(groups.suspects(id) ? 1 : 0);
  }

  #suspectedOf(node: NodeId): Gauge {
    let gauge = this.#suspected.get(node);
    if (gauge === undefined) {
      gauge = this.metrics.gauge('peer_suspected', { peer: nodeName(node) });
      this.#suspected.set(node, gauge);
    }
    return gauge;
  }
}
