/**
 * The commands on one key. They need nothing but {@link Records}, so their effects are defined here, for logs and
 * registers alike.
 */
import { decodeUtf8, encodeUtf8, equalBytes, tryDecode } from '../encoding/codec.ts';
import type { CommandDefinition, ResultDefinitions } from './definitions.ts';
import { keyValueProblem } from './definitions.ts';
import type { Failed } from './failure.ts';
import { anyBytes, readOptionalBytes, writeOptionalBytes } from '../encoding/fields.ts';
import type { Records, Version, Versioned } from '../keys/records.ts';

/** The fields of each command, besides its type and key. */
interface CommandFields {
  put: { readonly value: Uint8Array };
  /** Writes `next` if the value is `expected`; undefined expects the key to be absent. */
  cas: { readonly expected: Uint8Array | undefined; readonly next: Uint8Array };
  /** Writes `next` if the key has this version; 0 expects it to be absent. */
  'cas-version': { readonly expectedVersion: Version; readonly next: Uint8Array };
  delete: Readonly<Record<never, never>>;
  /** Adds to a counter: a value that is a signed 64-bit decimal number as text; an absent key counts as 0. */
  add: { readonly delta: bigint };
}

type CommandOf<T extends keyof CommandFields> = { readonly type: T; readonly key: Uint8Array } & CommandFields[T];
export type BasicCommand = { [T in keyof CommandFields]: CommandOf<T> }[keyof CommandFields];

export type BasicResult =
  | { readonly type: 'written'; readonly version: Version }
  /** Nothing was written. The fields are the key's current version and value, or 0 and undefined if it is absent. */
  | { readonly type: 'mismatch'; readonly version: Version; readonly value: Uint8Array | undefined }
  /** `existed` is false when there was nothing to delete. */
  | { readonly type: 'deleted'; readonly existed: boolean; readonly version: Version }
  /** The counter after the addition. */
  | { readonly type: 'added'; readonly version: Version; readonly value: bigint };

export interface BasicDefinition<Command> extends CommandDefinition<Command> {
  apply(records: Records, command: Command, version: Version): BasicResult | Failed;
}

const basic = { scope: 'key', grows: () => true } as const;

export const basicCommands: { readonly [T in keyof CommandFields]: BasicDefinition<CommandOf<T>> } = {
  put: {
    ...basic,
    tag: 0,
    displayName: 'put',
    write: (writer, { value }) => void writer.bytes(value),
    read: (reader, key) => ({ type: 'put', key, value: reader.bytes(anyBytes) }),
    skip: (reader) => reader.skipBytes(anyBytes),
    payloadBytes: ({ value }) => value.length,
    problem: ({ key, value }, limits) => keyValueProblem(key, value.length, limits),
    apply: (records, { key, value }, version) => written(records, key, version, value),
  },
  cas: {
    ...basic,
    tag: 1,
    displayName: 'cas',
    write: (writer, { expected, next }) => {
      writeOptionalBytes(writer, expected);
      writer.bytes(next);
    },
    read: (reader, key) => ({ type: 'cas', key, expected: readOptionalBytes(reader), next: reader.bytes(anyBytes) }),
    skip: (reader) => (reader.bool() ? reader.skipBytes(anyBytes) : 0) + reader.skipBytes(anyBytes),
    payloadBytes: ({ expected, next }) => (expected?.length ?? 0) + next.length,
    problem: ({ key, expected, next }, limits) =>
      keyValueProblem(key, Math.max(expected?.length ?? 0, next.length), limits),
    apply: (records, { key, expected, next }, version) => {
      const found = records.get(key);
      return hasValue(found, expected) ? written(records, key, version, next) : mismatch(found);
    },
  },
  'cas-version': {
    ...basic,
    tag: 2,
    displayName: 'cas-version',
    // Reading or clearing the restore marker adds no data, and the sweep that frees a full disk depends on it.
    grows: ({ key, next }) => key.length + next.length > 0,
    write: (writer, { expectedVersion, next }) => void writer.uint(expectedVersion).bytes(next),
    read: (reader, key) => {
      return { type: 'cas-version', key, expectedVersion: reader.uint(), next: reader.bytes(anyBytes) };
    },
    skip: (reader) => {
      reader.uint();
      return reader.skipBytes(anyBytes);
    },
    payloadBytes: ({ next }) => next.length,
    problem: ({ key, next }, limits) => keyValueProblem(key, next.length, limits),
    apply: (records, { key, expectedVersion, next }, version) => {
      const found = records.get(key);
      return (found?.version ?? 0) === expectedVersion ? written(records, key, version, next) : mismatch(found);
    },
  },
  delete: {
    ...basic,
    tag: 3,
    displayName: 'delete',
    grows: () => false,
    deletes: () => true,
    write: () => undefined,
    read: (_, key) => ({ type: 'delete', key }),
    skip: () => 0,
    payloadBytes: () => 0,
    problem: ({ key }, limits) => keyValueProblem(key, 0, limits),
    apply: (records, { key }, version) => {
      if (records.get(key) === undefined) return { type: 'deleted', existed: false, version: 0 };
      records.remove(key);
      return { type: 'deleted', existed: true, version };
    },
  },
  add: {
    ...basic,
    tag: 4,
    displayName: 'add',
    write: (writer, { delta }) => void writer.i64(delta),
    read: (reader, key) => ({ type: 'add', key, delta: reader.i64() }),
    skip: (reader) => {
      reader.i64();
      return 0;
    },
    payloadBytes: () => 0,
    problem: ({ key }, limits) => keyValueProblem(key, 0, limits),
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

export const basicResults: ResultDefinitions<BasicResult> = {
  written: {
    tag: 0,
    write: (writer, { version }) => void writer.uint(version),
    read: (reader) => ({ type: 'written', version: reader.uint() }),
  },
  mismatch: {
    tag: 1,
    write: (writer, { version, value }) => writeOptionalBytes(writer.uint(version), value),
    read: (reader) => ({ type: 'mismatch', version: reader.uint(), value: readOptionalBytes(reader) }),
    outcome: () => 'mismatch',
  },
  deleted: {
    tag: 2,
    write: (writer, { version, existed }) => void writer.uint(version).bool(existed),
    read: (reader) => ({ type: 'deleted', version: reader.uint(), existed: reader.bool() }),
    outcome: ({ existed }) => (existed ? 'ok' : 'not_found'),
  },
  added: {
    tag: 3,
    write: (writer, { version, value }) => void writer.uint(version).i64(value),
    read: (reader) => ({ type: 'added', version: reader.uint(), value: reader.i64() }),
  },
};

/**
 * Parses a counter's value. Returns undefined unless it is a 64-bit decimal integer without leading zeros, a plus sign
 * or spaces.
 */
export function parseCounter(value: Uint8Array): bigint | undefined {
  // A sign and 19 digits.
  if (value.length > 20) return undefined;
  return tryDecode(() => {
    const text = decodeUtf8(value);
    if (!/^(0|-?[1-9]\d*)$/.test(text)) return undefined;
    const number = BigInt(text);
    return BigInt.asIntN(64, number) === number ? number : undefined;
  });
}

function hasValue(found: Versioned | undefined, expected: Uint8Array | undefined): boolean {
  if (found === undefined || expected === undefined) return found === undefined && expected === undefined;
  return equalBytes(found.value, expected);
}

function written(records: Records, key: Uint8Array, version: Version, value: Uint8Array): BasicResult {
  if (records.setSlice !== undefined) records.setSlice(key, 0, key.length, version, value, 0, value.length);
  else records.set(key, version, value);
  return { type: 'written', version };
}

function mismatch(found: Versioned | undefined): BasicResult {
  return { type: 'mismatch', version: found?.version ?? 0, value: found?.value };
}
