/** The shape of a command that is no function over a draft. It runs alone, after the connection's earlier commands. */
import { withAlternative } from '../commands/alternatives.ts';
import type { Arguments } from '../commands/command.ts';
import { argumentsOf, hasArity, unknownSubcommand } from '../commands/command.ts';
import type { Reply } from '../resp/reply.ts';
import { arityError, fail } from '../resp/reply.ts';
import type { SessionContext } from './session-context.ts';

export interface SessionCommand {
  readonly arity: number;
  /** Whether a failure may have changed keys. */
  readonly writes?: true;
  readonly subcommands?: readonly string[];
  /** Fails for an unknown subcommand, or a wrong number of arguments for it. */
  readonly check?: (args: Arguments) => void;
  /** Runs the command and returns its reply; undefined if it has pushed its replies itself. */
  readonly run: (session: SessionContext, args: Arguments) => Reply | Promise<Reply | undefined>;
}

export type SessionCommands = Readonly<Record<string, SessionCommand>>;

export function unsupported(name: string): never {
  const shown = name.slice(0, 128);
  const error = `ERR unknown command '${shown}': it is unsupported in Kvorum`;
  return fail(withAlternative(error, shown, 'COMMAND LIST shows the others'));
}

/** The arity of a subcommand counts the command's own name too. `bare` serves the command without a subcommand. */
export function withSubcommands(name: string, table: SessionCommands, bare?: SessionCommand['run']): SessionCommand {
  const find = (args: Arguments): SessionCommand['run'] => {
    if (bare !== undefined && args.length === 0) return bare;
    const sub = args[0].toLowerCase();
    const command = Object.hasOwn(table, sub) ? table[sub] : undefined;
    if (command === undefined) return unknownSubcommand(args[0], name);
    return hasArity([name, ...args], command.arity) ? command.run : arityError(`${name}|${sub}`);
  };
  return {
    arity: bare === undefined ? -2 : -1,
    subcommands: Object.keys(table),
    check: find,
    run: (session, args) => find(args)(session, argumentsOf(args)),
  };
}
