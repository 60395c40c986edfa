/**
 * Converts the result of `statfs` to bytes. Linux counts blocks in units of `f_frsize`, but Node.js 20 reports only
 * `f_bsize`, the preferred transfer size, which is 256 times as large on virtiofs. So `df` is asked for the unit, once
 * per file system.
 *
 * State: the unit of each file system that the process has measured.
 */
import { spawnSync } from 'node:child_process';
import type { StatsFs } from 'node:fs';
import { statfsSync, statSync } from 'node:fs';
import { statfs } from 'node:fs/promises';

export interface FreeSpace {
  readonly totalBytes: number;
  readonly freeBytes: number;
}

const DF_TIMEOUT_MS = 2000;
/**
 * The largest block size that is trusted as the unit of free space. File systems that prefer transfers of at most a
 * page rarely count in another unit.
 */
const USUAL_BLOCK_BYTES = 4096;

/** The block size of each device; undefined where the system did not report it. */
const unitByDevice = new Map<number, number | undefined>();

export class SpaceMeter {
  readonly #directory: string;
  readonly #unitBytes: number | undefined;
  /** Whether the figures rest on a transfer size, and may be far too large. */
  readonly mayOverstate: boolean;

  /** Blocks while `df` runs, so meters are created before the node starts. Throws the system's error. */
  constructor(directory: string) {
    const [{ dev }, stats] = [statSync(directory), statfsSync(directory)];
    if (!unitByDevice.has(dev)) unitByDevice.set(dev, unitOf(directory, stats));
    this.#directory = directory;
    this.#unitBytes = unitByDevice.get(dev);
    this.mayOverstate = this.#unitBytes === undefined && stats.bsize > USUAL_BLOCK_BYTES;
  }

  /** Resolves to undefined if the file system reports no size, or the directory cannot be read. */
  measure(): Promise<FreeSpace | undefined> {
    return statfs(this.#directory).then(
      (stats) => this.#inBytes(stats),
      () => undefined,
    );
  }

  /** Returns undefined if the file system reports no size. Throws the system's error. */
  measureBlocking(): FreeSpace | undefined {
    return this.#inBytes(statfsSync(this.#directory));
  }

  #inBytes({ blocks, bavail, bsize }: StatsFs): FreeSpace | undefined {
    const unitBytes = this.#unitBytes ?? bsize;
    return blocks === 0 ? undefined : { totalBytes: blocks * unitBytes, freeBytes: bavail * unitBytes };
  }
}

function unitOf(directory: string, { blocks, bsize, frsize }: StatsFs & { frsize?: number }): number | undefined {
  if (frsize !== undefined && frsize > 0) return frsize;
  if (process.platform !== 'linux' || blocks === 0) return bsize;
  const df = spawnSync('df', ['-Pk', '--', directory], { encoding: 'utf8', timeout: DF_TIMEOUT_MS });
  const totalKib = df.status === 0 ? Number(/\s(\d+) +\d+ +-?\d+ +(?:\d+%|-) /.exec(df.stdout)?.[1] ?? 0) : 0;
  if (totalKib === 0) return undefined;
  // The size of a pooled file system, such as ZFS, may have changed a little between the two calls.
  const unitBytes = (totalKib * 1024) / blocks;
  return Math.abs(unitBytes / bsize - 1) < 1 / 4 ? bsize : 2 ** Math.round(Math.log2(unitBytes));
}
