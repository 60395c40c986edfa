/**
 * Loads what later entries will read into the storage's cache, while an entry waits for the disk. Otherwise a backlog
 * of small entries would be applied at one read per entry and round trip.
 *
 * State: the end of the entries that were found warm, and the commands that are being loaded.
 */
import type { LogTypes, ReplicatedLog } from '@kvorum/consensus';
import type { LoggedCommand } from '../state/batch.ts';
import { loggedCount } from '../state/batch.ts';
import type { GroupState } from '../state/group-state.ts';
import { Prefetcher } from '../storage/prefetcher.ts';
import type { GroupLimits } from '../support/group-limits.ts';
import type { LogSeat } from './replication-protocol.ts';

/** The entries and the commands that are loaded at once, per share (group-limits.ts). */
const ENTRIES_MAX = 64;
const COMMANDS_MAX = 512;

export class LookAhead<T extends LogTypes> {
  readonly #limits: GroupLimits;
  readonly #log: ReplicatedLog<T>;
  readonly #state: GroupState;
  readonly #prefetcher: Prefetcher;
  #commands: LoggedCommand[] = [];
  /** The entries before this position were probed. */
  #end = 0;

  constructor({ stateStorage, limits }: LogSeat, log: ReplicatedLog<T>, state: GroupState) {
    this.#limits = limits;
    this.#log = log;
    this.#state = state;
    this.#prefetcher = new Prefetcher(stateStorage, () => this.#probe(), true);
  }

  /** Called when the next entry is cold. */
  start(): void {
    if (this.#prefetcher.isLoading) return;
    const { index } = this.#state.applied;
    const to = Math.min(this.#log.logLength, index + this.#limits.share(ENTRIES_MAX));
    this.#end = Math.min(Math.max(this.#end, index + 1), to);
    let count = 0;
    for (const { kind, payload } of this.#log.entries(this.#end, to)) {
      if (count >= this.#limits.share(COMMANDS_MAX)) break;
      this.#end += 1;
      for (const command of kind === 'command' ? this.#state.decode(payload).commands : []) {
        this.#commands.push(command);
        count += loggedCount(command);
      }
    }
    this.#probe();
  }

  #probe(): void {
    if (this.#prefetcher.prefetch(() => this.#state.probe(this.#commands))) this.#commands = [];
  }
}
