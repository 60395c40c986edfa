/**
 * The commands of a transaction across groups: the one that a client sends, and those of the two-phase commit that its
 * coordinator runs. docs/internals/transactions.md describes the protocol.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import { DecodeError } from '../encoding/codec.ts';
import type { GroupId } from '../ids.ts';
import { METADATA_GROUP } from '../ids.ts';
import {
  INTENTS_PER_GROUP_MAX,
  EXTENDED_TRANSACTION_STEPS_MAX,
  PARTITIONS_MAX,
  TRANSACTION_PARTITIONS_MAX,
} from '../settings/limits.ts';
import type { CommandDefinitions, ResultDefinition, ResultDefinitions } from './definitions.ts';
import { badRequest, countProblem, keylessProblem } from './definitions.ts';
import type { Failed } from './failure.ts';
import { failedResult } from './failure.ts';
import { anyBytes, readKind, readOptionalUint, writeOptionalUint } from '../encoding/fields.ts';
import type { Version } from '../keys/records.ts';
import type { Committed, Rejected, Steps } from './transactions.ts';
import {
  groupsOfSteps,
  readSteps,
  branchProblem,
  skipSteps,
  stepsDefinition,
  transactionResults,
} from './transactions.ts';

/** The outcome of a transaction, or of one group's branch of it. @internal */
export type TransactionOutcome = Committed | Rejected | Failed;

/** Names an intent: its group, and the revision of its `prepare`. @internal */
export interface IntentId {
  readonly group: GroupId;
  readonly revision: Version;
}

/** For each check and each operation of a transaction, the number of the branch that has it. @internal */
export interface Owners {
  readonly checks: readonly number[];
  readonly operations: readonly number[];
}

/**
 * Like `atomic`, for keys in any groups. It goes to its home, the group of `key`, in a request of its own. @internal
 */
export interface DistributedCommand extends Steps {
  readonly type: 'distributed';
  /**
   * Whether another's reservation rejects the transaction, with no failed check, instead of making it wait.
   *
   * @internal
   */
  readonly yields?: true;
}

const branchKinds = ['netted', 'part'] as const;
/** @internal */
export type BranchKind = (typeof branchKinds)[number];

/** Evaluates a group's branch, and stores the result as an intent. @internal */
export interface PrepareCommand extends Steps {
  readonly type: 'prepare';
  readonly home: GroupId;
  /** The revision that the home group had applied when the attempt began. */
  readonly base: Version;
  /**
   * The age of the transaction, which gives its place among those that wait for locks. Undefined if it must not wait.
   */
  readonly ageMs: number | undefined;
  /**
   * The kind of branch. No quota refuses a `netted` branch, or a `part` of a large transaction, because home judges
   * their sum.
   */
  readonly kind?: BranchKind | undefined;
}

/**
 * Evaluates home's branch and decides the transaction. It takes the place of the `distributed` command in the client's
 * session.
 *
 * @internal
 */
export interface DecideCommand extends Steps {
  readonly type: 'decide';
  readonly base: Version;
  /** The intents and the merged outcome of all other branches. */
  readonly others: Verdict;
  /** 0 for home's branch, 1 for the others. */
  readonly owners: Owners;
  /** The keys of the other branches, if the result is stored for an idempotency key. */
  readonly otherKeys?: readonly Uint8Array[] | undefined;
}

/**
 * The revision and time at which the home group committed the intent `revision`. The history records them. @internal
 */
export interface Decision {
  readonly revision: Version;
  readonly decidedAt: Version;
  readonly timeMs: number;
}

/** The revisions of one group's intents, split by whether they commit or abort. @internal */
export interface Fates {
  readonly commit: readonly Version[];
  readonly abort: readonly Version[];
  /** The decisions of the committed intents. */
  readonly decisions?: readonly Decision[] | undefined;
}

/** Applies or drops intents. It ignores those that the group does not have. @internal */
export interface FinishCommand extends Fates {
  readonly type: 'finish';
  readonly key: Uint8Array;
}

/**
 * Asks the home group whether intents of `group` have committed. Those without a commit record can no longer commit
 * afterwards.
 *
 * @internal
 */
export interface ResolveCommand {
  readonly type: 'resolve';
  readonly key: Uint8Array;
  readonly group: GroupId;
  /** The kind of the intents: `part` if they are parts. */
  readonly kind?: BranchKind | undefined;
  readonly intents: readonly { readonly revision: Version; readonly base: Version }[];
}

/** Deletes the commit records of intents that `group` has applied. @internal */
export interface ForgetCommand {
  readonly type: 'forget';
  readonly key: Uint8Array;
  readonly group: GroupId;
  readonly revisions: readonly Version[];
}

/** @internal */
export type TwoPhaseCommand =
  | DistributedCommand
  | PrepareCommand
  | DecideCommand
  | FinishCommand
  | ResolveCommand
  | ForgetCommand;

/** The result of `prepare`, `decide` and `distributed`: an outcome, and the intents that it rests on. @internal */
export interface Verdict {
  readonly type: 'verdict';
  readonly outcome: TransactionOutcome;
  readonly intents: readonly IntentId[];
  /**
   * In a vote, from cluster version 4: the earliest time that the transaction may have in the history. No client gets
   * it.
   */
  readonly timeMs?: number | undefined;
  readonly version?: undefined;
}

/** The result of `resolve`. That of `finish` lists the parts that are left, and that of `forget` nothing. @internal */
export interface Settled extends Fates {
  readonly type: 'settled';
  readonly version?: undefined;
}

const feature = { displayName: 'a transaction across partitions', metricLabel: 'atomic' } as const;
const internal = { ...feature, isInternal: true, isGroupAddressed: true, scope: 'group' } as const;
/**
 * What the commands that release locks and delete commit records have in common: neither overload nor a full disk may
 * refuse them.
 */
const cleanup = { ...internal, hasPriority: true, problem: keylessProblem, grows: () => false } as const;

/** The largest encoding of a revision, with its group or base. */
export const ITEM_BYTES = 16;
/**
 * The marker that takes the place of a list's length if a field of cluster version 4 or 5 precedes the list. No list is
 * that long.
 */
const EXTENDED = 2 ** 14 - 1;
/** The latest time that a `Date` can hold. */
export const TIME_MS_MAX = 8.64e15;

export const twoPhaseCommands: CommandDefinitions<TwoPhaseCommand> = {
  distributed: {
    ...stepsDefinition,
    ...feature,
    tag: 16,
    write: (writer, command) => stepsDefinition.write(command.yields ? writer.uint(EXTENDED) : writer, command),
    read: (reader, key) => {
      const yields = reader.takeMarker(EXTENDED);
      const { checks, operations } = readSteps(reader);
      return yields
        ? { type: 'distributed', key, checks, operations, yields }
        : { type: 'distributed', key, checks, operations };
    },
    skip: (reader) => {
      reader.takeMarker(EXTENDED);
      return skipSteps(reader);
    },
    targetProblem: (command, { layout }) =>
      countProblem('partitions in the transaction', groupsOfSteps(layout, command).size, TRANSACTION_PARTITIONS_MAX),
  },
  prepare: {
    ...stepsDefinition,
    ...internal,
    tag: 17,
    problem: branchProblem,
    write: (writer, command) => {
      writeOptionalUint(writeKindAndGroup(writer, command.kind, command.home).uint(command.base), command.ageMs);
      stepsDefinition.write(writer, command);
    },
    read: (reader, key) => {
      const [[kind, home], base, ageMs] = [readKindAndGroup(reader), reader.uint(), readOptionalUint(reader)];
      const { checks, operations } = readSteps(reader);
      return { type: 'prepare', key, home, base, ageMs, kind, checks, operations };
    },
    skip: (reader) => {
      readKindAndGroup(reader);
      reader.uint();
      readOptionalUint(reader);
      return skipSteps(reader);
    },
    // An intent whose home group does not exist could never be resolved.
    targetProblem: ({ home }, { layout }) =>
      home < layout.groups.length ? undefined : badRequest(`there is no group ${home}`),
  },
  decide: {
    ...stepsDefinition,
    ...internal,
    tag: 18,
    problem: branchProblem,
    write: (writer, command) => {
      const { base, others, owners, otherKeys } = command;
      twoPhaseResults.verdict.write(writer.uint(base), others);
      if (otherKeys !== undefined) writer.uint(EXTENDED).list(otherKeys, (w, key) => w.bytes(key));
      stepsDefinition.write(writer.list(owners.checks, writeUint).list(owners.operations, writeUint), command);
    },
    read: (reader, key) => {
      const [base, others] = [reader.uint(), twoPhaseResults.verdict.read(reader)];
      const [otherKeys, ofChecks] = readExtendedList(reader, readKeys, EXTENDED_TRANSACTION_STEPS_MAX, readOwner);
      const owners = { checks: ofChecks, operations: reader.list(EXTENDED_TRANSACTION_STEPS_MAX, readOwner) };
      const { checks, operations } = readSteps(reader);
      return { type: 'decide', key, base, others, owners, otherKeys, checks, operations };
    },
    payloadBytes: (command) => {
      const { others, owners, otherKeys = [] } = command;
      const items = others.intents.length + 2 * (owners.checks.length + owners.operations.length);
      const keyBytes = otherKeys.reduce((sum, key) => sum + key.length, 0);
      return stepsDefinition.payloadBytes(command) + valueBytesOf(others.outcome) + keyBytes + ITEM_BYTES * items;
    },
  },
  finish: {
    ...cleanup,
    tag: 19,
    write: writeFates,
    read: (reader, key) => ({ type: 'finish', key, ...readFates(reader) }),
    payloadBytes: ({ commit, abort, decisions = [] }) =>
      ITEM_BYTES * (commit.length + abort.length + 2 * decisions.length),
  },
  resolve: {
    ...cleanup,
    tag: 20,
    write: (writer, { kind, group, intents }) =>
      void writeKindAndGroup(writer, kind, group).list(
        intents,
        (w, { revision, base }) => void w.uint(revision).uint(base),
      ),
    read: (reader, key) => {
      const [kind, group] = readKindAndGroup(reader);
      const intents = reader.list(INTENTS_PER_GROUP_MAX, (r) => ({ revision: r.uint(), base: r.uint() }));
      return { type: 'resolve', key, group, kind, intents };
    },
    payloadBytes: ({ intents }) => ITEM_BYTES * intents.length,
  },
  forget: {
    ...cleanup,
    tag: 21,
    write: (writer, { group, revisions }) => void writer.uint(group).list(revisions, writeUint),
    read: (reader, key) => ({ type: 'forget', key, group: readDataGroup(reader), revisions: readRevisions(reader) }),
    payloadBytes: ({ revisions }) => ITEM_BYTES * revisions.length,
  },
};

const outcomeTypes = ['committed', 'rejected', 'failed'] as const;
const outcomes: Readonly<Record<TransactionOutcome['type'], ResultDefinition<TransactionOutcome>>> = {
  ...transactionResults,
  failed: failedResult,
};

export const twoPhaseResults: ResultDefinitions<Verdict | Settled> = {
  verdict: {
    tag: 15,
    write: (writer, { outcome, intents, timeMs }) => {
      const kind = outcomeTypes.indexOf(outcome.type) + (timeMs === undefined ? 0 : outcomeTypes.length);
      outcomes[outcome.type].write(writer.u8(kind), outcome);
      writer.list(intents, (w, { group, revision }) => void w.uint(group).uint(revision));
      if (timeMs !== undefined) writer.uint(timeMs);
    },
    read: (reader) => {
      const kind = reader.uint(2 * outcomeTypes.length - 1);
      const outcome = outcomes[outcomeTypes[kind % outcomeTypes.length] as TransactionOutcome['type']].read(reader);
      const intents = reader.list(TRANSACTION_PARTITIONS_MAX, (r) => ({ group: readDataGroup(r), revision: r.uint() }));
      if (kind < outcomeTypes.length) return { type: 'verdict', outcome, intents };
      return { type: 'verdict', outcome, intents, timeMs: reader.uint(TIME_MS_MAX) };
    },
    outcome: ({ outcome }) => outcomes[outcome.type].outcome?.(outcome) ?? 'ok',
  },
  settled: {
    tag: 16,
    write: writeFates,
    read: (reader) => ({ type: 'settled', ...readFates(reader) }),
  },
};

/** The size of the values that the outcome returns. @internal */
export function valueBytesOf(outcome: TransactionOutcome): number {
  let bytes = 0;
  if (outcome.type === 'rejected') for (const { value } of outcome.failed) bytes += value?.length ?? 0;
  if (outcome.type !== 'committed') return bytes;
  for (const result of outcome.results) if (result.type === 'value') bytes += result.found?.value.length ?? 0;
  return bytes;
}

function writeUint(writer: Writer, value: number): void {
  writer.uint(value);
}

function writeFates(writer: Writer, { commit, abort, decisions }: Fates): void {
  if (decisions !== undefined)
    writer.uint(EXTENDED).list(decisions, (w, each) => w.uint(each.revision).uint(each.decidedAt).uint(each.timeMs));
  writer.list(commit, writeUint).list(abort, writeUint);
}

function readFates(reader: Reader): Fates {
  const [decisions, commit] = readExtendedList(reader, readDecisions, INTENTS_PER_GROUP_MAX, (r) => r.uint());
  return { commit, abort: readRevisions(reader), ...(decisions && { decisions }) };
}

/** Reads a list, and the field that precedes it if it is marked as `EXTENDED`. */
function readExtendedList<Field>(
  reader: Reader,
  readField: (reader: Reader) => Field,
  lengthMax: number,
  readItem: (reader: Reader) => number,
): [Field | undefined, number[]] {
  const length = reader.uint();
  if (length === EXTENDED) return [readField(reader), reader.list(lengthMax, readItem)];
  if (length > lengthMax) throw new DecodeError(`a list of ${length} items is too long`);
  const items: number[] = [];
  while (items.length < length) items.push(readItem(reader));
  return [undefined, items];
}

function readDecisions(reader: Reader): Decision[] {
  return reader.list(INTENTS_PER_GROUP_MAX, (r) => ({
    revision: r.uint(),
    decidedAt: r.uint(),
    timeMs: r.uint(TIME_MS_MAX),
  }));
}

function readKeys(reader: Reader): Uint8Array[] {
  return reader.list(2 * EXTENDED_TRANSACTION_STEPS_MAX, (r) => r.bytes(anyBytes));
}

function readOwner(reader: Reader): number {
  return reader.uint(1);
}

function readRevisions(reader: Reader): Version[] {
  return reader.list(INTENTS_PER_GROUP_MAX, (r) => r.uint());
}

/**
 * Writes a group, and its kind of branch if it has one. A kind precedes the group, after a 0, which is no data group.
 *
 * @internal
 */
export function writeKindAndGroup(writer: Writer, kind: BranchKind | undefined, group: GroupId): Writer {
  return (kind === undefined ? writer : writer.uint(0).u8(branchKinds.indexOf(kind))).uint(group);
}

/** @internal */
export function readKindAndGroup(reader: Reader): [BranchKind | undefined, GroupId] {
  const group = reader.uint(PARTITIONS_MAX);
  return group === 0 ? [readKind(reader, branchKinds), readDataGroup(reader)] : [undefined, group];
}

/**
 * Nodes send commands to the groups that intents and commit records name, and the metadata group's log must get none of
 * them.
 *
 * @internal
 */
export function readDataGroup(reader: Reader): GroupId {
  const group = reader.uint(PARTITIONS_MAX);
  if (group === METADATA_GROUP) throw new DecodeError('the metadata group takes part in no transaction');
  return group;
}
