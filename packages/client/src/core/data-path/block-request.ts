import type { Command, CommandBlock, ExecuteRequest, GetBlock, Query } from '@kvorum/common';
import { Arena, encodeCommands, encodeGets } from '@kvorum/common';
import type { Call } from '../state/task.ts';
import { openOf, reservationOf } from '../state/task.ts';

/** Holds encoded blocks, which become garbage roughly in order as their replies arrive. */
const arena = new Arena({ inOrder: true });

/** Returns the query for a batch of reads. A batch of several calls has only gets. */
export function queryOf(calls: readonly Call[]): Query | GetBlock {
  if (calls.length === 1) return (calls[0] as Call).operation as Query;
  const keys = calls.map(({ operation }) => operation.key);
  return encodeGets(keys, arena);
}

/**
 * One attempt to send a block of commands. It is encoded only when it is sent, which may be after connecting, so a call
 * that is cancelled before then is left out.
 */
export class BlockRequest implements ExecuteRequest {
  readonly type = 'execute';
  readonly group: number;
  readonly splits: number;
  readonly session: number;
  readonly floor: number;
  readonly after: number;
  readonly reservation: number | undefined;
  /** The calls of the block. After encoding, only those that were sent, in the order of the reply's results. */
  calls: readonly Call[];
  #commands: CommandBlock | undefined;

  constructor({ group, session, floor, after }: Omit<ExecuteRequest, 'type' | 'commands'>, calls: readonly Call[]) {
    this.group = group;
    this.splits = (calls[0] as Call).splits;
    this.session = session;
    this.floor = floor;
    this.after = after;
    this.reservation = reservationOf((calls[0] as Call).operation);
    this.calls = calls;
  }

  get commands(): CommandBlock {
    if (this.#commands !== undefined) return this.#commands;
    this.calls = openOf(this.calls);
    const numbered = this.calls.map(({ sequence, operation }) => ({ sequence, command: operation as Command }));
    this.#commands = encodeCommands(numbered, arena);
    return this.#commands;
  }
}
