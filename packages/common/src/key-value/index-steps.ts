/**
 * The checks and operations with which a transaction maintains indexes.
 * docs/internals/indexes.md has the rules. All keys are whole stored keys, and only `key` routes a step.
 *
 * Where the index is not registered, the checks fail, and the operations with a marker do nothing.
 * Those operations take effect after all writes of their transaction. Every result is `touched`. Only `cover` and
 * `delete-entry` read their `key`, and report whether it existed.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import { DecodeError } from '../encoding/codec.ts';
import { anyBytes, readOptionalUint, writeOptionalUint } from '../encoding/fields.ts';
import type { Problem } from '../errors/problem.ts';
import { bucketPrefixOf, isEntryOf, isRecordOf } from '../keys/index-keys.ts';
import type { Version } from '../keys/records.ts';
import { EXTENDED_TRANSACTION_STEPS_MAX, INDEX_ENTRIES_PER_RECORD_MAX } from '../settings/limits.ts';
import type { KeyLimits } from './definitions.ts';
import { badRequest, countProblem, keyValueProblem } from './definitions.ts';
import { markerProblem, numberProblem } from './index-registration.ts';

/** All entries that a record has in one index. There are none if the index leaves the record out. @internal */
export interface Coverage {
  readonly marker: Uint8Array;
  readonly entries: readonly Uint8Array[];
  /** The record lacks some entries, because others hold them. It stays marked. */
  readonly isPartial?: true | undefined;
  /**
   * Only in a put, in place of the entries: the new value has the same ones as the value that it replaces. The record
   * keeps its list, and its mark if it has one. The sender checks the record's version.
   */
  readonly isKept?: true | undefined;
}

/** An entry that the record `key` has released, and that awaits its deletion. */
interface OrphanStep {
  readonly key: Uint8Array;
  readonly marker: Uint8Array;
  readonly entry: Uint8Array;
}

/** @internal */
export type IndexCheck =
  /**
   * In the group of `key`, the index is verified, has this `since`, and its `newestMark` is at most `settled`. The
   * group has had this many `splits`, since a further one may leave marks in other groups. An undefined field sets no
   * condition. A failure reports the version 0 and no value.
   */
  | {
      readonly type: 'index';
      readonly key: Uint8Array;
      readonly marker: Uint8Array;
      readonly since: Version | undefined;
      readonly settled: number | undefined;
      readonly splits?: number | undefined;
    }
  /** The orphan exists, its record has no mark of its own, and the group has no unfinished restore. */
  | ({ readonly type: 'orphan' } & OrphanStep)
  /** The list of the record `key` does not have the entry. */
  | { readonly type: 'unlisted'; readonly key: Uint8Array; readonly marker: Uint8Array; readonly entry: Uint8Array };

/** @internal */
export type IndexOperation =
  /**
   * Covers the record `key` as a put would, but keeps its version: sets its entry list, releases the entries that have
   * left the list, and removes the record's own mark. An absent record gets an empty list. The sender checks the
   * record's version.
   */
  | ({ readonly type: 'cover'; readonly key: Uint8Array } & Coverage)
  /** Marks the record `key`, unless it has a mark of its own. */
  | { readonly type: 'mark'; readonly key: Uint8Array; readonly marker: Uint8Array }
  /** Removes the mark of `record` whose changed key is `key`, if it still has this sequence number. */
  | {
      readonly type: 'unmark';
      readonly key: Uint8Array;
      readonly marker: Uint8Array;
      readonly record: Uint8Array;
      readonly sequence: number;
    }
  /** A covered delete of the entry `key`, if its value is `holder`. */
  | { readonly type: 'delete-entry'; readonly key: Uint8Array; readonly holder: Uint8Array }
  /** Forgets the orphan. */
  | ({ readonly type: 'drop-orphan' } & OrphanStep)
  /** If the record has a mark of its own, moves the orphan back into its list, from which a cover may release it. */
  | ({ readonly type: 'relist-orphan' } & OrphanStep);

type IndexStep = IndexCheck | IndexOperation;

export const indexCheckTypes = ['index', 'orphan', 'unlisted'] as const;
export const indexOperationTypes = ['cover', 'mark', 'unmark', 'delete-entry', 'drop-orphan', 'relist-orphan'] as const;

const indexStepTypes: ReadonlySet<string> = new Set([...indexCheckTypes, ...indexOperationTypes]);

/** The encodings of a coverage that is not complete. */
const PARTIAL = 1;
const KEPT = 2;

/** The largest encoding of the length of a key, or of a list of keys. */
const LENGTH_BYTES = 3;

/** @internal */
export function isIndexStep<Step extends { readonly type: string }>(step: Step): step is Extract<Step, IndexStep> {
  return indexStepTypes.has(step.type);
}

/** Writes the fields that follow the tag and the key. @internal */
export function writeIndexStep(writer: Writer, step: IndexStep): void {
  switch (step.type) {
    case 'index':
      writeOptionalUint(writer.bytes(step.marker), step.since);
      writeOptionalUint(writer, step.settled);
      return writeOptionalUint(writer, step.splits);
    case 'cover':
      return writeCoverage(writer, step);
    case 'mark':
      return void writer.bytes(step.marker);
    case 'unmark':
      return void writer.bytes(step.marker).bytes(step.record).uint(step.sequence);
    case 'delete-entry':
      return void writer.bytes(step.holder);
    case 'orphan':
    case 'unlisted':
    case 'drop-orphan':
    case 'relist-orphan':
      return void writer.bytes(step.marker).bytes(step.entry);
  }
}

export function readIndexCheck(reader: Reader, type: IndexCheck['type'], key: Uint8Array): IndexCheck {
  const marker = readKey(reader);
  if (type !== 'index') return { type, key, marker, entry: readKey(reader) };
  const [since, settled, splits] = [readOptionalUint(reader), readOptionalUint(reader), readOptionalUint(reader)];
  return { type, key, marker, since, settled, splits };
}

/** @internal */
export function readIndexOperation(reader: Reader, type: IndexOperation['type'], key: Uint8Array): IndexOperation {
  switch (type) {
    case 'cover':
      return { type, key, ...readCoverage(reader) };
    case 'mark':
      return { type, key, marker: readKey(reader) };
    case 'unmark':
      return { type, key, marker: readKey(reader), record: readKey(reader), sequence: reader.uint() };
    case 'delete-entry':
      return { type, key, holder: readKey(reader) };
    case 'drop-orphan':
    case 'relist-orphan':
      return { type, key, marker: readKey(reader), entry: readKey(reader) };
  }
}

/** @internal */
export function writeCoverage(writer: Writer, { marker, entries, isPartial, isKept }: Coverage): void {
  writer
    .bytes(marker)
    .list(entries, (w, entry) => w.bytes(entry))
    .uint(isKept ? KEPT : Number(isPartial === true));
}

/** @internal */
export function readCoverage(reader: Reader): Coverage {
  const coverage = { marker: readKey(reader), entries: reader.list(EXTENDED_TRANSACTION_STEPS_MAX, readKey) };
  const kind = reader.uint();
  if (kind > KEPT) throw new DecodeError(`unknown kind of coverage ${kind}`);
  if (kind === KEPT) return { ...coverage, isKept: true };
  return kind === PARTIAL ? { ...coverage, isPartial: true } : coverage;
}

function readKey(reader: Reader): Uint8Array {
  return reader.bytes(anyBytes);
}

/** What a step counts against the limit of a transaction, besides its `key`. */
export function indexStepBytes(step: IndexStep): number {
  if (step.type === 'cover') return coverageBytes(step);
  if (step.type === 'delete-entry') return step.holder.length;
  return step.marker.length + ('entry' in step ? step.entry.length : 0) + ('record' in step ? step.record.length : 0);
}

/** @internal */
export function coverageBytes({ marker, entries }: Coverage): number {
  return entries.reduce((sum, { length }) => sum + LENGTH_BYTES + length, 2 * LENGTH_BYTES + marker.length);
}

export function indexStepProblem(step: IndexStep, limits: KeyLimits): Problem | undefined {
  if (step.type === 'delete-entry') return keyValueProblem(step.key, step.holder.length, limits);
  const { key, marker } = step;
  switch (step.type) {
    case 'cover':
      return step.isKept ? badRequest('only a put can keep the entries') : coverageProblem(key, step, limits);
    case 'mark':
      return coverageProblem(key, { marker, entries: [] }, limits);
    case 'index':
      return (
        markerProblem(marker, limits) ??
        numberProblem('a revision', step.since ?? 0) ??
        numberProblem('the number of a mark', step.settled ?? 0) ??
        numberProblem('the number of splits', step.splits ?? 0)
      );
    case 'unmark':
      return (
        coverageProblem(step.record, { marker, entries: [] }, limits) ??
        numberProblem('the number of a mark', step.sequence)
      );
    case 'orphan':
    case 'unlisted':
    case 'drop-orphan':
    case 'relist-orphan':
      return coverageProblem(key, { marker, entries: [step.entry] }, limits);
  }
}

/** The server deletes listed entries, so they must belong to the index, as the record must belong to its bucket. */
export function coverageProblem(
  record: Uint8Array,
  { marker, entries }: Coverage,
  limits: KeyLimits,
): Problem | undefined {
  let problem =
    markerProblem(marker, limits) ??
    keyValueProblem(record, 0, limits) ??
    countProblem('entries of one record in an index', entries.length, INDEX_ENTRIES_PER_RECORD_MAX);
  if (problem === undefined && !isRecordOf(bucketPrefixOf(marker) as Uint8Array, record))
    return badRequest('the key is not a record of the bucket that has the index');
  for (const entry of entries)
    problem ??= isEntryOf(marker, entry)
      ? keyValueProblem(entry, 0, limits)
      : badRequest('a listed key is not an entry of the index');
  return problem;
}
