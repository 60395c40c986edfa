/**
 * The list of a node's features. Each has a folder here, and sees its node only as a `FeatureHost`. To add one, create
 * it below and list it in `#all`. If it can refuse or hold a write, give it a stage in admission.ts.
 */
import type { GroupId } from '@kvorum/common';
import type { NodeStatus } from '@kvorum/common/internal';
import { Admission } from './admission.ts';
import { DiskGuard } from './disk-space/disk-guard.ts';
import { Eraser } from './erasure/eraser.ts';
import { Exports } from './exports/exports.ts';
import type { FeatureHost } from './feature-host.ts';
import { IndexSweeper } from './indexes/index-sweeper.ts';
import { MemberBudgets } from './memory/member-budgets.ts';
import { MemoryGuard } from './memory/memory-guard.ts';
import { FirstCounts } from './quotas/first-counts.ts';
import { QuotaGuard } from './quotas/quota-guard.ts';
import { UnlinkedNotes } from './quotas/unlinked-notes.ts';
import { ClusterSnapshots } from './snapshots/cluster-snapshots.ts';
import { Shadows } from './splits/shadows.ts';
import { Coordinator } from './transactions/coordinator.ts';
import type { TransactionHost } from './transactions/transaction-host.ts';
import { WatchHub } from './watch/watch-hub.ts';

interface Hooks {
  /** Names its open views of the storage. Each keeps the files open that existed when it began. */
  readonly viewNames?: readonly string[];
  onHeartbeatRound?(): void;
  /** The node has adopted a newer layout. */
  onLayout?(): void;
  onLeading?(group: GroupId): void;
  onReplicaClosed?(group: GroupId): void;
  /** Cancels its timers, closes its views, and refuses the requests that wait in it. */
  stop?(): void;
}

export class Features {
  readonly splits: Shadows;
  readonly budgets: MemberBudgets;
  readonly memory: MemoryGuard;
  readonly disk: DiskGuard;
  readonly transactions: Coordinator;
  readonly quotas: QuotaGuard;
  readonly indexes: IndexSweeper;
  readonly exports: Exports;
  readonly snapshots: ClusterSnapshots;
  readonly watches: WatchHub;
  readonly erasure: Eraser;
  readonly admission: Admission;
  readonly #host: FeatureHost;
  readonly #all: readonly Hooks[];

  /** Throws CorruptRecord or UnknownFormat. */
  constructor(host: FeatureHost) {
    this.#host = host;
    this.splits = new Shadows(host);
    this.budgets = new MemberBudgets(host);
    this.memory = new MemoryGuard(host, this.budgets);
    this.disk = new DiskGuard(host);
    this.transactions = new Coordinator(this.#transactionHost(), host.metrics);
    this.quotas = new QuotaGuard(host);
    this.indexes = new IndexSweeper(host);
    this.exports = new Exports(host);
    this.snapshots = new ClusterSnapshots(host);
    this.watches = new WatchHub(host);
    this.erasure = new Eraser(host, () => this.#all.flatMap(({ viewNames = [] }) => viewNames));
    this.admission = new Admission(host, this);
    this.#all = [
      this.disk,
      this.budgets,
      this.transactions, // Before `quotas`, whose refusals at a stop must not make a transaction send a request.
      this.indexes,
      this.splits,
      this.snapshots,
      this.exports,
      new FirstCounts(host),
      new UnlinkedNotes(host, this.quotas),
      this.quotas,
      this.watches,
      this.erasure,
    ];
  }

  get status(): Pick<NodeStatus, 'erasure' | 'quotas'> {
    return { erasure: this.erasure.status, quotas: this.#host.layout().quotas && this.quotas.status };
  }

  onApplied(group: GroupId): void {
    this.watches.onApplied(group);
    for (const listener of this.#host.applyListeners) listener.onApplied(group);
    const tables = this.#host.replicas.get(group)?.applied.coordination;
    if (tables?.isPlain === false) this.indexes.wake(group);
  }

  onHeartbeatRound(): void {
    for (const feature of this.#all) feature.onHeartbeatRound?.();
  }

  onLayout(): void {
    for (const feature of this.#all) feature.onLayout?.();
  }

  onLeading(group: GroupId): void {
    for (const feature of this.#all) feature.onLeading?.(group);
  }

  onReplicaClosed(group: GroupId): void {
    for (const feature of this.#all) feature.onReplicaClosed?.(group);
  }

  stop(): void {
    for (const feature of this.#all) feature.stop?.();
  }

  #transactionHost(): TransactionHost {
    const { self, replicas, loop } = this.#host;
    return {
      ...this.#host,
      admit: (replica, request, waiter) => this.admission.admit(replica, request, waiter),
      mayDelayFinish: (group) => {
        const replica = replicas.get(group);
        return replica?.leadsIdly === true && !replica.hosts.some((node) => node !== self && loop.isAwaitedBy(node));
      },
      partBytesMax: () => this.budgets.partBytesMax,
    };
  }
}
