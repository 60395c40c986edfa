/**
 * `txn`, `check`, `commit` and `discard`.
 */
import type { Given } from '../arguments/command-arguments.ts';
import { atMostOne, wholeNumber } from '../arguments/command-arguments.ts';
import { CommandReader } from '../input/command-reader.ts';
import { keyArgument, sections } from '../arguments/command-spec.ts';
import { defineCommand } from '../command.ts';
import type { Condition } from '../writes/transaction.ts';
import { checkOf } from '../writes/transaction.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';
import { guardFlags, idempotencyFlag, parseGuardFlags } from '../arguments/write-flags.ts';

export const ONE_SHOT_EXAMPLE = `kvorum client txn 'check x 3' 'put x 1' 'add n'`;

const txn = defineCommand({
  name: 'txn',
  section: sections.transactions,
  summary: 'begin a transaction, or run the quoted STEPs as one',
  arguments: [{ name: 'STEP', kind: 'text', optional: true, repeats: true }],
  flags: [...guardFlags, idempotencyFlag],
  example: 'txn',
  details: [
    'After "txn", the commands check, get, put, cas, delete and add are collected, and "commit" applies all or none of',
    'them. Checks see the state before the transaction; the other steps run in order and see earlier ones.',
    '',
    '  txn',
    '  check order/7 --value open',
    '  put order/7 paid',
    '  add payments',
    '  commit',
    '',
    'After an error in any step, "commit" applies nothing. Neither does a script that ends before "commit".',
    '',
    'With STEPs, each is one quoted line and "commit" is implied:',
    `  ${ONE_SHOT_EXAMPLE}`,
  ],
  mode: 'session',
  hasForms: true,
  parse: ({ operands, flags }) => ({
    steps: operands.length === 0 ? undefined : operands.flatMap(readSteps),
    ...parseGuardFlags(flags),
  }),
  async run(args, { session, execute }) {
    const commit = await session.transaction.begin(args);
    return commit === undefined ? {} : execute(commit);
  },
});

const check = defineCommand({
  name: 'check',
  section: sections.transactions,
  summary: 'make the transaction depend on the version of a key',
  arguments: [keyArgument, { name: 'VERSION', kind: 'text', optional: true }],
  flags: [
    { name: '--value', value: 'VALUE', summary: 'expect this value; omit VERSION' },
    { name: '--exists', summary: 'expect that the key exists; omit VERSION' },
    { name: '--absent', summary: 'expect that the key does not exist; omit VERSION' },
  ],
  example: 'check order/7 3',
  details: ['"put" and "get KEY --json" print the version of a key.'],
  hasForms: true,
  parse: parseCheck,
  run() {
    throw new UsageError('check needs an open transaction; "txn" begins one');
  },
  step: async ({ key, expected }, atomic, values) => atomic.check(key.bytes, await checkOf(expected, values)),
});

const commit = defineCommand({
  name: 'commit',
  section: sections.transactions,
  summary: 'apply the transaction',
  example: 'commit',
  details: [
    'Prints the new version of the first written key, then a key, a tab and a value for each get and add. Keys in other',
    'partitions get other versions, which --json prints.',
    'If a check fails, nothing is applied, the current value is shown, and the exit status is 3.',
  ],
  mode: 'session',
  run: (flags, { session, execute }) => execute(session.transaction.commit(flags)),
});

const discard = defineCommand({
  name: 'discard',
  section: sections.transactions,
  summary: 'drop the transaction',
  example: 'discard',
  mode: 'session',
  run(_args, { session }) {
    session.transaction.close('discard');
    return { json: { command: 'discard' }, notices: ['discarded; nothing was applied'] };
  },
});

export const transactionCommands = [txn, check, commit, discard];

function readSteps({ text }: Word): Word[][] {
  const reader = new CommandReader();
  const steps = text.split(/\r?\n/).flatMap((line) => reader.push(line) ?? []);
  if (reader.open !== undefined) throw new UsageError(`${reader.open.name} is not closed in a step of txn`);
  if (steps.some((words) => words.length === 1))
    throw new UsageError(`each step of txn is one quoted command with its key: ${ONE_SHOT_EXAMPLE}`);
  return steps;
}

function parseCheck({ operands: [key, version, extra], flags }: Given): { key: Word; expected: Condition } {
  const conditions = ['--value', '--exists', '--absent'];
  atMostOne(flags, conditions);
  const hasFlag = conditions.some((flag) => flags.has(flag));
  if (key === undefined || extra !== undefined || hasFlag === (version !== undefined))
    throw new UsageError('check needs KEY and one condition: VERSION, --value VALUE, --exists or --absent');
  if (version !== undefined) return { key, expected: { type: 'version', version: wholeNumber('VERSION', version, 0) } };
  const value = flags.get('--value');
  if (value !== undefined) return { key, expected: { type: 'value', value } };
  return { key, expected: { type: flags.has('--exists') ? 'exists' : 'absent' } };
}
