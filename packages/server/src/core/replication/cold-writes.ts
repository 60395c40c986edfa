/**
 * Holds a write at the leader until the records that it reads are in memory. In the log it would delay every later
 * entry, and with them the reads of other clients. This is only for fairness: the applier prefetches each entry anyway.
 *
 * State: a queue of held writes per session. Invariants: the writes of a session leave in the order in which they came;
 * the held writes stay within the limits on pending commands.
 */
import type { ExecuteRequest } from '@kvorum/common';
import type { LoggedCommand } from '../state/batch.ts';
import { loggedBytes, loggedCount } from '../state/batch.ts';
import type { GroupState } from '../state/group-state.ts';
import { Prefetcher } from '../storage/prefetcher.ts';
import type { LogSeat } from './replication-protocol.ts';

interface Held {
  readonly ticket: number;
  readonly command: LoggedCommand;
  /** The key of its queue in `#queues`. */
  readonly queue: number;
  readonly prefetcher: Prefetcher;
  isWarm: boolean;
}

export class ColdWrites {
  /** True from the first held write until `resume` finds none left. */
  isActive = false;
  readonly #seat: LogSeat;
  readonly #state: GroupState;
  readonly #onWarm: (ticket: number, command: LoggedCommand) => void;
  readonly #queues = new Map<number, Held[]>();
  readonly #loaded: Held[] = [];
  #bytes = 0;
  #commands = 0;

  constructor(seat: LogSeat, state: GroupState, onWarm: (ticket: number, command: LoggedCommand) => void) {
    this.#seat = seat;
    this.#state = state;
    this.#onWarm = onWarm;
  }

  get held(): readonly LoggedCommand[] {
    return [...this.#queues.values()].flat().map(({ command }) => command);
  }

  /** Passes the write to `onWarm`, at once or later. Returns false if too many are held. */
  take(ticket: number, command: ExecuteRequest): boolean {
    const { pendingBytesMax, pendingCommandsMax } = this.#seat.limits;
    if (this.#bytes >= pendingBytesMax || this.#commands >= pendingCommandsMax) return false;
    // Writes without a session have no order.
    const queue = command.session || -ticket;
    const prefetcher = new Prefetcher(this.#seat.stateStorage, () => {
      this.#loaded.push(held);
      this.#seat.wake();
    });
    const held: Held = { ticket, command, queue, prefetcher, isWarm: false };
    if (this.#queues.get(queue)?.push(held) === undefined) this.#queues.set(queue, [held]);
    this.isActive = true;
    this.#count(command, 1);
    this.#probe(held);
    return true;
  }

  /** Resumes the writes whose loads have completed. */
  resume(): void {
    for (const held of this.#loaded.splice(0)) this.#probe(held);
    this.isActive = this.#queues.size > 0;
  }

  /** Releases all writes when the replica no longer leads, because its refusals must not wait for the disk. */
  releaseAll(): void {
    for (const held of [...this.#queues.values()].flat()) {
      held.isWarm = true;
      this.#probe(held);
    }
  }

  #probe(held: Held): void {
    held.isWarm ||= held.prefetcher.prefetch(() => this.#state.probe([held.command]));
    const queue = this.#queues.get(held.queue) ?? [];
    for (let [first] = queue; first?.isWarm === true; [first] = queue) {
      queue.shift();
      this.#count(first.command, -1);
      this.#onWarm(first.ticket, first.command);
    }
    if (queue.length === 0) this.#queues.delete(held.queue);
  }

  #count(command: LoggedCommand, sign: 1 | -1): void {
    this.#bytes += sign * loggedBytes(command);
    this.#commands += sign * loggedCount(command);
  }
}
