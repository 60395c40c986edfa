/**
 * Log agreement: at each position of a group's log, all replicas decide the same entry, at all times and across
 * restarts. Also, a running process's decided index never decreases. A restart may lose the decided index but never the
 * entries, so indexes are compared within one incarnation, and entries across all.
 *
 * The caller reports each decided entry as a 32-bit hash of its encoding. The first report fixes the position's hash.
 * Two different entries have equal hashes once in 2^32 cases, which is too rare to hide a broken protocol.
 *
 * The checker runs for each entry on each replica, so it must be cheap: a position takes two array elements, and a
 * report takes one comparison. Groups and processes are small numbers; positions may start anywhere.
 */

import { processName } from '../world/process-name.ts';
import { Complaints } from './complaints.ts';

export interface DecidedFigures {
  /** The number of positions that some replica has reported. */
  readonly entries: number;
  /** The number of reports that matched another process's report. 0 means that nothing was compared. */
  readonly confirmations: number;
}

/** A higher index is certainly a bug, and must not make an array grow to its size. */
export const POSITIONS_MAX = 1 << 24;
const PROCESSES_MAX = 0xffff;
const POSITIONS_MIN = 1 << 10;

export class DecidedLogs {
  readonly #groups: GroupLog[] = [];
  readonly #complaints = new Complaints();
  #entries = 0;
  #confirmations = 0;

  get figures(): DecidedFigures {
    return { entries: this.#entries, confirmations: this.#confirmations };
  }

  /** Empty as long as all logs agree. */
  get complaints(): string[] {
    return this.#complaints.list();
  }

  /** Records that the process has decided the entry with this hash at the position. */
  note(group: number, process: number, index: number, hash: number): void {
    if (!isIndex(index) || !isIndex(process) || process >= PROCESSES_MAX) {
      this.#complaints.add(() => `group ${group}: ${processName(process)} decided something at position ${index}`);
      return;
    }
    const log = this.#log(group);
    if (index >= log.hashes.length) log.grow(index + 1);
    const owner = log.owners[index]!;
    if (owner === 0) {
      log.owners[index] = process + 1;
      log.hashes[index] = hash;
      this.#entries++;
    } else if (log.hashes[index] !== hash >>> 0) {
      const fixed = log.hashes[index]!;
      this.#complaints.add(
        () =>
          `group ${group}: ${processName(process)} decided ${hex(hash)} at position ${index}, ` +
          `${processName(owner - 1)} had decided ${hex(fixed)} there`,
      );
    } else if (owner !== process + 1) {
      this.#confirmations++;
    }
  }

  /** Records that the process considers every entry below this index decided. */
  progress(group: number, process: number, incarnation: number, decidedIndex: number): void {
    const { latest } = this.#log(group);
    const last = latest[process];
    if (last === undefined || incarnation > last.incarnation) {
      latest[process] = { incarnation, decidedIndex };
      return;
    }
    if (incarnation < last.incarnation) {
      this.#complaints.add(
        () => `group ${group}: ${processName(process)} went on as incarnation ${incarnation} after ${last.incarnation}`,
      );
      return;
    }
    if (!(decidedIndex >= last.decidedIndex)) {
      const before = last.decidedIndex;
      this.#complaints.add(
        () => `group ${group}: the decided index of ${processName(process)} fell from ${before} to ${decidedIndex}`,
      );
    }
    last.decidedIndex = decidedIndex;
  }

  #log(group: number): GroupLog {
    return (this.#groups[group] ??= new GroupLog());
  }
}

interface Progress {
  readonly incarnation: number;
  decidedIndex: number;
}

class GroupLog {
  hashes = new Uint32Array(POSITIONS_MIN);
  /** For each position, the process that reported it first, plus one. 0 means no report yet. */
  owners = new Uint16Array(POSITIONS_MIN);
  /** By process. */
  readonly latest: Progress[] = [];

  grow(positions: number): void {
    const length = Math.max(positions, 2 * this.hashes.length);
    const { hashes, owners } = this;
    this.hashes = new Uint32Array(length);
    this.hashes.set(hashes);
    this.owners = new Uint16Array(length);
    this.owners.set(owners);
  }
}

function isIndex(number: number): boolean {
  return Number.isInteger(number) && number >= 0 && number < POSITIONS_MAX;
}

function hex(hash: number): string {
  return (hash >>> 0).toString(16).padStart(8, '0');
}
