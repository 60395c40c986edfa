/**
 * The `atomic` command: checks and operations on the keys of one group, executed all or nothing at one revision. The
 * checks come first. The operations follow in order, and each sees the effects of the earlier ones.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import type { GroupId } from '../ids.ts';
import type { Layout } from '../layout/layout.ts';
import { groupOfKey } from '../layout/partitions.ts';
import { hasRule } from '../settings/features.ts';
import {
  EXTENDED_TRANSACTION_BYTES_MAX,
  EXTENDED_TRANSACTION_STEPS_MAX,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_CHECKS_MAX,
  TRANSACTION_OPERATIONS_MAX,
} from '../settings/limits.ts';
import type { BasicResult } from './basic-commands.ts';
import { basicResults } from './basic-commands.ts';
import type { CommandDefinition, KeyLimits, ReplyDefinition, ResultDefinitions } from './definitions.ts';
import { badRequest, countProblem, integerProblem, keyValueProblem, tooLarge } from './definitions.ts';
import type { Expiry } from './expiry.ts';
import { expiryProblem, readExpiry, writeExpiry } from './expiry.ts';
import { anyBytes, readKind, readOptionalBytes, writeOptionalBytes } from '../encoding/fields.ts';
import type { Problem } from '../errors/problem.ts';
import type { ValueAnswer } from './get.ts';
import { valueAnswer } from './get.ts';
import { scopeOfIndex } from './index-registration.ts';
import type { Coverage, IndexCheck, IndexOperation } from './index-steps.ts';
import {
  coverageBytes,
  coverageProblem,
  indexCheckTypes,
  indexOperationTypes,
  indexStepBytes,
  indexStepProblem,
  isIndexStep,
  readCoverage,
  readIndexCheck,
  readIndexOperation,
  writeCoverage,
  writeIndexStep,
} from './index-steps.ts';
import { isHidden } from '../keys/hidden-keys.ts';
import type { Version } from '../keys/records.ts';

/** @internal */
export type TransactionCheck =
  /** Version 0 expects the key to be absent. */
  | { readonly type: 'version'; readonly key: Uint8Array; readonly version: Version }
  | { readonly type: 'exists'; readonly key: Uint8Array }
  | { readonly type: 'value'; readonly key: Uint8Array; readonly value: Uint8Array }
  /** The claim with this fencing token holds the lock named `key`. Otherwise the command fails with `lock-lost`. */
  | { readonly type: 'lock'; readonly key: Uint8Array; readonly token: Version }
  /** The key is absent or has this value: a unique entry is free, or names this record. */
  | { readonly type: 'absent-or-value'; readonly key: Uint8Array; readonly value: Uint8Array }
  | IndexCheck
  | ChainCheck;

/**
 * Lets a client send commits that depend on each other in one request. Position 0 always passes. A later one passes if
 * the request's previous command had the previous position in the same chain, and has written at the previous revision.
 * Nothing has then changed since that command. `key` only routes the check. @internal
 */
export interface ChainCheck {
  readonly type: 'chain';
  readonly key: Uint8Array;
  readonly chain: number;
  readonly position: number;
}

/** @internal */
export type TransactionOperation =
  | {
      readonly type: 'put';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      readonly expiry: Expiry;
      /** For a record: its entries in the indexes that the transaction maintains. Other indexes mark the record. */
      readonly covers?: readonly Coverage[] | undefined;
      /** For an entry: the sender maintains the index, so the write marks no record. Excludes `covers`. */
      readonly covered?: true | undefined;
    }
  | { readonly type: 'delete'; readonly key: Uint8Array; readonly covered?: true | undefined }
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
  | { readonly type: 'expire'; readonly key: Uint8Array; readonly expiry: Expiry }
  | IndexOperation;

/** A transaction, or one group's branch of it. @internal */
export interface Steps {
  /** The first key that the checks and operations name. It routes the transaction, and a branch keeps it. */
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
const checkTypes = ['version', 'exists', 'value', 'lock', 'absent-or-value', ...indexCheckTypes, 'chain'] as const;
const operationForms = [
  'put',
  'delete',
  'add',
  'get',
  'touch',
  'expire',
  'covering-put',
  'covered-put',
  'covered-delete',
  ...indexOperationTypes,
] as const;
type OperationForm = (typeof operationForms)[number];
const stepResultTypes = ['written', 'deleted', 'added', 'value', 'touched'] as const;

/** The largest encoding of a check or an operation, without its key and value. */
const STEP_BYTES = 40;
/** Stands for the key of a step that is decoded only to be weighed. */
const SKIPPED_KEY = new Uint8Array();

/** What the definitions of all commands with steps have in common. */
export const stepsDefinition = {
  scope: (command) => [...keysOfSteps(command), ...markersOfSteps(command).flatMap(scopeOfIndex)],
  write: (writer, { checks, operations }) => void writer.list(checks, writeCheck).list(operations, writeOperation),
  payloadBytes: (command) => dataBytes(command) + STEP_BYTES * (command.checks.length + command.operations.length),
  problem: transactionProblem,
  // The client may have seen the finalize before this node.
  targetProblem: ({ checks, operations }, { layout }) => {
    if (!hasRule(layout, 'chainChecks') && checks.some(({ type }) => type === 'chain'))
      return { code: 'unavailable', message: 'chained commits need "kvorum cluster finalize" first' };
    if (!hasRule(layout, 'keptCoverage') && operations.some(keepsEntries))
      return { code: 'unavailable', message: 'a put that keeps its entries needs "kvorum cluster finalize" first' };
    return undefined;
  },
  // `touch` and `expire` renew a TTL, or set one.
  grows: ({ operations }) => operations.some(addsData),
  deletes: ({ operations }) => operations.some(({ type }) => type === 'delete' || type === 'delete-entry'),
} satisfies Partial<CommandDefinition<Steps>>;

function keepsEntries(operation: TransactionOperation): boolean {
  return operation.type === 'put' && operation.covers?.some(({ isKept }) => isKept) === true;
}

export const atomicCommand: CommandDefinition<AtomicCommand> = {
  ...stepsDefinition,
  tag: 5,
  displayName: 'a transaction or a write with a TTL, lease or guard',
  read: (reader, key) => {
    const { checks, operations } = readSteps(reader);
    return { type: 'atomic', key, checks, operations };
  },
  skip: skipSteps,
};

/** The keys and lock names that route the transaction and its steps. */
function keysOfSteps(steps: Steps): Uint8Array[] {
  return [steps, ...steps.checks, ...steps.operations].map(({ key }) => key);
}

function markersOfSteps({ checks, operations }: Steps): Uint8Array[] {
  const markers: Uint8Array[] = [];
  for (const step of [...checks, ...operations]) {
    if ('marker' in step) markers.push(step.marker);
    else if (step.type === 'put') for (const { marker } of step.covers ?? []) markers.push(marker);
  }
  return markers;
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
  return new Set(keysOfSteps(steps).map((key) => groupOfKey(layout, key)));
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
  else if ('value' in check) writer.bytes(check.value);
  else if (check.type === 'lock') writer.uint(check.token);
  else if (check.type === 'chain') writer.uint(check.chain).uint(check.position);
  else if (check.type !== 'exists') writeIndexStep(writer, check);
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
    case 'absent-or-value':
      return { type, key, value: reader.bytes(anyBytes) };
    case 'lock':
      return { type, key, token: reader.uint() };
    case 'chain':
      return { type, key, chain: reader.uint(), position: reader.uint() };
    case 'index':
    case 'orphan':
    case 'unlisted':
      return readIndexCheck(reader, type, key);
  }
}

/** A cover without entries only removes a list and a mark, which the sweep must be able to do on a full disk. */
function addsData(operation: TransactionOperation): boolean {
  if (operation.type === 'cover') return operation.entries.length > 0 || operation.isPartial === true;
  return operation.type === 'put' || operation.type === 'add' || operation.type === 'mark';
}

function skipCheck(reader: Reader): number {
  const type = readKind(reader, checkTypes);
  const keyBytes = reader.skipBytes(anyBytes);
  if (type === 'index' || type === 'orphan' || type === 'unlisted')
    return keyBytes + indexStepBytes(readIndexCheck(reader, type, SKIPPED_KEY));
  if (type === 'version' || type === 'lock' || type === 'chain') reader.uint();
  if (type === 'chain') reader.uint();
  return keyBytes + (type === 'value' || type === 'absent-or-value' ? reader.skipBytes(anyBytes) : 0);
}

function formOf(operation: TransactionOperation): OperationForm {
  if (operation.type === 'delete') return operation.covered ? 'covered-delete' : 'delete';
  if (operation.type !== 'put') return operation.type;
  if (operation.covers !== undefined) return 'covering-put';
  return operation.covered ? 'covered-put' : 'put';
}

function writeOperation(writer: Writer, operation: TransactionOperation): void {
  writer.u8(operationForms.indexOf(formOf(operation))).bytes(operation.key);
  if (operation.type === 'put') writer.bytes(operation.value);
  if (operation.type === 'add') {
    writeBound(writer.i64(operation.delta), operation.min);
    writeBound(writer, operation.max);
  }
  if ('expiry' in operation) writeExpiry(writer, operation.expiry);
  else if (isIndexStep(operation)) writeIndexStep(writer, operation);
  if (operation.type === 'put' && operation.covers !== undefined) writer.list(operation.covers, writeCoverage);
}

function readOperation(reader: Reader): TransactionOperation {
  const form = readKind(reader, operationForms);
  return readForm(reader, form, reader.bytes(anyBytes));
}

function readForm(reader: Reader, type: OperationForm, key: Uint8Array): TransactionOperation {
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
    case 'covering-put': {
      const [value, expiry] = [reader.bytes(anyBytes), readExpiry(reader)];
      return { type: 'put', key, value, expiry, covers: reader.list(EXTENDED_TRANSACTION_STEPS_MAX, readCoverage) };
    }
    case 'covered-put':
      return { type: 'put', key, value: reader.bytes(anyBytes), expiry: readExpiry(reader), covered: true };
    case 'covered-delete':
      return { type: 'delete', key, covered: true };
    default:
      return readIndexOperation(reader, type, key);
  }
}

function skipOperation(reader: Reader): number {
  const form = readKind(reader, operationForms);
  const keyBytes = reader.skipBytes(anyBytes);
  if (form === 'delete' || form === 'get') return keyBytes;
  if (form !== 'put' && form !== 'covered-put') return keyBytes + stepBytes(readForm(reader, form, SKIPPED_KEY));
  const valueBytes = reader.skipBytes(anyBytes);
  readExpiry(reader);
  return keyBytes + valueBytes;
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
  for (const check of checks) bytes += stepBytes(check);
  for (const operation of operations) bytes += stepBytes(operation);
  return bytes;
}

/** What a step counts against the limit of a transaction: the size of its keys and its value. @internal */
export function stepBytes(step: TransactionCheck | TransactionOperation): number {
  if (!('value' in step)) return step.key.length + (isIndexStep(step) ? indexStepBytes(step) : 0);
  let bytes = step.key.length + step.value.length;
  if (step.type === 'put' && step.covers !== undefined) for (const each of step.covers) bytes += coverageBytes(each);
  return bytes;
}

function transactionProblem(command: Steps, limits: KeyLimits): Problem | undefined {
  const excess = ordinaryExcess(command);
  return excess === undefined || !namesHiddenKey(command)
    ? (stepsProblem(command, limits) ?? excess)
    : branchProblem(command, limits);
}

/**
 * Returns why a group's branch is invalid, if it is. Applies the limits of an extended transaction, because a group's
 * branch of one need not contain the hidden key that qualifies it.
 */
export function branchProblem(command: Steps, limits: KeyLimits): Problem | undefined {
  const bytes = keysOfSteps(command).reduce((sum, { length }) => sum + extendedOverheadOf(length), dataBytes(command));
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
    (bytes > bytesMax ? tooLarge('request-size', 'transaction', bytes, bytesMax) : undefined)
  );
}

function namesHiddenKey(command: Steps): boolean {
  return keysOfSteps(command).some((key) => isHidden(key));
}

function stepsProblem({ key, checks, operations }: Steps, limits: KeyLimits): Problem | undefined {
  let problem = keyValueProblem(key, 0, limits);
  for (const check of checks) problem ??= checkProblem(check, limits);
  for (const operation of operations) problem ??= stepProblem(operation, limits);
  return problem;
}

function checkProblem(check: TransactionCheck, limits: KeyLimits): Problem | undefined {
  const problem = keyValueProblem(check.key, 'value' in check ? check.value.length : 0, limits);
  if (problem !== undefined) return problem;
  if (isIndexStep(check)) return indexStepProblem(check, limits);
  if (check.type === 'lock') return integerProblem('a fencing token', check.token, 1, Number.MAX_SAFE_INTEGER);
  return check.type === 'version' ? integerProblem('a version', check.version, 0, Number.MAX_SAFE_INTEGER) : undefined;
}

function stepProblem(operation: TransactionOperation, limits: KeyLimits): Problem | undefined {
  return (
    keyValueProblem(operation.key, operation.type === 'put' ? operation.value.length : 0, limits) ??
    (operation.type === 'add' ? addProblem(operation) : undefined) ??
    (operation.type === 'put' ? coversProblem(operation, limits) : undefined) ??
    (isIndexStep(operation) ? indexStepProblem(operation, limits) : undefined) ??
    ('expiry' in operation ? expiryProblem(operation.expiry) : undefined)
  );
}

function coversProblem(
  { key, covers, covered }: Extract<TransactionOperation, { type: 'put' }>,
  limits: KeyLimits,
): Problem | undefined {
  if (covers === undefined) return undefined;
  if (covered) return badRequest('a put writes either a record or an entry');
  let problem = countProblem('indexes of one record', covers.length, TRANSACTION_OPERATIONS_MAX);
  for (const coverage of covers) problem ??= coverageProblem(key, coverage, limits);
  return problem;
}

function addProblem({ delta, min, max }: Extract<TransactionOperation, { type: 'add' }>): Problem | undefined {
  const tooWide = [delta, min, max].find((number) => number !== undefined && BigInt.asIntN(64, number) !== number);
  if (tooWide !== undefined) return badRequest(`${tooWide} does not fit into a signed 64-bit number`);
  return min !== undefined && max !== undefined && min > max ? badRequest(`min ${min} is above max ${max}`) : undefined;
}
