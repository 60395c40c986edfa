/**
 * The commands that read keys: `get`, `mget`, `scan`, `keys` and `count`.
 */
import type { Fallback, GetOptions, GetResult, KeyResult, ReadLevel, ScanOptions } from '@kvorum/client';
import { fallbacks, levelNames, parseLevel } from '@kvorum/client';
import { omittingIndexKeys } from '@kvorum/client/internal';
import type { Flags, Given } from '../arguments/command-arguments.ts';
import { atMostOne, numberFlag } from '../arguments/command-arguments.ts';
import type { FlagSpec } from '../arguments/command-spec.ts';
import { keyArgument, prefixArgument, sections } from '../arguments/command-spec.ts';
import type { CommandContext } from '../command.ts';
import { connect, defineCommand } from '../command.ts';
import { patternHint } from '../text/hints.ts';
import type { Message, Report } from '../output/report.ts';
import { negativeAnswer, notFound } from '../output/report.ts';
import { bytesToJson, showBytes, showEntry, textOf } from '../text/show-bytes.ts';
import { isTerminal } from '../text/style.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';
import { showValue, valueToJson } from '../text/show-value.ts';
import type { ListedRange } from './without-index-keys.ts';
import { asksForIndexKeys, withoutIndexKeys } from './without-index-keys.ts';

const readFlags: readonly FlagSpec[] = [
  { name: '--level', value: 'LEVEL', summary: 'consistency level of this read: see "help level"' },
  {
    name: '--fallback',
    value: 'HOW',
    summary: 'what to do if a replica is too far behind for LEVEL: leader, weaker or refuse',
  },
];
const rangeFlags: readonly FlagSpec[] = [
  { name: '--from', value: 'KEY', summary: 'the lower bound of the keys (inclusive)' },
  { name: '--to', value: 'KEY', summary: 'the upper bound of the keys (exclusive)' },
  { name: '--snapshot', summary: 'read all partitions at one instant' },
  ...readFlags,
];
const listFlags: readonly FlagSpec[] = [
  { name: '--limit', value: 'N', summary: 'maximum number of keys' },
  { name: '--reverse', summary: 'list in descending order' },
  { name: '--cursor', value: 'KEY', summary: 'continue after this key, the last one of the previous page' },
  ...rangeFlags,
];
const listNotes = [
  'PREFIX is not a pattern: "*" and "?" are ordinary characters.',
  'Keys are sorted bytewise and read in pages. Without --snapshot, concurrent writes may appear in',
  'later pages. --timeout applies to each page.',
  'The keys of indexes are omitted, unless PREFIX contains "#index#".',
];

const get = defineCommand({
  name: 'get',
  aliases: ['read'],
  section: sections.data,
  summary: 'print the value of a key',
  arguments: [keyArgument],
  flags: [
    { name: '--raw', summary: 'print the exact bytes, without a trailing newline (except at the prompt)' },
    ...readFlags,
  ],
  example: 'get city',
  details: [
    'On a terminal, non-printable bytes are shown as \\xHH. A file or pipe gets the exact bytes and a newline.',
    'Exit status 3 if the key does not exist.',
  ],
  parse: ({ flags }, key) => ({ key, raw: flags.has('--raw'), ...parseConsistency(flags) }),
  async run(args, context) {
    const key = args.key.bytes;
    const found = await context.client.get(key, await readOptions(args, context));
    const json = { command: 'get', ...entryToJson(key, found) };
    if (found === undefined) return { key, json, ...notFound };
    if (args.raw) return { key, json, bytes: found.value };
    const isOnScreen = context.keyboard !== undefined || isTerminal(context.output.data);
    if (isOnScreen) return { key, json, lines: [showBytes(found.value)] };
    return { key, json, bytes: Buffer.concat([found.value, Buffer.from('\n')]) };
  },
  step({ key, raw, level, fallback }, atomic) {
    if (raw || level !== undefined || fallback !== undefined)
      throw new UsageError('in a transaction, get takes no --raw, --level or --fallback');
    atomic.get(key.bytes);
  },
});

const mget = defineCommand({
  name: 'mget',
  section: sections.data,
  summary: 'print several keys with their values',
  arguments: [{ ...keyArgument, repeats: true }],
  flags: [
    { name: '--snapshot', summary: "read one instant, whatever the session's level" },
    { name: '--no-snapshot', summary: 'read each key separately: faster, but can show part of a transaction' },
    ...readFlags,
  ],
  example: 'mget city country',
  details: [
    'Each line holds a key, a tab and the value. Absent keys are named on standard error, and the exit status is 3.',
    'A linearizable read prints the values of one instant. A weaker level reads each key separately.',
  ],
  parse: ({ operands, flags }) => ({
    keys: operands.map((word) => word.bytes),
    snapshot: parseSnapshot(flags),
    ...parseConsistency(flags),
  }),
  async run(args, context) {
    const options = await readOptions(args, context);
    // The level of the session does not apply to a snapshot.
    const level = args.snapshot === true ? args.level : options.level;
    const values = await context.client.getMany(args.keys, { ...options, level, snapshot: args.snapshot });
    const entries = args.keys.map((key, index) => ({ key, found: values[index] }));
    const notices = entries.flatMap(({ key, found }) => (found ? [] : [`not found: ${showBytes(key)}`]));
    return {
      json: { command: 'mget', results: entries.map(({ key, found }) => entryToJson(key, found)) },
      lines: entries.flatMap(({ key, found }) => (found ? [showEntry(key, found.value)] : [])),
      notices,
      ...(notices.length > 0 && negativeAnswer),
    };
  },
});

const scan = defineCommand({
  name: 'scan',
  section: sections.data,
  summary: 'list keys with their values, all or those that begin with PREFIX',
  arguments: [prefixArgument],
  flags: [...listFlags, { name: '--keys', summary: 'list only the keys, like the command "keys"' }],
  example: 'scan user: --limit 10',
  details: ['Each line holds a key, a tab and the value.', ...listNotes],
  parse: (given) => parseListing(given.flags.has('--keys') ? 'keys' : 'scan', given),
  run: list,
});

const keys = defineCommand({
  name: 'keys',
  section: sections.data,
  summary: 'list keys, all or those that begin with PREFIX',
  arguments: [prefixArgument],
  flags: listFlags,
  example: 'keys user:',
  details: listNotes,
  parse: (given) => parseListing('keys', given),
  run: list,
});

const count = defineCommand({
  name: 'count',
  section: sections.data,
  summary: 'count keys, all or those that begin with PREFIX',
  arguments: [prefixArgument],
  flags: rangeFlags,
  example: 'count user:',
  details: listNotes,
  parse: (given) => ({ range: parseRange(given), ...parseConsistency(given.flags) }),
  async run(args, context) {
    const options = await rangeOptions(args, context);
    const count = await context.client.count(asksForIndexKeys(args.range) ? options : omittingIndexKeys(options));
    const warning = count === 0 ? patternHint('count', args.range.prefix) : undefined;
    return { json: { command: 'count', count }, lines: [String(count)], warning };
  },
});

export const readCommands = [get, mget, scan, keys, count];

/** What a read promises, as far as the command says it. */
interface Consistency {
  readonly level: ReadLevel | undefined;
  readonly fallback: Fallback | undefined;
}

function parseConsistency(flags: Flags): Consistency {
  const fallback = flags.get('--fallback')?.text;
  const known = fallbacks.find((name) => name === fallback);
  if (known === undefined && fallback !== undefined)
    throw new UsageError(`--fallback is ${fallbacks.join(', ')}, not "${fallback}"`);
  return { level: levelOf(flags.get('--level')), fallback: known };
}

function parseSnapshot(flags: Flags): boolean | undefined {
  atMostOne(flags, ['--snapshot', '--no-snapshot']);
  if (flags.has('--no-snapshot')) return false;
  return flags.has('--snapshot') ? true : undefined;
}

export function levelOf(word: Word | undefined): ReadLevel | undefined {
  if (word === undefined || parseLevel(word.text) !== undefined) return word?.text as ReadLevel | undefined;
  throw new UsageError(`a level is ${levelNames.join(', ')}, not "${word.text}"; "help level" explains`);
}

async function readOptions({ level, fallback }: Consistency, context: CommandContext): Promise<GetOptions> {
  return { ...(await connect(context)), level: level ?? context.session.level, fallback };
}

/** The level of the session does not apply to a snapshot. */
async function rangeOptions(args: Consistency & { range: ScanOptions }, context: CommandContext): Promise<ScanOptions> {
  const { range, level } = args;
  return { ...range, ...(await readOptions(args, context)), ...(range.snapshot === true && { level }) };
}

function parseRange({ operands: [prefix], flags }: Given) {
  const [from, to] = [flags.get('--from')?.bytes, flags.get('--to')?.bytes];
  return { prefix: prefix?.bytes, from, to, ...(flags.has('--snapshot') && { snapshot: true }) };
}

interface Listing extends Consistency {
  readonly name: 'scan' | 'keys';
  readonly range: ListedRange;
}

function parseListing(name: Listing['name'], given: Given): Listing {
  const { flags } = given;
  const limit = numberFlag(flags, '--limit', 0);
  const range = { ...parseRange(given), limit, reverse: flags.has('--reverse'), cursor: flags.get('--cursor')?.bytes };
  return { name, range, ...parseConsistency(flags) };
}

async function list(listing: Listing, context: CommandContext): Promise<Report> {
  const { name, range } = listing;
  const options = await rangeOptions(listing, context);
  let skipped: Uint8Array | undefined;
  const entries = withoutIndexKeys<Listed>(
    (part) => context.client[name]({ ...options, ...part }),
    range,
    (root) => (skipped ??= root),
  );
  async function* stream(): AsyncGenerator<Message> {
    let isEmpty = true;
    for await (const entry of entries) {
      const { key, version } = entry;
      isEmpty = false;
      // A listing can be long, so only one format is built.
      yield context.isJson
        ? { json: { command: name, ...bytesToJson('key', key), ...valueToJson(entry), version } }
        : { lines: [name === 'keys' ? showBytes(key) : `${showBytes(key)}\t${showValue(entry)}`] };
    }
    if (skipped !== undefined)
      yield {
        warning: `the keys of indexes are omitted; to list them, use a prefix such as '${textOf(skipped) ?? showBytes(skipped)}'`,
      };
    else if (isEmpty) yield { warning: patternHint(name, range.prefix) };
  }
  return { stream: stream() };
}

type Listed = KeyResult & Partial<GetResult>;

function entryToJson(key: Uint8Array, found: GetResult | undefined): object {
  const value = found && { ...bytesToJson('value', found.value), version: found.version };
  return { ...bytesToJson('key', key), found: found !== undefined, ...value };
}
