/**
 * From words to a command: names, flags and the number of arguments are checked here, before anything is sent.
 */
import type { Fallback, ReadLevel } from '@kvorum/client';
import { fallbacks, levelNames, parseLevel } from '@kvorum/client';
import type { Flags, Given } from './command-arguments.ts';
import { checkCount, splitFlags, unquoteFlags, wholeNumber } from './command-arguments.ts';
import type { BackupCommand } from './backup-file.ts';
import type { CommandName } from './command-spec.ts';
import { topics, usageOf } from './command-spec.ts';
import { commandTable, findCommand } from './command-table.ts';
import { didYouMean } from './did-you-mean.ts';
import { keyTtlRange, parseDuration } from './duration.ts';
import { fileNameOf } from './file-name.ts';
import type { HelpSubject } from './help.ts';
import { equivalentCommand, explainName } from './hints.ts';
import type { DeletePrefixCommand } from './keys/delete-prefix.ts';
import { parseDeletePrefix } from './keys/delete-prefix.ts';
import type { TtlCommand } from './keys/ttl.ts';
import type { Expiry, Guarded } from './keys/write-flags.ts';
import { parseExpiryFlags, parseGuardFlags } from './keys/write-flags.ts';
import type { LeaseCommand } from './leases/lease-command.ts';
import { parseLease } from './leases/lease-command.ts';
import type { HoldCommand, ObserveCommand } from './locks/lock-commands.ts';
import { parseElect, parseLock } from './locks/lock-commands.ts';
import type { LocksCommand } from './locks/locks-command.ts';
import { parseLocks } from './locks/locks-command.ts';
import { showBytes } from './show-bytes.ts';
import type { CheckCommand, Expected, TxnCommand } from './transactions/transaction-commands.ts';
import { parseCheck, parseTxn } from './transactions/transaction-commands.ts';
import type { ExportCommand, ImportCommand } from './transfer/transfer-commands.ts';
import { parseExport, parseImport } from './transfer/transfer-commands.ts';
import type { WatchCommand } from './watch/watch-command.ts';
import { parseWatch } from './watch/watch-command.ts';
import type { Word } from './words.ts';
import { UsageError } from './words.ts';

export { IncompleteCommand } from './command-arguments.ts';

/** What a read promises, as far as the command says it. */
interface Promised {
  readonly level: ReadLevel | undefined;
  readonly fallback: Fallback | undefined;
}

/** Which keys. */
export interface Range extends Promised {
  readonly prefix: Uint8Array | undefined;
  readonly from: Uint8Array | undefined;
  readonly to: Uint8Array | undefined;
}

interface Write extends Guarded {
  readonly key: Word;
  readonly expiry: Expiry;
}

interface CommonFlags {
  readonly json: boolean;
  readonly timeoutMs: number | undefined;
}

export type ParsedCommand = CommonFlags &
  (
    | ({ readonly name: 'get'; readonly key: Word; readonly raw: boolean } & Promised)
    | ({
        readonly name: 'scan' | 'keys';
        readonly limit: number | undefined;
        readonly reverse: boolean;
        readonly cursor: Uint8Array | undefined;
      } & Range)
    | ({ readonly name: 'count' } & Range)
    | ({ readonly name: 'mget'; readonly keys: readonly Uint8Array[] } & Promised)
    | ({ readonly name: 'put'; readonly value: Word } & Write)
    | ({ readonly name: 'cas'; readonly expected: Expected; readonly next: Word } & Write)
    | ({ readonly name: 'add'; readonly delta: bigint } & Write)
    | ({ readonly name: 'delete'; readonly key: Word } & Guarded)
    | DeletePrefixCommand
    | TtlCommand
    | TxnCommand
    | CheckCommand
    | { readonly name: 'commit' }
    | { readonly name: 'discard' }
    | ExportCommand
    | ImportCommand
    | WatchCommand
    | LeaseCommand
    | LocksCommand
    | HoldCommand
    | ObserveCommand
    | { readonly name: 'where'; readonly key: Word }
    | ({ readonly name: 'backup' | 'restore' } & BackupCommand)
    | { readonly name: 'status' | 'nodes' | 'groups' | 'token' | 'verify' }
    | { readonly name: 'exit' }
    | { readonly name: 'node' | 'group'; readonly id: number }
    | { readonly name: 'level'; readonly level: ReadLevel | undefined }
    | { readonly name: 'timing'; readonly on: boolean }
    | { readonly name: 'history'; readonly search: string }
    | { readonly name: 'dashboard' }
    | (HelpSubject & { readonly name: 'help' })
  );

export function parseCommand(words: readonly Word[]): ParsedCommand {
  const [first, ...rest] = words;
  if (first === undefined) throw new UsageError('no command was given');
  const spec = findCommand(first.text) ?? findCommand(first.text.toLowerCase());
  if (spec === undefined) throw new UsageError(unknownCommand(first));
  try {
    return parseGiven(splitFlags(spec, rest));
  } catch (error) {
    // A word like --ttl="5s" is a key or value wherever the command is valid that way.
    const unquoted = error instanceof UsageError ? unquoteFlags(spec, rest) : undefined;
    if (unquoted === undefined) throw error;
    return parseGiven(splitFlags(spec, unquoted));
  }
}

function parseGiven(given: Given): ParsedCommand {
  const { spec, flags } = given;
  if (flags.has('--help')) return { name: 'help', about: spec, json: false, timeoutMs: undefined };
  const timeout = flags.get('--timeout');
  const common = { json: flags.has('--json'), timeoutMs: timeout && wholeNumber('--timeout', timeout, 1) };
  return { ...common, ...parseArguments(given) };
}

/** The commands listed here have several forms, and count their own operands. */
function parseArguments(given: Given): CommandPart {
  const { spec, operands, flags } = given;
  if (spec.name === 'delete' && (flags.has('--prefix') || flags.has('--all'))) return parseDeletePrefix(given);
  switch (spec.name) {
    case 'cas':
      return parseCas(given);
    case 'txn':
      return parseTxn(given);
    case 'check':
      return parseCheck(given);
    case 'export':
      return parseExport(given);
    case 'import':
      return parseImport(given);
    case 'watch':
      return parseWatch(given);
    case 'lease':
      return parseLease(given);
    case 'lock':
      return parseLock(given);
    case 'locks':
      return parseLocks(given);
    case 'elect':
      return parseElect(given);
    default:
      checkCount(given, spec.arguments.length, usageOf(spec));
      return build(spec.name, operands, flags);
  }
}

function unknownCommand({ text, bytes }: Word, otherNames: readonly string[] = []): string {
  const names = commandTable.flatMap((spec) => [spec.name, ...spec.aliases]);
  const meant = equivalentCommand(text) ?? didYouMean(text, [...names, ...otherNames]);
  const hint = meant === undefined ? '"help" lists the commands' : `did you mean "${meant}"?`;
  return `unknown command "${showBytes(bytes)}"; ${explainName(text) ?? hint}`;
}

function parseCas(given: Given): CommandPart {
  const { spec, operands, flags } = given;
  const version = flags.get('--version');
  const absent = flags.has('--absent');
  if (absent && version !== undefined) throw new UsageError('cas takes --absent or --version, not both');
  const [key, second, third] = operands as [Word, Word, Word];
  if (!absent && version === undefined) {
    checkCount(given, 3, usageOf(spec));
    return { name: 'cas', ...writeOf(key, flags), expected: { type: 'value', value: second }, next: third };
  }
  checkCount(given, 2, `cas KEY ${absent ? '--absent' : '--version N'} NEXT`);
  const expected: Expected =
    version === undefined ? { type: 'absent' } : { type: 'version', version: wholeNumber('--version', version, 0) };
  return { name: 'cas', ...writeOf(key, flags), expected, next: second };
}

function writeOf(key: Word, flags: Flags, isAdd = false): Write {
  return { key, expiry: parseExpiryFlags(flags, isAdd), ...parseGuardFlags(flags) };
}

/** The command's own part, once the number of its operands is right. */
type CommandPart = ParsedCommand extends infer C ? (C extends CommonFlags ? Omit<C, keyof CommonFlags> : never) : never;

type WithOneForm = Exclude<
  CommandName,
  'cas' | 'txn' | 'check' | 'export' | 'import' | 'watch' | 'lease' | 'lock' | 'locks' | 'elect'
>;

function build(name: WithOneForm, operands: readonly Word[], flags: Flags): CommandPart {
  const [first, second] = operands as [Word, Word];
  switch (name) {
    case 'get':
      return { name, key: first, raw: flags.has('--raw'), ...promisedBy(flags) };
    case 'mget':
      return { name, keys: operands.map((word) => word.bytes), ...promisedBy(flags) };
    case 'scan':
    case 'keys': {
      const limit = flags.get('--limit');
      const reverse = flags.has('--reverse');
      const cursor = flags.get('--cursor')?.bytes;
      const page = { limit: limit && wholeNumber('--limit', limit, 0), reverse, cursor };
      return { name: flags.has('--keys') ? 'keys' : name, ...rangeOf(operands, flags), ...page };
    }
    case 'count':
      return { name, ...rangeOf(operands, flags) };
    case 'put': {
      const version = flags.get('--if-version');
      if (version === undefined) return { name, ...writeOf(first, flags), value: second };
      const expected = { type: 'version', version: wholeNumber('--if-version', version, 0) } as const;
      return { name: 'cas', ...writeOf(first, flags), expected, next: second };
    }
    case 'delete':
      return { name, key: first, ...parseGuardFlags(flags) };
    case 'persist':
      return { name, key: first, ...parseGuardFlags(flags) };
    case 'where':
    case 'ttl':
      return { name, key: first };
    case 'touch':
      return { name, key: first, ttlMs: parseDuration('the TTL', second, keyTtlRange), ...parseGuardFlags(flags) };
    case 'add':
      return {
        name,
        ...writeOf(first, flags, true),
        delta: operands[1] === undefined ? 1n : counterDelta(operands[1].text),
      };
    case 'backup':
    case 'restore':
      return { name, file: fileNameOf(first), ...(flags.has('--no-tokens') && { tokens: false }) };
    case 'status':
    case 'nodes':
    case 'groups':
    case 'token':
    case 'verify':
    case 'commit':
    case 'discard':
    case 'exit':
      return { name };
    case 'node':
      return { name, id: identifier(first, /^n?(\d+)$/i, 'a node, like n1') };
    case 'group':
      return { name, id: identifier(first, /^(\d+)$/, 'the number of a group, like 3') };
    case 'level':
      return { name, level: levelOf(operands[0]) };
    case 'timing':
      return { name, on: onOff(first.text) };
    case 'history':
      return { name, search: operands[0]?.text ?? '' };
    case 'dashboard':
      return { name };
    case 'help':
      return { name, ...helpSubject(operands[0]) };
  }
}

function rangeOf([prefix]: readonly Word[], flags: Flags): Range {
  const bytesOf = (name: string): Uint8Array | undefined => flags.get(name)?.bytes;
  return {
    prefix: prefix?.bytes,
    from: bytesOf('--from'),
    to: bytesOf('--to'),
    ...promisedBy(flags),
  };
}

function counterDelta(text: string): bigint {
  if (/^[+-]?\d{1,19}$/.test(text)) {
    const delta = BigInt(text.replace('+', ''));
    if (BigInt.asIntN(64, delta) === delta) return delta;
  }
  throw new UsageError(`DELTA must be a 64-bit integer, not "${text}"`);
}

function helpSubject(word: Word | undefined): HelpSubject {
  if (word === undefined) return { about: undefined };
  const name = word.text.toLowerCase();
  const subject = { about: findCommand(name), topic: topics.find((topic) => topic === name) };
  if (subject.about === undefined && subject.topic === undefined) throw new UsageError(unknownCommand(word, topics));
  return subject;
}

function onOff(text: string): boolean {
  if (text !== 'on' && text !== 'off') throw new UsageError(`timing is "on" or "off", not "${text}"`);
  return text === 'on';
}

function promisedBy(flags: Flags): Promised {
  const fallback = flags.get('--fallback')?.text;
  const known = fallbacks.find((name) => name === fallback);
  if (known === undefined && fallback !== undefined)
    throw new UsageError(`--fallback is ${fallbacks.join(', ')}, not "${fallback}"`);
  return { level: levelOf(flags.get('--level')), fallback: known };
}

function levelOf(word: Word | undefined): ReadLevel | undefined {
  return word && readLevel(word.text);
}

function readLevel(text: string): ReadLevel {
  if (parseLevel(text) !== undefined) return text as ReadLevel;
  throw new UsageError(`a level is ${levelNames.join(', ')}, not "${text}"; "help level" explains`);
}

function identifier(word: Word, form: RegExp, what: string): number {
  const number = Number(form.exec(word.text)?.[1]);
  if (Number.isSafeInteger(number)) return number;
  throw new UsageError(`"${word.text}" is not ${what}`);
}
