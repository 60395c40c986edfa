/**
 * Collects the calls of a turn into the blocks in which they will be sent. Invariant: a group's blocks are in the order
 * of their calls.
 */
import type { GroupId } from '@kvorum/common';
import { COMMAND_BYTES_PER_REQUEST_MAX, COMMANDS_PER_REQUEST_MAX, unwrapped } from '@kvorum/common';
import type { Freshness } from '../levels.ts';
import type { Block, Call } from '../state/task.ts';
import { bytesInWindow } from '../state/window.ts';

export interface Destination {
  readonly group: GroupId;
  /** The most bytes of the group's window that a block of several calls may take. */
  readonly blockBytesMax: number;
}

export class Blocks {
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

/** Whether the call is a transaction across groups. */
export function travelsAlone({ operation }: Call): boolean {
  return unwrapped(operation).type === 'distributed';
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
