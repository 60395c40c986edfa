/** EVAL, EVALSHA and their read-only forms, as far as they do not need the Lua engine. */
import { createHash } from 'node:crypto';
import { isValidName } from '../data/names.ts';
import { parseInteger } from '../data/numbers.ts';
import { fail } from '../resp/reply.ts';
import type { Arguments, Command, Commands } from './command.ts';
import { reading, writing } from './command.ts';

/** Some libraries pass an empty key as a placeholder. */
const declaredKeys: Command['keys'] = (args) =>
  args.slice(2, 2 + Math.max(0, Number(args[1]) || 0)).filter((name) => isValidName(0, name));

export const scriptCommands: Commands = {
  // A batch hands `eval` to its engine, so only a script reaches this function. In a request, the SHA-1 stands for the
  // source.
  eval: writing(-3, notInScripts, declaredKeys),
  // The session turns an `evalsha` of a known script into an `eval`.
  evalsha: writing(-3, unknownScript, declaredKeys),
  eval_ro: reading(-3, notInScripts, declaredKeys),
  evalsha_ro: reading(-3, unknownScript, declaredKeys),
};

export const isEval = (name?: string): boolean => name === 'eval' || name === 'eval_ro';
export const isEvalSha = (name?: string): boolean => name === 'evalsha' || name === 'evalsha_ro';

function unknownScript(_: unknown, args: Arguments): never {
  if (args[0].length === 40) splitScriptArguments(args);
  return fail('NOSCRIPT No matching script. Please use EVAL.');
}

export interface Script {
  readonly sha: string;
  readonly source: string;
  /** Whether the call is an EVAL_RO or EVALSHA_RO. */
  readonly isReadOnly?: true;
}

export function shaOf(source: string): string {
  return createHash('sha1').update(source, 'latin1').digest('hex');
}

/** A script that has the same syntax errors, on the same lines, and does nothing. */
export function compilingOnly(source: string): string {
  return `do return end ${source}`;
}

export function notInScripts(): never {
  return fail('ERR This Redis command is not allowed from script');
}

export function splitScriptArguments([, given, ...rest]: Arguments): [keys: string[], values: string[]] {
  const count = parseInteger(given);
  if (count > rest.length) fail("ERR Number of keys can't be greater than number of args");
  if (count < 0) fail("ERR Number of keys can't be negative");
  return [rest.slice(0, count), rest.slice(count)];
}
