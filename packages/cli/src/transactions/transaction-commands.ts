/**
 * The syntax of `txn`, `check`, `commit` and `discard`.
 */
import type { Given } from '../command-arguments.ts';
import { atMostOne, wholeNumber } from '../command-arguments.ts';
import { CommandReader } from '../command-reader.ts';
import type { CommandSpec } from '../command-spec.ts';
import { keyArgument, sections } from '../command-spec.ts';
import type { Guarded } from '../keys/write-flags.ts';
import { guardFlags, parseGuardFlags } from '../keys/write-flags.ts';
import type { Word } from '../words.ts';
import { UsageError } from '../words.ts';

export const ONE_SHOT_EXAMPLE = `kvorum client txn 'check {a}/x 3' 'put {a}/x 1' 'add {a}/n'`;

export const transactionSpecs: readonly CommandSpec[] = [
  {
    name: 'txn',
    aliases: [],
    section: sections.transactions,
    summary: 'begin a transaction, or run the quoted STEPs as one',
    arguments: [{ name: 'STEP', kind: 'text', optional: true, repeats: true }],
    flags: guardFlags,
    example: 'txn',
    details: [
      'After "txn", the commands check, get, put, cas, delete and add are collected, and "commit" applies all or none of',
      'them. Checks see the state before the transaction; the other steps run in order and see earlier ones.',
      'All keys must share a tag, the text in the first {braces}, unless the cluster has one partition.',
      '',
      '  txn',
      '  check {order:7}/state --value open',
      '  put {order:7}/state paid',
      '  add {order:7}/payments',
      '  commit',
      '',
      'After an error in any step, "commit" applies nothing. Neither does a script that ends before "commit".',
      `With STEPs, each is one quoted line and "commit" is implied: ${ONE_SHOT_EXAMPLE}`,
    ],
  },
  {
    name: 'check',
    aliases: [],
    section: sections.transactions,
    summary: 'make the transaction depend on the version of a key',
    arguments: [keyArgument, { name: 'VERSION', kind: 'text', optional: true }],
    flags: [
      { name: '--value', value: 'VALUE', summary: 'expect this value; omit VERSION' },
      { name: '--exists', summary: 'expect that the key exists; omit VERSION' },
      { name: '--absent', summary: 'expect that the key does not exist; omit VERSION' },
    ],
    example: 'check {order:7}/state 3',
    details: ['"put" and "get KEY --json" print the version of a key.'],
  },
  {
    name: 'commit',
    aliases: [],
    section: sections.transactions,
    summary: 'apply the transaction',
    arguments: [],
    flags: [],
    example: 'commit',
    details: [
      'Prints the new version, then a key, a tab and a value for each get and add. If a check fails, nothing is applied,',
      'the current value is shown, and the exit status is 3.',
    ],
  },
  {
    name: 'discard',
    aliases: [],
    section: sections.transactions,
    summary: 'drop the transaction',
    arguments: [],
    flags: [],
    example: 'discard',
    details: [],
  },
];

/** What a cas or a check expects; a word may still stand for a file. */
export type Expected =
  | { readonly type: 'value'; readonly value: Word }
  | { readonly type: 'absent' }
  | { readonly type: 'version'; readonly version: number };

export interface CheckCommand {
  readonly name: 'check';
  readonly key: Word;
  readonly expected: Expected | { readonly type: 'exists' };
}

export interface TxnCommand extends Guarded {
  readonly name: 'txn';
  /** The steps of the one-shot form; undefined if they follow as commands. */
  readonly steps: readonly (readonly Word[])[] | undefined;
}

export function parseTxn({ operands, flags }: Given): TxnCommand {
  const steps = operands.length === 0 ? undefined : operands.flatMap(readSteps);
  return { name: 'txn', steps, ...parseGuardFlags(flags) };
}

function readSteps({ text }: Word): Word[][] {
  const reader = new CommandReader();
  const steps = text.split(/\r?\n/).flatMap((line) => reader.push(line) ?? []);
  if (reader.open !== undefined) throw new UsageError(`${reader.open.name} is not closed in a step of txn`);
  if (steps.some((words) => words.length === 1))
    throw new UsageError(`each step of txn is one quoted command with its key: ${ONE_SHOT_EXAMPLE}`);
  return steps;
}

export function parseCheck({ operands: [key, version, extra], flags }: Given): CheckCommand {
  const conditions = ['--value', '--exists', '--absent'];
  atMostOne(flags, conditions);
  const hasFlag = conditions.some((flag) => flags.has(flag));
  if (key === undefined || extra !== undefined || hasFlag === (version !== undefined))
    throw new UsageError('check needs KEY and one condition: VERSION, --value VALUE, --exists or --absent');
  const check = (expected: CheckCommand['expected']): CheckCommand => ({ name: 'check', key, expected });
  if (version !== undefined) return check({ type: 'version', version: wholeNumber('VERSION', version, 0) });
  const value = flags.get('--value');
  if (value !== undefined) return check({ type: 'value', value });
  return check({ type: flags.has('--exists') ? 'exists' : 'absent' });
}
