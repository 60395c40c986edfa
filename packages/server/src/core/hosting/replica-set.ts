/**
 * The replicas that a node has open, and the data of those that have moved away. Opens, closes and deletes them as the
 * layout demands.
 *
 * State: the open replicas, the groups with data to delete, and whether the layout is on disk. Invariants: a replica is
 * opened, assigned or deleted only under a layout that is on disk, and only after every write of the group's previous
 * replica; data is deleted only once a configuration without this node is established, and never if the replica has
 * advanced beyond that configuration. A removed node deletes all its data, but only after it has set aside what may
 * hold writes that a recovery lost. Under a layout that needs the raise, nothing is opened or deleted until
 * `openMetadata`, and no data replica is opened at all.
 *
 * heirs.ts says when the children of a split may be opened.
 */
import type { Clock, GroupId, GroupLayout, Layout, Logger, NodeId } from '@kvorum/common';
import { hostsOf, METADATA_GROUP } from '@kvorum/common';
import { needsRaise } from '@kvorum/common/internal';
import { reconcile } from '../layout/reconcile.ts';
import { isRecoveredSince } from '../layout/recover.ts';
import { removalOf } from '../layout/roster.ts';
import type { Work } from '../scheduling/job.ts';
import { Job, sleep, waitFor, waitForAll } from '../scheduling/job.ts';
import { storedApplied } from '../state/group-state.ts';
import type { Disposal } from '../storage/disposal.ts';
import type { AppliedStateStorage, ReplicatedLogStorage } from '../storage/storage-ports.ts';
import { isTombstone, tombstoneWrite } from '../storage/tombstone.ts';
import { mark } from '../support/marks.ts';
import type { GroupReplica } from '../replication/group-replica.ts';
import { storedConfiguration } from '../replication/protocols.ts';
import { Heirs } from './heirs.ts';

interface SetPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logStorage: ReplicatedLogStorage;
  readonly stateStorage: AppliedStateStorage;
  readonly disposal?: Disposal;
}

/** The pause after a failure to set data aside. Each attempt copies the WAL. */
const SET_ASIDE_RETRY_MS = 10_000;

export interface ReplicaSetHost {
  readonly self: NodeId;
  readonly instance: string;
  create(layout: GroupLayout): GroupReplica;
  onClosed(group: GroupId): void;
  /** Calls back once every WAL write of the replicas so far is on disk. */
  whenCommitted(done: () => void): void;
}

export class ReplicaSet {
  readonly heirs: Heirs;
  readonly #ports: SetPorts;
  readonly #host: ReplicaSetHost;
  readonly #replicas = new Map<GroupId, GroupReplica>();
  /** The layout entry that each open replica was last assigned. */
  readonly #assigned = new Map<GroupId, GroupLayout>();
  /** The groups without an open replica that may have data on disk. */
  readonly #closed = new Set<GroupId>();
  #layout: Layout;
  #isDurable = true;
  /** Deletes and opens replicas. `wipe` replaces it. */
  #job: Job;
  #isPurged = false;
  #mayOpenMetadata = false;
  #stopped = false;

  /** The layout must be on disk. */
  constructor(ports: SetPorts, host: ReplicaSetHost, layout: Layout) {
    this.#ports = ports;
    this.#host = host;
    this.#layout = layout;
    this.#job = new Job(ports.clock, { run: () => this.#reconcile() });
    this.heirs = new Heirs(ports.stateStorage, {
      self: host.self,
      layout: () => this.#layout,
      openMissing: () => this.#settle(),
      closeIfEmpty: (group) => this.#closeIfEmpty(group),
    });
  }

  get replicas(): ReadonlyMap<GroupId, GroupReplica> {
    return this.#replicas;
  }

  /** Whether the disk holds data of a group without an open replica. */
  get hasLeftovers(): boolean {
    return this.#closed.size > 0;
  }

  get leftovers(): GroupId[] {
    return [...this.#closed];
  }

  /** Whether the set waits for the raise of the cluster version to begin: see version-raise.ts. */
  get isWaiting(): boolean {
    return needsRaise(this.#layout) && !this.#mayOpenMetadata;
  }

  /** Ends the wait, and opens the replica of the metadata group. */
  openMetadata(): void {
    this.#mayOpenMetadata = true;
    this.#settle();
  }

  /** Reads the logs and states. Throws CorruptRecord, UnknownFormat or UnknownProtocol if one is unusable. */
  start(): void {
    this.#findLeftovers();
    for (const group of this.#missing()) if (!this.#isHalfDeleted(group.id)) this.#open(group);
    this.#settle();
  }

  /** Closes the replicas that the layout takes away. Everything else waits for `onDurable`. */
  adopt(layout: Layout): void {
    this.#layout = layout;
    this.#isDurable = false;
    for (const group of reconcile(this.#assigned.values(), layout, this.#host.self).close) this.#close(group);
  }

  onDurable(layout: Layout): void {
    if (layout !== this.#layout || this.#stopped) return;
    this.#isDurable = true;
    for (const group of layout.groups) if (this.#replicas.has(group.id)) this.#assign(group);
    this.#settle();
  }

  /** Whether the group's replica waits for other work of this node. It then neither fetches a snapshot nor leads. */
  isHeldUp(group: GroupId, receiver: { isAwaited(group: GroupId): boolean }): boolean {
    const replica = this.#replicas.get(group);
    return replica !== undefined && this.heirs.isHeldUp(replica, receiver);
  }

  /** A replica has passed a split. Opens its children, and deletes those that have moved away. */
  onSplit(group: GroupId): void {
    this.heirs.forget(group);
    this.#findLeftovers();
    this.#settle();
  }

  #findLeftovers(): void {
    for (const { id } of this.#layout.groups) if (!this.#replicas.has(id) && this.#hasData(id)) this.#closed.add(id);
  }

  stop(): void {
    this.#stopped = true;
    this.#job.stop();
  }

  closeAll(): void {
    for (const group of this.#replicas.keys()) this.#close(group);
  }

  /** Deletes all data of all groups. To be called after `closeAll`; nothing is opened afterwards. */
  wipe(done: () => void): void {
    this.stop();
    this.#job = new Job(this.#ports.clock, { run: () => this.#wipe(), onEnd: done });
    this.#job.start();
  }

  *#wipe(): Work {
    yield* this.#drain();
    while (this.#predatesRecovery() && this.#ports.disposal?.setAside() === false) {
      yield* sleep(SET_ASIDE_RETRY_MS);
      yield* this.#drain();
    }
    yield* this.#delete([...this.#closed]);
  }

  #settle(): void {
    if (this.#stopped) return;
    if (this.#job.isRunning) this.#job.wake();
    else this.#job.start();
  }

  /** Deletes what is obsolete, then opens what is missing. It starts over if the layout changes meanwhile. */
  *#reconcile(): Work {
    while (this.#isDurable && !this.isWaiting) {
      if (this.#missing().length === 0 && this.#obsolete().length === 0) return this.#purgeIfRemoved();
      const layout = this.#layout;
      yield* this.#drain();
      if (this.#layout !== layout) continue;
      if (!this.#secureLeftovers()) {
        yield* sleep(SET_ASIDE_RETRY_MS);
        continue;
      }
      yield* this.#delete(this.#obsolete());
      // A cut may have written a child beside its tombstone meanwhile.
      if (this.#layout !== layout || this.#missing().some(({ id }) => this.#isHalfDeleted(id))) continue;
      for (const group of this.#missing()) this.#open(group);
    }
  }

  /** A node that has been added again is not removed, although its id is: `wipe` deals with its data. */
  #isRemoved(): boolean {
    return !this.#layout.nodes.some(({ instance }) => instance === this.#host.instance);
  }

  /**
   * Sets the data of a removed node aside, unless the cluster is known to have all its writes. Returns false if that
   * fails.
   */
  #secureLeftovers(): boolean {
    if (!this.#isRemoved() || [...this.#closed].every((id) => this.#isHalfDeleted(id))) return true;
    const reason = removalOf(this.#layout, this.#host.instance) ?? 'lost';
    return (reason !== 'lost' && !this.#predatesRecovery()) || this.#ports.disposal?.setAside() === true;
  }

  #predatesRecovery(): boolean {
    return this.#layout.groups.some((group) => {
      const log = this.#closed.has(group.id) ? this.#ports.logStorage.readLog(group.id) : undefined;
      if (log === undefined || isTombstone(log) || group.recovery === undefined) return false;
      return isRecoveredSince(group, storedConfiguration(group.id, log));
    });
  }

  #purgeIfRemoved(): void {
    if (!this.#isRemoved() || this.hasLeftovers || this.#isPurged) return;
    this.#isPurged = true;
    this.#ports.disposal?.purge();
  }

  /** An empty commit completes after all earlier ones, including flushes and snapshot installations. */
  *#drain(): Work {
    yield* waitFor((done) => this.#host.whenCommitted(done));
    yield* waitFor((done) => this.#ports.stateStorage.commit([], done));
    // A replica that was closed during its cut has not reported its children.
    if (this.#layout.formerCounts !== undefined) this.#findLeftovers();
  }

  #missing(): readonly GroupLayout[] {
    const { open } = reconcile(this.#assigned.values(), this.#layout, this.#host.self);
    if (needsRaise(this.#layout)) return open.filter(({ id }) => id === METADATA_GROUP && this.#mayOpenMetadata);
    return open.filter(({ id }) => !this.heirs.awaitsCut(id));
  }

  /** A node that is marked as lost keeps its data until it is removed. */
  #obsolete(): GroupId[] {
    if (this.#isRemoved()) return [...this.#closed];
    const { self } = this.#host;
    const { nodes, groups } = this.#layout;
    const isInService = nodes.some(({ id, leaving }) => id === self && leaving !== 'lost');
    return [...this.#closed].filter((id) => {
      if (this.#isHalfDeleted(id)) return true;
      const group = groups[id];
      if (!isInService || group?.configuration === undefined || hostsOf(group).includes(self)) return false;
      const log = this.#ports.logStorage.readLog(id);
      return log === undefined || isTombstone(log) || storedConfiguration(id, log) <= group.configuration;
    });
  }

  *#delete(groups: readonly GroupId[]): Work {
    if (groups.length === 0) return;
    const { logStorage, stateStorage, logger } = this.#ports;
    yield* waitFor((done) => logStorage.commit(groups.map(tombstoneWrite), done));
    // Installing an empty state drops the stored one as a whole.
    yield* waitForAll(groups, (group, done) => stateStorage.install(group).finish(done));
    for (const group of groups) {
      this.#closed.delete(group);
      logger.info(`deleted the replica of group ${group}`, { event: 'group.deleted', group });
    }
  }

  #hasData(group: GroupId): boolean {
    const log = this.#ports.logStorage.readLog(group);
    return (log !== undefined && !isTombstone(log)) || this.#hasState(group);
  }

  #isHalfDeleted(group: GroupId): boolean {
    return isTombstone(this.#ports.logStorage.readLog(group)) && this.#hasState(group);
  }

  #hasState(group: GroupId): boolean {
    return storedApplied(group, this.#ports.stateStorage).index > 0;
  }

  #open(group: GroupLayout): void {
    if (group.id > (this.#layout.formerCounts?.[0] ?? Infinity) && !this.#hasState(group.id))
      mark('split-child-opened-empty');
    this.#replicas.set(group.id, this.#host.create(group));
    this.#closed.delete(group.id);
    this.#assign(group);
  }

  #assign(group: GroupLayout): void {
    this.#assigned.set(group.id, group);
    this.#replicas.get(group.id)?.assign(group, this.#layout);
  }

  #closeIfEmpty(group: GroupId): void {
    const replica = this.#replicas.get(group);
    if (replica === undefined || replica.applied.isBeingReplaced || this.#hasData(group)) return;
    this.#close(group);
    this.#closed.delete(group);
  }

  #close(group: GroupId): void {
    const replica = this.#replicas.get(group);
    // Closing refuses the pending requests. Their callbacks may resubmit synchronously, so the replica is removed
    // first.
    this.#replicas.delete(group);
    replica?.close();
    this.#assigned.delete(group);
    this.heirs.forget(group);
    this.#closed.add(group);
    this.#host.onClosed(group);
  }
}
