/**
 * The shape of a definition, and the checks that definitions share. A definition says everything about a command or
 * query except how a state machine executes it. Clients, authorization, validation, the disk guard and metrics read it
 * instead of naming types.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import type { Problem } from '../errors/problem.ts';
import { overLimit } from '../errors/problem.ts';
import type { ErrorReason } from '../errors/reasons.ts';
import type { GroupId } from '../ids.ts';
import type { Layout } from '../layout/layout.ts';
import type { Limits } from '../settings/limits.ts';
import { isOfKind, NAMED_PREFIX_BYTES } from '../keys/hidden-keys.ts';
import type { KeyRange } from '../keys/records.ts';

export type KeyLimits = Pick<Limits, 'keyBytesMax' | 'valueBytesMax'>;

/**
 * The keys and lock names, or the range, that a token's prefixes must cover. `group` means the whole group, which no
 * prefix covers.
 */
export type Scope = readonly Uint8Array[] | KeyRange | 'group';

/** Where a server is about to send an operation. */
export interface Target {
  /** A data group of the layout. */
  readonly group: GroupId;
  readonly layout: Layout;
  /** No group can have reached a higher revision by itself. */
  readonly revisionMax: number;
}

export interface Definition<Operation> {
  /** The operation's name in error messages. It names the client's call, because users do not know the commands. */
  readonly displayName: string;
  /** Identifies the operation in frames and in the log. A tag is never reused. */
  readonly tag: number;
  /** The `operation` label of its metrics. The default is its type. */
  readonly metricLabel?: 'atomic' | 'delete-range' | 'get' | 'lease' | 'lock-state' | 'scan';
  /** `key` stands for the operation's key alone, which is then authorized without decoding the operation. */
  readonly scope: 'key' | 'group' | ((operation: Operation) => Scope);
  /** The sender chooses the group. Otherwise the operation's key determines it. */
  readonly isGroupAddressed?: true;
  /** Only nodes send it. It is refused from every client. */
  readonly isInternal?: true;
  /**
   * Whether the command is served even if its client is overloaded or other commands fill its log entry. Replicas must
   * agree on this flag, so it never changes after a release.
   */
  readonly hasPriority?: true;
  /** Writes the fields that follow the tag and the key. */
  write(writer: Writer, operation: Operation): void;
  read(reader: Reader, key: Uint8Array): Operation;
  /** Checks the arguments, without looking at any data. */
  problem(operation: Operation, limits: KeyLimits): Problem | undefined;
  /** Checks valid arguments against the cluster. The state machine knows no layout, and relies on this. */
  targetProblem?(operation: Operation, target: Target): Problem | undefined;
}

export interface CommandDefinition<Command> extends Definition<Command> {
  /** What the command counts against limits, besides its key and a fixed overhead. */
  payloadBytes(command: Command): number;
  /** Like `read` followed by `payloadBytes`, without allocating. For commands on the hot path. */
  skip?(reader: Reader): number;
  /** Whether it can add data. A full disk refuses such commands. */
  grows(command: Command): boolean;
  /** Whether it deletes keys that it names. A nearly full disk delays such commands. */
  deletes?(command: Command): boolean;
  /** It ends a lease, and so deletes any number of keys. */
  readonly isRevocation?: true;
  /** Whether the command needs the role admin. Otherwise the role writer suffices. */
  needsAdmin?(command: Command): boolean;
  /** Describes the command in the audit log, which omits the commands without this method. */
  auditText?(command: Command): string | undefined;
}

/** The encoding and metric label of a command's result or a query's answer. */
export interface ReplyDefinition<Reply> {
  /** Writes the fields that follow the tag. */
  write(writer: Writer, reply: Reply): void;
  read(reader: Reader): Reply;
  /** The `outcome` label of its metrics. The default is `ok`. */
  outcome?(reply: Reply): 'ok' | 'not_found' | 'mismatch' | 'refused';
}

export interface ResultDefinition<Result> extends ReplyDefinition<Result> {
  /** Identifies the result in replies and in stored sessions. A tag is never reused. */
  readonly tag: number;
}

/** The definition of a query's answer. Its tag is its index among the kinds of replies in reply-codec.ts. */
export interface AnswerDefinition<Answer> extends ReplyDefinition<Answer> {
  /** The size of its keys and values. */
  payloadBytes(answer: Answer): number;
}

export type CommandDefinitions<Command extends { type: string }> = {
  readonly [Each in Command as Each['type']]: CommandDefinition<Each>;
};

export type ResultDefinitions<Result extends { type: string }> = {
  readonly [Each in Result as Each['type']]: ResultDefinition<Each>;
};

/** Denies by default: unless the definition names keys or a range, the scope is the whole group. */
export function scopeIn<Operation extends { readonly key: Uint8Array }>(
  { scope }: Definition<Operation>,
  operation: Operation,
): Scope {
  if (scope === 'key') return [operation.key];
  return typeof scope === 'function' ? scope(operation) : 'group';
}

interface RangeOperation {
  readonly key: Uint8Array;
  readonly end: Uint8Array | undefined;
}

export function rangeScope({ key, end }: RangeOperation): Scope {
  return { start: key, end };
}

/**
 * Whether a named key fits the limit only without its prefix, if at all. It needs the feature `longNames`. @internal
 */
export function isLongNamedKey(key: Uint8Array, { keyBytesMax }: KeyLimits): boolean {
  return key.length > keyBytesMax && isOfKind(key, 'named');
}

/** Returns the limits to check this key or range bound against. The prefix of a named key does not count. @internal */
export function limitsFor(key: Uint8Array, limits: KeyLimits): KeyLimits {
  if (!isLongNamedKey(key, limits)) return limits;
  return { keyBytesMax: limits.keyBytesMax + NAMED_PREFIX_BYTES, valueBytesMax: limits.valueBytesMax };
}

/** Checks the sizes of a key of any kind and a value. @internal */
export function keyValueProblem(key: Uint8Array, valueBytes: number, limits: KeyLimits): Problem | undefined {
  return sizeProblem(key.length, valueBytes, limitsFor(key, limits));
}

/** Checks the sizes of a key and a value. */
export function sizeProblem(keyBytes: number, valueBytes: number, limits: KeyLimits): Problem | undefined {
  if (keyBytes === 0) return { code: 'bad-request', message: 'the key is empty' };
  if (keyBytes > limits.keyBytesMax) return tooLarge('key-size', 'key', keyBytes, limits.keyBytesMax);
  return valueBytes > limits.valueBytesMax
    ? tooLarge('value-size', 'value', valueBytes, limits.valueBytesMax)
    : undefined;
}

/**
 * Returns the longest bound of a range: one byte longer than a key, so that it can be the successor of the longest key.
 */
export function rangeEndBytesMax({ keyBytesMax }: Pick<Limits, 'keyBytesMax'>): number {
  return keyBytesMax + 1;
}

export function rangeProblem({ key, end }: RangeOperation, limits: KeyLimits): Problem | undefined {
  return boundProblem(key, limits) ?? (end && boundProblem(end, limits));
}

function boundProblem(bound: Uint8Array, limits: KeyLimits): Problem | undefined {
  const limit = rangeEndBytesMax(limitsFor(bound, limits));
  return bound.length > limit ? tooLarge('key-size', 'end of the range', bound.length, limit) : undefined;
}

/** A command about a group as a whole has the empty key. */
export function keylessProblem({
  type,
  key,
}: {
  readonly type: string;
  readonly key: Uint8Array;
}): Problem | undefined {
  return key.length === 0 ? undefined : badRequest(`${type} takes no key`);
}

export function integerProblem(what: string, value: number, min: number, max: number): Problem | undefined {
  if (Number.isInteger(value) && value >= min && value <= max) return undefined;
  return badRequest(`${what} must be an integer from ${min} to ${max}, not ${value}`);
}

export function countProblem(
  what: string,
  count: number,
  limit: number,
  reason: ErrorReason = 'request-size',
): Problem | undefined {
  return count > limit ? overLimit(reason, `there are ${count} ${what}, the limit is ${limit}`) : undefined;
}

export function badRequest(message: string): Problem {
  return { code: 'bad-request', message };
}

export function tooLarge(reason: ErrorReason, what: string, bytes: number, limit: number): Problem {
  return overLimit(reason, `the ${what} has ${bytes} bytes, the limit is ${limit}`);
}
