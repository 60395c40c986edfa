/**
 * The condition of a `cas` or of a check in `atomic()`, and the put that depends on it.
 *
 * The client reads the record that the condition names, and merges the put into it. The cluster then requires the
 * version or the bytes that the client has read. The cluster compares only bytes, so with a schema, the client compares
 * an expected value itself.
 *
 * State: the values as the caller gave them.
 */
import { randomBytes } from 'node:crypto';
import type { Version, Versioned } from '@kvorum/common';
import { encodeUtf8, equalBytes } from '@kvorum/common';
import { storedResult } from '../../calls/boundary/results.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import type { ValueForms } from './additions.ts';
import { outputOf, runValidating } from './additions.ts';
import type { BucketFormat, Prepared } from './bucket-format.ts';
import { InvalidValueError } from './invalid-value-error.ts';
import { RecordRead } from './record-read.ts';
import { varyingPaths } from './schema-defaults.ts';
import { ValueCopy } from './value-copy.ts';
import { differences } from './value-walk.ts';

/** Returns a function that gives the time that is left of a call with several requests. */
export function timeLeftOf(context: ClientContext, options: CallOptions): () => number {
  const deadlineMs = context.clock.monotonicMs() + context.timeoutOf(options);
  return () => Math.max(1, deadlineMs - context.clock.monotonicMs());
}

/** A value as the caller gave it. With a schema it may be output, which the codec need not be able to encode. */
export class GivenValue {
  /** The encoded value, or else a description. A repeat of a write is recognized by it. */
  readonly bytes: Uint8Array;
  /** Undefined unless the bucket's reads apply a schema. */
  readonly copy: ValueCopy | undefined;
  /** Why the codec has refused the value. */
  readonly error: Error | undefined;

  constructor(format: BucketFormat<unknown>, key: string, value: unknown) {
    this.copy = format.readsOutput ? new ValueCopy(value) : undefined;
    try {
      this.bytes = format.encode(key, value);
    } catch (error) {
      if (this.copy === undefined || !(error instanceof InvalidValueError)) throw error;
      this.bytes = encodeUtf8(this.copy.describe());
      this.error = error;
    }
  }
}

/** What the client has found out about a condition. */
export interface Finding {
  /** If false, the cluster will reject the command. It is still sent, for its result and its idempotency key. */
  readonly holds: boolean;
  /** For an expected value, the bytes that the cluster must require. */
  readonly bytes: Uint8Array;
  /** Undefined unless the condition holds. */
  readonly read?: RecordRead | undefined;
}

/** Requires a record that exists. */
export class Condition {
  readonly expected: Version | GivenValue;
  readonly #format: BucketFormat<unknown>;
  readonly #key: string;

  constructor(format: BucketFormat<unknown>, key: string, expected: Version | GivenValue) {
    // Equal properties would not prove equal values.
    if (expected instanceof GivenValue && expected.error && expected.copy?.hidesState === true) throw expected.error;
    this.expected = expected;
    this.#format = format;
    this.#key = key;
  }

  /** Reads the record. Returns `undefined` if neither the condition nor one of the puts depends on its value. */
  async find(
    context: ClientContext,
    { signal, timeoutMs }: CallOptions,
    puts: readonly CheckedPut[],
  ): Promise<Finding | undefined> {
    const { expected } = this;
    const needsRead = expected instanceof GivenValue ? expected.copy !== undefined : puts.some((put) => put.needsRead);
    if (!needsRead) return undefined;
    const query = { type: 'get', key: keyBytes(this.#format.fullKey(this.#key)) } as const;
    const stored = await context.call(() => query, { signal, timeoutMs, level: 'linearizable' }, storedResult);
    // Random bytes keep a record that changes meanwhile from meeting the condition, because nothing was merged into it.
    return (stored && (await this.#match(stored))) ?? { holds: false, bytes: randomBytes(16) };
  }

  async #match(stored: Versioned): Promise<Finding | undefined> {
    const { expected } = this;
    const bytes = stored.value;
    if (!(expected instanceof GivenValue) && expected !== stored.version) return undefined;
    const { read, entry } = await readRecord(this.#format, this.#key, stored);
    const holds =
      !(expected instanceof GivenValue) ||
      equalBytes(expected.bytes, bytes) ||
      (entry && (await readsAs(this.#format.formsOf(this.#key), expected, bytes, entry.value).catch(() => false)));
    return holds ? { holds, bytes, read } : undefined;
  }
}

export class CheckedPut {
  readonly given: Uint8Array;
  /** A text or a byte array without a schema has no part that the record's value could affect. */
  readonly needsRead: boolean;
  readonly #format: BucketFormat<unknown>;
  readonly #key: string;
  readonly #value: GivenValue;
  /** Set if the put replaces the whole record in any case. It is then validated at once. */
  readonly #whole: Prepared | undefined;

  constructor(format: BucketFormat<unknown>, key: string, value: unknown) {
    this.#format = format;
    this.#key = key;
    this.#whole = format.readsOutput ? undefined : format.prepare(key, value);
    this.#value = new GivenValue(format, key, value);
    this.given = this.#value.bytes;
    this.needsRead = format.readsOutput || !(typeof value === 'string' || value instanceof Uint8Array);
  }

  /** Returns the condition of a version that was checked without this put's schema. */
  conditionOn(version: Version): Condition {
    return new Condition(this.#format, this.#key, version);
  }

  /** Returns the finding for bytes that were read or checked without this put's schema. */
  async findingIn(stored: Versioned): Promise<Finding | undefined> {
    if (!this.needsRead) return undefined;
    const { read } = await readRecord(this.#format, this.#key, stored);
    return { holds: true, bytes: stored.value, read };
  }

  /** Returns the bytes to send. They may be invalid if the condition has failed. */
  async bytesAfter(finding: Finding | undefined): Promise<Uint8Array> {
    const { copy, error } = this.#value;
    finding?.read?.refuseRounding();
    if (this.#whole !== undefined) return this.#whole.stored;
    if (finding?.holds === false) return this.given;
    const original = finding?.read?.original;
    if (original !== undefined) return (await this.#format.writeBack(this.#key, original, copy as ValueCopy)).bytes;
    if (error !== undefined) throw error;
    return this.#format.prepare(this.#key, this.#format.formsOf(this.#key).decode(this.given)).stored;
  }
}

/** The entry is undefined for an invalid record. */
async function readRecord(format: BucketFormat<unknown>, key: string, stored: Versioned) {
  const found = await format.entryOrError(key, { ...stored, value: new Uint8Array(stored.value) });
  const entry = found instanceof InvalidValueError ? undefined : found;
  return { entry, read: new RecordRead(format, key, stored, entry) };
}

/** Whether a record reads as the expected output, or as the expected input would, apart from parts that vary. */
async function readsAs(forms: ValueForms, expected: GivenValue, stored: Uint8Array, output: unknown): Promise<boolean> {
  const given = expected.copy?.value;
  const unread = differences(given, output);
  if (unread.length === 0) return true;
  const varying = new Set(await varyingPaths(forms, stored));
  // A value that the caller has stated must be the stored one or the one read, even if the output hides it or varies.
  const conflicts = differences(given, forms.decode(stored)).filter(
    ({ left, right }) => left !== undefined && left !== null && right !== undefined,
  );
  const unreadPaths = new Set(unread.map(({ at }) => at));
  if (conflicts.some(({ at }) => unreadPaths.has(at))) return false;
  if (unread.every(({ at }) => varying.has(at))) return true;
  const changes = differences(await runValidating(outputOf(forms, expected.bytes)), output);
  if (changes.length > 0) for (const at of await varyingPaths(forms, expected.bytes)) varying.add(at);
  return changes.every(({ at }) => varying.has(at));
}
