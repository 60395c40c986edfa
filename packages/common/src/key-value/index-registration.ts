/**
 * The commands that register an index in a group. The group then marks the records whose
 * entries may be wrong. docs/internals/indexes.md has the rules. The `key` of a command is the index's marker.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import { readOptionalUint, writeOptionalUint } from '../encoding/fields.ts';
import type { Problem } from '../errors/problem.ts';
import { bucketPrefixOf } from '../keys/index-keys.ts';
import type { Version } from '../keys/records.ts';
import type { CommandDefinitions, KeyLimits, ResultDefinition } from './definitions.ts';
import { badRequest, integerProblem, keylessProblem, keyValueProblem } from './definitions.ts';

/** The registration of an index in one group. @internal */
export interface IndexState {
  /**
   * The revision since which the group has marked every uncovered write. A fence renews it, and the loss of the marker
   * raises it. When it changes, a client forgets what it has settled in this group.
   */
  readonly since: Version;
  /** Whether a complete build has run since then, so that every record has its entries or a mark. */
  readonly isVerified: boolean;
  /** The sequence number of the latest mark, even if that mark is gone; 0 before the first. */
  readonly newestMark: number;
  /** Set while the group has an unfinished restore, so that the record of a stale entry may still come. */
  readonly isRestoring?: true | undefined;
}

/** Registers the index, unless it is registered or the group has no room for another registration. @internal */
export interface IndexRegisterCommand {
  readonly type: 'index-register';
  readonly key: Uint8Array;
  /** With this field, the command registers nothing. It sets `isVerified` if the registration has this `since`. */
  readonly verifies?: Version | undefined;
}

/** Ends the registration. Its marks, entry lists and orphans no longer count, and its entries stay. @internal */
export interface IndexUnregisterCommand {
  readonly type: 'index-unregister';
  readonly key: Uint8Array;
  /** With this field, the command does nothing if the index was last registered after this revision. */
  readonly upTo?: Version | undefined;
}

/** Removes a batch of what ended registrations have left behind. Its result is `written`. @internal */
export interface IndexCleanCommand {
  readonly type: 'index-clean';
  /** Empty. */
  readonly key: Uint8Array;
}

/** @internal */
export type IndexCommand = IndexRegisterCommand | IndexUnregisterCommand | IndexCleanCommand;

/** The registration after the command; undefined if the index is not registered. @internal */
export interface IndexRegistered {
  readonly type: 'index-registered';
  readonly state: IndexState | undefined;
  readonly version?: undefined;
}

/** What the definitions of all operations on indexes have in common. */
export const indexFeature = { displayName: 'an index' } as const;

const registration = { ...indexFeature, metricLabel: 'atomic', isGroupAddressed: true, payloadBytes: () => 0 } as const;

export const indexCommands: CommandDefinitions<IndexCommand> = {
  'index-register': {
    ...registration,
    tag: 30,
    scope: ({ key }) => scopeOfIndex(key),
    write: (writer, { verifies }) => writeOptionalUint(writer, verifies),
    read: (reader, key) => ({ type: 'index-register', key, verifies: readOptionalUint(reader) }),
    problem: ({ key, verifies = 0 }, limits) => markerProblem(key, limits) ?? numberProblem('a revision', verifies),
    grows: ({ verifies }) => verifies === undefined,
  },
  'index-unregister': {
    ...registration,
    tag: 31,
    scope: ({ key }) => scopeOfIndex(key),
    write: (writer, { upTo }) => writeOptionalUint(writer, upTo),
    read: (reader, key) => ({ type: 'index-unregister', key, upTo: readOptionalUint(reader) }),
    problem: ({ key, upTo = 0 }, limits) => markerProblem(key, limits) ?? numberProblem('a revision', upTo),
    grows: () => false,
  },
  'index-clean': {
    ...registration,
    tag: 32,
    scope: 'group',
    isInternal: true,
    write: () => undefined,
    read: (_, key) => ({ type: 'index-clean', key }),
    problem: keylessProblem,
    grows: () => false,
  },
};

export const indexRegisteredResult: ResultDefinition<IndexRegistered> = {
  tag: 19,
  write: (writer, { state }) => writeIndexState(writer, state),
  read: (reader) => ({ type: 'index-registered', state: readIndexState(reader) }),
};

/** A request that names an index needs the rights to all of its entries and to all records of its bucket. */
export function scopeOfIndex(marker: Uint8Array): Uint8Array[] {
  return [marker, bucketPrefixOf(marker) ?? marker];
}

export function markerProblem(marker: Uint8Array, limits: KeyLimits): Problem | undefined {
  return (
    keyValueProblem(marker, 0, limits) ??
    (bucketPrefixOf(marker) === undefined ? badRequest('the key is not the marker of an index') : undefined)
  );
}

export function numberProblem(what: string, value: number): Problem | undefined {
  return integerProblem(what, value, 0, Number.MAX_SAFE_INTEGER);
}

export function writeIndexState(writer: Writer, state: IndexState | undefined): void {
  writer.bool(state !== undefined);
  if (state === undefined) return;
  writer.uint(state.since).bool(state.isVerified).uint(state.newestMark);
  writer.bool(state.isRestoring === true);
}

export function readIndexState(reader: Reader): IndexState | undefined {
  if (!reader.bool()) return undefined;
  const state = { since: reader.uint(), isVerified: reader.bool(), newestMark: reader.uint() };
  return reader.bool() ? { ...state, isRestoring: true } : state;
}
