/** Builds a data command from subcommands whose first argument is a key. Stateless. */
import { arityError, echoed, fail, status } from '../resp/reply.ts';
import type { Arguments, Command } from './command.ts';
import { hasArity } from './command.ts';

export interface Subcommand extends Pick<Command, 'arity' | 'run'> {
  /** Its arguments and its purpose, for HELP. */
  readonly help: readonly [usage: string, purpose: string];
}

/** The arity of a subcommand counts the command's own name too. Its `run` gets the subcommand as its first argument. */
export function keyedSubcommands(name: string, writes: boolean, table: Readonly<Record<string, Subcommand>>): Command {
  const subcommands = new Map(Object.entries(table));
  const helpLines = (): string[] => [
    `${name.toUpperCase()} has these subcommands:`,
    ...[...subcommands].flatMap(([sub, { help }]) => [`${sub.toUpperCase()} ${help[0]}`.trim(), `    ${help[1]}`]),
  ];
  subcommands.set('help', { arity: 2, help: ['', 'Show this text.'], run: () => helpLines().map(status) });
  return {
    arity: -2,
    writes,
    keys: (args) => args.slice(1, 2),
    subcommands: [...subcommands.keys()],
    run: (draft, args) => {
      const sub = args[0].toLowerCase();
      const { arity, run } = subcommands.get(sub) ?? failWithHint('unknown subcommand', name, args);
      return hasArity([name, ...args], arity) ? run(draft, args) : arityError(`${name}|${sub}`);
    },
  };
}

export function subcommandSyntaxError(name: string, args: Arguments): never {
  return failWithHint('unknown subcommand or wrong number of arguments for', name, args);
}

function failWithHint(problem: string, name: string, [subcommand]: Arguments): never {
  return fail(`ERR ${problem} '${echoed(subcommand.slice(0, 128))}'. Try ${name.toUpperCase()} HELP.`);
}
