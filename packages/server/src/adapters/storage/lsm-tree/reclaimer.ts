/**
 * Decides when a tree is compacted to drop its garbage. Compaction by table size alone never does that once writes stop, and
 * deletes add almost no size. Under write load the threshold is high, so that little is rewritten for each byte reclaimed.
 */
import { NoRoom } from '../disk-room.ts';
import type { LsmTree } from './lsm-tree.ts';

/** How often the owner calls {@link Reclaimer.tick}. */
export const RECLAIM_INTERVAL_MS = 5000;

const MIB = 1024 * 1024;
/** A tree that was given less in an interval is idle: a trickle of writes must not keep garbage on disk. */
const IDLE_BYTES_MAX = MIB / 4;
/** The garbage that is worth a compaction: both this share of the tree and this size. */
const WHEN_IDLE = { share: 1 / 5, bytes: 4 * MIB };
const WHEN_BUSY = { share: 2 / 3, bytes: 256 * MIB };
/** Tombstones are small but slow scans down. From this number on, each is worth rewriting so many bytes of an idle tree. */
const TOMBSTONES_MIN = 256;
const BYTES_PER_TOMBSTONE = 4096;
/** An attempt that fills the disk delays commits, so the next one waits for so many intervals. */
const INTERVALS_AFTER_NO_ROOM = 12;

type Tree = Pick<LsmTree, 'bytes' | 'committedBytes' | 'estimateGarbage' | 'compact'>;

export class Reclaimer {
  readonly #tree: Tree;
  /** Of the tree at the last tick. */
  #committedBytes: number;
  /** The tree has not changed since it was last checked while idle. */
  #isChecked = false;
  #isWorking = false;
  #intervalsToWait = 0;

  constructor(tree: Tree) {
    this.#tree = tree;
    this.#committedBytes = tree.committedBytes;
  }

  /** Records have become obsolete without a commit. */
  onObsolete(): void {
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
    this.#isWorking = true;
    try {
      if (await this.#isWorthCompacting(isIdle)) await this.#tree.compact();
    } catch (error) {
      if (!(error instanceof NoRoom)) throw error;
      this.#isChecked = false;
      this.#intervalsToWait = INTERVALS_AFTER_NO_ROOM;
    }
    this.#isWorking = false;
  }

  async #isWorthCompacting(isIdle: boolean): Promise<boolean> {
    const { bytes } = this.#tree;
    if (!isIdle && bytes < WHEN_BUSY.bytes) return false;
    const garbage = await this.#tree.estimateGarbage();
    const threshold = isIdle ? WHEN_IDLE : WHEN_BUSY;
    if (garbage.bytes >= Math.max(threshold.bytes, threshold.share * bytes)) return true;
    return isIdle && garbage.tombstones >= Math.max(TOMBSTONES_MIN, (bytes - garbage.bytes) / BYTES_PER_TOMBSTONE);
  }
}
