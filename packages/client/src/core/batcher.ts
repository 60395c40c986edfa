/**
 * Stage 1 of the data path: the commands of a turn become one block for each group, its gets another one, and the turn ends with one frame for each node.
 *
 * Callers who write again as soon as they have their answer would drift apart: each node's answer is spread over all nodes anew, until frames and commits
 * are much smaller than they could be. So what they ask lingers for the answers that are still under way, and leaves with what those lead to. Gets never
 * linger, nor do very many bytes, and a few callers only while the servers are congested; only an answer begins the wait.
 *
 * State: the blocks that have not left, and how many are awaited. Invariants: the blocks of a group leave in the order of their commands; none lingers
 * longer than the answer before it took; a block that was awaited in vain holds up no other one.
 */
import type { CancelTimer, Clock } from '@kvorum/common';
import type { Destination } from './blocks.ts';
import { Blocks } from './blocks.ts';
import { Congestion } from './congestion.ts';
import type { Freshness } from './levels.ts';
import type { Block, Call } from './task.ts';
import type { ClientTimings } from './timings.ts';

/** A few callers wait only if their deadlines leave so many times the longest delay. */
const DEADLINE_MARGIN = 10;

export class Batcher {
  readonly #clock: Clock;
  readonly #timings: ClientTimings;
  readonly #begin: (block: Block) => void;
  readonly #congestion = new Congestion();
  #commands: Blocks;
  #gets: Blocks;
  /** Blocks of commands that have left since that moment, and have not ended, and their commands. */
  #awaited = 0;
  #awaitedCommands = 0;
  #awaitedFromMs = -Infinity;
  /** Commands that have ended in this turn, and when and over which link the last of them had left. */
  #ended = 0;
  #endedLeftMs = 0;
  #endedLink: object | undefined;
  /** Undefined while nothing lingers. */
  #cancelLinger: CancelTimer | undefined;
  /** Undefined while the end of this turn is not waited for. */
  #flushes: (() => void)[] | undefined;

  /** `begin` takes a block that leaves, and sees to it that `onEnded` is told of it. */
  constructor(clock: Clock, timings: ClientTimings, begin: (block: Block) => void) {
    this.#clock = clock;
    this.#timings = timings;
    this.#begin = begin;
    this.#commands = new Blocks(timings);
    this.#gets = new Blocks(timings);
  }

  /** Those that have not left. */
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

  /** Calls back when the blocks of this turn are requests, so that one frame takes those and all others. */
  atEndOfTurn(flush: () => void): void {
    this.#awaitEndOfTurn().push(flush);
  }

  /** All blocks leave now. */
  release(): void {
    this.#releaseCommands();
    this.#releaseGets();
  }

  #releaseCommands(): void {
    const { all, calls } = this.#commands;
    if (calls === 0) return;
    this.#cancelLinger?.();
    this.#cancelLinger = undefined;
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
    // Callers of what ended at once have asked again.
    if (this.#gets.calls > 0 || (!lingers && this.#commands.calls > 0)) this.#awaitEndOfTurn();
    for (const flush of flushes) flush();
  }

  /** Begins or continues the batching delay, and returns whether the commands wait. `tookMs` is the latency of this turn's last answer. */
  #linger(tookMs: number, isCongested: boolean): boolean {
    const { lingerBytesMax, lingerBytesPerBlock, lingerCallersMin } = this.#timings;
    const { all, calls, weight } = this.#commands;
    if (this.#awaited === 0 || weight > lingerBytesMax + all.length * lingerBytesPerBlock) return false;
    const areFew = calls + this.#awaitedCommands < lingerCallersMin;
    if (areFew && this.#hasNearDeadline()) return false;
    if (this.#cancelLinger !== undefined) return true;
    const lingerMs = areFew ? this.#lingerMsOfFew(isCongested) : this.#lingerMsOfMany();
    if (lingerMs === 0 || calls < this.#ended) return false;
    this.#cancelLinger = this.#limitLinger(Math.min(tookMs, lingerMs));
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

  #hasNearDeadline(): boolean {
    const nearMs = this.#clock.monotonicMs() + DEADLINE_MARGIN * this.#timings.congestedLingerMsMax;
    return this.#commands.all.some(({ earliestMs }) => earliestMs < nearMs);
  }

  #limitLinger(lingerMs: number): CancelTimer {
    return this.#clock.setTimer(Math.max(1, Math.ceil(lingerMs)), () => {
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
