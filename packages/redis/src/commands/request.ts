/** The work of a connection, as plain data that can pass to a thread. */
import type { Version } from '@kvorum/common';
import { isValidName, keyOf } from '../data/names.ts';
import type { Protocol } from '../resp/encode-reply.ts';
import type { Words } from '../resp/request-parser.ts';
import { bytesOf } from '../resp/request-parser.ts';
import type { Command } from './command.ts';
import { argumentsOf } from './command.ts';
import { isDatabase } from './databases.ts';
import type { Script } from './scripts.ts';
import { isEval, isEvalSha, shaOf } from './scripts.ts';
import { dataCommands } from './table.ts';

export interface RequestContext {
  readonly protocol: Protocol;
  /** The database that the request begins in. */
  readonly database: number;
  /** The scripts that its EVALSHAs name. Requests share these objects, so a thread gets each source once. */
  readonly scripts?: readonly Script[] | undefined;
  /** The watched keys of a MULTI, which runs only if they still have these versions. Other requests lack the field. */
  readonly watched?: ReadonlyMap<string, Version> | undefined;
  /** The watches of a command between a WATCH of an absent key and its MULTI. See `breakWatchesOfAbsent`. */
  readonly watching?: Map<string, Version> | undefined;
}

/** A data command, or a MULTI, with one reply. */
export interface Request extends RequestContext {
  /** Each has a name from `dataCommands`, and the right number of words. */
  commands: readonly Words[];
  readonly keys: readonly string[];
  /** The keys and queries that are worth reading before it runs. */
  readonly needed: readonly string[];
  readonly writes: boolean;
  readonly readsTtl: boolean;
  readonly bytes: number;
  /** Whether this is a retry of a blocked command. */
  isWoken?: true;
  /** The blocked consumers at each key, to each of which this XREADGROUP leaves an entry. */
  readonly consumersAhead?: ReadonlyMap<string, number>;
  /**
   * Whether it runs again at the end of its batch if it has found nothing. A retry precedes the XADDs of its batch, and
   * other gateways have the next turns at the key, so they could take every entry.
   */
  readonly readsAgain?: boolean;
  /** Whether this blocking XREAD was refused, and now returns only a `Portion` of its entries. */
  readonly readsPart?: true;
  /** Whether its client has gone, so that it must not commit. */
  isWithdrawn?: true;
}

/** A request, or an encoded reply that only waits for the replies before it. */
export type Step = Request | string;

export function isRequest(step: Step): step is Request {
  return typeof step !== 'string';
}

export function commandOf([name]: Words): Command {
  return dataCommands.get(name as string) as Command;
}

/** Collects a request command by command, so that the EXEC of a long MULTI takes no long turn. */
export class RequestBuilder {
  #bytes = 0;
  readonly #commands: Words[] = [];
  readonly #keys: string[];
  readonly #needed: string[];
  #writes = false;
  #readsTtl = false;
  #selected: number;

  constructor(database: number, watched: Iterable<string> = []) {
    this.#selected = database;
    this.#keys = [...watched];
    this.#needed = [...this.#keys];
  }

  add(words: Words): void {
    const [command, args] = [commandOf(words), argumentsOf(words)];
    const isBlind = command.isBlind?.(args) === true;
    if (words[0] === 'select' && isDatabase(args[0])) this.#selected = Number(args[0]);
    for (const name of command.keys(args)) {
      if (!isValidName(this.#selected, name)) continue;
      const key = keyOf(this.#selected, name);
      this.#keys.push(key);
      if (!isBlind) this.#needed.push(key);
    }
    if (command.queries !== undefined) this.#needed.push(...command.queries(args));
    this.#writes ||= command.writes;
    this.#readsTtl ||= command.readsTtl?.(args) === true;
    this.#bytes += bytesOf(words);
    this.#commands.push(words);
  }

  build({ protocol, database, scripts, watched, watching }: RequestContext): Request {
    return {
      commands: this.#commands,
      watched,
      watching,
      protocol,
      database,
      scripts,
      keys: this.#keys,
      needed: this.#needed,
      writes: this.#writes,
      readsTtl: this.#readsTtl,
      bytes: this.#bytes,
    };
  }
}

export function requestOf(commands: readonly Words[], context: RequestContext): Request {
  const builder = new RequestBuilder(context.database, context.watched?.keys());
  for (const words of commands) builder.add(words);
  return builder.build(context);
}

/**
 * Makes a single command write less, and returns whether it could. It changes the request, so a withdrawal still
 * reaches it.
 */
export function reduce(step: Step): boolean {
  if (!isRequest(step) || step.watched !== undefined) return false;
  const [words] = step.commands as readonly [Words];
  const args = commandOf(words).reduce?.(argumentsOf(words));
  if (args !== undefined) step.commands = [[words[0] as string, ...args]];
  return args !== undefined;
}

export function hasCommand(steps: readonly Step[], test: (name: string) => boolean): boolean {
  return steps.some((step) => isRequest(step) && step.commands.some(([name]) => test(name as string)));
}

export function hasScript(steps: readonly Step[]): boolean {
  return hasCommand(steps, isEval) || steps.some((step) => isRequest(step) && step.scripts?.[0]);
}

/** Returns the command's script; undefined unless the command is an EVAL, or an EVALSHA of a known script. */
export function scriptIn({ scripts }: Request, words: Words): Script | undefined {
  const [name, given = ''] = words;
  const known = isEvalSha(name) ? scripts?.find(({ sha }) => sha === given.toLowerCase()) : undefined;
  const script = isEval(name) ? { sha: shaOf(given), source: given } : known;
  return script === undefined || commandOf(words).writes ? script : { ...script, isReadOnly: true };
}

/** Returns `more`, followed by the keys and queries that are worth reading before the steps run. */
export function neededBy(steps: readonly Step[], more: readonly string[] = []): string[] {
  return more.concat(...steps.filter(isRequest).map(({ needed }) => needed));
}
