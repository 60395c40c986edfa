/** What callers get, made of what the engine hands out. Bytes are copied: those of the engine are views into a whole frame. */
import type { CommandResult, GroupId } from '@kvorum/common';
import { hasLeader, KvorumError, plainLevel } from '@kvorum/common';
import type { OperationResult } from '../core/index.ts';
import type { AddResult, CasResult, DeleteResult, GetOptions, GetResult, PutResult, ServedBy } from './key-value.ts';

/** Throws for a reply of another kind. */
export type Convert<Result> = (reply: OperationResult, served: ServedBy) => Result;

export function getResult(reply: OperationResult, served: ServedBy): GetResult | undefined {
  if (reply.type !== 'value') throw unexpected(reply);
  const { found } = reply;
  return found && withText({ value: new Uint8Array(found.value), version: found.version, served });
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
  const plain = plainLevel(protocol);
  const asked = level === 'linearizable:any' ? 'linearizable' : level;
  if (asked === 'linearizable' && plain !== asked) {
    const message = `group ${group} runs ${protocol}, whose reads are ${plain}; use the level eventual or omit the level`;
    throw new KvorumError('unsupported', message);
  }
  // Without a leader every member answers alike.
  const isPlain = fellBack === 'leader' || !hasLeader(protocol);
  const given = isPlain ? plain : fellBack === 'weaker' ? 'eventual' : (asked ?? plain);
  if (given === 'linearizable') return { node, ballot, revision, index: revision, group, level: given, ageMs: 0 };
  const by = { node, ballot, revision, index: revision, group, level: given };
  return ageMs === undefined ? by : { ageMs, ...by };
}

/** One for all results: V8 gives each object with a getter of its own a shape of its own, which outlives it for long. */
function text(this: { readonly value: Uint8Array | undefined }): string | undefined {
  return this.value && textDecoder.decode(this.value);
}

function keyText(this: { readonly key: Uint8Array }): string {
  return textDecoder.decode(this.key);
}

/** An enumerable one, in a third of the time of `Object.defineProperty`, which was a tenth of a get. */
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

/** A value need not be text: what is none has U+FFFD for it. */
export const textDecoder: { decode(bytes: Uint8Array): string } = new TextDecoder('utf-8', { ignoreBOM: true });

/** Adds `text`: the object's own, so that JSON and copies have it, and decoded only when asked for. */
export function withText<T extends { readonly value: Uint8Array | undefined }>(result: T) {
  return withGetter(result, 'text', text) as T & {
    readonly text: T['value'] extends Uint8Array ? string : string | undefined;
  };
}

export function withKeyText<T extends { readonly key: Uint8Array }>(result: T) {
  return withGetter(result, 'keyText', keyText) as T & { readonly keyText: string };
}
