/**
 * The free space of one file system, and how it is shared between client writes, compactions and the reserve.
 *
 * State: the last measurement, less the WAL bytes written since. Invariant: the reserve is at most a tenth of the
 * volume.
 */
import { START_BYTES } from './ballast.ts';
import { SpaceMeter } from './free-space.ts';

const MIB = 1024 * 1024;
const RESERVE_SHARE_MAX = 1 / 10;
/**
 * The fixed part of the reserve. A large volume that mostly holds other things needs no more than this, plus space to
 * copy the index of the largest table.
 */
const RESERVE_BYTES = 512 * MIB;
const RESERVE_SHARE_OF_DATA = 1 / 16;

/** The view that a tree has of its volume. */
export interface TreeSpace {
  readonly reserveBytes: number;
  /** The free space above the reserve; negative below it. */
  readonly headroomBytes: number;
  /** How many bytes one compaction may write. */
  readonly scratchBytes: number;
  measure(): Promise<void>;
}

export class Volume implements TreeSpace {
  readonly directory: string;
  readonly meter: SpaceMeter;
  /** Both are Infinity on a file system that reports no size. */
  totalBytes = Infinity;
  #freeBytes = Infinity;
  /** The running total of the bytes passed to `charge`. */
  #chargedBytes = 0;
  /** The size of the trees on this volume. */
  dataBytes: () => number = () => 0;
  /** The space that the node holds as ballast, and can release at any time. */
  heldBytes: () => number = () => 0;

  constructor(directory: string) {
    this.directory = directory;
    this.meter = new SpaceMeter(directory);
  }

  get freeBytes(): number {
    return Math.max(0, this.#freeBytes - this.#chargedBytes);
  }

  get reserveBytes(): number {
    const needed = RESERVE_BYTES + RESERVE_SHARE_OF_DATA * this.dataBytes();
    return Math.floor(Math.min(RESERVE_SHARE_MAX * this.totalBytes, needed));
  }

  get headroomBytes(): number {
    return this.freeBytes - this.reserveBytes;
  }

  get scratchBytes(): number {
    // A running node never gives this part of the ballast back.
    const usableBytes = Math.max(0, this.freeBytes - Math.min(this.heldBytes(), START_BYTES));
    return Math.max(this.headroomBytes, Math.min(usableBytes, this.reserveBytes)) / 2;
  }

  /** Counts a write that is too frequent to be followed by a measurement. */
  charge(bytes: number): void {
    this.#chargedBytes += bytes;
  }

  /** Keeps the last figures if the directory cannot be read; the probes report that. */
  async measure(): Promise<void> {
    const [chargedBytes, heldBytes] = [this.#chargedBytes, this.heldBytes()];
    const space = await this.meter.measure();
    if (space === undefined) return;
    this.totalBytes = space.totalBytes;
    // Writes that were charged during the call may be missing from its result, so they stay deducted.
    this.#freeBytes = space.freeBytes + Math.max(heldBytes, this.heldBytes()) + chargedBytes;
  }
}
