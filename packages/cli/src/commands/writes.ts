/**
 * The commands that write keys: `put`, `cas`, `delete` and `add`.
 */
import type { Atomic, Expectation } from '@kvorum/client';
import { pluralize } from '@kvorum/common/internal';
import type { Flags, Given } from '../arguments/command-arguments.ts';
import { checkCount, numberFlag } from '../arguments/command-arguments.ts';
import type { ArgumentSpec } from '../arguments/command-spec.ts';
import { keyArgument, sections, usageOf } from '../arguments/command-spec.ts';
import type { CommandContext, CommonArguments } from '../command.ts';
import { connect, defineCommand } from '../command.ts';
import { ownDetail } from '../explain-error.ts';
import { patternHint } from '../text/hints.ts';
import { writeOnce } from '../writes/write-once.ts';
import type { Report } from '../output/report.ts';
import { negativeAnswer, notFound, ok } from '../output/report.ts';
import { bytesToJson } from '../text/show-bytes.ts';
import type { Expected } from '../writes/transaction.ts';
import { checkOf } from '../writes/transaction.ts';
import type { ValueSource } from '../input/value-source.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';
import type { Expiry, Guarded } from '../arguments/write-flags.ts';
import {
  expiryFlags,
  guardFlags,
  guardOption,
  idempotencyFlag,
  parseExpiryFlags,
  parseGuardFlags,
} from '../arguments/write-flags.ts';
import { showValue, valueToJson } from '../text/show-value.ts';

const text = (name: string): ArgumentSpec => ({ name, kind: 'value' });

/** Every escape; `kvorum client --help` shows these lines too. */
export const escapeNotes = [
  'An argument has no escapes. The prompt, scripts, -e and the STEPs of txn have these; other backslashes stay:',
  '  without quotes  \\xHH is a byte; \\\\ \\" \\\' \\; \\# and "\\ " are the second character',
  '  "..."           \\xHH is a byte; \\\\ \\" \\\' are the second character; \\n \\r \\t are line feed, carriage return, tab',
  "  '...' and JSON  no escapes: write Windows paths and patterns as 'C:\\new\\table'",
  '  after "--"      no escapes, flags, @FILE or "-"; only \\\\ and \\" remain inside "...", as in a shell',
];

const valueNotes = [
  '@FILE reads the value from a file ("~" is the home directory), "-" from standard input (only with -e or as an',
  'argument). Quotes preserve spaces and JSON is stored verbatim. A quote or JSON left open at the end of a line continues',
  'on the next line, so a value can span several lines.',
  '',
  ...escapeNotes,
];

const put = defineCommand({
  name: 'put',
  aliases: ['write'],
  section: sections.data,
  summary: 'set the value of a key, replacing any previous value',
  arguments: [keyArgument, text('VALUE')],
  flags: [
    ...expiryFlags,
    { name: '--if-version', value: 'N', summary: 'the same as "cas KEY --version N VALUE"' },
    ...guardFlags,
    idempotencyFlag,
  ],
  example: 'put city Stockholm',
  details: ['Without --ttl, --lease or --keep-ttl the key does not expire, even if it did before.', ...valueNotes],
  parse({ flags }, key, value) {
    const version = numberFlag(flags, '--if-version', 0);
    return parseWrite(flags, key, value, version === undefined ? undefined : { type: 'version', version });
  },
  run: write,
  step: writeStep,
});

const cas = defineCommand({
  name: 'cas',
  section: sections.data,
  summary: 'write a value if the current one is as expected (compare and set)',
  arguments: [keyArgument, text('EXPECTED'), text('NEXT')],
  flags: [
    { name: '--absent', summary: 'expect that the key does not exist; omit EXPECTED' },
    { name: '--version', value: 'N', summary: 'expect this version of the key; omit EXPECTED' },
    ...expiryFlags,
    ...guardFlags,
    idempotencyFlag,
  ],
  example: 'cas city Stockholm Göteborg',
  details: [
    '"cas KEY --absent NEXT" and "cas KEY --version N NEXT" are the other two forms. If the comparison fails,',
    'nothing is written, the current value is shown, and the exit status is 3.',
    ...valueNotes,
  ],
  hasForms: true,
  parse(given, key, second, third) {
    const { spec, flags } = given;
    const absent = flags.has('--absent');
    if (absent && flags.has('--version')) throw new UsageError('cas takes --absent or --version, not both');
    if (!absent && !flags.has('--version')) {
      checkCount(given, 3, usageOf(spec));
      return parseWrite(flags, key, third, { type: 'value', value: second });
    }
    checkCount(given, 2, `cas KEY ${absent ? '--absent' : '--version N'} NEXT`);
    const version = numberFlag(flags, '--version', 0);
    return parseWrite(flags, key, second, version === undefined ? { type: 'absent' } : { type: 'version', version });
  },
  run: write,
  step: writeStep,
});

const remove = defineCommand({
  name: 'delete',
  aliases: ['del'],
  section: sections.data,
  summary: 'remove a key, or with --prefix all keys that begin with KEY',
  arguments: [keyArgument],
  flags: [
    { name: '--prefix', summary: 'remove every key that begins with KEY, and print how many there were' },
    { name: '--all', summary: 'with --prefix, allow an empty prefix, which removes every key' },
    ...guardFlags,
    idempotencyFlag,
  ],
  example: 'delete city',
  details: [
    'Exit status 3 if the key did not exist. A prefix that matches no key is no error.',
    '--prefix deletes in batches, not atomically. If it fails, the error says how many keys were deleted.',
  ],
  hasForms: true,
  parse(given, key): DeletePrefix | (Guarded & { key: Word }) {
    if (given.flags.has('--prefix') || given.flags.has('--all')) return parseDeletePrefix(given);
    checkCount(given, 1, usageOf(given.spec));
    return { key, ...parseGuardFlags(given.flags) };
  },
  async run(args, context) {
    if ('prefix' in args) return deletePrefix(args, context);
    const key = args.key.bytes;
    const { existed, version } = await writeOnce(args, context, (call) =>
      context.client.delete(key, { ...call, ...guardOption(args) }),
    );
    const json = { command: 'delete', ...bytesToJson('key', key), existed, version };
    return {
      key,
      json,
      hasWritten: existed,
      ...(existed ? { lines: [context.output.paintData('green', 'OK')] } : notFound),
    };
  },
  step: (args, atomic) => 'key' in args && atomic.delete(args.key.bytes),
});

const add = defineCommand({
  name: 'add',
  aliases: ['incr'],
  section: sections.data,
  summary: 'add to a counter and print its new value',
  arguments: [keyArgument, { name: 'DELTA', kind: 'text', optional: true }],
  flags: [...expiryFlags, ...guardFlags, idempotencyFlag],
  example: 'add visits 1',
  details: [
    'A counter is a signed 64-bit integer stored as decimal text. An absent key counts as 0, and DELTA defaults to 1.',
    'If the value is not a number or the sum overflows, nothing changes and the exit status is 3.',
    'The counter keeps its TTL or lease, unless --ttl or --lease replaces it.',
    'With both --ttl and --keep-ttl, only a new counter gets the TTL, as a rate limiter needs.',
  ],
  parse: ({ flags }, key, delta?: Word) => ({
    key,
    expiry: parseExpiryFlags(flags, true),
    ...parseGuardFlags(flags),
    delta: delta === undefined ? 1n : counterDelta(delta.text),
  }),
  async run(args, context) {
    const key = args.key.bytes;
    const options = { ...args.expiry, ...guardOption(args) };
    const { value: sum, version } = await writeOnce(args, context, (call) =>
      context.client.add(key, args.delta, { ...call, ...options }),
    );
    // As text: a number of 64 bits does not survive JSON.
    const value = sum.toString();
    return {
      key,
      json: { command: 'add', ...bytesToJson('key', key), value, version },
      lines: [value],
      hasWritten: true,
    };
  },
  step: ({ key, delta, expiry }, atomic) => atomic.add(key.bytes, delta, expiry),
});

export const writeCommands = [put, cas, remove, add];

/** A put, or with `expected` a cas. */
interface Write extends Guarded {
  readonly key: Word;
  readonly value: Word;
  readonly expected: Expected | undefined;
  readonly expiry: Expiry;
}

function parseWrite(flags: Flags, key: Word, value: Word, expected: Expected | undefined): Write {
  return {
    key,
    value,
    expected,
    expiry: parseExpiryFlags(flags),
    ...parseGuardFlags(flags),
    ...(expected && { name: 'cas' }),
  };
}

async function write(args: Write & CommonArguments, context: CommandContext): Promise<Report> {
  const { client, values, output } = context;
  const key = args.key.bytes;
  const expectation = args.expected && (await expectationOf(args.expected, values));
  const next = await values.read(args.value);
  const options = { ...args.expiry, ...guardOption(args) };
  const written = (json: object, version: number): Report => ({
    key,
    json: { ...json, version },
    lines: [ok(output, `version ${version}`)],
    hasWritten: true,
  });
  if (expectation === undefined) {
    const { version } = await writeOnce(args, context, (call) => client.put(key, next, { ...call, ...options }));
    return written({ command: 'put', ...bytesToJson('key', key) }, version);
  }
  const result = await writeOnce(args, context, (call) => client.cas(key, expectation, next, { ...call, ...options }));
  const json = { command: 'cas', ...bytesToJson('key', key), applied: result.applied };
  if (result.applied) return written(json, result.version);
  const { version } = result;
  const value = showValue(result);
  const has = value === undefined ? 'the key is absent' : `value ${value} version ${version}`;
  return {
    key,
    json: { ...json, ...(valueToJson(result) ?? { value: null }), version },
    notices: [`${output.paintNotice('yellow', 'MISMATCH')} ${has}`],
    ...negativeAnswer,
  };
}

async function expectationOf(expected: Expected, values: ValueSource): Promise<Expectation> {
  if (expected.type === 'version') return { expectedVersion: expected.version };
  return { expected: expected.type === 'absent' ? undefined : await values.read(expected.value) };
}

async function writeStep({ key, value, expected, expiry }: Write, atomic: Atomic, values: ValueSource): Promise<void> {
  if (expected !== undefined) atomic.check(key.bytes, await checkOf(expected, values));
  atomic.put(key.bytes, await values.read(value), expiry);
}

function counterDelta(text: string): bigint {
  if (/^[+-]?\d{1,19}$/.test(text)) {
    const delta = BigInt(text.replace('+', ''));
    if (BigInt.asIntN(64, delta) === delta) return delta;
  }
  throw new UsageError(`DELTA must be a 64-bit integer, not "${text}"`);
}

type DeletePrefix = ReturnType<typeof parseDeletePrefix>;

function parseDeletePrefix(given: Given) {
  const { operands, flags } = given;
  if (!flags.has('--prefix')) throw new UsageError('--all needs --prefix: delete "" --prefix --all');
  if (flags.has('--lock') || flags.has('--fencing-token'))
    throw new UsageError('delete --prefix is not atomic, so it cannot be guarded by a lock');
  if (flags.has(idempotencyFlag.name))
    throw new UsageError('delete --prefix is not atomic, so it takes no idempotency key');
  if (operands.length > 1) checkCount(given, 1, 'delete PREFIX --prefix');
  const prefix = operands[0]?.bytes ?? new Uint8Array();
  const all = flags.has('--all');
  if (prefix.length === 0 && !all)
    throw new UsageError('an empty prefix would delete every key; add --all to confirm that; nothing was applied');
  return { prefix, all, ifUnknown: ownDetail };
}

async function deletePrefix({ prefix, all }: DeletePrefix, context: CommandContext): Promise<Report> {
  const onProgress = (deleted: number): void => context.onProgress(`delete: ${pluralize(deleted, 'key')}`);
  const { deleted } = await context.client.deletePrefix(prefix, { ...(await connect(context)), all, onProgress });
  const hint = deleted === 0 ? patternHint('delete', prefix, '--prefix') : undefined;
  return {
    json: { command: 'delete', ...bytesToJson('prefix', prefix), deleted },
    lines: [`OK ${pluralize(deleted, 'key')} deleted`],
    hasWritten: deleted > 0,
    notices: hint === undefined ? [] : [hint],
  };
}
