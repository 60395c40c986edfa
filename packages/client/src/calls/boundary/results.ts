/**
 * Converts the core's replies into the results that callers get. Bytes are copied, because the core's are views that
 * retain a whole frame.
 */
import { inspect } from 'node:util';
import type { CommandResult, GroupId } from '@kvorum/common';
import { hasLeader, KvorumError, METADATA_PROTOCOL, plainLevel } from '@kvorum/common';
import type { OperationResult } from '../../core/index.ts';
import type { AddResult, CasResult, DeleteResult, GetOptions, GetResult, PutResult, ServedBy } from '../key-value.ts';
import { concealLink, isLink, largeRedisValueError } from './large-redis-values.ts';

/** Converts a reply into a result. Throws for a reply of an unexpected type. */
export type Convert<Result> = (reply: OperationResult, served: ServedBy) => Result;

/** Throws for a large Redis value. */
export function getResult(reply: OperationResult, served: ServedBy): GetResult | undefined {
  const result = storedResult(reply, served);
  if (isLink(result?.value)) throw largeRedisValueError();
  return result;
}

/** Like `getResult`, but it returns the link of a large Redis value. */
export function storedResult(reply: OperationResult, served: ServedBy): GetResult | undefined {
  if (reply.type !== 'value') throw unexpected(reply);
  const { found } = reply;
  return found && withStoredText({ value: new Uint8Array(found.value), version: found.version, served });
}

export function putResult(reply: OperationResult, served: ServedBy): PutResult {
  const result = resultIn(reply);
  if (result.type !== 'written') throw unexpected(result);
  return { version: result.version, served };
}

export function casResult(reply: OperationResult, served: ServedBy): CasResult {
  const result = resultIn(reply);
  if (result.type === 'written') return { applied: true, version: result.version, served };
  if (result.type !== 'mismatch') throw unexpected(result);
  const value = result.value && new Uint8Array(result.value);
  return withText({ applied: false, version: result.version, value, served });
}

export function addResult(reply: OperationResult, served: ServedBy): AddResult {
  const result = resultIn(reply);
  if (result.type !== 'added') throw unexpected(result);
  return withCounterJson({ value: result.value, version: result.version, served });
}

export function deleteResult(reply: OperationResult, served: ServedBy): DeleteResult {
  const result = resultIn(reply);
  if (result.type !== 'deleted') throw unexpected(result);
  return { existed: result.existed, version: result.version, served };
}

export function resultIn(reply: OperationResult): CommandResult {
  if (reply.type !== 'result') throw unexpected(reply);
  return reply.result;
}

export function unexpected(reply: { readonly type: string }): Error {
  return new KvorumError('bad-request', `unexpected reply type from the server: ${reply.type}`);
}

export function servedBy(
  { served, fellBack }: OperationResult,
  group: GroupId,
  protocol: string,
  { level }: GetOptions,
): ServedBy {
  const { node, ballot, revision, ageMs } = served;
  if (protocol === METADATA_PROTOCOL && level === undefined && fellBack === undefined)
    return { node, ballot, revision, group, level: 'linearizable', ageMs: 0 };
  const plain = plainLevel(protocol);
  const asked = level === 'linearizable:any' ? 'linearizable' : level;
  if (asked === 'linearizable' && plain !== asked) {
    const message = `group ${group} runs ${protocol}, whose reads are ${plain}; use the level eventual or omit the level`;
    throw new KvorumError('unsupported', message);
  }
  // Under a leaderless protocol, every member serves the same level.
  const isPlain = fellBack === 'leader' || !hasLeader(protocol);
  const given = isPlain ? plain : fellBack === 'weaker' ? 'eventual' : (asked ?? plain);
  if (given === 'linearizable') return { node, ballot, revision, group, level: given, ageMs: 0 };
  const by = { node, ballot, revision, group, level: given };
  return ageMs === undefined ? by : { ageMs, ...by };
}

/**
 * The getter of `text`, which all results share. V8 gives each object with its own getter function a new hidden class,
 * which outlives the object for long.
 */
function text(this: { readonly value: Uint8Array | undefined }): string | undefined {
  return this.value && textDecoder.decode(this.value);
}

/**
 * Defines an enumerable getter. This is three times as fast as `Object.defineProperty`, which would cost a tenth of a
 * get.
 */
export function withGetter<T extends object>(result: T, name: string, get: (this: T) => unknown): T {
  (result as T & { __defineGetter__(name: string, get: () => unknown): void }).__defineGetter__(name, get);
  return result;
}

const counterJson = {
  value(this: AddResult): object {
    return { ...this, value: String(this.value) };
  },
};

/** Makes `JSON.stringify` write the counter as a string; it throws for a bigint. */
export function withCounterJson<T extends { readonly value: bigint }>(result: T): T {
  return Object.defineProperty(result, 'toJSON', counterJson);
}

/** The decoder of `text`. A value need not be text, so invalid UTF-8 becomes U+FFFD. */
export const textDecoder: { decode(bytes: Uint8Array): string } = new TextDecoder('utf-8', { ignoreBOM: true });

/** The longest value that is decoded at once, which costs about as much as defining a getter. */
const SHORT_BYTES_MAX = 128;
const SHOWN_TEXT_LENGTH_MAX = 1000;

type Valued = { readonly value: Uint8Array | undefined };
type WithText<T extends Valued> = T & { readonly text: T['value'] extends Uint8Array ? string : string | undefined };

/** Adds `text`, or conceals the link of a large Redis value. */
export function withText<T extends Valued>(result: T): WithText<T> {
  const { value } = result;
  return value !== undefined && isLink(value) ? (concealLink(result, value) as WithText<T>) : withStoredText(result);
}

/**
 * Adds `text` as an own property, so that JSON and copies have it. A short value needs no inspection hook, which would
 * slow a get.
 */
export function withStoredText<T extends Valued>(result: T): WithText<T> {
  const { value } = result;
  if (value !== undefined && value.length > SHORT_BYTES_MAX) return withLazyText(result);
  (result as { text?: string | undefined }).text = value && textDecoder.decode(value);
  return result as WithText<T>;
}

/**
 * Adds a `text` that is decoded on access. The inspection hook is not enumerable, so copies and comparisons ignore it.
 */
export function withLazyText<T extends Valued>(result: T): WithText<T> {
  return Object.defineProperty(withGetter(result, 'text', text), inspect.custom, inspection) as WithText<T>;
}

export function withKeyText<T extends { readonly key: Uint8Array }>(result: T): T & { readonly keyText: string } {
  (result as { keyText?: string }).keyText = textDecoder.decode(result.key);
  return result as T & { keyText: string };
}

const inspection = {
  value(this: object): object {
    return shown({ ...this });
  },
};

/** What `console.log` prints for the fields of an entry: a long text is cut, so that the other fields stay in view. */
export function shown(fields: { readonly text?: string }): object {
  const { text = '' } = fields;
  const restLength = text.length - SHOWN_TEXT_LENGTH_MAX;
  if (restLength <= 0) return fields;
  return { ...fields, text: `${text.slice(0, SHOWN_TEXT_LENGTH_MAX)}... ${restLength} more characters` };
}
