/**
 * Stage 1 of the data path: the commands of a turn become one block for each group, and the turn ends with one frame for each node.
 *
 * Callers who write again as soon as they have their answer would drift apart: each node's answer is spread over all nodes anew, until frames and commits
 * are much smaller than they could be. So what they ask lingers for the answers that are still under way, and leaves with what those lead to. Reads never
 * wait, nor do a few callers or very many bytes; only an answer begins the wait.
 *
 * State: the blocks that have not left, and how many are awaited. Invariants: the blocks of a group leave in the order of their commands; none lingers
 * longer than the answer before it took; a block that was awaited in vain holds up no other one.
 */
import type { CancelTimer, Clock, GroupId } from '@kvorum/common';
import { COMMAND_BYTES_PER_REQUEST_MAX, COMMANDS_PER_REQUEST_MAX } from '@kvorum/common';
import type { Call } from './task.ts';
import type { ClientTimings } from './timings.ts';
import { bytesInWindow } from './window.ts';

/** Commands for one group that share a request, a deadline and their attempts. */
export interface Block {
  readonly calls: Call[];
  /** The earliest and the latest of their deadlines, which are close: the latest is that of all. */
  earliestMs: number;
  deadlineMs: number;
  weight: number;
  leftMs: number;
}

export class Batcher {
  readonly #clock: Clock;
  readonly #timings: ClientTimings;
  readonly #begin: (block: Block) => void;
  #blocks: Block[] = [];
  /** The latest of them for each group. */
  #latest: (Block | undefined)[] = [];
  #commands = 0;
  #weight = 0;
  /** Blocks that have left since that moment, and have not ended, and their commands. */
  #awaited = 0;
  #awaitedCommands = 0;
  #awaitedFromMs = -Infinity;
  /** Commands that have ended in this turn, and when the last of them had left. */
  #ended = 0;
  #endedLeftMs = 0;
  /** Undefined while nothing lingers. */
  #cancelLinger: CancelTimer | undefined;
  /** Undefined while the end of this turn is not waited for. */
  #flushes: (() => void)[] | undefined;

  /** `begin` takes a block that leaves, and sees to it that `onEnded` is told of it. */
  constructor(clock: Clock, timings: ClientTimings, begin: (block: Block) => void) {
    this.#clock = clock;
    this.#timings = timings;
    this.#begin = begin;
  }

  /** Those that have not left. */
  get commands(): number {
    return this.#commands;
  }

  /** `bytesMax`: what a block of several may take of the group's window. */
  add(call: Call, group: GroupId, deadlineMs: number, bytesMax: number): void {
    const latest = this.#latest[group];
    if (latest !== undefined && this.#isClose(latest, deadlineMs) && hasRoom(latest, call, bytesMax)) {
      latest.calls.push(call);
      latest.earliestMs = Math.min(latest.earliestMs, deadlineMs);
      latest.deadlineMs = Math.max(latest.deadlineMs, deadlineMs);
      latest.weight += call.weight;
    } else {
      const block = { calls: [call], earliestMs: deadlineMs, deadlineMs, weight: call.weight, leftMs: Infinity };
      this.#latest[group] = block;
      this.#blocks.push(block);
    }
    this.#commands += 1;
    this.#weight += call.weight;
    this.#awaitEndOfTurn();
  }

  #isClose(block: Block, deadlineMs: number): boolean {
    return Math.max(deadlineMs - block.earliestMs, block.deadlineMs - deadlineMs) <= this.#timings.sharedDeadlineMsMax;
  }

  onEnded({ calls, leftMs }: Block): void {
    if (leftMs >= this.#awaitedFromMs) {
      this.#awaited -= 1;
      this.#awaitedCommands -= calls.length;
    }
    this.#ended += calls.length;
    this.#endedLeftMs = leftMs;
    this.#awaitEndOfTurn();
  }

  /** Calls back when the blocks of this turn are requests, so that one frame takes those and all others. */
  atEndOfTurn(flush: () => void): void {
    this.#awaitEndOfTurn().push(flush);
  }

  /** All blocks leave now. */
  release(): void {
    const blocks = this.#blocks;
    this.#cancelLinger?.();
    this.#cancelLinger = undefined;
    this.#awaited += blocks.length;
    this.#awaitedCommands += this.#commands;
    this.#blocks = [];
    this.#latest = [];
    this.#commands = 0;
    this.#weight = 0;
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
    const lingers = this.#lingers();
    if (lingers) this.#cancelLinger ??= this.#limitLinger();
    else if (this.#commands > 0) this.release();
    const flushes = this.#flushes ?? [];
    this.#flushes = undefined;
    this.#ended = 0;
    // Callers of what ended at once have asked again.
    if (!lingers && this.#commands > 0) this.#awaitEndOfTurn();
    for (const flush of flushes) flush();
  }

  #lingers(): boolean {
    const { lingerCommandsMin, lingerCallersMin, lingerBytesMax, lingerBytesPerBlock } = this.#timings;
    if (this.#awaited === 0 || this.#weight > lingerBytesMax + this.#blocks.length * lingerBytesPerBlock) return false;
    if (this.#cancelLinger !== undefined) return true;
    const haveAllComeBack = this.#ended >= lingerCommandsMin && this.#commands >= this.#ended;
    return haveAllComeBack && this.#commands + this.#awaitedCommands >= lingerCallersMin;
  }

  #limitLinger(): CancelTimer {
    const tookMs = this.#clock.monotonicMs() - this.#endedLeftMs;
    const { lingerMsMax, lingerMsPerBlock } = this.#timings;
    const lingerMs = Math.min(tookMs, lingerMsMax + this.#awaited * lingerMsPerBlock);
    return this.#clock.setTimer(Math.max(1, Math.ceil(lingerMs)), () => {
      this.#awaited = 0;
      this.#awaitedCommands = 0;
      this.#awaitedFromMs = this.#clock.monotonicMs();
      this.release();
    });
  }
}

function hasRoom(block: Block, call: Call, bytesMax: number): boolean {
  const commands = block.calls.length + 1;
  const weight = block.weight + call.weight;
  if (commands > COMMANDS_PER_REQUEST_MAX || weight > COMMAND_BYTES_PER_REQUEST_MAX) return false;
  return bytesInWindow(commands, weight) <= bytesMax;
}
