/**
 * Splits the words of a command into flags and operands, and checks what all commands have in common.
 */
import { parseAddress } from '@kvorum/common';
import type { CommandSpec, FlagSpec } from './command-spec.ts';
import { commonFlags, usageOf } from './command-spec.ts';
import { didYouMean } from '../text/did-you-mean.ts';
import { explainOperands } from '../text/hints.ts';
import { shortFlagHint } from './short-flag-hint.ts';
import type { Word } from '../text/words.ts';
import { shellWord, UsageError, withoutPrefix } from '../text/words.ts';

export type Flags = ReadonlyMap<string, Word>;

/** The words after the name of a command. */
export interface Given {
  readonly spec: CommandSpec;
  readonly operands: readonly Word[];
  readonly flags: Flags;
  /** All values of each flag, for the flags that may be repeated. */
  readonly flagValues: ReadonlyMap<string, readonly Word[]>;
  /** The number of operands before "--"; undefined without one. */
  readonly verbatimFrom: number | undefined;
}

/** A command whose arguments were left out: somebody on a terminal can be asked for them. */
export class IncompleteCommand extends UsageError {
  readonly spec: CommandSpec;
  /** The operands that were given. */
  readonly words: readonly Word[];
  /** The flags that were given, each followed by its value. */
  readonly flagWords: readonly Word[];

  constructor({ spec, operands, flags, flagValues }: Given, message: string) {
    super(message);
    this.spec = spec;
    this.words = operands;
    this.flagWords = flagsOf(spec).flatMap(({ name, value }) => {
      const word = flags.get(name);
      if (word === undefined) return [];
      return value === undefined ? [word] : (flagValues.get(name) ?? []).flatMap((each) => [shellWord(name), each]);
    });
  }
}

/**
 * Splits words into flags and operands. Flags may stand anywhere before "--"; only words that begin with "--" are
 * flags, so "-5" is a value. The last value of a flag wins.
 */
export function splitFlags(spec: CommandSpec, words: readonly Word[]): Given {
  const known = flagsOf(spec);
  const operands: Word[] = [];
  const flags = new Map<string, Word>();
  const flagValues = new Map<string, Word[]>();
  for (let i = 0; i < words.length; i += 1) {
    const word = words[i] as Word;
    if (!word.literal && word.text === '--') {
      const rest = words.slice(i + 1).map((each) => ({ ...each, literal: true }));
      return { spec, operands: [...operands, ...rest], flags, flagValues, verbatimFrom: operands.length };
    }
    if (word.literal || !word.text.startsWith('--')) {
      operands.push(word);
      continue;
    }
    const [name = '', inline] = splitOnce(word.text, '=');
    const flag = known.find((candidate) => candidate.name === name);
    if (flag === undefined) throw new UsageError(unknownFlag(spec, name));
    if (flag.value === undefined) {
      if (inline !== undefined) throw new UsageError(`${name} takes no value`);
      flags.set(name, word);
      continue;
    }
    if (inline === undefined) i += 1;
    const value = inline === undefined ? words[i] : withoutPrefix(word, `${name}=`);
    if (value === undefined) throw new UsageError(`${name} needs a value: ${name} ${flag.value}`);
    flags.set(name, value);
    flagValues.set(name, [...(flagValues.get(name) ?? []), value]);
  }
  return { spec, operands, flags, flagValues, verbatimFrom: undefined };
}

/** Turns the words like --ttl="5s" that name a flag of the command into flags. Undefined if there is none. */
export function unquoteFlags(spec: CommandSpec, words: readonly Word[]): Word[] | undefined {
  const isFlag = (word: Word): boolean => flagsOf(spec).some(({ name }) => name === word.quotedFlag);
  return words.some(isFlag) ? words.map((word) => (isFlag(word) ? { ...word, literal: false } : word)) : undefined;
}

function flagsOf(spec: CommandSpec): FlagSpec[] {
  return [...spec.flags, ...commonFlags];
}

function splitOnce(text: string, separator: string): [string, string | undefined] {
  const at = text.indexOf(separator);
  return at === -1 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)];
}

const programFlags = ['--server', '--local-port', '--execute', '--ca-file', '--token-file', '--security-dir'];

function unknownFlag(spec: CommandSpec, name: string): string {
  if (programFlags.includes(name))
    return `${name} belongs before the command: kvorum client ${name} ... ${spec.name} ...`;
  if (spec.name === 'get' && name === '--prefix')
    return 'get reads one key; "scan PREFIX" reads all keys with a prefix';
  const meant = didYouMean(
    name,
    flagsOf(spec).map((flag) => flag.name),
  );
  const hint = meant === undefined ? '' : `; did you mean "${meant}"?`;
  const remedy = spec.runsProgram ? usageOf(spec) : 'a value that begins with dashes goes after "--"';
  return `${spec.name} has no flag ${name}${hint} (${remedy})`;
}

export function checkCount(given: Given, most: number, usage: string): void {
  const { spec, operands } = given;
  const least = spec.arguments.filter((argument) => !argument.optional).length - (spec.arguments.length - most);
  if (operands.length < least) {
    const short = most < spec.arguments.length;
    const missing = spec.arguments[operands.length + (short && operands.length > 0 ? 1 : 0)]?.name ?? 'an argument';
    const cause = explainOperands(operands) ?? shortFlagHint(spec, operands);
    const message = `${spec.name} needs ${missing}: ${usage}${cause === undefined ? '' : `; ${cause}`}`;
    throw short ? new UsageError(message) : new IncompleteCommand(given, message);
  }
  if (operands.length <= most) return;
  refuseServerFlag(operands, usage);
  if (spec.arguments.at(-1)?.repeats) return;
  const quotes = spec.name === 'put' || spec.name === 'cas' ? 'put quotes around a value with spaces' : undefined;
  const cause = explainOperands(operands) ?? quotes ?? shortFlagHint(spec, operands);
  throw new UsageError(`too many arguments for ${spec.name}: ${usage}${cause === undefined ? '' : `; ${cause}`}`);
}

function refuseServerFlag(operands: readonly Word[], usage: string): void {
  const server = operands.findIndex((word) => !word.literal && word.text === '-s');
  if (server !== -1 && parseAddress(operands[server + 1]?.text ?? '') !== undefined) {
    throw new UsageError(`-s belongs before the command: kvorum client -s HOST:PORT ${usage}`);
  }
}

export function atMostOne(flags: Flags, names: readonly string[]): void {
  const [first, second] = names.filter((name) => flags.has(name));
  if (second !== undefined) throw new UsageError(`give ${first} or ${second}, not both`);
}

export function numberFlag(flags: Flags, flag: string, least: number): number | undefined {
  const word = flags.get(flag);
  return word && wholeNumber(flag, word, least);
}

export function wholeNumber(flag: string, word: Word, least: number): number {
  const number = /^\d+$/.test(word.text) ? Number(word.text) : NaN;
  if (Number.isSafeInteger(number) && number >= least) return number;
  throw new UsageError(`${flag} takes a whole number from ${least}, not "${word.text}"`);
}
