/**
 * Decides at a leader whether a group is too busy for its plain puts to read the values that they replace.
 *
 * Only puts that overlap with other requests on the node count, so one writer that awaits each put never makes a group of an otherwise
 * idle node busy.
 *
 * State: a leaky bucket of such puts. Skipped puts fill it too, so a lasting load pays for no reads once it has used up the burst.
 */
import { CommandCursor } from '@kvorum/common';
import type { LoggedCommand } from '../state/batch.ts';
import type { HistoryTable } from '../state/history/history-table.ts';

/** The rate and burst of the whole node. Each partition has an equal share. */
const PUTS_PER_SECOND = 1000;
const BURST_PUTS = 12_000;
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
  #level = 0;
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
    const left = Math.max(0, this.#level - ((nowMs - this.#atMs) / 1000) * PUTS_PER_SECOND);
    this.#level = Math.min(
      left + cost * Math.min(partitions, SHARES_MAX),
      BURST_PUTS + LINGER_SECONDS * PUTS_PER_SECOND,
    );
    this.#atMs = nowMs;
    return this.#level > BURST_PUTS;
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
