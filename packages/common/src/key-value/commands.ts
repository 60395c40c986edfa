/**
 * What a key-value group can be asked: one table of commands, which go through the log or change a register, and one of
 * queries, which only read. An entry says how the operation stands in a frame and in the log, which key routes it, which of
 * its values are bounded, and what it does to the records of its group. Clients, routers, logs and machines only go through
 * the tables, so that a new operation is an entry here and a test of it.
 */
import type { Reader, Writer } from '../codec.ts';
import { DecodeError, decodeUtf8, encodeUtf8, equalBytes, OtherFormat } from '../codec.ts';
import type { ErrorCode } from '../errors.ts';
import type { Limits } from '../limits.ts';
import { FRAME_BYTES_MAX } from '../limits.ts';

/**
 * A key's version: the position its last write has in the order of all commands of its group. Grows with each write, so
 * that a key that was deleted and written again never repeats one. 0 stands for an absent key.
 */
export type Version = number;

/** A key's value and version, or undefined for an absent key. */
export interface Versioned {
  readonly version: Version;
  readonly value: Uint8Array;
}

/** The records of a group, as a command meets them. */
export interface Records {
  get(key: Uint8Array): Versioned | undefined;
  set(key: Uint8Array, version: Version, value: Uint8Array): void;
  /** Like `set`, for a key and a value that are slices of larger arrays. Optional: it only saves creating views of them. */
  setSlice?(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    version: Version,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
  ): void;
  remove(key: Uint8Array): void;
}

/** Keys in byte order: from `start` on, which is one of them, up to `end`, which is none; undefined: to the last one. */
export interface KeyRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
}

/** A key with what it has; without the value where only keys were asked for. */
export interface PageEntry {
  readonly key: Uint8Array;
  readonly version: Version;
  readonly value: Uint8Array | undefined;
}

/** The records of a group with their keys in order, as a query meets them. */
export interface OrderedRecords extends Pick<Records, 'get'> {
  /**
   * Those of the range, the last one first if it is `reverse`. An implementation that has skipped too many deleted keys may end early,
   * after calling `onPause` with the {@link Page.next} from which to continue.
   */
  inOrder(
    range: KeyRange,
    reverse: boolean,
    onPause?: (next: Uint8Array) => void,
  ): Iterable<{ readonly key: Uint8Array } & Versioned>;
}

type NoFields = Readonly<Record<never, never>>;

/** What each command has besides its type and key. */
interface CommandFields {
  put: { readonly value: Uint8Array };
  /** Writes `next` if the value is `expected`; undefined expects the key to be absent. */
  cas: { readonly expected: Uint8Array | undefined; readonly next: Uint8Array };
  /** Writes `next` if the key has this version; 0 expects it to be absent. */
  'cas-version': { readonly expectedVersion: Version; readonly next: Uint8Array };
  delete: NoFields;
  /** Adds to a counter: a value that is a signed 64-bit decimal number as text; an absent key counts as 0. */
  add: { readonly delta: bigint };
}

interface QueryFields {
  get: NoFields;
  /** A page of the group's keys from `key` on, which may be empty, up to `end`; `reverse`: from there back to `key`. */
  scan: {
    readonly end: Uint8Array | undefined;
    readonly reverse: boolean;
    readonly detail: ScanDetail;
    /** How many keys the page has at most; never more than {@link PAGE_KEYS_MAX}. */
    readonly keysMax: number;
  };
}

/** What a page tells of its keys: everything, their names and versions, or how many they are. */
const scanDetails = ['values', 'keys', 'count'] as const;
export type ScanDetail = (typeof scanDetails)[number];

export const PAGE_KEYS_MAX = 1000;
/** A page ends with the entry that takes it to this size. */
export const PAGE_BYTES_MAX = 64 * 1024;
/** Values are read to be counted, too: a page ends where that would hold others up. */
export const PAGE_BYTES_READ_MAX = 1024 * 1024;

type Keyed<Type, Fields> = { readonly type: Type; readonly key: Uint8Array } & Fields;
type CommandOf<T extends keyof CommandFields> = Keyed<T, CommandFields[T]>;
type QueryOf<T extends keyof QueryFields> = Keyed<T, QueryFields[T]>;
export type Command = { [T in keyof CommandFields]: CommandOf<T> }[keyof CommandFields];
export type Query = { [T in keyof QueryFields]: QueryOf<T> }[keyof QueryFields];
export type ScanQuery = QueryOf<'scan'>;

/** Asked only to hear how far a member has come. */
export const ANY_PAGE: ScanQuery = {
  type: 'scan',
  key: new Uint8Array(),
  end: undefined,
  reverse: false,
  detail: 'keys',
  keysMax: 1,
};
export type OperationType = Command['type'] | Query['type'];

export type CommandResult =
  | { readonly type: 'written'; readonly version: Version }
  /** Nothing was written; this is what the key has. Version 0 and no value: absent. */
  | { readonly type: 'mismatch'; readonly version: Version; readonly value: Uint8Array | undefined }
  /** `existed` is false when there was nothing to delete. */
  | { readonly type: 'deleted'; readonly existed: boolean; readonly version: Version }
  /** The counter after the addition. */
  | { readonly type: 'added'; readonly version: Version; readonly value: bigint }
  /** It was executed and changed nothing, for a reason that lies in the data. */
  | { readonly type: 'failed'; readonly code: FailureCode; readonly version?: undefined };

export type FailureCode = Extract<ErrorCode, 'not-a-number' | 'out-of-range'>;

export type Answer =
  { readonly type: 'value'; readonly found: Versioned | undefined } | ({ readonly type: 'page' } & Page);

export interface Page {
  readonly entries: readonly PageEntry[];
  /** How many keys it is about: also where only that was asked for. */
  readonly count: number;
  /** Where the next page begins, or ends if it goes backwards; undefined: there is none. Even an empty page may have a next one. */
  readonly next: Uint8Array | undefined;
}

/** Why an operation is not even tried. */
export interface Problem {
  readonly code: ErrorCode;
  readonly message: string;
}

/** What the tables say of every operation. `tag` stands for it in frames and in the log, and is never given to another one. */
interface OperationDefinition<O> {
  readonly tag: number;
  /** The values it carries: each is bounded, and together they are what it weighs. */
  values(operation: O): readonly (Uint8Array | undefined)[];
  /** It is about all groups, and its key is a place among those of each: what may be wrong with such places. */
  range?(operation: O, limits: KeyLimits): Problem | undefined;
}

type KeyLimits = Pick<Limits, 'keyBytesMax' | 'valueBytesMax'>;

interface CommandDefinition<C> extends OperationDefinition<C> {
  write(writer: Writer, command: C): void;
  /** What stands behind the key. */
  read(reader: Reader, key: Uint8Array): C;
  /** Passes over the same, and returns the bytes of its values together. */
  skip(reader: Reader): number;
  apply(records: Records, command: C, version: Version): CommandResult;
}

interface QueryDefinition<Q> extends OperationDefinition<Q> {
  write(writer: Writer, query: Q): void;
  read(reader: Reader, key: Uint8Array): Q;
  answer(records: OrderedRecords, query: Q): Answer;
}

const commands: { readonly [T in keyof CommandFields]: CommandDefinition<CommandOf<T>> } = {
  put: {
    tag: 0,
    write: (writer, { value }) => void writer.bytes(value),
    read: (reader, key) => ({ type: 'put', key, value: reader.bytes(anyBytes) }),
    skip: (reader) => reader.skipBytes(anyBytes),
    values: ({ value }) => [value],
    apply: (records, { key, value }, version) => written(records, key, version, value),
  },
  cas: {
    tag: 1,
    write: (writer, { expected, next }) => {
      writeOptionalBytes(writer, expected);
      writer.bytes(next);
    },
    read: (reader, key) => ({ type: 'cas', key, expected: readOptionalBytes(reader), next: reader.bytes(anyBytes) }),
    skip: (reader) => (reader.bool() ? reader.skipBytes(anyBytes) : 0) + reader.skipBytes(anyBytes),
    values: ({ expected, next }) => [expected, next],
    apply: (records, { key, expected, next }, version) => {
      const found = records.get(key);
      return hasValue(found, expected) ? written(records, key, version, next) : mismatch(found);
    },
  },
  'cas-version': {
    tag: 2,
    write: (writer, { expectedVersion, next }) => void writer.uint(expectedVersion).bytes(next),
    read: (reader, key) => {
      return { type: 'cas-version', key, expectedVersion: reader.uint(), next: reader.bytes(anyBytes) };
    },
    skip: (reader) => {
      reader.uint();
      return reader.skipBytes(anyBytes);
    },
    values: ({ next }) => [next],
    apply: (records, { key, expectedVersion, next }, version) => {
      const found = records.get(key);
      return (found?.version ?? 0) === expectedVersion ? written(records, key, version, next) : mismatch(found);
    },
  },
  delete: {
    tag: 3,
    write: () => undefined,
    read: (_, key) => ({ type: 'delete', key }),
    skip: () => 0,
    values: () => [],
    apply: (records, { key }, version) => {
      if (records.get(key) === undefined) return { type: 'deleted', existed: false, version: 0 };
      records.remove(key);
      return { type: 'deleted', existed: true, version };
    },
  },
  add: {
    tag: 4,
    write: (writer, { delta }) => void writer.i64(delta),
    read: (reader, key) => ({ type: 'add', key, delta: reader.i64() }),
    skip: (reader) => {
      reader.i64();
      return 0;
    },
    values: () => [],
    apply: (records, { key, delta }, version) => {
      const found = records.get(key);
      const before = found === undefined ? 0n : parseCounter(found.value);
      if (before === undefined) return { type: 'failed', code: 'not-a-number' };
      const value = before + delta;
      if (BigInt.asIntN(64, value) !== value) return { type: 'failed', code: 'out-of-range' };
      records.set(key, version, encodeUtf8(value.toString()));
      return { type: 'added', version, value };
    },
  },
};

const queries: { readonly [T in keyof QueryFields]: QueryDefinition<QueryOf<T>> } = {
  get: {
    tag: 0,
    write: () => undefined,
    read: (_, key) => ({ type: 'get', key }),
    values: () => [],
    answer: (records, { key }) => ({ type: 'value', found: records.get(key) }),
  },
  scan: {
    tag: 1,
    write: (writer, { end, reverse, detail, keysMax }) => {
      writeOptionalBytes(writer, end);
      writer.bool(reverse).u8(scanDetails.indexOf(detail)).uint(keysMax);
    },
    read: (reader, key) => ({
      type: 'scan',
      key,
      end: readOptionalBytes(reader),
      reverse: reader.bool(),
      detail: readKind(reader, scanDetails),
      keysMax: reader.uint(),
    }),
    values: () => [],
    range: ({ key, end }, limits) => {
      const longest = Math.max(key.length, end?.length ?? 0);
      const limit = rangeEndBytesMax(limits);
      return longest > limit ? tooLarge('end of the range', longest, limit) : undefined;
    },
    answer: (records, query) => ({ type: 'page', ...pageOf(records, query) }),
  },
};

const commandTypes = Object.keys(commands) as Command['type'][];
const queryTypes = Object.keys(queries) as Query['type'][];
const commandsByTag = byTag(commands);
const queriesByTag = byTag(queries);
// In wire order: the place of a type is its number, so new ones go to the end.
const resultTypes = ['written', 'mismatch', 'deleted', 'added', 'failed'] as const;
const failureCodes: readonly FailureCode[] = ['not-a-number', 'out-of-range'];

/** Everything that a key-value group can be asked. */
export const operationTypes: ReadonlySet<OperationType> = new Set([...commandTypes, ...queryTypes]);

/** The entry of a command; the type of an entry and that of its command belong together, which the compiler cannot follow. */
function definitionOf(type: Command['type']): CommandDefinition<Command> {
  return commands[type];
}

function definitionOfQuery(type: Query['type']): QueryDefinition<Query> {
  return queries[type];
}

function definitionOfOperation(operation: Command | Query): OperationDefinition<Command | Query> {
  return isQuery(operation) ? definitionOfQuery(operation.type) : definitionOf(operation.type);
}

/** Whether it only reads. */
export function isQuery(operation: Command | Query): operation is Query {
  return operation.type in queries;
}

export function writeCommand(writer: Writer, command: Command): void {
  const definition = definitionOf(command.type);
  writer.u8(definition.tag).bytes(command.key);
  definition.write(writer, command);
}

export function readCommand(reader: Reader): Command {
  const type = readTag(reader, commandsByTag);
  return definitionOf(type).read(reader, reader.bytes(anyBytes));
}

/** What a command weighs besides its key and values. */
const COMMAND_HEAD_BYTES = 40;

/** What can be said of an encoded command without making an object of it. */
export class CommandSpan {
  type: Command['type'] = 'put';
  /** Offsets of the reader. */
  start = 0;
  end = 0;
  keyStart = 0;
  keyEnd = 0;
  /** Of all its values together. */
  valueBytes = 0;

  /** Moves to the reader's next command. Throws what {@link readCommand} would. */
  passOver(reader: Reader): this {
    this.start = reader.offset;
    this.type = readTag(reader, commandsByTag);
    const keyBytes = reader.skipBytes(anyBytes);
    this.keyEnd = reader.offset;
    this.keyStart = this.keyEnd - keyBytes;
    this.valueBytes = definitionOf(this.type).skip(reader);
    this.end = reader.offset;
    return this;
  }

  /** Whether its size alone shows that it has no {@link operationProblem}. */
  fits(limits: KeyLimits): boolean {
    return sizeProblem(this.keyEnd - this.keyStart, this.valueBytes, limits) === undefined;
  }

  /** Its {@link commandBytes}. */
  get weight(): number {
    return COMMAND_HEAD_BYTES + this.keyEnd - this.keyStart + this.valueBytes;
  }
}

/** What it does to the records of its group at this place of the order. */
export function applyCommand(records: Records, command: Command, version: Version): CommandResult {
  return definitionOf(command.type).apply(records, command, version);
}

/**
 * Like {@link applyCommand}, for a command that is still encoded. A put is applied in place, without decoding it.
 *
 * @internal
 */
export function applyEncodedCommand(
  records: Records,
  command: CommandSpan & { readonly bytes: Uint8Array; decode(): Command },
  version: Version,
): CommandResult {
  if (command.type !== 'put') return applyCommand(records, command.decode(), version);
  // The encoding of a put ends with its value.
  const { bytes, keyStart, keyEnd, valueBytes, end } = command;
  return put(records, bytes, keyStart, keyEnd, version, bytes, end - valueBytes, end);
}

export function writeQuery(writer: Writer, query: Query): void {
  writer.u8(queries[query.type].tag).bytes(query.key);
  definitionOfQuery(query.type).write(writer, query);
}

export function readQuery(reader: Reader): Query {
  const type = readTag(reader, queriesByTag);
  return definitionOfQuery(type).read(reader, reader.bytes(anyBytes));
}

export function answerQuery(records: OrderedRecords, query: Query): Answer {
  return definitionOfQuery(query.type).answer(records, query);
}

/** The key that decides the group; undefined for what each group is asked for its part of. */
export function routingKey(operation: Command | Query): Uint8Array | undefined {
  return definitionOfOperation(operation).range === undefined ? operation.key : undefined;
}

/** About how long it is in a frame or an entry. */
export function commandBytes(command: Command): number {
  let bytes = COMMAND_HEAD_BYTES + command.key.length;
  for (const value of definitionOf(command.type).values(command)) bytes += value?.length ?? 0;
  return bytes;
}

/** The ends of a range need not be keys: the place right behind the longest one has a byte more. */
export function rangeEndBytesMax({ keyBytesMax }: Pick<Limits, 'keyBytesMax'>): number {
  return keyBytesMax + 1;
}

/** What is wrong with it before anyone looks at the data; undefined for nothing. */
export function operationProblem(operation: Command | Query, limits: KeyLimits): Problem | undefined {
  const definition = definitionOfOperation(operation);
  if (definition.range !== undefined) return definition.range(operation, limits);
  const lengths = definition.values(operation).map((value) => value?.length ?? 0);
  return sizeProblem(operation.key.length, Math.max(0, ...lengths), limits);
}

/** What is wrong with a key and a value of so many bytes; undefined for nothing. */
export function sizeProblem(keyBytes: number, valueBytes: number, limits: KeyLimits): Problem | undefined {
  if (keyBytes === 0) return { code: 'bad-request', message: 'the key is empty' };
  if (keyBytes > limits.keyBytesMax) return tooLarge('key', keyBytes, limits.keyBytesMax);
  return valueBytes > limits.valueBytesMax ? tooLarge('value', valueBytes, limits.valueBytesMax) : undefined;
}

export function writeCommandResult(writer: Writer, result: CommandResult): void {
  writer.u8(resultTypes.indexOf(result.type));
  if (result.type === 'failed') {
    writer.u8(failureCodes.indexOf(result.code));
    return;
  }
  writer.uint(result.version);
  if (result.type === 'mismatch') writeOptionalBytes(writer, result.value);
  if (result.type === 'deleted') writer.bool(result.existed);
  if (result.type === 'added') writer.i64(result.value);
}

export function readCommandResult(reader: Reader): CommandResult {
  const type = readKind(reader, resultTypes);
  if (type === 'failed') return { type, code: readKind(reader, failureCodes) };
  const version = reader.uint();
  switch (type) {
    case 'written':
      return { type, version };
    case 'mismatch':
      return { type, version, value: readOptionalBytes(reader) };
    case 'deleted':
      return { type, version, existed: reader.bool() };
    case 'added':
      return { type, version, value: reader.i64() };
  }
}

/** What a failed command tells people. */
export function failureText(code: FailureCode): string {
  return code === 'not-a-number'
    ? 'the value is not a decimal number, so nothing can be added to it'
    : 'the sum does not fit into a signed 64-bit number; nothing was added';
}

export function writeFound(writer: Writer, found: Versioned | undefined): void {
  writer.bool(found !== undefined);
  if (found !== undefined) writer.uint(found.version).bytes(found.value);
}

export function readFound(reader: Reader): Versioned | undefined {
  return reader.bool() ? { version: reader.uint(), value: reader.bytes(anyBytes) } : undefined;
}

export function writePage(writer: Writer, { entries, count, next }: Page): void {
  writer.uint(count);
  writeOptionalBytes(writer, next);
  writer.list(entries, (w, { key, version, value }) => {
    w.bytes(key).uint(version);
    writeOptionalBytes(w, value);
  });
}

export function readPage(reader: Reader): Page {
  const count = reader.uint();
  const next = readOptionalBytes(reader);
  const entries = reader.list(PAGE_KEYS_MAX, (r) => ({
    key: r.bytes(anyBytes),
    version: r.uint(),
    value: readOptionalBytes(r),
  }));
  return { entries, count, next };
}

/** The keys that begin with these bytes. */
export function keysWith(prefix: Uint8Array): KeyRange {
  const last = prefix.findLastIndex((byte) => byte < 255);
  if (last === -1) return { start: prefix, end: undefined };
  const end = prefix.slice(0, last + 1);
  end[last] = (end[last] as number) + 1;
  return { start: prefix, end };
}

function pageOf(records: OrderedRecords, { key: start, end, reverse, detail, keysMax }: ScanQuery): Page {
  const limit = Math.min(keysMax, PAGE_KEYS_MAX);
  const entries: PageEntry[] = [];
  let count = 0;
  let bytes = 0;
  let bytesRead = 0;
  let last = start;
  let pausedAt: Uint8Array | undefined;
  for (const { key, version, value } of records.inOrder({ start, end }, reverse, (next) => (pausedAt = next))) {
    // The last key of this page is where one before it ends; the first one that is left is where one behind it begins.
    const isFull = count >= limit || bytes >= PAGE_BYTES_MAX || bytesRead >= PAGE_BYTES_READ_MAX;
    if (isFull) return { entries, count, next: reverse ? last : key };
    count += 1;
    bytesRead += value.length;
    last = key;
    if (detail === 'count') continue;
    entries.push({ key, version, value: detail === 'values' ? value : undefined });
    bytes += key.length + (detail === 'values' ? value.length : 0);
  }
  return { entries, count, next: pausedAt };
}

/** Bounds for decoding only: what is over the limits of keys and values is refused by name, not as a broken frame. */
const anyBytes = FRAME_BYTES_MAX;

function writeOptionalBytes(writer: Writer, value: Uint8Array | undefined): void {
  writer.bool(value !== undefined);
  if (value !== undefined) writer.bytes(value);
}

function readOptionalBytes(reader: Reader): Uint8Array | undefined {
  return reader.bool() ? reader.bytes(anyBytes) : undefined;
}

function byTag<K extends string>(table: Readonly<Record<K, { readonly tag: number }>>): readonly (K | undefined)[] {
  const types: K[] = [];
  for (const type in table) types[table[type].tag] = type;
  return types;
}

/** Tags only grow: one that is not known here is that of a newer version. */
function readTag<K extends string>(reader: Reader, types: readonly (K | undefined)[]): K {
  const tag = reader.u8();
  const type = types[tag];
  if (type === undefined) throw new OtherFormat('an operation', tag, types.length - 1);
  return type;
}

/** Reads a discriminator that was written as its place in `kinds`. */
export function readKind<K extends string>(reader: Reader, kinds: readonly K[]): K {
  const number = reader.u8();
  const kind = kinds[number];
  if (kind === undefined) throw new DecodeError(`unknown kind ${number}`);
  return kind;
}

/** The number that a counter's value stands for; undefined when it stands for none. No zeros in front, no plus, no space. */
export function parseCounter(value: Uint8Array): bigint | undefined {
  // A sign and 19 digits.
  if (value.length > 20) return undefined;
  try {
    const text = decodeUtf8(value);
    if (!/^(0|-?[1-9]\d*)$/.test(text)) return undefined;
    const number = BigInt(text);
    return BigInt.asIntN(64, number) === number ? number : undefined;
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

function hasValue(found: Versioned | undefined, expected: Uint8Array | undefined): boolean {
  if (found === undefined || expected === undefined) return found === undefined && expected === undefined;
  return equalBytes(found.value, expected);
}

/** The definition of put, which decoded puts, encoded puts and successful compare-and-swaps share. */
function put(
  records: Records,
  key: Uint8Array,
  keyStart: number,
  keyEnd: number,
  version: Version,
  value: Uint8Array,
  valueStart: number,
  valueEnd: number,
): CommandResult {
  if (records.setSlice !== undefined) records.setSlice(key, keyStart, keyEnd, version, value, valueStart, valueEnd);
  else records.set(slice(key, keyStart, keyEnd), version, slice(value, valueStart, valueEnd));
  return { type: 'written', version };
}

function written(records: Records, key: Uint8Array, version: Version, value: Uint8Array): CommandResult {
  return put(records, key, 0, key.length, version, value, 0, value.length);
}

function slice(bytes: Uint8Array, start: number, end: number): Uint8Array {
  return end - start === bytes.length ? bytes : bytes.subarray(start, end);
}

function mismatch(found: Versioned | undefined): CommandResult {
  return { type: 'mismatch', version: found?.version ?? 0, value: found?.value };
}

function tooLarge(what: string, bytes: number, limit: number): Problem {
  return { code: 'too-large', message: `the ${what} has ${bytes} bytes, the limit is ${limit}` };
}
