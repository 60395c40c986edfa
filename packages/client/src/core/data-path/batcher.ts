/**
 * Stage 1 of the data path: batching. The commands of one turn become one block per group, and so do its gets. The turn
 * ends with one frame per node.
 *
 * Callers that write again as soon as they get a reply would drift out of step: each node's reply triggers writes to
 * all nodes, so frames and commits would keep shrinking. Their commands therefore linger for the replies that are still
 * in flight, and leave together with the commands that those trigger. Only a reply starts this delay. Gets and large
 * batches never linger, and few callers linger only while the servers are congested.
 *
 * State: the unsent blocks, and the number of awaited ones. Invariants: a group's blocks are sent in the order of their
 * commands; no block lingers longer than the preceding reply took, or near its deadline, which no sweep watches here; a
 * block that outlasts one delay is not awaited again.
 */
import type { CancelTimer, Clock } from '@kvorum/common';
import type { Destination } from './blocks.ts';
import { Blocks } from './blocks.ts';
import { Congestion } from './congestion.ts';
import type { Freshness } from '../levels.ts';
import type { Block, Call } from '../state/task.ts';
import type { ClientTimings } from '../timings.ts';

/** Commands linger only if the time that each has left is at least this multiple of the delay. */
const DEADLINE_MARGIN = 10;

export class Batcher {
  readonly #clock: Clock;
  readonly #timings: ClientTimings;
  readonly #begin: (block: Block) => void;
  readonly #congestion = new Congestion();
  #commands: Blocks;
  #gets: Blocks;
  /** The blocks of commands in flight that were sent since `#awaitedFromMs`, and the number of their commands. */
  #awaited = 0;
  #awaitedCommands = 0;
  #awaitedFromMs = -Infinity;
  /** The number of commands that have completed in this turn, and the send time and link of the last of them. */
  #ended = 0;
  #endedLeftMs = 0;
  #endedLink: object | undefined;
  /** The current batching delay; undefined while nothing lingers. */
  #delay: { readonly ms: number; readonly cancel: CancelTimer } | undefined;
  /** The callbacks for the end of this turn; undefined if that is not scheduled. */
  #flushes: (() => void)[] | undefined;

  /** `begin` sends a block, and must ensure that `onEnded` is called for it. */
  constructor(clock: Clock, timings: ClientTimings, begin: (block: Block) => void) {
    this.#clock = clock;
    this.#timings = timings;
    this.#begin = begin;
    this.#commands = new Blocks(timings);
    this.#gets = new Blocks(timings);
  }

  /** The number of calls that have not been sent yet. */
  get calls(): number {
    return this.#commands.calls + this.#gets.calls;
  }

  add(call: Call, destination: Destination, deadlineMs: number, freshness?: Freshness): void {
    (isGet(call) ? this.#gets : this.#commands).add(call, destination, deadlineMs, freshness);
    this.#awaitEndOfTurn();
  }

  onEnded({ calls, leftMs, servedOver }: Block): void {
    if (isGet(calls[0] as Call)) return;
    if (leftMs >= this.#awaitedFromMs) {
      this.#awaited -= 1;
      this.#awaitedCommands -= calls.length;
    }
    this.#ended += calls.length;
    this.#endedLeftMs = leftMs;
    this.#endedLink = servedOver;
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
    this.#releaseCommands();
    this.#releaseGets();
  }

  #releaseCommands(): void {
    const { all, calls } = this.#commands;
    if (calls === 0) return;
    this.#delay?.cancel();
    this.#delay = undefined;
    this.#awaited += all.length;
    this.#awaitedCommands += calls;
    this.#commands = new Blocks(this.#timings);
    this.#beginAll(all);
  }

  #releaseGets(): void {
    const { all, calls } = this.#gets;
    if (calls === 0) return;
    this.#gets = new Blocks(this.#timings);
    this.#beginAll(all);
  }

  #beginAll(blocks: readonly Block[]): void {
    const nowMs = this.#clock.monotonicMs();
    for (const block of blocks) {
      block.leftMs = nowMs;
      this.#begin(block);
    }
  }

  #awaitEndOfTurn(): (() => void)[] {
    if (this.#flushes === undefined) this.#clock.defer(() => this.#endTurn());
    return (this.#flushes ??= []);
  }

  #endTurn(): void {
    const tookMs = this.#ended === 0 ? 0 : this.#clock.monotonicMs() - this.#endedLeftMs;
    const isCongested = this.#endedLink !== undefined && this.#congestion.note(this.#endedLink, tookMs);
    const lingers = this.#linger(tookMs, isCongested);
    if (!lingers) this.#releaseCommands();
    this.#releaseGets();
    const flushes = this.#flushes ?? [];
    this.#flushes = undefined;
    this.#ended = 0;
    this.#endedLink = undefined;
    // Callers whose calls completed synchronously may have submitted new ones.
    if (this.#gets.calls > 0 || (!lingers && this.#commands.calls > 0)) this.#awaitEndOfTurn();
    for (const flush of flushes) flush();
  }

  /**
   * Begins or continues the batching delay, and returns whether the commands wait. `tookMs` is the latency of this
   * turn's last answer.
   */
  #linger(tookMs: number, isCongested: boolean): boolean {
    const { lingerBytesMax, lingerBytesPerBlock, lingerCallersMin } = this.#timings;
    const { all, calls, weight } = this.#commands;
    if (this.#awaited === 0 || weight > lingerBytesMax + all.length * lingerBytesPerBlock) return false;
    if (this.#delay !== undefined) return this.#haveTimeFor(this.#delay.ms);
    const areFew = calls + this.#awaitedCommands < lingerCallersMin;
    const lingerMs = areFew ? this.#lingerMsOfFew(isCongested) : this.#lingerMsOfMany();
    if (lingerMs === 0 || calls < this.#ended) return false;
    const delayMs = Math.max(1, Math.ceil(Math.min(tookMs, lingerMs)));
    if (!this.#haveTimeFor(delayMs)) return false;
    this.#delay = { ms: delayMs, cancel: this.#limitLinger(delayMs) };
    return true;
  }

  #lingerMsOfMany(): number {
    const { lingerCommandsMin, lingerMsMax, lingerMsPerBlock } = this.#timings;
    return this.#ended >= lingerCommandsMin ? lingerMsMax + this.#awaited * lingerMsPerBlock : 0;
  }

  #lingerMsOfFew(isCongested: boolean): number {
    const { lingerCommandsMin, lingerBytesPerBlock, congestedLingerMsMax } = this.#timings;
    const { calls, weight } = this.#commands;
    const isWorthIt = calls + this.#awaitedCommands >= lingerCommandsMin && weight <= calls * lingerBytesPerBlock;
    return isCongested && isWorthIt ? congestedLingerMsMax : 0;
  }

  #haveTimeFor(delayMs: number): boolean {
    const nearMs = this.#clock.monotonicMs() + DEADLINE_MARGIN * delayMs;
    return this.#commands.all.every(({ earliestMs }) => earliestMs >= nearMs);
  }

  #limitLinger(delayMs: number): CancelTimer {
    return this.#clock.setTimer(delayMs, () => {
      this.#awaited = 0;
      this.#awaitedCommands = 0;
      this.#awaitedFromMs = this.#clock.monotonicMs();
      this.#releaseCommands();
    });
  }
}

function isGet({ operation }: Call): boolean {
  return operation.type === 'get';
}
