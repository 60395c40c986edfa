/**
 * Flushes applied state to the state storage in the background. Waiting longer lets more overwrites cancel out, but
 * makes a restart replay more of the log. Flushes are therefore driven by the _cost_ of a group's unflushed changes:
 * their size without the history, which adds nothing to a replay. History still takes memory, so the cost is at least
 * half of the full size.
 *
 * A group is due for a flush:
 * 1. when its cost exceeds `flushBytes`, when it has applied nothing for `flushIntervalMs`, or when its changes reach
 *    about `flushAgeMsMax`. So that a light load does not pay a flush for each write, few changes wait until the whole
 *    node is idle. Before a near deadline, ticks or renewals will follow, so few changes wait for the age limit;
 * 2. when the cost of all groups exceeds `flushBytesPerNode` and it is among the costliest;
 * 3. when its stored state predates its configuration, or a caller of `flushAll` waits for it.
 *
 * State: the due groups, and the one transaction in flight, which takes due groups up to a total cost of `flushBytes`.
 * Invariant: the steps of `runBetweenFlushes` never overlap a flush.
 */
import type { CancelTimer, Clock, GroupId, Histogram, NodeId, Settings } from '@kvorum/common';
import type { Work } from '../scheduling/job.ts';
import { Job, sleep, waitFor } from '../scheduling/job.ts';
import type { Flush, FlushSteps, ShadowChange } from '../storage/record-span.ts';
import type { AppliedStateStorage, StateMutation } from '../storage/storage-ports.ts';
import type { StepHost } from './flush-steps.ts';
import { runFlushSteps } from './flush-steps.ts';
import type { GroupReplica } from '../replication/group-replica.ts';

export interface FlusherHost {
  readonly self: NodeId;
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  /** The first log position that a replica snapshot in flight needs; Infinity if there is none. */
  retainFrom(group: GroupId): number;
  /** The group's records are on disk. Its replica is told afterwards, and may then reuse their memory. */
  onWritten(mutation: StateMutation): void;
  /** Extends a flush that has just started to the group's shadows, if it has any. `bytes` is about its size. */
  mirror?(replica: GroupReplica, flush: Flush, bytes: number): MirroredFlush;
}

export interface MirroredFlush extends Flush {
  /** The change to commit with the records. It is known once the steps have run. */
  shadows?(): ShadowChange | undefined;
}

/** A caller of `flushAll`, and the groups that it still waits for. */
interface Waiting {
  readonly groups: Set<GroupId>;
  readonly done: () => void;
}

/** A group's part of the transaction in flight. */
interface Started {
  readonly replica: GroupReplica;
  readonly flush: MirroredFlush;
}

/**
 * The multiple of a WAL write's limit after which a flush counts as stalled. A flush is larger, and may wait for a
 * compaction.
 */
const STALL_FACTOR = 5;
/** Changes are few below this share of the cost that justifies a transaction. */
const FEW_SHARE = 1 / 32;

export class Flusher {
  readonly #clock: Clock;
  readonly #storage: AppliedStateStorage;
  readonly #host: FlusherHost;
  readonly #intervalMs: number;
  readonly #ageMsMax: number;
  /** The cost that justifies a transaction. */
  readonly #worthBytes: number;
  readonly #nodeBytes: number;
  /** The size and the cost of each group's unflushed changes when they were last counted, and their sums. */
  readonly #bytes: number[] = [];
  readonly #costs: number[] = [];
  #allBytes = 0;
  #allCost = 0;
  /** The size of the transaction in flight. */
  #writingBytes = 0;
  #writingSinceMs: number | undefined;
  readonly #stalledMs: number;
  readonly #duration: Histogram;
  readonly #due = new Set<GroupId>();
  /** The groups that have applied entries in this interval. */
  #active = new Set<GroupId>();
  /** For each group with unflushed changes, the end of the interval in which they were first seen. */
  readonly #unflushedSinceMs = new Map<GroupId, number>();
  #intervalStartMs = 0;
  /** Undefined while there is nothing to write. */
  #cancelInterval: CancelTimer | undefined;
  readonly #job: Job;
  #isWriting = false;
  /** The call of `runBetweenFlushes` that waits for the transaction in flight. */
  #waitingWork: Work | undefined;
  #stopped = false;
  #waiting: Waiting[] = [];

  constructor(
    clock: Clock,
    storage: AppliedStateStorage,
    host: FlusherHost,
    { limits, timings }: Settings,
    duration: Histogram,
  ) {
    this.#clock = clock;
    this.#storage = storage;
    this.#host = host;
    this.#intervalMs = timings.flushIntervalMs;
    // Stagger the nodes. Otherwise all members of a group would flush at once, and no quorum would be fast.
    this.#ageMsMax = timings.flushAgeMsMax * (1 - (host.self % 3) / 5);
    // Flush well before `unflushedBytesMax`, at which writes are refused.
    this.#worthBytes = Math.min(limits.flushBytes, limits.unflushedBytesMax / 4);
    this.#nodeBytes = limits.flushBytesPerNode;
    this.#stalledMs = STALL_FACTOR * timings.stalledCommitRoundsMax * timings.heartbeatRoundMs;
    this.#duration = duration;
    this.#job = new Job(clock, { run: () => this.#writeDue() });
  }

  /** The approximate size of the applied changes that are not in the state storage yet. */
  get unwrittenBytes(): number {
    return this.#allBytes + this.#writingBytes;
  }

  /** How long the flush in flight has taken, if it is stalled. A leader would soon refuse all writes. @internal */
  get hungMs(): number | undefined {
    if (this.#writingSinceMs === undefined) return undefined;
    const waitedMs = this.#clock.monotonicMs() - this.#writingSinceMs;
    return waitedMs > this.#stalledMs ? waitedMs : undefined;
  }

  /** Compacts each log now instead of after its next flush, and at least up to `dropsBelow` if that is possible. */
  trimLogs(dropsBelow: (group: GroupId) => number = () => 0): void {
    for (const [group, replica] of this.#host.replicas)
      replica.input({ type: 'flushed', retainFrom: this.#host.retainFrom(group), dropsBelow: dropsBelow(group) });
  }

  onApplied(group: GroupId): void {
    this.#active.add(group);
    this.#beginInterval();
    const isOutdated = this.#host.replicas.get(group)?.applied.isStoredOutdated === true;
    if (isOutdated || this.#costOf(group) > this.#worthBytes) this.#add(group);
    this.#count(group);
    if (this.#allCost > this.#nodeBytes) this.hurry();
  }

  #count(group: GroupId): void {
    const bytes = this.#host.replicas.get(group)?.applied.unflushedBytes ?? 0;
    const cost = this.#costOf(group);
    this.#allBytes += bytes - (this.#bytes[group] ?? 0);
    this.#allCost += cost - (this.#costs[group] ?? 0);
    this.#bytes[group] = bytes;
    this.#costs[group] = cost;
  }

  /** Starts a flush unless one is in flight, because writes wait for memory. */
  hurry(): void {
    if (!this.#isWriting && this.#due.size === 0) this.#addLargest();
  }

  /**
   * Marks the costliest groups as due, enough to justify a transaction. Does nothing while a replica has a backlog to
   * apply, because clients wait for that.
   */
  #addLargest(): void {
    if ([...this.#host.replicas.values()].some(({ applied }) => applied.isBehind)) return;
    for (const group of this.#bytes.keys()) this.#count(group);
    let bytes = 0;
    for (const group of this.#unflushed().sort((a, b) => this.#costOf(b) - this.#costOf(a))) {
      this.#add(group);
      bytes += this.#costOf(group);
      if (bytes > this.#worthBytes / 2) return;
    }
  }

  stop(): void {
    this.#stopped = true;
    this.#job.stop();
  }

  /**
   * Calls back once everything applied so far is on disk, in all groups or `only` in one. No flush of that group is in
   * flight then.
   */
  flushAll(done: () => void, only?: GroupId): void {
    const groups = new Set(this.#unflushed().filter((group) => group === (only ?? group)));
    if (groups.size === 0) done();
    else this.#waiting.push({ groups, done });
    for (const group of groups) this.#add(group);
  }

  /**
   * Runs steps on a replica's stored state after the transaction in flight, and before the next. They end early if the
   * replica is closed, its state is being replaced, or `isVoid` returns true. Calls must not overlap.
   */
  runBetweenFlushes(replica: GroupReplica, steps: FlushSteps, isVoid: () => boolean, done: () => void): void {
    const isValid = (): boolean => this.#isOpen(replica) && !replica.applied.isBeingReplaced && !isVoid();
    this.#waitingWork = this.#runWaitingWork(replica.group, steps, isValid, done);
    this.#job.start();
  }

  *#runWaitingWork(group: GroupId, steps: FlushSteps, isValid: () => boolean, done: () => void): Work {
    this.#waitingWork = undefined;
    const host = this.#stepHost(isValid, () => undefined);
    yield* runFlushSteps(host, group, steps);
    this.#writingSinceMs = undefined;
    done();
  }

  #unflushed(): GroupId[] {
    return [...this.#host.replicas.values()].filter(({ applied }) => applied.hasUnflushed).map(({ group }) => group);
  }

  #costOf(group: GroupId): number {
    const replica = this.#host.replicas.get(group);
    const unflushedBytes = replica?.applied.unflushedBytes ?? 0;
    const historyBytes = replica?.applied.coordination?.history.table.unflushedBytes ?? 0;
    return Math.max(unflushedBytes - historyBytes, unflushedBytes >> 1);
  }

  #beginInterval(): void {
    if (this.#cancelInterval !== undefined || this.#stopped) return;
    this.#intervalStartMs = this.#clock.monotonicMs();
    this.#cancelInterval = this.#clock.setTimer(this.#intervalMs, () => this.#endInterval());
  }

  #endInterval(): void {
    this.#cancelInterval = undefined;
    // If this node was paused, a group without entries was not necessarily idle.
    const nowMs = this.#clock.monotonicMs();
    const stoodStill = nowMs - this.#intervalStartMs > 1.5 * this.#intervalMs;
    const active = this.#active;
    this.#active = new Set();
    const unflushed = this.#unflushed();
    for (const group of unflushed) {
      if (!this.#unflushedSinceMs.has(group)) this.#unflushedSinceMs.set(group, nowMs);
      if (!stoodStill && !active.has(group) && this.#isWorthIdleFlush(group, active.size === 0)) this.#add(group);
    }
    if (!stoodStill) this.#addOldest(nowMs);
    if (unflushed.length > 0) this.#beginInterval();
  }

  #isWorthIdleFlush(group: GroupId, isNodeIdle: boolean): boolean {
    if (this.#costOf(group) >= FEW_SHARE * this.#worthBytes) return true;
    return isNodeIdle && this.#host.replicas.get(group)?.core.hasNearDeadline !== true;
  }

  /**
   * Marks the groups with old changes as due. Busy groups often reach the age limit together and have clients waiting,
   * so their flushes are spread over several intervals.
   */
  #addOldest(nowMs: number): void {
    let bytes = 0;
    for (const [group, sinceMs] of this.#unflushedSinceMs) {
      if (nowMs - sinceMs < this.#ageMsMax || bytes > this.#worthBytes / 4) return;
      this.#add(group);
      bytes += this.#costOf(group);
    }
  }

  #add(group: GroupId): void {
    this.#due.add(group);
    this.#job.start();
  }

  /** Transactions alternate with the calls of `runBetweenFlushes`. */
  *#writeDue(): Work {
    while (this.#waitingWork !== undefined || this.#due.size > 0) {
      if (this.#waitingWork !== undefined) yield* this.#waitingWork;
      if (this.#due.size === 0) continue;
      yield* sleep(0);
      this.#isWriting = true;
      yield* this.#write();
      this.#isWriting = false;
      const told = this.#waiting.filter(({ groups }) => groups.size === 0);
      this.#waiting = this.#waiting.filter(({ groups }) => groups.size > 0);
      for (const waiting of told) waiting.done();
    }
  }

  *#write(): Work {
    const started: Started[] = [];
    const served: (() => void)[] = [];
    let bytes = 0;
    for (const group of this.#due) {
      bytes += this.#costOf(group);
      if (started.length > 0 && bytes > this.#worthBytes) break;
      this.#due.delete(group);
      this.#unflushedSinceMs.delete(group);
      const replica = this.#host.replicas.get(group);
      // Shadows get a copy of the flush, in memory and on disk.
      const copies = this.#storage.shadowNote?.(group) === undefined ? 1 : 2;
      const unflushedBytes = replica?.applied.unflushedBytes ?? 0;
      this.#writingBytes += copies * unflushedBytes;
      const flush = replica?.applied.startFlush();
      this.#count(group);
      if (replica !== undefined && flush !== undefined)
        started.push({ replica, flush: this.#host.mirror?.(replica, flush, unflushedBytes) ?? flush });
      for (const { groups } of this.#waiting) if (groups.has(group)) served.push(() => groups.delete(group));
    }
    const startedMs = this.#clock.monotonicMs();
    for (const one of started) {
      const host = this.#stepHost(
        () => this.#isValid(one),
        (mutation) => this.#host.onWritten(mutation),
      );
      if (one.flush.steps !== undefined) yield* runFlushSteps(host, one.replica.group, one.flush.steps);
    }
    const valid = started.filter((each) => this.#isValid(each));
    const mutations = valid.map(({ replica: { group }, flush }) => ({
      group,
      records: flush.records,
      shadows: flush.shadows?.(),
    }));
    if (mutations.length > 0) {
      this.#writingSinceMs = this.#clock.monotonicMs();
      yield* waitFor((done) => this.#storage.commit(mutations, done));
      this.#duration.observe((this.#clock.monotonicMs() - startedMs) / 1000);
    }
    this.#writingSinceMs = undefined;
    this.#writingBytes = 0;
    // A cut changes more than its records say, so nothing may follow it as if it were a flush.
    for (const mutation of mutations) if (mutation.shadows?.type !== 'promote') this.#host.onWritten(mutation);
    for (const callback of served) callback();
    for (const { replica, flush } of valid) {
      flush.flushed();
      replica.input({ type: 'flushed', retainFrom: this.#host.retainFrom(replica.group) });
    }
  }

  /** Each step restarts the time after which the disk counts as stalled. */
  #stepHost(isValid: () => boolean, onWritten: StepHost['onWritten']): StepHost {
    return {
      clock: this.#clock,
      storage: this.#storage,
      // A flush begins just above `#worthBytes`, and a lookup that exceeds its bound starts over.
      bytesMax: 1.5 * this.#worthBytes,
      mayGoOn: () => {
        this.#writingSinceMs = this.#clock.monotonicMs();
        return isValid();
      },
      onWritten,
    };
  }

  /** Whether the flush may continue. While the steps run, the replica may be closed or get a replica snapshot. */
  #isValid({ replica, flush }: Started): boolean {
    return this.#isOpen(replica) && flush.isVoid?.() !== true;
  }

  #isOpen(replica: GroupReplica): boolean {
    return this.#host.replicas.get(replica.group) === replica;
  }
}
