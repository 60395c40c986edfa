/**
 * The metrics of the groups that a node hosts. With more than `groupsMax` groups, only the `groupsMax / 4` busiest have
 * their own series and the rest share one, so a scrape stays small.
 *
 * State: each group's recent operation count, and the current series. A series that is created again counts from 0, as
 * after a restart, so sums over time stay correct when the set of busiest groups changes.
 */
import type { Counter, Gauge, GroupId, LogFields, Metrics, NodeId } from '@kvorum/common';
import type { ReplicaFigures } from '@kvorum/common/internal';
import type { GroupReplica } from '../../replication/group-replica.ts';

const sum = (one: number, other: number): number => one + other;

/**
 * The gauges of a group, and how each is combined in the shared series. Health gauges take the value of the worst
 * group.
 */
const gaugesTogether = {
  group_leader: sum,
  group_has_leader: Math.min,
  ballot_number: Math.max,
  group_decided_index: sum,
  group_replica_lag_entries: Math.max,
  group_members_live: Math.min,
} as const;

type GaugeName = keyof typeof gaugesTogether;
const gaugeNames = Object.keys(gaugesTogether) as GaugeName[];

/** Gauges of the whole node, and the field of a replica's description that each adds up. */
const totals = [
  ['sessions', 'sessions'],
  ['pending_bytes', 'pendingBytes'],
  ['timers', 'timers'],
  ['leases', 'leases'],
  ['lock_claims', 'lockClaims'],
  ['intents', 'intents'],
  ['commit_records', 'commitRecords'],
  ['index_unsettled_records', 'unsettledRecords'],
  ['index_orphaned_entries', 'orphanedEntries'],
  ['history_bytes', 'historyBytes'],
] as const;

interface Figures {
  readonly gauges: Readonly<Record<GaugeName, number>>;
  /** The number of operations since the last collection. */
  readonly operations: number;
}

interface GroupSeries {
  readonly gauges: readonly { readonly name: GaugeName; readonly gauge: Gauge }[];
  readonly operations: Counter;
}

export class GroupMeasures {
  readonly #metrics: Metrics;
  readonly #groupsMax: number;
  readonly #totals: readonly { readonly gauge: Gauge; readonly field: string }[];
  /** The operation count of each group, halved at every collection. */
  #heats = new Map<GroupId, number>();
  /** The current series, keyed by the value of the label `group`. */
  readonly #series = new Map<string, GroupSeries>();
  #oldestIntentLabels = { group: 'none', home: 'none' };

  /** Up to `groupsMax` groups all have their own series. Beyond that, only the `groupsMax / 4` busiest do. */
  constructor(metrics: Metrics, groupsMax: number) {
    this.#metrics = metrics;
    this.#groupsMax = groupsMax;
    this.#totals = totals.map(([name, field]) => ({ gauge: metrics.gauge(name), field }));
  }

  /** Updates the series from the current state of the replicas. */
  collect(replicas: Iterable<GroupReplica>, self: NodeId, suspects: (node: NodeId) => boolean): void {
    const hosted = [...replicas].map((replica) => {
      const said = replica.describe() as ReplicaFigures & LogFields;
      return { group: replica.group, said, figures: figuresOf(replica, said, self, suspects) };
    });
    this.#heats = new Map(
      hosted.map(({ group, figures }) => [group, (this.#heats.get(group) ?? 0) / 2 + figures.operations]),
    );
    const shown = this.#shown();
    const byLabel = new Map<string, Figures>();
    for (const { group, figures } of hosted) {
      const label = shown.has(group) ? String(group) : 'other';
      const others = byLabel.get(label);
      byLabel.set(label, others === undefined ? figures : together(others, figures));
    }
    for (const label of this.#series.keys()) if (!byLabel.has(label)) this.#forget(label);
    for (const [label, { gauges, operations }] of byLabel) {
      const series = this.#seriesOf(label);
      for (const { name, gauge } of series.gauges) gauge.set(gauges[name]);
      series.operations.add(operations);
    }
    for (const { gauge, field } of this.#totals)
      gauge.set(hosted.reduce((total, { said }) => total + Number(said[field] ?? 0), 0));
    this.#collectOldestIntent(hosted);
  }

  /** The gauge has one series at a time, whose labels name the intent. */
  #collectOldestIntent(hosted: readonly { readonly group: GroupId; readonly said: ReplicaFigures }[]): void {
    const [oldest] = hosted
      .filter(({ said }) => said.intents !== undefined)
      .sort((a, b) => (b.said.oldestIntentAgeMs ?? 0) - (a.said.oldestIntentAgeMs ?? 0));
    const { oldestIntentHome = 'none', oldestIntentAgeMs = 0 } = oldest?.said ?? {};
    this.#metrics.forget('oldest_intent_age_seconds', this.#oldestIntentLabels);
    this.#oldestIntentLabels = { group: String(oldest?.group ?? 'none'), home: String(oldestIntentHome) };
    this.#metrics.gauge('oldest_intent_age_seconds', this.#oldestIntentLabels).set(oldestIntentAgeMs / 1000);
  }

  /** The groups that have series of their own. */
  #shown(): ReadonlySet<GroupId> {
    if (this.#heats.size <= this.#groupsMax) return new Set(this.#heats.keys());
    const byHeat = [...this.#heats].sort(([, one], [, other]) => other - one);
    return new Set(byHeat.slice(0, Math.ceil(this.#groupsMax / 4)).map(([group]) => group));
  }

  #seriesOf(group: string): GroupSeries {
    let series = this.#series.get(group);
    if (series === undefined) {
      series = {
        gauges: gaugeNames.map((name) => ({ name, gauge: this.#metrics.gauge(name, { group }) })),
        operations: this.#metrics.counter('group_operations_total', { group }),
      };
      this.#series.set(group, series);
    }
    return series;
  }

  #forget(group: string): void {
    this.#series.delete(group);
    for (const name of [...gaugeNames, 'group_operations_total'] as const) this.#metrics.forget(name, { group });
  }
}

function figuresOf(replica: GroupReplica, said: LogFields, self: NodeId, suspects: (node: NodeId) => boolean): Figures {
  const numberOf = (name: string): number => Number(said[name] ?? 0);
  return {
    gauges: {
      group_leader: replica.leader === self ? 1 : 0,
      group_has_leader: replica.leader === 0 ? 0 : 1,
      ballot_number: replica.term.number,
      group_decided_index: numberOf('decidedIndex'),
      group_replica_lag_entries: numberOf('decidedIndex') - numberOf('appliedIndex'),
      group_members_live: replica.members.filter((member) => !suspects(member)).length,
    },
    operations: replica.takeOperations(),
  };
}

function together(one: Figures, other: Figures): Figures {
  const gauges = { ...one.gauges };
  for (const name of gaugeNames) gauges[name] = gaugesTogether[name](one.gauges[name], other.gauges[name]);
  return { gauges, operations: one.operations + other.operations };
}
