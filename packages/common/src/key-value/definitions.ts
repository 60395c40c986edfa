/** The shape of an entry in the tables of commands and queries, and the size checks that the entries share. */
import type { Reader, Writer } from '../codec.ts';
import type { ErrorCode } from '../errors.ts';
import type { Limits } from '../limits.ts';

/** Why an operation is refused before it is executed. */
export interface Problem {
  readonly code: ErrorCode;
  readonly message: string;
}

export type KeyLimits = Pick<Limits, 'keyBytesMax' | 'valueBytesMax'>;

export interface Definition<Operation> {
  /** Identifies the operation in frames and in the log. A tag is never reused. */
  readonly tag: number;
  /** The sender chooses the group. Otherwise the operation's key determines it. */
  readonly isGroupAddressed?: true;
  /** Writes the fields that follow the tag and the key. */
  write(writer: Writer, operation: Operation): void;
  read(reader: Reader, key: Uint8Array): Operation;
  /** Checks the arguments, without looking at any data. */
  problem(operation: Operation, limits: KeyLimits): Problem | undefined;
}

export interface CommandDefinition<Command> extends Definition<Command> {
  /** What the command counts against limits, besides its key and a fixed overhead. */
  payloadBytes(command: Command): number;
  /** Like `read` followed by `payloadBytes`, without allocating. For commands on the hot path. */
  skip?(reader: Reader): number;
}

export type Definitions<Query extends { type: string }> = {
  readonly [Type in Query['type']]: Definition<Extract<Query, { type: Type }>>;
};

export type CommandDefinitions<Command extends { type: string }> = {
  readonly [Type in Command['type']]: CommandDefinition<Extract<Command, { type: Type }>>;
};

/** Checks the sizes of a key and a value. */
export function sizeProblem(keyBytes: number, valueBytes: number, limits: KeyLimits): Problem | undefined {
  if (keyBytes === 0) return { code: 'bad-request', message: 'the key is empty' };
  if (keyBytes > limits.keyBytesMax) return tooLarge('key', keyBytes, limits.keyBytesMax);
  return valueBytes > limits.valueBytesMax ? tooLarge('value', valueBytes, limits.valueBytesMax) : undefined;
}

/** The ends of a range need not be keys: the place right behind the longest one has a byte more. */
export function rangeEndBytesMax({ keyBytesMax }: Pick<Limits, 'keyBytesMax'>): number {
  return keyBytesMax + 1;
}

export function rangeProblem(
  { key, end }: { readonly key: Uint8Array; readonly end: Uint8Array | undefined },
  limits: KeyLimits,
): Problem | undefined {
  const longest = Math.max(key.length, end?.length ?? 0);
  const limit = rangeEndBytesMax(limits);
  return longest > limit ? tooLarge('end of the range', longest, limit) : undefined;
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

export function countProblem(what: string, count: number, limit: number): Problem | undefined {
  return count > limit
    ? { code: 'too-large', message: `there are ${count} ${what}, the limit is ${limit}` }
    : undefined;
}

export function badRequest(message: string): Problem {
  return { code: 'bad-request', message };
}

export function tooLarge(what: string, bytes: number, limit: number): Problem {
  return { code: 'too-large', message: `the ${what} has ${bytes} bytes, the limit is ${limit}` };
}
