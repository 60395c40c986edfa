/**
 * Builds the shadows of a node's replicas: the states that their heirs will have after a split. See
 * docs/internals/splits.md. A replica needs shadows while the layout prepares a split, or has committed one that the
 * replica has not passed, and while it stands at a cut. Other shadows are dropped.
 *
 * The copy (copy.ts) runs between flushes at its pace (copy-pace.ts), and each flush is mirrored (mirror.ts). A short
 * disk drops the shadows of a split in preparation. After the split's commit, or while a compaction may free space, it
 * only pauses the copy.
 *
 * State: the cuts that replicas have reached, and the turn in progress. The progress is in the storage alone.
 * Invariant: after every commit, a group's shadows are the division of its stored records below the cursor.
 */
import type { GroupId, Layout } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import type { Counts } from '@kvorum/common/internal';
import { countsOf, plannedCountsOf } from '@kvorum/common/internal';
import type { Work } from '../../scheduling/job.ts';
import { Job, sleep, waitFor } from '../../scheduling/job.ts';
import { Division, isCutFlush } from '../../state/splits/division.ts';
import { storedApplied } from '../../state/group-state.ts';
import type { Flush, FlushSteps } from '../../storage/record-span.ts';
import type { MirroredFlush } from '../../hosting/flusher.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import { writeBytesWithin } from '../../hosting/transfer/part-sizer.ts';
import type { CopySizes } from './copy.ts';
import { copySteps } from './copy.ts';
import { CopyPace } from './copy-pace.ts';
import { mirrored } from './mirror.ts';
import type { Progress } from './progress.ts';
import { storedProgress } from './progress.ts';
import type { SplitNeeds } from './split-needs.ts';
import { bytesBeyond, RESERVES_KEPT, splitNeedsOf } from './split-needs.ts';
import type { FeatureHost } from '../feature-host.ts';

/** How far a node is with the layout's last split. */
export interface ShadowReport {
  readonly counts: Counts;
  /** Whether every data replica has complete shadows for these counts, or has passed their cut. */
  readonly isReady: boolean;
  /** Whether the disk has stopped the copy. A split in preparation must then be cancelled. */
  readonly isShortOfDisk: boolean;
  readonly copiedBytes: number;
  /** An estimate, and at least `copiedBytes`. */
  readonly totalBytes: number;
}

/** The steps between two flushes that drop a replica's shadows or copy into them. */
interface Turn {
  readonly replica: GroupReplica;
  /** Whether a replica snapshot has replaced the state that the steps were reading. */
  isVoid: boolean;
  pauseMs: number;
}

export class Shadows {
  readonly #host: FeatureHost;
  readonly #sizes: CopySizes;
  readonly #pace: CopyPace;
  readonly #job: Job;
  /** The counts of the cut that each replica has reached, until its commit. */
  readonly #cuts = new Map<GroupReplica, Counts>();
  /** The groups whose shadows a commit in flight may drop. */
  readonly #dropping = new Set<GroupId>();
  /** The last layout under which the disk was too short for the copy. */
  #shortUnder: Layout | undefined;
  /** The last layout under which no replica had or needed shadows. */
  #idleUnder: Layout | undefined;
  #turn: Turn | undefined;

  constructor(host: FeatureHost) {
    const { limits } = host.settings;
    this.#host = host;
    this.#sizes = {
      chunkBytes: 2 * limits.snapshotChunkBytes,
      commitBytes: Math.min(limits.flushBytes, writeBytesWithin(limits)),
    };
    this.#pace = new CopyPace(limits, this.#sizes.commitBytes);
    this.#job = new Job(host.clock, { run: () => this.#takeTurns() });
  }

  /** `isSupported` says whether the storage has shadows, and all data replicas have a log and the built-in machine. */
  get needs(): SplitNeeds & { readonly isSupported: boolean } {
    const { stateStorage, logStorage, flusher, settings } = this.#host;
    const isSupported = this.#dataReplicas().every((replica) => this.#canSplit(replica));
    return { isSupported, ...splitNeedsOf(stateStorage, flusher.unwrittenBytes, logStorage.space, settings.limits) };
  }

  /** Undefined unless the layout prepares a split, or a replica has not passed the layout's last one. */
  get report(): ShadowReport | undefined {
    const layout = this.#host.layout();
    const planned = plannedCountsOf(layout);
    const counts = planned ?? countsOf(layout);
    const behind = this.#dataReplicas().filter((replica) => replica.applied.splits < counts.length - 1);
    if (planned === undefined && behind.length === 0) return undefined;
    const isReady = behind.every(({ group }) => this.isReady(group, counts));
    const copiedBytes = behind.reduce((sum, { group }) => sum + (this.#progressOf(group)?.copiedBytes ?? 0), 0);
    const parentBytes = isReady ? 0 : (this.#host.stateStorage.liveBytes ?? 0) - copiedBytes;
    const isShortOfDisk = this.#shortUnder === layout;
    return { counts, isReady, isShortOfDisk, copiedBytes, totalBytes: Math.max(copiedBytes, parentBytes) };
  }

  /** Whether the group has complete shadows for these counts on disk. */
  isReady(group: GroupId, counts: Counts): boolean {
    const progress = this.#progressOf(group);
    return progress !== undefined && progress.cursor === undefined && areEqual(progress.counts, counts);
  }

  /**
   * Returns whether the replica may apply the cut to these counts, at which it stands. If not, it is woken once it may.
   * Its shadows are kept from now on, whatever the layout says.
   */
  prepareCut(group: GroupId, counts: Counts): boolean {
    const replica = this.#host.replicas.get(group);
    if (replica === undefined || isBeingReplaced(replica)) return false;
    this.#cuts.set(replica, counts);
    if (this.isReady(group, counts)) return true;
    // This is the middle of the replica's step.
    this.#host.clock.defer(() => this.#job.start());
    return false;
  }

  /** Whether the group's flushes wait for a copy, or are mirrored. */
  slowsFlushesOf(group: GroupId): boolean {
    return this.#job.isRunning || this.#host.stateStorage.shadowNote?.(group) !== undefined;
  }

  /** A replica snapshot has replaced the group's state, and with it the shadows. */
  onInstalled(group: GroupId): void {
    const replica = this.#host.replicas.get(group);
    if (replica !== undefined) this.#cuts.delete(replica);
    if (this.#turn?.replica.group === group) this.#turn.isVoid = true;
    this.#idleUnder = undefined;
  }

  /** See `FlusherHost`. A flush that is not mirrored drops the shadows. */
  mirror(replica: GroupReplica, flush: Flush, bytes: number): MirroredFlush {
    if (this.#job.isRunning) this.#keepAheadOf(bytes);
    const { group } = replica;
    const storage = this.#host.stateStorage;
    if (storage.shadowNote?.(group) === undefined && !isCutFlush(flush)) return flush;
    const counts = this.#keptCountsOf(replica);
    if (isCutFlush(flush) && (counts === undefined || !this.isReady(group, counts)))
      throw new Error(`group ${group} has applied a cut without complete shadows`);
    if (counts === undefined) return flush;
    const own = mirrored(flush, { storage, division: this.#divisionOf(group, counts), has: (id) => this.#has(id) });
    if (!isCutFlush(flush)) return own;
    const flushed = (): void => {
      this.#cuts.delete(replica);
      this.#idleUnder = undefined;
      own.flushed();
    };
    return { ...own, flushed };
  }

  onHeartbeatRound(): void {
    if (this.#cuts.size > 0 || this.#host.layout() !== this.#idleUnder) this.#job.start();
  }

  stop(): void {
    this.#job.stop();
  }

  /** Ends the pause if the copy falls behind a flush of this size. */
  #keepAheadOf(flushedBytes: number): void {
    this.#pace.onFlush(flushedBytes);
    if (this.#pace.isBehind) this.#host.clock.defer(() => this.#job.wake());
  }

  /** Replicas that stand at a cut come first, and get no pauses. */
  *#takeTurns(): Work {
    const { flusher, loop } = this.#host;
    for (let replica = this.#nextReplica(); replica !== undefined; replica = this.#nextReplica()) {
      const turn: Turn = { replica, isVoid: false, pauseMs: 0 };
      this.#turn = turn;
      yield* waitFor((done) => flusher.runBetweenFlushes(turn.replica, this.#steps(turn), () => turn.isVoid, done));
      this.#turn = undefined;
      if (this.#cuts.has(replica)) loop.wake(replica.group);
      yield* sleep(this.#cuts.size > 0 || this.#pace.isBehind ? 0 : turn.pauseMs);
    }
    this.#pace.onIdle();
  }

  #nextReplica(): GroupReplica | undefined {
    const { replicas } = this.#host;
    for (const replica of this.#cuts.keys()) if (replicas.get(replica.group) !== replica) this.#cuts.delete(replica);
    const layout = this.#host.layout();
    const concerned = [...this.#cuts.keys(), ...this.#dataReplicas()].filter(
      (each) => this.#neededCountsOf(each) !== undefined || this.#hasShadows(each),
    );
    this.#idleUnder = concerned.length === 0 && plannedCountsOf(layout) === undefined ? layout : undefined;
    return concerned.find((each) => !isBeingReplaced(each) && this.#hasWork(each));
  }

  #hasWork(replica: GroupReplica): boolean {
    const counts = this.#neededCountsOf(replica);
    const progress = storedProgress(this.#host.stateStorage, replica.group);
    if (progress !== undefined && !areEqual(progress.counts, counts)) return true;
    return counts !== undefined && this.#mayCopy(replica, counts);
  }

  #mayCopy(replica: GroupReplica, counts: Counts): boolean {
    const isWanted = areEqual(counts, this.#neededCountsOf(replica)) && !this.isReady(replica.group, counts);
    return isWanted && !this.#isShortOfDisk() && this.#hasRoom();
  }

  *#steps(turn: Turn): FlushSteps {
    const { replica } = turn;
    const { clock, stateStorage } = this.#host;
    const { group } = replica;
    if (this.#keptCountsOf(replica) === undefined && this.#hasShadows(replica)) {
      yield { type: 'write', records: [] };
      return;
    }
    const counts = this.#neededCountsOf(replica);
    if (counts === undefined || this.isReady(group, counts)) return;
    const division = this.#divisionOf(group, counts);
    do {
      const startMs = clock.monotonicMs();
      const copied = yield* copySteps(stateStorage, division, this.#sizes);
      turn.pauseMs = this.#pace.pauseAfter(copied, startMs, clock.monotonicMs());
    } while (this.#pace.isBehind && this.#mayCopy(replica, counts));
  }

  /**
   * The counts of the replica's shadows, if it has some and still needs them. Otherwise the caller's commit drops them.
   * No other commit of the group may be in flight.
   */
  #keptCountsOf(replica: GroupReplica): Counts | undefined {
    const stored = storedProgress(this.#host.stateStorage, replica.group)?.counts;
    const isDropped = stored !== undefined && !areEqual(stored, this.#neededCountsOf(replica));
    if (isDropped) this.#dropping.add(replica.group);
    else this.#dropping.delete(replica.group);
    return isDropped ? undefined : stored;
  }

  /** The counts after the replica's next split, if it needs shadows for one. */
  #neededCountsOf(replica: GroupReplica): Counts | undefined {
    const cut = this.#cuts.get(replica);
    if (cut !== undefined) return cut;
    const layout = this.#host.layout();
    const planned = plannedCountsOf(layout);
    const counts = planned ?? countsOf(layout);
    const { splits } = replica.applied;
    // A child that is still empty has not even passed the split that made it.
    if (splits >= counts.length - 1 || replica.group > (counts[splits] as number)) return undefined;
    const isInPreparation = planned !== undefined && splits === planned.length - 2;
    if (!this.#canSplit(replica) || (isInPreparation && this.#isShortOfDisk())) return undefined;
    return counts.slice(0, splits + 2);
  }

  /** A shortage lasts for the whole preparation, because dropping the shadows frees the space again. */
  #isShortOfDisk(): boolean {
    const { logStorage, stateStorage, logger } = this.#host;
    const layout = this.#host.layout();
    const wasShort = this.#shortUnder === layout;
    if (wasShort && plannedCountsOf(layout) !== undefined) return true;
    // A compaction holds space until it ends, and then frees its garbage too.
    const mayRecover = stateStorage.isCompacting === true && logStorage.space?.isLow !== true;
    const isShort = logStorage.isFull || !(this.#hasRoom() || mayRecover);
    this.#shortUnder = isShort ? layout : undefined;
    if (isShort && !wasShort)
      logger.warn('too little disk space to split the partitions; free some disk space', { event: 'split.no-space' });
    return isShort;
  }

  #hasRoom(): boolean {
    return bytesBeyond(RESERVES_KEPT, this.#host.logStorage.space) >= this.#sizes.commitBytes;
  }

  #progressOf(group: GroupId): Progress | undefined {
    return this.#dropping.has(group) ? undefined : storedProgress(this.#host.stateStorage, group);
  }

  #hasShadows({ group }: GroupReplica): boolean {
    return this.#host.stateStorage.shadowNote?.(group) !== undefined;
  }

  #canSplit({ applied }: GroupReplica): boolean {
    return this.#host.stateStorage.shadowNote !== undefined && applied.coordination !== undefined;
  }

  #has(group: GroupId): boolean {
    const isKnown = this.#host.replicas.has(group) || this.#host.leftovers().includes(group);
    return isKnown || storedApplied(group, this.#host.stateStorage).index > 0;
  }

  #divisionOf(group: GroupId, counts: Counts): Division {
    return new Division(group, this.#host.layout().routing, counts);
  }

  #dataReplicas(): GroupReplica[] {
    return [...this.#host.replicas.values()].filter(({ group }) => group !== METADATA_GROUP);
  }
}

function isBeingReplaced({ applied }: GroupReplica): boolean {
  return applied.isBeingReplaced;
}

function areEqual(one: Counts, other: Counts | undefined): boolean {
  return one.length === other?.length && one.every((count, at) => count === other[at]);
}
