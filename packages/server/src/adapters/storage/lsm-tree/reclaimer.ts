/**
 * Decides when a tree is compacted to drop its garbage. Compaction by table size alone never does that once writes
 * stop, and deletes add almost no size. Under write load the threshold is high, so that little is rewritten for each
 * byte reclaimed. On a volume that is filling up, garbage is dropped as soon as it exceeds the space that is left above
 * the reserve.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { RecordSpan } from '../../../core/index.ts';
import { CorruptRecord } from '../../../core/index.ts';
import { NoRoom } from '../disk-room.ts';
import type { TreeSpace } from '../volume.ts';
import type { Garbage } from './garbage.ts';
import { GARBAGE_SHARE_MIN } from './garbage.ts';
import type { LsmTree } from './lsm-tree.ts';

/** How often the owner calls {@link Reclaimer.tick}. */
export const RECLAIM_INTERVAL_MS = 5000;

const MIB = 1024 * 1024;
/**
 * The bytes received per interval below which a tree counts as idle. A trickle of writes must not keep garbage on disk.
 */
const IDLE_BYTES_MAX = MIB / 4;
/** The garbage that is worth a compaction: both this share of the tree and this size. */
const WHEN_IDLE = { share: 1 / 5, bytes: 4 * MIB };
const WHEN_BUSY = { share: 2 / 3, bytes: 256 * MIB };
/**
 * The thresholds of a sweep. Value files that are almost all garbage, like those of a trimmed history, are cheap to
 * drop. So under write load a sweep drops them once both the garbage and the writes since the last compaction reach all
 * of these: a share of the tree, a size, and a multiple of the tables, which the sweep must rewrite.
 */
const SWEEP = { share: 1 / 16, bytes: 32 * MIB, timesTables: 4, toleratedShare: 7 / 8 };
/**
 * The share of garbage up to which a compaction leaves a value file alone, as a fraction of the `WHEN_IDLE` or
 * `WHEN_BUSY` share.
 */
const TOLERATED_OF_THRESHOLD = 3 / 4;
/**
 * The number of tombstones from which each justifies rewriting `BYTES_PER_TOMBSTONE` of an idle tree. They are small,
 * but slow scans down.
 */
const TOMBSTONES_MIN = 256;
const BYTES_PER_TOMBSTONE = 4096;
/** The intervals to wait after an attempt that filled the disk, because such an attempt delays commits. */
const INTERVALS_AFTER_NO_ROOM = 12;
/** The intervals to wait after an attempt that met damage, which the next one is likely to meet too. */
const INTERVALS_AFTER_DAMAGE = 720;
/** The share of the space above the reserve that the garbage of an idle tree may equal. */
const IDLE_HEADROOM_SHARE = 1 / 4;
/** Below the reserve, garbage of this share of the reserve is worth a compaction. */
const RESERVE_SHARE_MIN = 1 / 16;
/** Below the reserve, tombstones that wait for a compaction may take this share of the free space. */
const TOMBSTONE_SHARE_MAX = 1 / 4;
/**
 * The number of retries for which deletes wait if a compaction found no space. Then they continue, because more garbage
 * may let it fit.
 */
const PROTECTED_RETRIES = 2;
const BACKLOG_POLL_MS = 25;

type Tree = Pick<LsmTree, 'bytes' | 'committedBytes' | 'estimateGarbage' | 'compact'>;

export interface ReclaimerHost {
  readonly space: TreeSpace;
  /** Returns whether it freed disk space. */
  makeRoom(): Promise<boolean>;
  /** Not called for a sweep, which may leave most of the garbage. */
  onStarted(garbageBytes: number): void;
  onReclaimed(bytes: number): void;
  onNoRoom(garbageBytes: number): void;
  /** Without it, damage that a compaction meets is a failure. */
  readonly onDamage?: (error: Error) => void;
}

export class Reclaimer {
  /** The share of the live data for which `isMarked` held in the last check. */
  markedShare = 0;
  readonly #tree: Tree;
  readonly #host: ReclaimerHost | undefined;
  readonly #isMarked: (record: RecordSpan) => boolean;
  /** The tree's committed bytes when `relieve` last looked at it. */
  #relievedAt = -Infinity;
  /** The tree's committed bytes at the last tick. */
  #committedBytes: number;
  /** The tree's committed bytes when the last compaction began. */
  #compactedAt = 0;
  /** Whether the tree is unchanged since it was last checked while idle. */
  #isChecked = false;
  #isWorking = false;
  #isClosed = false;
  #intervalsToWait = 0;
  /** The size of the tombstones that were written since the last completed check began. */
  #tombstoneBytes = 0;
  /** Until the first check has ended, the tree may hold a backlog from before a restart. */
  #mayHaveOldBacklog = true;
  /** Consecutive checks whose compaction found no space. */
  #failures = 0;
  /** The live data that the last check found, and the tree's committed bytes at its start. */
  #estimate: { readonly liveBytes: number; readonly committedBytes: number } | undefined;

  constructor(tree: Tree, host?: ReclaimerHost, isMarked: (record: RecordSpan) => boolean = () => false) {
    this.#isMarked = isMarked;
    this.#host = host;
    this.#tree = tree;
    this.#committedBytes = tree.committedBytes;
  }

  /** The size of the tree without garbage. Everything that was committed since the last check counts as live. */
  get liveBytes(): number {
    const { bytes, committedBytes } = this.#tree;
    const estimate = this.#estimate;
    if (estimate === undefined) return bytes;
    return Math.min(bytes, estimate.liveBytes + committedBytes - estimate.committedBytes);
  }

  get isWorking(): boolean {
    return this.#isWorking;
  }

  /** Whether further tombstones would take the space that the running or the next compaction needs to drop them. */
  get isBacklogged(): boolean {
    const awaitsRetry = this.#failures > 0 && this.#failures <= PROTECTED_RETRIES;
    if ((this.#mayHaveOldBacklog || awaitsRetry) && (this.#host?.space.headroomBytes ?? 0) < 0) return true;
    return this.#isWorking && this.#hasManyTombstones();
  }

  /** Holds a commit back until a compaction has dropped the backlog, has freed enough space, or has failed. */
  async awaitBacklog(onFailure: (error: Error) => void): Promise<void> {
    while (this.#hasManyTombstones() && !this.#isClosed) {
      // A check that began before these tombstones were written leaves them to another one.
      this.relieve().catch(onFailure);
      if (!this.#isWorking) return;
      await delay(BACKLOG_POLL_MS);
    }
  }

  close(): void {
    this.#isClosed = true;
  }

  #hasManyTombstones(): boolean {
    const space = this.#host?.space;
    if (space === undefined || space.headroomBytes >= 0) return false;
    return this.#tombstoneBytes > TOMBSTONE_SHARE_MAX * (space.reserveBytes + space.headroomBytes);
  }

  onTombstone(bytes: number): void {
    this.#tombstoneBytes += bytes;
  }

  /** Called when records have become obsolete without a commit. */
  onObsolete(): void {
    this.#relievedAt = -Infinity;
    this.#isChecked = false;
  }

  /** Resolves when the work that it began is done. Rejects if the tree cannot be read or written. */
  async tick(): Promise<void> {
    const committed = this.#tree.committedBytes - this.#committedBytes;
    this.#committedBytes += committed;
    if (committed > 0) this.#isChecked = false;
    this.#intervalsToWait = Math.max(0, this.#intervalsToWait - 1);
    if (this.#isChecked || this.#isWorking || this.#intervalsToWait > 0) return;
    const isIdle = committed < IDLE_BYTES_MAX;
    this.#isChecked = isIdle;
    if (isIdle || this.#tree.bytes >= Math.min(SWEEP.bytes, this.#scarceBytes())) await this.#reclaim(isIdle);
  }

  /** Like `tick`, for a volume that is filling up. The owner calls it after each measurement of the free space. */
  async relieve(): Promise<void> {
    const { bytes, committedBytes } = this.#tree;
    if (bytes < this.#scarceBytes()) [this.#mayHaveOldBacklog, this.#failures] = [false, 0];
    if (this.#isWorking || this.#intervalsToWait > 0 || bytes < this.#scarceBytes()) return;
    if (committedBytes - this.#relievedAt <= Math.max(0, this.#host?.space.headroomBytes ?? 0) / 8) return;
    this.#relievedAt = committedBytes;
    await this.#reclaim(false);
  }

  /** The garbage that the volume cannot afford. */
  #scarceBytes(isIdle = false): number {
    const space = this.#host?.space;
    if (space === undefined) return Infinity;
    return Math.max((isIdle ? IDLE_HEADROOM_SHARE : 1) * space.headroomBytes, RESERVE_SHARE_MIN * space.reserveBytes);
  }

  async #reclaim(isIdle: boolean): Promise<void> {
    this.#isWorking = true;
    const tombstoneBytes = this.#tombstoneBytes;
    try {
      const { bytes, committedBytes } = this.#tree;
      const garbage = await this.#sample();
      this.#estimate = { liveBytes: Math.max(0, Math.ceil(bytes - garbage.bytes)), committedBytes };
      if (garbage.bytes >= this.#scarceBytes(isIdle)) await this.#compact(garbage.bytes, GARBAGE_SHARE_MIN);
      else if (this.#isWorthCompacting(garbage, isIdle))
        await this.#compact(garbage.bytes, TOLERATED_OF_THRESHOLD * (isIdle ? WHEN_IDLE : WHEN_BUSY).share);
      else if (this.#isWorthSweeping(garbage)) await this.#compact(garbage.bytes, SWEEP.toleratedShare);
      this.#failures = this.#intervalsToWait > 0 ? this.#failures + 1 : 0;
    } catch (error) {
      if (!(error instanceof CorruptRecord) || this.#host?.onDamage === undefined) throw error;
      this.#host.onDamage(error);
      this.#intervalsToWait = INTERVALS_AFTER_DAMAGE;
    }
    this.#tombstoneBytes -= tombstoneBytes;
    this.#mayHaveOldBacklog = false;
    this.#isWorking = false;
  }

  async #sample(): Promise<Garbage> {
    let liveBytes = 0;
    let markedBytes = 0;
    const garbage = await this.#tree.estimateGarbage((record, bytes) => {
      liveBytes += bytes;
      if (this.#isMarked(record)) markedBytes += bytes;
    });
    this.markedShare = markedBytes / Math.max(1, liveBytes);
    return garbage;
  }

  async #compact(garbageBytes: number, toleratedShare: number): Promise<void> {
    const { bytes, committedBytes } = this.#tree;
    const isScarce = garbageBytes >= this.#scarceBytes();
    this.#compactedAt = committedBytes;
    const isSweep = !isScarce && toleratedShare === SWEEP.toleratedShare;
    if (!isSweep) this.#host?.onStarted(garbageBytes);
    try {
      await this.#tree.compact(bytes - garbageBytes, isScarce ? GARBAGE_SHARE_MIN : toleratedShare);
      this.#host?.onReclaimed(Math.max(0, bytes + this.#tree.committedBytes - committedBytes - this.#tree.bytes));
    } catch (error) {
      if (!(error instanceof NoRoom)) throw error;
      this.onObsolete();
      // The retry begins at once, before a waiting commit can take the freed space.
      if ((await this.#host?.makeRoom()) === true) return this.#compact(garbageBytes, toleratedShare);
      this.#host?.onNoRoom(garbageBytes);
      this.#intervalsToWait = isScarce ? 1 : INTERVALS_AFTER_NO_ROOM;
    }
  }

  #isWorthSweeping(garbage: Garbage): boolean {
    const { bytes, committedBytes } = this.#tree;
    const bytesMin = Math.max(SWEEP.share * bytes, SWEEP.bytes, SWEEP.timesTables * garbage.tableBytes);
    return Math.min(garbage.bytes, committedBytes - this.#compactedAt) >= bytesMin;
  }

  #isWorthCompacting(garbage: Garbage, isIdle: boolean): boolean {
    const { bytes } = this.#tree;
    const threshold = isIdle ? WHEN_IDLE : WHEN_BUSY;
    if (garbage.bytes >= Math.max(threshold.bytes, threshold.share * bytes)) return true;
    return isIdle && garbage.tombstones >= Math.max(TOMBSTONES_MIN, (bytes - garbage.bytes) / BYTES_PER_TOMBSTONE);
  }
}
