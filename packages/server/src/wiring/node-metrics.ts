/** The gauges of the node's state, which are sampled when the metrics are read. The core records its own metrics. */
import type { Gauge, Metrics, NodeId } from '@kvorum/common';
import { marksPassed, nodeName } from '@kvorum/common';
import type { NodeStatus } from '@kvorum/common/internal';
import { BACKUP_RECORD_GROUP } from '@kvorum/common/internal';

const states = ['forming', 'spare', 'member', 'removed', 'stopping'] as const;
type State = (typeof states)[number];

export class NodeMetrics {
  readonly #metrics: Metrics;
  readonly #version: string;
  readonly #clients: Gauge;
  readonly #backupsMissed: Gauge;
  readonly #states: ReadonlyMap<State, Gauge>;
  readonly #reportsMarks: boolean;
  /** The counts of the coverage marks at the last collection. */
  #marks: Readonly<Record<string, number>> = {};
  #buildInfo: { readonly node: NodeId; readonly gauge: Gauge } | undefined;
  /** This gauge is created at the first recorded backup, because an age of 0 would look like a fresh one. */
  #backupAge: Gauge | undefined;

  constructor(metrics: Metrics, version: string, reportsMarks: boolean) {
    this.#reportsMarks = reportsMarks;
    this.#metrics = metrics;
    this.#version = version;
    this.#clients = metrics.gauge('client_connections');
    this.#backupsMissed = metrics.gauge('backups_missed');
    this.#states = new Map(states.map((state) => [state, metrics.gauge('node_state', { state })]));
  }

  /** `status` is undefined while the node is just starting. */
  collect(status: NodeStatus | undefined, clientConnections: number, stopping: boolean): void {
    this.#clients.set(clientConnections);
    const currentState = stopping ? 'stopping' : (status?.state ?? 'forming');
    for (const [state, gauge] of this.#states) gauge.set(state === currentState ? 1 : 0);
    this.#collectBackups(status);
    if (this.#reportsMarks) this.#collectMarks();
    this.#collectBuildInfo(status);
  }

  #collectBuildInfo(status: NodeStatus | undefined): void {
    if (status?.state !== 'member' || status.node === this.#buildInfo?.node) return;
    // A removed node that is added again has a new id.
    this.#buildInfo?.gauge.set(0);
    const labels = { version: this.#version, node: nodeName(status.node), cluster: status.clusterId };
    this.#buildInfo = { node: status.node, gauge: this.#metrics.gauge('build_info', labels) };
    this.#buildInfo.gauge.set(1);
  }

  #collectBackups(status: NodeStatus | undefined): void {
    const replica = status?.groups.find(({ group }) => group === BACKUP_RECORD_GROUP);
    const { ageMs = null, missed = 0 } = replica?.backup ?? {};
    // A follower that is cut off has an old record, and would raise a false alert.
    this.#backupsMissed.set(replica?.leading === true ? missed : 0);
    if (ageMs !== null) this.#backupAge ??= this.#metrics.gauge('backup_age_seconds');
    this.#backupAge?.set(ageMs === null ? NaN : ageMs / 1000);
  }

  #collectMarks(): void {
    const marks = marksPassed();
    for (const [mark, passed] of Object.entries(marks)) {
      const passedBefore = this.#marks[mark] ?? 0;
      this.#metrics.counter('marks_total', { mark }).add(passed - passedBefore);
    }
    this.#marks = marks;
  }
}
