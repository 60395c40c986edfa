/**
 * Watches the volumes of a data directory, and decides when the node is low on disk space.
 *
 * State: whether space is low, since when a volume has been below its reserve, and when its free space last changed.
 * Invariant: the low state ends only well above the reserve, so that it does not flap.
 */
import { existsSync, statSync } from 'node:fs';
import path from 'node:path';
import type { Clock, Logger, Metrics } from '@kvorum/common';
import type { DiskSpace } from '../../core/internal.ts';
import { describeBytes } from '../../core/storage/describe-bytes.ts';
import { Ballast, START_BYTES } from './ballast.ts';
import { DiskRoom } from './disk-room.ts';
import { Volume } from './volume.ts';

const MIB = 1024 * 1024;
const MEASURE_INTERVAL_MS = 250;
/** Writes resume once the free space exceeds the reserve by this share of it. */
const RESUME_SHARE = 1 / 4;
/**
 * The node warns once the free space is below `reserves` times the reserve, like the alert KvorumDiskNearlyLow. It
 * warns again only after the free space has exceeded `endsAtReserves` times the reserve.
 */
const NEARLY_LOW = { reserves: 2, endsAtReserves: 2.5 };
/**
 * A shortage may end with a flush, a smaller WAL or a compaction. Writes are delayed until the free space has settled,
 * or for the grace at most.
 */
const SETTLE_MS = 400;
const GRACE_MS = 2000;
/** Free space that changes by less than this share of the reserve has settled. */
const SETTLED_SHARE = 1 / 64;
/** With less headroom than both of these, the WAL keeps no unused space. */
const TIGHT = { reserves: 4, bytes: 256 * MIB };
const BALLAST_SHARE = 1 / 2;
const BALLAST_BYTES_MAX = 32 * MIB;
/** A volume with more free space gets no ballast yet. */
const BALLAST_BELOW_BYTES = 4096 * MIB;
/** The time for which a released ballast does not grow, so that others can use the space. */
const BALLAST_PAUSE_MS = 5000;

interface WatchOptions {
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly logger?: Logger;
}

export class DiskWatch implements DiskSpace {
  readonly log: Volume;
  readonly state: Volume;
  readonly room: DiskRoom;
  /** The state tree, once it is open. */
  tree = { isCompacting: false, isBacklogged: false };
  readonly #volumes: readonly Volume[];
  readonly #ballast: Ballast;
  readonly #options: WatchOptions;
  #isLow = false;
  #hasWarned = false;
  #growsFromMs = -Infinity;
  #belowSinceMs: number | undefined;
  #lastChange = { atMs: 0, headroomBytes: Infinity };
  #timer: NodeJS.Timeout | undefined;
  #work: Promise<void> | undefined;

  /** `onFull` is called when the first write begins to wait for space, and when the last one stops. */
  constructor(directory: string, retryMs: number, onFull: (isFull: boolean) => void, options: WatchOptions) {
    const byDevice = new Map<number, Volume>();
    const volumeOf = (part: string): Volume => {
      const own = path.join(directory, part);
      const { dev } = statSync(existsSync(own) ? own : directory);
      if (!byDevice.has(dev)) byDevice.set(dev, new Volume(dev === statSync(directory).dev ? directory : own));
      return byDevice.get(dev) as Volume;
    };
    this.log = volumeOf('log');
    this.state = volumeOf('state');
    this.#volumes = [...byDevice.values()];
    this.#ballast = new Ballast(directory);
    this.state.heldBytes = () => this.#ballast.bytes;
    this.room = new DiskRoom(options.clock, retryMs, onFull, () => this.releaseBallast());
    this.#options = options;
  }

  get totalBytes(): number {
    return Math.min(this.log.totalBytes, this.state.totalBytes);
  }

  get freeBytes(): number {
    return this.#tightest().freeBytes;
  }

  get reserveBytes(): number {
    return this.#tightest().reserveBytes;
  }

  get isLow(): boolean {
    return this.#isLow;
  }

  get isBacklogged(): boolean {
    return this.tree.isBacklogged;
  }

  /** A warning while the free space is near the reserve, but writes are not refused yet. */
  get warning(): string | undefined {
    const { directory, freeBytes, reserveBytes } = this.#tightest();
    if (this.#isLow || freeBytes >= NEARLY_LOW.reserves * reserveBytes) return undefined;
    const effect = `writes may be refused below ${describeBytes(reserveBytes)}`;
    return `only ${describeBytes(freeBytes)} is free in ${directory}, and ${effect}; delete keys or free disk space`;
  }

  get isLogTight(): boolean {
    return this.log.headroomBytes < Math.min(TIGHT.reserves * this.log.reserveBytes, TIGHT.bytes);
  }

  /**
   * How much state the fullest volume could hold without the present state and WAL. Under a quota, `df` overstates the
   * free space.
   */
  capacityBytes(walBytes: number): number {
    const volume = this.#tightest();
    const { freeBytes, reserveBytes } = volume;
    const ownBytes = volume.dataBytes() + (volume === this.log ? walBytes : 0);
    // One large write can wait although much space is free.
    const usableBytes = this.room.isOverQuota ? Math.min(freeBytes, reserveBytes) : freeBytes;
    return Math.max(0, ownBytes + usableBytes - (1 + RESUME_SHARE) * reserveBytes);
  }

  #tightest(): Volume {
    return this.log.headroomBytes < this.state.headroomBytes ? this.log : this.state;
  }

  async measure(): Promise<void> {
    await Promise.all(this.#volumes.map((volume) => volume.measure()));
  }

  /** Returns whether that freed any space. */
  releaseBallast(keptBytes?: number): Promise<boolean> {
    this.#growsFromMs = this.#options.clock.monotonicMs() + BALLAST_PAUSE_MS;
    return this.#ballast.release(keptBytes);
  }

  /**
   * Takes back the space that a start needs, after an erasure: the disk may be full again before the ballast grows by
   * itself.
   */
  restoreBallast(): Promise<void> {
    this.#growsFromMs = -Infinity;
    return this.#ballast.grow(START_BYTES);
  }

  /** Calls `onMeasured` after each periodic measurement. */
  async start(onMeasured: () => void): Promise<void> {
    for (const { directory } of this.#volumes.filter(({ meter }) => meter.mayOverstate)) {
      const cause = 'the program df is missing or failed, so the block size of its file system is unknown';
      this.#options.logger?.warn(`the free space in ${directory} may be overstated: ${cause}; install df and restart`, {
        event: 'disk.unmeasured',
      });
    }
    // This restores the ballast before replay can take the space that the start was given.
    await this.#check();
    this.#timer = setInterval(() => {
      this.#work ??= this.#check().then(() => {
        this.#work = undefined;
        if (this.#timer !== undefined) onMeasured();
      });
    }, MEASURE_INTERVAL_MS).unref();
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    this.#timer = undefined;
    await this.#work;
  }

  collect(): void {
    const { metrics } = this.#options;
    metrics.gauge('disk_low').set(this.#isLow ? 1 : 0);
    metrics.gauge('disk_reserve_bytes').set(this.reserveBytes);
  }

  async #check(): Promise<void> {
    await this.measure();
    const isLow = this.#shouldBeLow();
    if (isLow !== this.#isLow) this.#report(isLow);
    this.#isLow = isLow;
    this.#warnOnce();
    await this.#growBallast();
  }

  async #growBallast(): Promise<void> {
    const { freeBytes, reserveBytes } = this.state;
    const nowMs = this.#options.clock.monotonicMs();
    if (freeBytes >= BALLAST_BELOW_BYTES || nowMs < this.#growsFromMs || this.tree.isCompacting || this.room.isFull)
      return;
    const wanted = Math.min(BALLAST_SHARE * reserveBytes, BALLAST_BYTES_MAX, freeBytes - START_BYTES);
    const bytes = Math.floor(Math.max(START_BYTES, wanted));
    if (this.#ballast.bytes < bytes) await this.#ballast.grow(bytes);
  }

  #shouldBeLow(): boolean {
    if (this.room.isFull) return true;
    const { headroomBytes, reserveBytes } = this.#tightest();
    const nowMs = this.#options.clock.monotonicMs();
    this.#belowSinceMs = headroomBytes < 0 ? (this.#belowSinceMs ?? nowMs) : undefined;
    if (headroomBytes >= 0 || Math.abs(headroomBytes - this.#lastChange.headroomBytes) > SETTLED_SHARE * reserveBytes)
      this.#lastChange = { atMs: nowMs, headroomBytes };
    if (this.#isLow) return headroomBytes < RESUME_SHARE * reserveBytes;
    if (this.#belowSinceMs === undefined) return false;
    return (
      nowMs - this.#belowSinceMs >= GRACE_MS || (nowMs - this.#lastChange.atMs >= SETTLE_MS && !this.tree.isCompacting)
    );
  }

  #warnOnce(): void {
    if (this.freeBytes > NEARLY_LOW.endsAtReserves * this.reserveBytes) this.#hasWarned = false;
    const warning = this.#hasWarned ? undefined : this.warning;
    if (warning === undefined) return;
    this.#hasWarned = true;
    this.#options.logger?.warn(warning, { event: 'disk.nearly-low' });
  }

  #report(isLow: boolean): void {
    const { directory, freeBytes, reserveBytes } = this.#tightest();
    const figures = `${describeBytes(freeBytes)} free, the reserve is ${describeBytes(reserveBytes)}`;
    const { logger } = this.#options;
    if (isLow) {
      const effect = 'writes that add data are refused unless a majority of their replicas has space';
      const remedy = 'delete keys or free disk space, and they resume automatically';
      logger?.warn(`low disk space in ${directory} (${figures}): ${effect}; ${remedy}`, { event: 'disk.low' });
    } else logger?.info(`enough disk space in ${directory} again (${figures}): writes resume`, { event: 'disk.ok' });
  }
}
