/**
 * Lists commands and flags: those of programs from their help, those of the client from its command table.
 */
import { commandTable, commonFlags } from '../../../packages/cli/dist/command-table.js';
import type { Program } from './program.ts';
import { run, runForErrors } from './program.ts';

/** An option at the start of a line; wrapped descriptions are indented further. */
const OPTION = /^ {1,8}(--?\w[\w-]*(?:, --?\w[\w-]*)*)/gm;

/** Follows every subcommand that the help names and that has a usage line of its own. */
export function* listFlags(name: string, program: Program, words: readonly string[] = []): Iterable<string> {
  const command = [name, ...words].join(' ');
  const help = run(program, [...words, '--help']);
  const usage = /^Usage:.*(?:\n .*)*/m.exec(help)?.[0];
  if (usage === undefined || !usage.includes(words.at(-1) ?? '')) return;
  yield command;
  const isGenerated = /^Options:$/m.test(help);
  for (const flag of [...help.matchAll(OPTION)].flatMap(([, flags = '']) => flags.split(', '))) {
    if (isGenerated || isParsed(program, [...words, flag])) yield `${command} ${flag}`;
  }
  if (command.endsWith('client')) return;
  for (const word of subcommandsIn(help, command)) {
    if (![name, 'help', ...words].includes(word)) yield* listFlags(name, program, [...words, word]);
  }
}

/** A help text written by hand may outlive a flag. The second unknown flag ends the program before it does anything. */
function isParsed(program: Program, args: readonly string[]): boolean {
  const complaint = runForErrors(program, [...args, '1', '--no-such-flag']);
  return /unknown option '([^']+)'/i.exec(complaint)?.[1] !== args.at(-1);
}

function subcommandsIn(help: string, command: string): Set<string> {
  const spelledOut = help.matchAll(new RegExp(`^(?:Usage:)? *${command} ([a-z][\\w-]*)`, 'gm'));
  const section = /^Commands:(?:\n .*)+/m.exec(help)?.[0] ?? '';
  return new Set([...spelledOut, ...section.matchAll(/^ {2}([a-z][\w-]*)/gm)].map(([, word = '']) => word));
}

export function* listClientFlags(): Iterable<string> {
  for (const { name, aliases, flags } of commandTable) {
    for (const word of [name, ...aliases]) yield `kvorum client ${word}`;
    for (const flag of [...flags, ...commonFlags]) yield `kvorum client ${name} ${flag.name}`;
  }
}
