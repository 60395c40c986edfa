import type { Command, CommandBlock, ExecuteRequest, GetBlock, Query } from '@kvorum/common';
import { Arena, encodeCommands, encodeGets } from '@kvorum/common';
import type { Call } from './task.ts';
import { openOf, reservationOf } from './task.ts';

/** Of blocks, which go when they are answered. */
const arena = new Arena({ inOrder: true });

/** What reads ask for: several are gets. */
export function queryOf(calls: readonly Call[]): Query | GetBlock {
  if (calls.length === 1) return (calls[0] as Call).operation as Query;
  const keys = calls.map(({ operation }) => operation.key);
  return encodeGets(keys, arena);
}

/** One attempt at a block of commands. It is encoded when it leaves, which may be after a connection was made: what is cancelled until then is never sent. */
export class BlockRequest implements ExecuteRequest {
  readonly type = 'execute';
  readonly group: number;
  readonly session: number;
  readonly floor: number;
  readonly after: number;
  readonly reservation: number | undefined;
  /** Once it has left, those that it has: the results come in their order. */
  calls: readonly Call[];
  #commands: CommandBlock | undefined;

  constructor({ group, session, floor, after }: Omit<ExecuteRequest, 'type' | 'commands'>, calls: readonly Call[]) {
    this.group = group;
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
    return (this.#commands = encodeCommands(numbered, arena));
  }
}
