import type { Word } from '../text/words.ts';
import type { CommandSpec } from './command-spec.ts';

/** Explains the first operand that looks like a flag of another tool, such as the -h of `du -h`. */
export function shortFlagHint(spec: CommandSpec, operands: readonly Word[]): string | undefined {
  const index = operands.findIndex(({ literal, text }) => !literal && /^-(?:[a-z]{1,4}\d?|\?)$/i.test(text));
  const word = operands[index];
  if (word === undefined) return undefined;
  const argument = spec.arguments[index];
  const role = argument === undefined ? 'an argument' : `the ${argument.name.toLowerCase()}`;
  return `"${word.text}" is taken as ${role}, not as a flag; "${spec.name} --help" lists the flags`;
}
