/** The query for a page of a group's past changes, and the command that changes how many of them the group keeps. */
import type { Reader, Writer } from '../codec.ts';
import {
  HISTORY_AGE_MS_MAX,
  HISTORY_AGE_MS_MIN,
  HISTORY_BYTES_MAX,
  HISTORY_PREFIX_BYTES_MAX,
  HISTORY_PREFIXES_MAX,
} from '../limits.ts';
import type { AnswerDefinition, CommandDefinition, Definition, Problem, ResultDefinition } from './definitions.ts';
import { countProblem, integerProblem, keylessProblem, rangeProblem, rangeScope, tooLarge } from './definitions.ts';
import {
  anyBytes,
  readFound,
  readKind,
  readOptionalBytes,
  readOptionalUint,
  writeFound,
  writeOptionalBytes,
  writeOptionalUint,
} from './fields.ts';
import type { Version, Versioned } from './records.ts';
import { PAGE_KEYS_MAX } from './scan.ts';

/** The longest name of an access token. @internal */
export const AUTHOR_BYTES_MAX = 64;

/** The first kinds of `changeKinds`, with the same tags. @internal */
export const pastKinds = ['put', 'delete', 'expired'] as const;

/** A place in a group's history. It means the same at every member. @internal */
export interface HistoryPosition {
  readonly segment: number;
  readonly offset: number;
}

/** Asks for the changes of the keys from `key`, which may be empty, to before `end`, newest first. @internal */
export interface HistoryQuery {
  readonly type: 'history';
  readonly key: Uint8Array;
  readonly end: Uint8Array | undefined;
  /** Undefined for the first page. */
  readonly before: HistoryPosition | undefined;
  /** Leaves out the changes with an earlier wall-clock time. */
  readonly sinceWallMs: number;
  /** Only the changes that made this version, or that replaced it and kept its value. */
  readonly version: Version | undefined;
  readonly changesMax: number;
}

/** @internal */
export interface PastChange {
  readonly position: HistoryPosition;
  readonly type: (typeof pastKinds)[number];
  readonly key: Uint8Array;
  readonly revision: Version;
  /** By the clock of the leader that proposed the change. */
  readonly wallMs: number;
  /** The name of the sender's token; empty for an anonymous client and for an expiry. */
  readonly author: string;
  /** Only a put has one. */
  readonly value: Uint8Array | undefined;
  /** What the change replaced, if the key existed and the group keeps previous values for it. */
  readonly previous: Versioned | undefined;
}

/** @internal */
export interface HistoryAnswer {
  readonly type: 'history';
  readonly changes: readonly PastChange[];
  /** The `before` of the next page; undefined on the last one. Any page can be empty. */
  readonly next: HistoryPosition | undefined;
}

/** How much history a group keeps. @internal */
export interface HistoryPolicy {
  readonly isEnabled: boolean;
  readonly ageMs: number;
  /** For all data groups together. Each has an equal share. */
  readonly bytes: number;
  /** A change of a key with one of these prefixes also keeps the value that it replaces. */
  readonly prefixes: readonly Uint8Array[];
}

/** Changes the fields of the policy that it names. Needs the role admin. Result: `history-policy`. @internal */
export type HistorySetCommand = {
  readonly type: 'history-set';
  /** Empty. */
  readonly key: Uint8Array;
  /** Also drops all changes so far. */
  readonly purges: boolean;
} & { readonly [Name in keyof HistoryPolicy]: HistoryPolicy[Name] | undefined };

/** @internal */
export interface HistoryPolicyResult extends HistoryPolicy {
  readonly type: 'history-policy';
  readonly retainedBytes: number;
  readonly version?: undefined;
}

const feature = { clusterVersion: 3, displayName: 'history', isGroupAddressed: true } as const;

export const historyQuery: Definition<HistoryQuery> = {
  ...feature,
  tag: 6,
  metricLabel: 'scan',
  scope: rangeScope,
  write: (writer, { end, before, sinceWallMs, version, changesMax }) => {
    writeOptionalBytes(writer, end);
    writeOptionalPosition(writer, before);
    writeOptionalUint(writer.uint(sinceWallMs), version);
    writer.uint(changesMax);
  },
  read: (reader, key) => ({
    type: 'history',
    key,
    end: readOptionalBytes(reader),
    before: readOptionalPosition(reader),
    sinceWallMs: reader.uint(),
    version: readOptionalUint(reader),
    changesMax: reader.uint(),
  }),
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
  write: (writer, { changes, next }) => writeOptionalPosition(writer.list(changes, writeChange), next),
  read: (reader) => ({
    type: 'history',
    changes: reader.list(PAGE_KEYS_MAX, readChange),
    next: readOptionalPosition(reader),
  }),
  payloadBytes: ({ changes }) => changes.reduce((sum, change) => sum + pastChangeBytes(change), 0),
};

export const historySetCommand: CommandDefinition<HistorySetCommand> = {
  ...feature,
  tag: 22,
  metricLabel: 'delete-range',
  scope: 'group',
  write: (writer, { purges, isEnabled, ageMs, bytes, prefixes }) => {
    writeOptionalUint(writer.bool(purges), isEnabled === undefined ? undefined : Number(isEnabled));
    writeOptionalUint(writer, ageMs);
    writeOptionalUint(writer, bytes);
    writer.bool(prefixes !== undefined);
    if (prefixes !== undefined) writePrefixes(writer, prefixes);
  },
  read: (reader, key) => ({
    type: 'history-set',
    key,
    purges: reader.bool(),
    isEnabled: reader.bool() ? reader.bool() : undefined,
    ageMs: readOptionalUint(reader),
    bytes: readOptionalUint(reader),
    prefixes: reader.bool() ? readPrefixes(reader) : undefined,
  }),
  payloadBytes: ({ prefixes = [] }) => prefixes.reduce((sum, prefix) => sum + prefix.length, 0),
  problem: (command) => keylessProblem(command) ?? policyProblem(command),
  grows: () => false,
  needsAdmin: () => true,
  auditText: ({ purges, isEnabled, ageMs, bytes, prefixes }) => {
    const changed = JSON.stringify({ enabled: isEnabled, ageMs, bytes, prefixes: prefixes?.length });
    if (purges) return 'purge of the history';
    return changed === '{}' ? 'read of the history settings' : `change of the history settings: ${changed}`;
  },
};

export const historyPolicyResult: ResultDefinition<HistoryPolicyResult> = {
  tag: 17,
  write: (writer, result) => writeHistoryPolicy(writer.uint(result.retainedBytes), result),
  read: (reader) => ({ type: 'history-policy', retainedBytes: reader.uint(), ...readHistoryPolicy(reader) }),
};

/** @internal */
export function writeHistoryPolicy(writer: Writer, { isEnabled, ageMs, bytes, prefixes }: HistoryPolicy): void {
  writePrefixes(writer.bool(isEnabled).uint(ageMs).uint(bytes), prefixes);
}

/** @internal */
export function readHistoryPolicy(reader: Reader): HistoryPolicy {
  return { isEnabled: reader.bool(), ageMs: reader.uint(), bytes: reader.uint(), prefixes: readPrefixes(reader) };
}

function policyProblem({
  ageMs = HISTORY_AGE_MS_MIN,
  bytes = 1,
  prefixes = [],
}: HistorySetCommand): Problem | undefined {
  const long = prefixes.find(({ length }) => length > HISTORY_PREFIX_BYTES_MAX);
  return (
    integerProblem('the age of the history in milliseconds', ageMs, HISTORY_AGE_MS_MIN, HISTORY_AGE_MS_MAX) ??
    integerProblem('the size of the history in bytes', bytes, 1, HISTORY_BYTES_MAX) ??
    countProblem('prefixes with previous values', prefixes.length, HISTORY_PREFIXES_MAX) ??
    (long && tooLarge('prefix', long.length, HISTORY_PREFIX_BYTES_MAX))
  );
}

function writePrefixes(writer: Writer, prefixes: readonly Uint8Array[]): void {
  writer.list(prefixes, (w, prefix) => w.bytes(prefix));
}

/** Copies them, because a group keeps them. */
function readPrefixes(reader: Reader): Uint8Array[] {
  return reader.list(PAGE_KEYS_MAX, (r) => new Uint8Array(r.bytes(anyBytes)));
}

function writeOptionalPosition(writer: Writer, position: HistoryPosition | undefined): void {
  writer.bool(position !== undefined);
  if (position !== undefined) writer.uint(position.segment).uint(position.offset);
}

function readOptionalPosition(reader: Reader): HistoryPosition | undefined {
  return reader.bool() ? readPosition(reader) : undefined;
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
