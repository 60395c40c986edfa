/**
 * Stage 1 of the data path: batching. The commands of one turn become one block per group, and so do its gets. The turn
 * ends with one frame per node.
 *
 * State: the unsent blocks. Invariant: a group's blocks are sent in the order of their commands.
 */
import type { Clock, GroupId } from '@kvorum/common';
import { COMMAND_BYTES_PER_REQUEST_MAX, COMMANDS_PER_REQUEST_MAX } from '@kvorum/common';
import type { Freshness } from '../levels.ts';
import type { Block, Call } from '../state/task.ts';
import { travelsAlone } from '../state/task.ts';
import { bytesInWindow } from '../state/window.ts';
import type { ClientTimings } from '../timings.ts';

interface Destination {
  readonly group: GroupId;
  /** The most bytes of the group's window that a block of several calls may take. */
  readonly blockBytesMax: number;
}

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

/** Collects the calls of a turn into the blocks in which they will be sent. */
class Blocks {
  /** The number of calls in all blocks. */
  calls = 0;
  readonly #all: Block[] = [];
  /** The latest block of each group, indexed by group id. */
  readonly #latest: (Block | undefined)[] = [];
  readonly #sharedDeadlineMsMax: number;

  constructor({ sharedDeadlineMsMax }: { readonly sharedDeadlineMsMax: number }) {
    this.#sharedDeadlineMsMax = sharedDeadlineMsMax;
  }

  add(call: Call, { group, blockBytesMax }: Destination, deadlineMs: number, freshness: Freshness | undefined): void {
    const latest = this.#latest[group];
    const { weight } = call;
    if (latest !== undefined && this.#isLike(latest, deadlineMs, freshness) && hasRoom(latest, call, blockBytesMax)) {
      latest.calls.push(call);
      latest.earliestMs = Math.min(latest.earliestMs, deadlineMs);
      latest.deadlineMs = Math.max(latest.deadlineMs, deadlineMs);
      latest.weight += weight;
    } else {
      const block = { calls: [call], freshness, earliestMs: deadlineMs, deadlineMs, weight };
      this.#latest[group] = block;
      this.#all.push(block);
    }
    this.calls += 1;
  }

  /** Removes and returns all blocks. */
  take(): Block[] {
    this.calls = 0;
    this.#latest.length = 0;
    return this.#all.splice(0);
  }

  #isLike(block: Block, deadlineMs: number, freshness: Freshness | undefined): boolean {
    const apartMs = Math.max(deadlineMs - block.earliestMs, block.deadlineMs - deadlineMs);
    return apartMs <= this.#sharedDeadlineMsMax && asksTheSame(block.freshness, freshness);
  }
}

function asksTheSame(a: Freshness | undefined, b: Freshness | undefined): boolean {
  return a?.level === b?.level && a?.ageMsMax === b?.ageMsMax && a?.fallback === b?.fallback;
}

/**
 * A leader that pauses for a snapshot still answers a renewal, unless other commands share its request. The batches of
 * a prefix delete must reach separate log entries, because a replica applies an entry within one turn.
 */
function needsOwnBlock(call: Call): boolean {
  const { type } = call.operation;
  return type === 'lease-renew' || type === 'delete-range' || travelsAlone(call);
}

function hasRoom(block: Block, call: Call, bytesMax: number): boolean {
  const first = block.calls[0] as Call;
  if (needsOwnBlock(call) || needsOwnBlock(first) || call.splits !== first.splits) return false;
  const calls = block.calls.length + 1;
  const weight = block.weight + call.weight;
  if (calls > COMMANDS_PER_REQUEST_MAX || weight > COMMAND_BYTES_PER_REQUEST_MAX) return false;
  return bytesInWindow(calls, weight) <= bytesMax;
}
