/**
 * Stage 1 of the data path: batching. The commands of one turn become one block per group, and so do its gets. The turn
 * ends with one frame per node.
 *
 * State: the unsent blocks. Invariant: a group's blocks are sent in the order of their commands.
 */
import type { Clock } from '@kvorum/common';
import type { Destination } from './blocks.ts';
import { Blocks } from './blocks.ts';
import type { Freshness } from '../levels.ts';
import type { Block, Call } from '../state/task.ts';
import type { ClientTimings } from '../timings.ts';

export class Batcher {
  readonly #clock: Clock;
  readonly #send: (block: Block) => void;
  readonly #commands: Blocks;
  readonly #gets: Blocks;
  /** The callbacks for the end of this turn; undefined if that is not scheduled. */
  #flushes: (() => void)[] | undefined;

  constructor(clock: Clock, timings: ClientTimings, send: (block: Block) => void) {
    this.#clock = clock;
    this.#send = send;
    this.#commands = new Blocks(timings);
    this.#gets = new Blocks(timings);
  }

  /** The number of calls that have not been sent yet. */
  get calls(): number {
    return this.#commands.calls + this.#gets.calls;
  }

  add(call: Call, destination: Destination, deadlineMs: number, freshness?: Freshness): void {
    (call.operation.type === 'get' ? this.#gets : this.#commands).add(call, destination, deadlineMs, freshness);
    this.#awaitEndOfTurn();
  }

  /**
   * Calls `flush` after this turn's blocks have become requests, so that they share a frame with all other requests.
   */
  atEndOfTurn(flush: () => void): void {
    this.#awaitEndOfTurn().push(flush);
  }

  /** Sends all blocks now. */
  release(): void {
    for (const block of this.#commands.take()) this.#send(block);
    for (const block of this.#gets.take()) this.#send(block);
  }

  #awaitEndOfTurn(): (() => void)[] {
    if (this.#flushes === undefined) this.#clock.defer(() => this.#endTurn());
    return (this.#flushes ??= []);
  }

  #endTurn(): void {
    this.release();
    const flushes = this.#flushes ?? [];
    this.#flushes = undefined;
    // Callers whose calls completed synchronously may have submitted new ones.
    if (this.calls > 0) this.#awaitEndOfTurn();
    for (const flush of flushes) flush();
  }
}
