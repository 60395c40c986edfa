/** The query for a page of a group's past changes, and the commands that change how many of them the group keeps. */
import type { Reader, Writer } from '../encoding/codec.ts';
import type { GroupId } from '../ids.ts';
import {
  HISTORY_AGE_MS_DEFAULT,
  HISTORY_AGE_MS_MAX,
  HISTORY_AGE_MS_MIN,
  HISTORY_BYTES_DEFAULT,
  HISTORY_BYTES_MAX,
  HISTORY_PREFIX_BYTES_MAX,
  HISTORY_PREFIXES_MAX,
  PARTITIONS_MAX,
} from '../settings/limits.ts';
import type { AnswerDefinition, CommandDefinition, Definition, ResultDefinition } from './definitions.ts';
import { countProblem, integerProblem, keylessProblem, rangeProblem, rangeScope, tooLarge } from './definitions.ts';
import {
  anyBytes,
  readExtendedBool,
  readKind,
  readOptionalBytes,
  readOptionalUint,
  writeExtendedBool,
  writeOptionalBytes,
  writeOptionalUint,
} from '../encoding/fields.ts';
import type { Problem } from '../errors/problem.ts';
import type { ChangeDetails, HistoryReach } from './history-details.ts';
import { readDeadlines, readDetails, readReach, writeDeadlines, writeDetails, writeReach } from './history-details.ts';
import type { Version, Versioned } from '../keys/records.ts';
import { readFound, writeFound } from '../keys/records.ts';
import type { Paged } from './page-run.ts';
import { PAGE_KEYS_MAX } from './scan.ts';

/** The longest name of an access token. @internal */
export const AUTHOR_BYTES_MAX = 64;

/** The first kinds of `changeKinds`, with the same tags. @internal */
export const pastKinds = ['put', 'delete', 'expired'] as const;

/** A position in a group's history. It is the same on every member. @internal */
export interface HistoryPosition {
  readonly segment: number;
  readonly offset: number;
}

/** Asks for the changes of the keys in [key, end), newest first. `key` may be empty. @internal */
export interface HistoryQuery extends Paged {
  readonly type: 'history';
  readonly key: Uint8Array;
  readonly end: Uint8Array | undefined;
  /** Undefined for the first page. */
  readonly before: HistoryPosition | undefined;
  /** Leaves out the changes with an earlier wall-clock time. */
  readonly sinceWallMs: number;
  /** Selects only the changes that wrote this version, or that replaced it and retained its value. */
  readonly version: Version | undefined;
  readonly changesMax: number;
  /** Also asks for the details of each change, and for the reach. */
  readonly isDetailed?: true | undefined;
  /** With `isDetailed`, also asks for the deadlines and the log time. */
  readonly hasDeadlines?: true | undefined;
  /** Asks for the keys of this descendant, or for `MOVED_KEYS`, in place of the group's own. */
  readonly heir?: GroupId | undefined;
}

/** The `heir` that stands for all descendants. No data group has this id. @internal */
export const MOVED_KEYS: GroupId = 0;

/** The part of a child's history that precedes its split, and that the parent stores. @internal */
export interface InheritedHistory {
  readonly parent: GroupId;
  /** The first segment that the child stores itself. */
  readonly firstSegment: number;
  /** No inherited change has a higher revision, or a later time. */
  readonly revision: Version;
  readonly timeMs: number;
}

/** @internal */
export interface PastChange {
  readonly position: HistoryPosition;
  readonly type: (typeof pastKinds)[number];
  readonly key: Uint8Array;
  readonly revision: Version;
  /** The time of the change on the proposing leader's clock; from cluster version 4, on the group's hybrid clock. */
  readonly wallMs: number;
  /** The name of the sender's token; empty for an anonymous client and for an expiry. */
  readonly author: string;
  /** Only a put has one. */
  readonly value: Uint8Array | undefined;
  /** What the change replaced, if the key existed and the group has kept its value. */
  readonly previous: Versioned | undefined;
  readonly details?: ChangeDetails | undefined;
}

/** @internal */
export interface HistoryAnswer {
  readonly type: 'history';
  readonly changes: readonly PastChange[];
  /** The `before` of the next page; undefined on the last one. Any page can be empty. */
  readonly next: HistoryPosition | undefined;
  /** How far back the history is complete. Present if the query is detailed. Every change then has its details. */
  readonly reach?: HistoryReach | undefined;
  /** The group's log time. Present if the query asks for deadlines, which the details then have. */
  readonly logMs?: number | undefined;
  /** Present if the history continues at the parent. `reach` then holds only as far as the parent's does. */
  readonly inherited?: InheritedHistory | undefined;
}

/** How much history a group keeps. @internal */
export interface HistoryPolicy {
  readonly isEnabled: boolean;
  readonly ageMs: number;
  /** The size limit of the history, shared equally among the data groups. */
  readonly bytes: number;
  /** The prefixes under which a change always keeps the value that it replaces. */
  readonly prefixes: readonly Uint8Array[];
  /** The prefixes under which changes are not recorded. */
  readonly excluded?: readonly Uint8Array[] | undefined;
}

/** @internal */
export const DEFAULT_HISTORY_POLICY: HistoryPolicy = {
  isEnabled: true,
  ageMs: HISTORY_AGE_MS_DEFAULT,
  bytes: HISTORY_BYTES_DEFAULT,
  prefixes: [],
};

/** Changes the fields of the policy that it names. Needs the role admin. Result: `history-policy`. @internal */
export type HistorySetCommand = {
  readonly type: 'history-set';
  /** Empty. */
  readonly key: Uint8Array;
  /** Also drops all changes so far. */
  readonly purges: boolean;
  /** Whether the sender knows `excluded`, so the command may have that field, and the result has it. */
  readonly isDetailed?: true | undefined;
} & { readonly [Name in keyof HistoryPolicy]: HistoryPolicy[Name] | undefined };

/** Reads the history's settings, as a `history-set` that changes no field. @internal */
export const READ_HISTORY_POLICY: HistorySetCommand = {
  type: 'history-set',
  key: new Uint8Array(),
  purges: false,
  isEnabled: undefined,
  ageMs: undefined,
  bytes: undefined,
  prefixes: undefined,
};

/**
 * Delays the trimming of a group's history while a revert of the range from `key` to `end` runs. Result: `written`.
 *
 * @internal
 */
export interface HistoryHoldCommand {
  readonly type: 'history-hold';
  readonly key: Uint8Array;
  readonly end: Uint8Array | undefined;
  /** Distinguishes the holds of one principal. */
  readonly id: number;
  /** Whether the history is held. False ends the hold. */
  readonly isHeld: boolean;
}

/** @internal */
export interface HistoryPolicyResult extends HistoryPolicy {
  readonly type: 'history-policy';
  readonly retainedBytes: number;
  /** The time until the last hold lapses; 0 without one. It is sent only with `excluded`. */
  readonly heldForMs?: number | undefined;
  readonly version?: undefined;
}

const feature = { displayName: 'history', isGroupAddressed: true } as const;

export const historyQuery: Definition<HistoryQuery> = {
  ...feature,
  tag: 6,
  metricLabel: 'scan',
  scope: rangeScope,
  write: (writer, { end, before, sinceWallMs, version, changesMax, isDetailed, hasDeadlines, heir }) => {
    writeOptionalBytes(writer, end);
    writeOptionalPosition(writer, before, { isDetailed, hasDeadlines }, heir !== undefined);
    if (heir !== undefined) writer.uint(heir);
    writeOptionalUint(writer.uint(sinceWallMs), version);
    writer.uint(changesMax);
  },
  read: (reader, key) => {
    const end = readOptionalBytes(reader);
    const [before, detail, hasHeir] = readOptionalPosition(reader);
    const heir = hasHeir && { heir: reader.uint(PARTITIONS_MAX) };
    const [sinceWallMs, version, changesMax] = [reader.uint(), readOptionalUint(reader), reader.uint()];
    return { type: 'history', key, end, before, sinceWallMs, version, changesMax, ...detail, ...heir };
  },
  problem: (query, limits) =>
    rangeProblem(query, limits) ??
    integerProblem('the number of changes in a page', query.changesMax, 1, PAGE_KEYS_MAX),
};

const CHANGE_HEAD_BYTES = 32;

/** The approximate size of a change in a reply. @internal */
export function pastChangeBytes({ key, author, value, previous }: PastChange): number {
  return CHANGE_HEAD_BYTES + key.length + author.length + (value?.length ?? 0) + (previous?.value.length ?? 0);
}

export const historyAnswer: AnswerDefinition<HistoryAnswer> = {
  write: (writer, { changes, next, reach, logMs, inherited }) => {
    const detail = { isDetailed: reach !== undefined || undefined, hasDeadlines: logMs !== undefined || undefined };
    writeOptionalPosition(writer.list(changes, writeChange), next, detail, inherited !== undefined);
    if (inherited !== undefined) writeInheritedHistory(writer, inherited);
    if (reach === undefined) return;
    writeReach(writer, reach);
    for (const { details } of changes) writeDetails(writer, details as ChangeDetails);
    if (logMs === undefined) return;
    writer.uint(logMs);
    for (const { details } of changes) writeDeadlines(writer, details as ChangeDetails);
  },
  read: (reader) => {
    const changes = reader.list(PAGE_KEYS_MAX, readChange);
    const [next, { isDetailed, hasDeadlines }, isChild] = readOptionalPosition(reader);
    const page = {
      type: 'history',
      changes,
      next,
      ...(isChild && { inherited: readInheritedHistory(reader) }),
    } as const;
    if (!isDetailed) return page;
    const reach = readReach(reader);
    for (const change of changes) Object.assign(change, { details: readDetails(reader) });
    if (!hasDeadlines) return { ...page, reach };
    const logMs = reader.uint();
    for (const { details } of changes) Object.assign(details as ChangeDetails, readDeadlines(reader));
    return { ...page, reach, logMs };
  },
  payloadBytes: ({ changes }) => changes.reduce((sum, change) => sum + pastChangeBytes(change), 0),
};

export const historySetCommand: CommandDefinition<HistorySetCommand> = {
  ...feature,
  tag: 22,
  metricLabel: 'delete-range',
  scope: 'group',
  write: (writer, { purges, isEnabled, ageMs, bytes, prefixes, isDetailed, excluded }) => {
    writeOptionalUint(writer.bool(purges), isEnabled === undefined ? undefined : Number(isEnabled));
    writeOptionalUint(writer, ageMs);
    writeOptionalUint(writer, bytes);
    writeExtendedBool(writer, prefixes !== undefined, isDetailed === true);
    if (prefixes !== undefined) writePrefixes(writer, prefixes);
    if (isDetailed !== true) return;
    writer.bool(excluded !== undefined);
    if (excluded !== undefined) writePrefixes(writer, excluded);
  },
  read: (reader, key) => ({
    type: 'history-set',
    key,
    purges: reader.bool(),
    isEnabled: reader.bool() ? reader.bool() : undefined,
    ageMs: readOptionalUint(reader),
    bytes: readOptionalUint(reader),
    ...readChangedPrefixes(reader),
  }),
  payloadBytes: ({ prefixes = [], excluded = [] }) =>
    [...prefixes, ...excluded].reduce((sum, prefix) => sum + prefix.length, 0),
  problem: (command) => keylessProblem(command) ?? policyProblem(command),
  grows: () => false,
  needsAdmin: () => true,
  auditText: ({ purges, isEnabled, ageMs, bytes, prefixes, excluded }) => {
    const lists = { prefixes: prefixes?.length, excluded: excluded?.length };
    const changed = JSON.stringify({ enabled: isEnabled, ageMs, bytes, ...lists });
    if (purges) return 'purge of the history';
    return changed === '{}' ? undefined : `change of the history settings: ${changed}`;
  },
};

export const historyHoldCommand: CommandDefinition<HistoryHoldCommand> = {
  ...feature,
  tag: 24,
  metricLabel: 'delete-range',
  scope: rangeScope,
  write: (writer, { end, id, isHeld }) => writeOptionalBytes(writer.uint(id).bool(isHeld), end),
  read: (reader, key) => ({
    type: 'history-hold',
    key,
    id: reader.uint(),
    isHeld: reader.bool(),
    end: readOptionalBytes(reader),
  }),
  payloadBytes: ({ end }) => end?.length ?? 0,
  problem: rangeProblem,
  grows: () => false,
};

export const historyPolicyResult: ResultDefinition<HistoryPolicyResult> = {
  tag: 17,
  write: (writer, result) => {
    writeHistoryPolicy(writer.uint(result.retainedBytes), result);
    if (result.excluded !== undefined) writer.uint(result.heldForMs ?? 0);
  },
  read: (reader) => {
    const result = { type: 'history-policy', retainedBytes: reader.uint(), ...readHistoryPolicy(reader) } as const;
    return result.excluded === undefined ? result : { ...result, heldForMs: reader.uint() };
  },
};

/** @internal */
export function writeHistoryPolicy(writer: Writer, policy: HistoryPolicy): void {
  const { isEnabled, ageMs, bytes, prefixes, excluded } = policy;
  writeExtendedBool(writer, isEnabled, excluded !== undefined);
  writePrefixes(writer.uint(ageMs).uint(bytes), prefixes);
  if (excluded !== undefined) writePrefixes(writer, excluded);
}

/** @internal */
export function readHistoryPolicy(reader: Reader): HistoryPolicy {
  const [isEnabled, hasExcluded] = readExtendedBool(reader);
  const policy = { isEnabled, ageMs: reader.uint(), bytes: reader.uint(), prefixes: readPrefixes(reader) };
  return hasExcluded ? { ...policy, excluded: readPrefixes(reader) } : policy;
}

/** @internal */
export function writeInheritedHistory(writer: Writer, inherited: InheritedHistory): void {
  writer.uint(inherited.parent).uint(inherited.firstSegment).uint(inherited.revision).uint(inherited.timeMs);
}

/** @internal */
export function readInheritedHistory(reader: Reader): InheritedHistory {
  return {
    parent: reader.uint(PARTITIONS_MAX),
    firstSegment: reader.uint(),
    revision: reader.uint(),
    timeMs: reader.uint(),
  };
}

function readChangedPrefixes(reader: Reader): Pick<HistorySetCommand, 'prefixes' | 'isDetailed' | 'excluded'> {
  const [hasPrefixes, isDetailed] = readExtendedBool(reader);
  const prefixes = hasPrefixes ? readPrefixes(reader) : undefined;
  if (!isDetailed) return { prefixes };
  return { prefixes, isDetailed, excluded: reader.bool() ? readPrefixes(reader) : undefined };
}

function policyProblem({
  ageMs = HISTORY_AGE_MS_MIN,
  bytes = 1,
  prefixes = [],
  excluded = [],
}: HistorySetCommand): Problem | undefined {
  const long = [...prefixes, ...excluded].find(({ length }) => length > HISTORY_PREFIX_BYTES_MAX);
  return (
    integerProblem('the age of the history in milliseconds', ageMs, HISTORY_AGE_MS_MIN, HISTORY_AGE_MS_MAX) ??
    integerProblem('the size of the history in bytes', bytes, 1, HISTORY_BYTES_MAX) ??
    countProblem('prefixes with previous values', prefixes.length, HISTORY_PREFIXES_MAX, 'table-full') ??
    countProblem('prefixes without history', excluded.length, HISTORY_PREFIXES_MAX, 'table-full') ??
    (long && tooLarge('key-size', 'prefix', long.length, HISTORY_PREFIX_BYTES_MAX))
  );
}

function writePrefixes(writer: Writer, prefixes: readonly Uint8Array[]): void {
  writer.list(prefixes, (w, prefix) => w.bytes(prefix));
}

/** Copies the prefixes out of the frame, because a group retains them. */
function readPrefixes(reader: Reader): Uint8Array[] {
  return reader.list(PAGE_KEYS_MAX, (r) => new Uint8Array(r.bytes(anyBytes)));
}

type Detail = Pick<HistoryQuery, 'isDetailed' | 'hasDeadlines'>;

/** The levels of detail, by their codes. The byte that announces a position adds twice the code. */
const DETAILS: readonly Detail[] = [{}, { isDetailed: true }, { isDetailed: true, hasDeadlines: true }];
/** What that byte adds if a query's `heir`, or an answer's `inherited`, follows the position. */
const SPLIT_CODE = 2 * DETAILS.length;

function writeOptionalPosition(
  writer: Writer,
  position: HistoryPosition | undefined,
  detail: Detail,
  isSplit: boolean,
): void {
  const level = detail.isDetailed ? (detail.hasDeadlines ? 2 : 1) : 0;
  writer.u8((isSplit ? SPLIT_CODE : 0) + 2 * level + Number(position !== undefined));
  if (position !== undefined) writer.uint(position.segment).uint(position.offset);
}

function readOptionalPosition(
  reader: Reader,
): [position: HistoryPosition | undefined, detail: Detail, isSplit: boolean] {
  const code = reader.uint(2 * SPLIT_CODE - 1);
  const position = code % 2 === 1 ? readPosition(reader) : undefined;
  return [position, DETAILS[(code % SPLIT_CODE) >> 1] as Detail, code >= SPLIT_CODE];
}

function readPosition(reader: Reader): HistoryPosition {
  return { segment: reader.uint(), offset: reader.uint() };
}

function writeChange(writer: Writer, change: PastChange): void {
  const { position, type, key, revision, wallMs, author } = change;
  writer.uint(position.segment).uint(position.offset).u8(pastKinds.indexOf(type));
  writeOptionalBytes(writer.bytes(key).uint(revision).uint(wallMs).text(author), change.value);
  writeFound(writer, change.previous);
}

function readChange(reader: Reader): PastChange {
  return {
    position: readPosition(reader),
    type: readKind(reader, pastKinds),
    key: reader.bytes(anyBytes),
    revision: reader.uint(),
    wallMs: reader.uint(),
    author: reader.text(AUTHOR_BYTES_MAX),
    value: readOptionalBytes(reader),
    previous: readFound(reader),
  };
}
