/**
 * The `atomic` command: checks and operations on the keys of one group, executed all or nothing at one revision. The
 * checks come first. The operations follow in order, and each sees the effects of the earlier ones.
 */
import type { FeatureName } from '../settings/features.ts';
import type { Reader, Writer } from '../encoding/codec.ts';
import type { GroupId } from '../ids.ts';
import type { Layout } from '../layout/layout.ts';
import { groupOfKey } from '../layout/partitions.ts';
import {
  EXTENDED_TRANSACTION_BYTES_MAX,
  EXTENDED_TRANSACTION_STEPS_MAX,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_CHECKS_MAX,
  TRANSACTION_OPERATIONS_MAX,
} from '../settings/limits.ts';
import type { BasicResult } from './basic-commands.ts';
import { basicResults } from './basic-commands.ts';
import type { CommandDefinition, KeyLimits, Problem, ReplyDefinition, ResultDefinitions } from './definitions.ts';
import { badRequest, countProblem, integerProblem, keyValueProblem, tooLarge } from './definitions.ts';
import type { Expiry } from './expiry.ts';
import { expiryProblem, readExpiry, writeExpiry } from './expiry.ts';
import { anyBytes, readKind, readOptionalBytes, writeOptionalBytes } from '../encoding/fields.ts';
import type { ValueAnswer } from './get.ts';
import { valueAnswer } from './get.ts';
import { isHidden } from '../keys/hidden-keys.ts';
import type { Version } from '../keys/records.ts';

/** @internal */
export type TransactionCheck =
  /** Version 0 expects the key to be absent. */
  | { readonly type: 'version'; readonly key: Uint8Array; readonly version: Version }
  | { readonly type: 'exists'; readonly key: Uint8Array }
  | { readonly type: 'value'; readonly key: Uint8Array; readonly value: Uint8Array }
  /** The claim with this fencing token holds the lock named `key`. Otherwise the command fails with `lock-lost`. */
  | { readonly type: 'lock'; readonly key: Uint8Array; readonly token: Version };

/** @internal */
export type TransactionOperation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array; readonly expiry: Expiry }
  | { readonly type: 'delete'; readonly key: Uint8Array }
  /** A sum outside `min` and `max`, which are inclusive, fails the command with `out-of-range`. */
  | {
      readonly type: 'add';
      readonly key: Uint8Array;
      readonly delta: bigint;
      readonly min?: bigint | undefined;
      readonly max?: bigint | undefined;
      readonly expiry: Expiry;
    }
  | { readonly type: 'get'; readonly key: Uint8Array }
  /** Changes the expiry of a key, if it exists. The key keeps its version, and watchers get no event. */
  | { readonly type: 'touch'; readonly key: Uint8Array; readonly expiry: Expiry }
  /** Like `touch`, but the key gets a new version, so that a version check notices it. Watchers get a put. */
  | { readonly type: 'expire'; readonly key: Uint8Array; readonly expiry: Expiry };

/** A transaction, or one group's share of it. @internal */
export interface Steps {
  /** The first key that the checks and operations name. It routes the transaction, and a share keeps it. */
  readonly key: Uint8Array;
  readonly checks: readonly TransactionCheck[];
  readonly operations: readonly TransactionOperation[];
}

/** @internal */
export interface AtomicCommand extends Steps {
  readonly type: 'atomic';
}

/** The result of one operation of a transaction. @internal */
export type StepResult =
  | Exclude<BasicResult, { type: 'mismatch' }>
  | ValueAnswer
  | { readonly type: 'touched'; readonly existed: boolean };

/** @internal */
export interface FailedCheck {
  /** The position in the command's checks. */
  readonly index: number;
  /** The key's current version; 0 if it is absent. */
  readonly version: Version;
  /** The key's value; undefined if the key is absent, or if the value does not fit into the reply. */
  readonly value?: Uint8Array | undefined;
}

/** @internal */
export interface Committed {
  readonly type: 'committed';
  readonly version: Version;
  /** One per operation, in order. */
  readonly results: readonly StepResult[];
}

/** @internal */
export interface Rejected {
  readonly type: 'rejected';
  readonly failed: readonly FailedCheck[];
  readonly version?: undefined;
}

// A type's index is its tag on the wire.
const checkTypes = ['version', 'exists', 'value', 'lock'] as const;
const operationTypes = ['put', 'delete', 'add', 'get', 'touch', 'expire'] as const;
const stepResultTypes = ['written', 'deleted', 'added', 'value', 'touched'] as const;

/** The largest encoding of a check or an operation, without its key and value. */
const STEP_BYTES = 40;

/** What the definitions of all commands with steps have in common. */
export const stepsDefinition = {
  scope: (command) => [command, ...command.checks, ...command.operations].map(({ key }) => key),
  write: (writer, { checks, operations }) => void writer.list(checks, writeCheck).list(operations, writeOperation),
  payloadBytes: (command) => dataBytes(command) + STEP_BYTES * (command.checks.length + command.operations.length),
  problem: transactionProblem,
  // `touch` and `expire` renew a TTL, or set one.
  grows: ({ operations }) => operations.some(({ type }) => type === 'put' || type === 'add'),
  deletes: ({ operations }) => operations.some(({ type }) => type === 'delete'),
} satisfies Partial<CommandDefinition<Steps>>;

export const atomicCommand: CommandDefinition<AtomicCommand> = {
  ...stepsDefinition,
  tag: 5,
  displayName: 'a transaction or a write with a TTL, lease or guard',
  read: (reader, key) => {
    const { checks, operations } = readSteps(reader);
    return { type: 'atomic', key, checks, operations };
  },
  skip: skipSteps,
  requiredFeature: featureOfSteps,
};

export function featureOfSteps({ operations }: Steps): FeatureName | undefined {
  const uses = (type: Expiry['type']): boolean =>
    operations.some((step) => 'expiry' in step && step.expiry.type === type);
  if (uses('past-deadline')) return 'pastDeadlines';
  return uses('unix-deadline') ? 'unixDeadlines' : undefined;
}

export function readSteps(reader: Reader): Omit<Steps, 'key'> {
  return {
    checks: reader.list(EXTENDED_TRANSACTION_STEPS_MAX, readCheck),
    operations: reader.list(EXTENDED_TRANSACTION_STEPS_MAX, readOperation),
  };
}

export function skipSteps(reader: Reader): number {
  return (
    skipList(reader, EXTENDED_TRANSACTION_STEPS_MAX, skipCheck) +
    skipList(reader, EXTENDED_TRANSACTION_STEPS_MAX, skipOperation)
  );
}

/** The groups of a transaction's keys and lock names. @internal */
export function groupsOfSteps(layout: Layout, steps: Steps): ReadonlySet<GroupId> {
  return new Set(stepsDefinition.scope(steps).map((key) => groupOfKey(layout, key)));
}

export const transactionResults: ResultDefinitions<Committed | Rejected> = {
  committed: {
    tag: 5,
    write: (writer, { version, results }) =>
      void writer.uint(version).list(results, (w, result) => {
        stepResults[result.type].write(w.u8(stepResultTypes.indexOf(result.type)), result);
      }),
    read: (reader) => ({
      type: 'committed',
      version: reader.uint(),
      results: reader.list(EXTENDED_TRANSACTION_STEPS_MAX, (r) => stepResults[readKind(r, stepResultTypes)].read(r)),
    }),
  },
  rejected: {
    tag: 6,
    write: (writer, { failed }) =>
      void writer.list(failed, (w, { index, version, value }) =>
        writeOptionalBytes(w.uint(index).uint(version), value),
      ),
    read: (reader) => {
      const failed = reader.list(EXTENDED_TRANSACTION_STEPS_MAX, (r) => ({
        index: r.uint(EXTENDED_TRANSACTION_STEPS_MAX - 1),
        version: r.uint(),
        value: readOptionalBytes(r),
      }));
      return { type: 'rejected', failed };
    },
    outcome: () => 'mismatch',
  },
};

const touchedResult: ReplyDefinition<Extract<StepResult, { type: 'touched' }>> = {
  write: (writer, { existed }) => void writer.bool(existed),
  read: (reader) => ({ type: 'touched', existed: reader.bool() }),
};

const stepResults: Readonly<Record<StepResult['type'], ReplyDefinition<StepResult>>> = {
  ...basicResults,
  value: valueAnswer,
  touched: touchedResult,
};

function writeCheck(writer: Writer, check: TransactionCheck): void {
  writer.u8(checkTypes.indexOf(check.type)).bytes(check.key);
  if (check.type === 'version') writer.uint(check.version);
  if (check.type === 'value') writer.bytes(check.value);
  if (check.type === 'lock') writer.uint(check.token);
}

function readCheck(reader: Reader): TransactionCheck {
  const type = readKind(reader, checkTypes);
  const key = reader.bytes(anyBytes);
  switch (type) {
    case 'version':
      return { type, key, version: reader.uint() };
    case 'exists':
      return { type, key };
    case 'value':
      return { type, key, value: reader.bytes(anyBytes) };
    case 'lock':
      return { type, key, token: reader.uint() };
  }
}

function skipCheck(reader: Reader): number {
  const type = readKind(reader, checkTypes);
  const keyBytes = reader.skipBytes(anyBytes);
  if (type === 'version' || type === 'lock') reader.uint();
  return keyBytes + (type === 'value' ? reader.skipBytes(anyBytes) : 0);
}

function writeOperation(writer: Writer, operation: TransactionOperation): void {
  writer.u8(operationTypes.indexOf(operation.type)).bytes(operation.key);
  if (operation.type === 'put') writer.bytes(operation.value);
  if (operation.type === 'add') {
    writeBound(writer.i64(operation.delta), operation.min);
    writeBound(writer, operation.max);
  }
  if ('expiry' in operation) writeExpiry(writer, operation.expiry);
}

function readOperation(reader: Reader): TransactionOperation {
  const type = readKind(reader, operationTypes);
  const key = reader.bytes(anyBytes);
  switch (type) {
    case 'put':
      return { type, key, value: reader.bytes(anyBytes), expiry: readExpiry(reader) };
    case 'add':
      return {
        type,
        key,
        delta: reader.i64(),
        min: readBound(reader),
        max: readBound(reader),
        expiry: readExpiry(reader),
      };
    case 'touch':
    case 'expire':
      return { type, key, expiry: readExpiry(reader) };
    case 'delete':
    case 'get':
      return { type, key };
  }
}

function skipOperation(reader: Reader): number {
  const type = readKind(reader, operationTypes);
  const bytes = reader.skipBytes(anyBytes) + (type === 'put' ? reader.skipBytes(anyBytes) : 0);
  if (type === 'add') {
    reader.i64();
    readBound(reader);
    readBound(reader);
  }
  if (type !== 'delete' && type !== 'get') readExpiry(reader);
  return bytes;
}

function skipList(reader: Reader, countMax: number, skip: (reader: Reader) => number): number {
  let bytes = 0;
  for (let left = reader.uint(countMax); left > 0; left -= 1) bytes += STEP_BYTES + skip(reader);
  return bytes;
}

function writeBound(writer: Writer, bound: bigint | undefined): void {
  writer.bool(bound !== undefined);
  if (bound !== undefined) writer.i64(bound);
}

function readBound(reader: Reader): bigint | undefined {
  return reader.bool() ? reader.i64() : undefined;
}

/** The size of all keys and values. */
function dataBytes({ checks, operations }: Steps): number {
  let bytes = 0;
  for (const check of checks) bytes += check.key.length + (check.type === 'value' ? check.value.length : 0);
  for (const step of operations) bytes += step.key.length + (step.type === 'put' ? step.value.length : 0);
  return bytes;
}

function transactionProblem(command: Steps, limits: KeyLimits): Problem | undefined {
  const excess = ordinaryExcess(command);
  return excess === undefined || !namesHiddenKey(command)
    ? (stepsProblem(command, limits) ?? excess)
    : shareProblem(command, limits);
}

/**
 * Returns why a group's share is invalid, if it is. Applies the limits of an extended transaction, because a group's
 * share of one need not contain the hidden key that qualifies it.
 */
export function shareProblem(command: Steps, limits: KeyLimits): Problem | undefined {
  const bytes = stepsDefinition
    .scope(command)
    .reduce((sum, { length }) => sum + extendedOverheadOf(length), dataBytes(command));
  const stepsMax = EXTENDED_TRANSACTION_STEPS_MAX;
  return stepsProblem(command, limits) ?? excessOf(command, bytes, stepsMax, stepsMax, EXTENDED_TRANSACTION_BYTES_MAX);
}

/**
 * What a step counts in an extended transaction besides its key and value. An intent stores each key twice, and a
 * decision weighs each step more. @internal
 */
export function extendedOverheadOf(keyBytes: number): number {
  return keyBytes + STEP_BYTES + 32;
}

function ordinaryExcess(command: Steps): Problem | undefined {
  return excessOf(
    command,
    dataBytes(command),
    TRANSACTION_CHECKS_MAX,
    TRANSACTION_OPERATIONS_MAX,
    TRANSACTION_BYTES_MAX,
  );
}

function excessOf(
  { checks, operations }: Steps,
  bytes: number,
  checksMax: number,
  operationsMax: number,
  bytesMax: number,
): Problem | undefined {
  return (
    countProblem('checks in the transaction', checks.length, checksMax) ??
    countProblem('operations in the transaction', operations.length, operationsMax) ??
    (bytes > bytesMax ? tooLarge('transaction', bytes, bytesMax) : undefined)
  );
}

function namesHiddenKey(command: Steps): boolean {
  return stepsDefinition.scope(command).some((key) => isHidden(key));
}

function stepsProblem({ key, checks, operations }: Steps, limits: KeyLimits): Problem | undefined {
  let problem = keyValueProblem(key, 0, limits);
  for (const check of checks) problem ??= checkProblem(check, limits);
  for (const operation of operations) problem ??= stepProblem(operation, limits);
  return problem;
}

function checkProblem(check: TransactionCheck, limits: KeyLimits): Problem | undefined {
  const problem = keyValueProblem(check.key, check.type === 'value' ? check.value.length : 0, limits);
  if (problem !== undefined) return problem;
  if (check.type === 'lock') return integerProblem('a fencing token', check.token, 1, Number.MAX_SAFE_INTEGER);
  return check.type === 'version' ? integerProblem('a version', check.version, 0, Number.MAX_SAFE_INTEGER) : undefined;
}

function stepProblem(operation: TransactionOperation, limits: KeyLimits): Problem | undefined {
  return (
    keyValueProblem(operation.key, operation.type === 'put' ? operation.value.length : 0, limits) ??
    (operation.type === 'add' ? addProblem(operation) : undefined) ??
    ('expiry' in operation ? expiryProblem(operation.expiry) : undefined)
  );
}

function addProblem({ delta, min, max }: Extract<TransactionOperation, { type: 'add' }>): Problem | undefined {
  const tooWide = [delta, min, max].find((number) => number !== undefined && BigInt.asIntN(64, number) !== number);
  if (tooWide !== undefined) return badRequest(`${tooWide} does not fit into a signed 64-bit number`);
  return min !== undefined && max !== undefined && min > max ? badRequest(`min ${min} is above max ${max}`) : undefined;
}
