/** The work of a connection, as plain data that can pass to a thread. */
import type { Version } from '@kvorum/common';
import type { Command } from '../commands/command.ts';
import { argumentsOf } from '../commands/command.ts';
import { isDatabase } from '../commands/databases.ts';
import type { Script } from '../commands/scripts.ts';
import { shaOf } from '../commands/scripts.ts';
import { dataCommands } from '../commands/table.ts';
import { isValidName, keyOf } from '../data/names.ts';
import type { Protocol } from '../resp/encode-reply.ts';
import type { Words } from '../resp/request-parser.ts';
import { bytesOf } from '../resp/request-parser.ts';

export interface RequestContext {
  readonly protocol: Protocol;
  /** The one that the request begins in. */
  readonly database: number;
  /** Those that its EVALSHAs name. Requests share these objects, so a thread gets each source once. */
  readonly scripts?: readonly Script[] | undefined;
  /** Only a MULTI has it. It runs if these keys still have these versions. */
  readonly watched?: ReadonlyMap<string, Version> | undefined;
}

/** A data command, or a MULTI, with one reply. */
export interface Request extends RequestContext {
  /** Each has a name from `dataCommands`, and the right number of words. */
  readonly commands: readonly Words[];
  readonly keys: readonly string[];
  /** The keys and queries that are worth reading before it runs. */
  readonly needed: readonly string[];
  readonly writes: boolean;
  readonly bytes: number;
  /** A blocked command is tried again. */
  isWoken?: true;
  /** Its client has gone, so it must not commit. */
  isWithdrawn?: true;
}

/** A string is an encoded reply, which only waits for its turn. */
export type Step = Request | string;

export function isRequest(step: Step): step is Request {
  return typeof step !== 'string';
}

export function commandOf([name]: Words): Command {
  return dataCommands.get(name as string) as Command;
}

export function requestOf(
  commands: readonly Words[],
  { protocol, database, scripts, watched }: RequestContext,
): Request {
  const keys = watched === undefined ? [] : [...watched.keys()];
  const needed = [...keys];
  let [writes, bytes, selected] = [false, 0, database];
  for (const words of commands) {
    const [command, args] = [commandOf(words), argumentsOf(words)];
    const isBlind = command.isBlind?.(args) === true;
    if (words[0] === 'select' && isDatabase(args[0])) selected = Number(args[0]);
    for (const name of command.keys(args)) {
      if (!isValidName(selected, name)) continue;
      const key = keyOf(selected, name);
      keys.push(key);
      if (!isBlind) needed.push(key);
    }
    if (command.queries !== undefined) needed.push(...command.queries(args));
    writes ||= command.writes;
    bytes += bytesOf(words);
  }
  return { commands, watched, protocol, database, scripts, keys, needed, writes, bytes };
}

export function hasCommand(steps: readonly Step[], test: (name: string) => boolean): boolean {
  return steps.some((step) => isRequest(step) && step.commands.some(([name]) => test(name as string)));
}

export function hasScript(steps: readonly Step[]): boolean {
  return hasCommand(steps, (name) => name === 'eval') || steps.some((step) => isRequest(step) && step.scripts?.[0]);
}

/** Undefined unless the command is an EVAL, or an EVALSHA of a known script. */
export function scriptIn({ scripts }: Request, [name, given = '']: Words): Script | undefined {
  if (name === 'eval') return { sha: shaOf(given), source: given };
  return name === 'evalsha' ? scripts?.find(({ sha }) => sha === given.toLowerCase()) : undefined;
}
