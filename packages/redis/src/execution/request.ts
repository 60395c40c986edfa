/** The work of a connection, as plain data that can pass to a thread. */
import type { Version } from '@kvorum/common';
import type { Command } from '../commands/command.ts';
import { argumentsOf } from '../commands/command.ts';
import { dataCommands } from '../commands/table.ts';
import { isValidKey } from '../data/draft.ts';
import type { Protocol } from '../resp/encode-reply.ts';
import type { Words } from '../resp/request-parser.ts';
import { bytesOf } from '../resp/request-parser.ts';

/** A data command, or a MULTI, with one reply. */
export interface Request {
  /** Each has a name from `dataCommands`, and the right number of words. */
  readonly commands: readonly Words[];
  /** Only a MULTI has it. It runs if these keys still have these versions. */
  readonly watched: ReadonlyMap<string, Version> | undefined;
  readonly protocol: Protocol;
  readonly keys: readonly string[];
  /** The keys that are worth reading before it runs. */
  readonly needed: readonly string[];
  readonly writes: boolean;
  readonly bytes: number;
}

/** A string is an encoded reply, which only waits for its turn. */
export type Step = Request | string;

export function isRequest(step: Step): step is Request {
  return typeof step !== 'string';
}

export function commandOf([name]: Words): Command {
  return dataCommands.get(name as string) as Command;
}

export function requestOf(commands: readonly Words[], protocol: Protocol, watched?: Request['watched']): Request {
  const keys = [...(watched?.keys() ?? [])];
  const needed = [...keys];
  let [writes, bytes] = [false, 0];
  for (const words of commands) {
    const [command, args] = [commandOf(words), argumentsOf(words)];
    const isBlind = command.isBlind?.(args) === true;
    for (const key of command.keys(args)) {
      if (!isValidKey(key)) continue;
      keys.push(key);
      if (!isBlind) needed.push(key);
    }
    writes ||= command.writes;
    bytes += bytesOf(words);
  }
  return { commands, watched, protocol, keys, needed, writes, bytes };
}

export function hasCommand(steps: readonly Step[], test: (name: string) => boolean): boolean {
  return steps.some((step) => isRequest(step) && step.commands.some(([name]) => test(name as string)));
}
