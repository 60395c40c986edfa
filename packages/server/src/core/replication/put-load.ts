/**
 * Decides at a leader whether a group is too busy for its plain puts to read the values that they replace.
 *
 * Only puts that overlap with other requests on the node count, so one writer that awaits each put never makes a group of an otherwise
 * idle node busy.
 *
 * State: two leaky buckets of such puts. The first allows a steady rate. While it is full, puts also fill the second, which drains in
 * minutes, so a rare bulk write can be undone and a recurring one costs few reads. A group is busy while both are full. Skipped puts
 * count too, so a lasting load pays for no reads.
 */
import { CommandCursor } from '@kvorum/common';
import type { LoggedCommand } from '../state/batch.ts';
import type { HistoryTable } from '../state/history/history-table.ts';

/** The rates and sizes of the buckets, for the whole node. Each partition has an equal share. */
const PUTS_PER_SECOND = 1000;
const BURST_PUTS = 400;
const BULK_PUTS_PER_SECOND = 20;
const BULK_PUTS = 12_000;
/** Beyond this many partitions, a share gets no smaller. */
const SHARES_MAX = 12;
/** A group is busy for at most this long after its load has ended. */
const LINGER_SECONDS = 0.2;
const OVERLAP_MIN = 3;
/** This many bytes count as one more put. */
const PUT_BYTES = 4096;
/** A put counts this many times while the disk is slow. */
const SLOW_READ_COST = 20;

export interface PutLoadHost {
  /** The requests that wait at all replicas of the node. */
  pendingRequests(): number;
  history(): Pick<HistoryTable, 'hasExclusions' | 'excludes'> | undefined;
  readonly storage: { readonly isSlow?: boolean };
}

export type QueuedCommands = readonly { readonly command: LoggedCommand }[];

export class PutLoad {
  readonly #host: PutLoadHost;
  #burst = 0;
  #bulk = 0;
  #atMs = 0;

  constructor(host: PutLoadHost) {
    this.#host = host;
  }

  /** Counts the commands that are about to be proposed. */
  isBusyWith(queued: QueuedCommands, partitions: number, nowMs: number): boolean {
    let puts = 0;
    let bytes = 0;
    for (const { command } of queued) {
      if (command.type !== 'execute') continue;
      const { commands } = command;
      const count = this.#recordedPutsIn(commands);
      puts += count;
      bytes += (commands.weight * count) / commands.length;
    }
    const overlaps = puts >= OVERLAP_MIN || (puts > 0 && this.#host.pendingRequests() >= OVERLAP_MIN);
    const cost = overlaps ? (puts + bytes / PUT_BYTES) * (this.#host.storage.isSlow === true ? SLOW_READ_COST : 1) : 0;
    const added = cost * Math.min(partitions, SHARES_MAX);
    const seconds = (nowMs - this.#atMs) / 1000;
    this.#atMs = nowMs;
    const burst = Math.max(0, this.#burst - seconds * PUTS_PER_SECOND) + added;
    const bulk = Math.max(0, this.#bulk - seconds * BULK_PUTS_PER_SECOND) + (burst > BURST_PUTS ? added : 0);
    this.#burst = Math.min(burst, BURST_PUTS + LINGER_SECONDS * PUTS_PER_SECOND);
    this.#bulk = Math.min(bulk, BULK_PUTS + LINGER_SECONDS * BULK_PUTS_PER_SECOND);
    return burst > BURST_PUTS && bulk > BULK_PUTS;
  }

  #recordedPutsIn(commands: Extract<LoggedCommand, { type: 'execute' }>['commands']): number {
    const history = this.#host.history();
    if (commands.hasOnlyPuts === true && history?.hasExclusions !== true) return commands.length;
    let puts = 0;
    for (const cursor = new CommandCursor(commands); cursor.next();)
      if (cursor.type === 'put' && history?.excludes(cursor.bytes, cursor.keyStart, cursor.keyEnd) !== true) puts += 1;
    return puts;
  }
}
