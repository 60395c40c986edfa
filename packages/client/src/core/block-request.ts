import type { Command, CommandBlock, ExecuteRequest } from '@kvorum/common';
import { Arena, encodeCommands } from '@kvorum/common';
import type { Call } from './task.ts';
import { isOpen } from './task.ts';

/** Of blocks, which go when they are answered. */
const arena = new Arena({ inOrder: true });

/** One attempt at a block. It is encoded when it leaves, which may be after a connection was made: what is cancelled until then is never sent. */
export class BlockRequest implements ExecuteRequest {
  readonly type = 'execute';
  readonly group: number;
  readonly session: number;
  readonly floor: number;
  readonly after: number;
  /** Once it has left, those that it has: the results come in their order. */
  calls: readonly Call[];
  #commands: CommandBlock | undefined;

  constructor({ group, session, floor, after }: Omit<ExecuteRequest, 'type' | 'commands'>, calls: readonly Call[]) {
    this.group = group;
    this.session = session;
    this.floor = floor;
    this.after = after;
    this.calls = calls;
  }

  get commands(): CommandBlock {
    if (this.#commands !== undefined) return this.#commands;
    if (!this.calls.every(isOpen)) this.calls = this.calls.filter(isOpen);
    const numbered = this.calls.map(({ sequence, operation }) => ({ sequence, command: operation as Command }));
    return (this.#commands = encodeCommands(numbered, arena));
  }
}
