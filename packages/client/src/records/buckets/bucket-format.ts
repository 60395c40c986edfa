/**
 * How a bucket maps its keys and values to stored ones: the prefix, the codec, the schema and the default TTL.
 *
 * Invariant: a value is stored as the schema's input, so that a schema with transforms accepts what it reads back. The
 * defaults that a write adds to the input leave the schema's output as it is.
 */
import type { Expiry, Versioned } from '@kvorum/common';
import { KEEP_EXPIRY, NO_EXPIRY } from '@kvorum/common';
import { badArgument, keyBytes, valueBytes } from '../../calls/options/arguments.ts';
import { checkExpiry } from '../../keys/writes/write-options.ts';
import type { Validating, ValueForms } from './additions.ts';
import { outputOf, runValidating } from './additions.ts';
import type { Bucket, BucketEntry, BucketOptions } from './buckets.ts';
import type { Codec } from './codecs.ts';
import { json } from './codecs.ts';
import { InvalidValueError } from './invalid-value-error.ts';
import { filledIn, mayHaveFilledIn, withDefaults } from './schema-defaults.ts';
import type { SchemaIssue, SchemaResult, StandardSchema } from './standard-schema.ts';
import type { ValueCopy } from './value-copy.ts';
import { sampleDefaults } from './varying-defaults.ts';
import type { Original, Written } from './write-back.ts';
import { writeBack } from './write-back.ts';
import type { KeyScope } from '../../calls/options/key-scope.ts';
import { isLink, LARGE_REDIS_VALUE, storedValueOf } from '../../calls/boundary/large-redis-values.ts';

export type FormatOptions<Output> = BucketOptions & {
  readonly schema?: StandardSchema<unknown, Output> | undefined;
  readonly indexes?: unknown;
};

export interface Prepared {
  /** The value as the caller gave it. */
  readonly given: Uint8Array;
  /** The value to store. It is a promise if the schema is asynchronous; that promise may be abandoned. */
  readonly stored: Uint8Array | Promise<Uint8Array>;
}

export class BucketFormat<Output> {
  readonly name: string;
  /** The stored prefix, which begins with that of the bucket's namespace. */
  readonly prefix: string;
  /** The expiry of a write whose options specify none. */
  readonly expiry: Expiry;
  /** The same for a write of a record that the application has read. */
  readonly expiryAfterRead: Expiry;
  /** Whether reads return the schema's output. Those of `bucket.raw` skip the schema. */
  readonly readsOutput: boolean;
  /** This format, with reads that apply the schema if there is one. */
  readonly validating: BucketFormat<Output>;
  readonly #onInvalid: BucketOptions['onInvalid'];
  readonly #codec: Codec<unknown>;
  readonly #schema: StandardSchema<unknown, Output> | undefined;
  readonly #inputFields = new Set<string>();

  constructor(name: string, options: FormatOptions<Output>, scope: KeyScope, isRaw = false) {
    const { codec = json(), schema, onInvalid, ttlMs } = options;
    if (typeof name !== 'string' || name === '' || name.endsWith('/'))
      throw badArgument('the name of a bucket must be a non-empty string that does not end with "/"', name);
    if (typeof codec?.encode !== 'function' || typeof codec.decode !== 'function')
      throw badArgument('codec must be json(), richJson(), text(), bytes() or an object with encode and decode', codec);
    if (
      schema !== undefined &&
      (schema?.['~standard']?.version !== 1 || typeof schema['~standard'].validate !== 'function')
    )
      throw badArgument('schema must implement Standard Schema version 1, as those of Zod and Valibot do', schema);
    if (onInvalid !== undefined && onInvalid !== 'throw' && onInvalid !== 'skip' && typeof onInvalid !== 'function')
      throw badArgument('onInvalid must be "throw", "skip" or a function', onInvalid);
    this.name = name;
    this.prefix = `${scope.prefix}${name}/`;
    keyBytes(this.prefix, "the bucket's prefix");
    this.expiry = checkExpiry({ ttlMs }, NO_EXPIRY);
    this.expiryAfterRead = ttlMs === undefined ? KEEP_EXPIRY : this.expiry;
    this.readsOutput = schema !== undefined && !isRaw;
    this.validating = isRaw ? new BucketFormat(name, options, scope) : this;
    this.#onInvalid = onInvalid ?? 'throw';
    this.#codec = codec;
    this.#schema = schema;
  }

  fullKey(key: string): string {
    if (typeof key !== 'string' || key === '') throw badArgument('a key of a bucket must be a non-empty string', key);
    return this.prefix + key;
  }

  /** Like `fullKey` for a prefix or a bound of a range, which may be empty. */
  fullBound(bound: string, what: string): string {
    if (typeof bound !== 'string') throw badArgument(`${what} must be a string`, bound);
    return this.prefix + bound;
  }

  shortKey(fullKey: string): string {
    return fullKey.slice(this.prefix.length);
  }

  /** Validates and encodes a value that replaces the whole record. The caller may change the value afterwards. */
  prepare(key: string, value: unknown): Prepared {
    this.fullKey(key);
    const checked = this.#validate(key, value);
    if (checked instanceof Promise) checked.catch(() => undefined);
    const given = this.encode(key, value);
    if (!(checked instanceof Promise) && !mayHaveFilledIn(value, checked.value)) return { given, stored: given };
    const stored = runValidating(this.#complete(key, value, given, checked));
    if (stored instanceof Promise) stored.catch(() => undefined);
    return { given, stored };
  }

  /** Like `prepare`, but validates the value as a reader will see it, and also returns what that reader gets. */
  async prepareAsRead(key: string, value: unknown): Promise<Written> {
    const given = this.encode(key, value);
    const checked = this.validating.decode(key, given);
    const bytes = this.#schema === undefined ? given : await runValidating(this.#complete(key, value, given, checked));
    const isKnown = bytes === given && this.validating === this;
    return { bytes, output: (await (isKnown ? checked : this.decode(key, bytes))).value };
  }

  /** Merges the changes of `returned` into a record. Returns a promise only if a validation does. */
  writeBack(key: string, original: Original, returned: ValueCopy): Written | Promise<Written> {
    return runValidating(writeBack(this.formsOf(key), original, returned));
  }

  formsOf(key: string): ValueForms {
    return {
      inputFields: this.#inputFields,
      refusal: (issue) => this.#invalid(key, [issue]),
      encode: (value) => this.encode(key, value),
      decode: (bytes) => this.#guarded(key, undefined, () => this.#codec.decode(new Uint8Array(bytes))),
      validate: (value) => this.#validate(key, value),
    };
  }

  encode(key: string, value: unknown): Uint8Array {
    const encoded = this.#guarded(key, undefined, () => this.#codec.encode(value));
    return valueBytes(encoded, 'the encoded value');
  }

  /** `stored` is undefined for bytes that are about to be written. */
  async decode(key: string, bytes: Uint8Array, stored?: Versioned): Promise<{ value: Output }> {
    const decoded = this.#guarded(key, stored, () => this.#codec.decode(bytes));
    if (!this.readsOutput) return { value: decoded as Output };
    const checked = this.#validate(key, decoded, stored);
    const schema = this.#schema;
    if (schema === undefined || stored === undefined) return checked;
    const output = checked instanceof Promise ? await checked : checked;
    const filled = filledIn(decoded, output.value);
    if (filled.length > 0) sampleDefaults(this.formsOf(key), { schema, bucket: this.name, key, bytes, filled });
    return output;
  }

  async entryOf(key: string, stored: Versioned): Promise<BucketEntry<Output>> {
    const { version } = stored;
    if (isLink(storedValueOf(stored)))
      throw new InvalidValueError(this.name, key, [{ message: LARGE_REDIS_VALUE }], { version });
    const { value } = await this.decode(key, stored.value, stored);
    return { key, value, version };
  }

  /** Like `entryOf`, but returns the error instead of rejecting, for a reader that continues past invalid values. */
  entryOrError(key: string, stored: Versioned): Promise<BucketEntry<Output> | InvalidValueError> {
    return this.entryOf(key, stored).catch((error: unknown) =>
      error instanceof InvalidValueError ? error : this.#thrown(key, stored, error),
    );
  }

  report(error: InvalidValueError): void {
    const onInvalid = this.#onInvalid;
    if (typeof onInvalid === 'function') onInvalid(error);
  }

  /** Throws the error of a value that a scan has met, unless the bucket skips such values. */
  skip(error: InvalidValueError): void {
    if (this.#onInvalid === 'throw') throw error;
    this.report(error);
  }

  /** Adds the defaults to `given`, which encodes `value`. */
  *#complete(
    key: string,
    value: unknown,
    given: Uint8Array,
    checked: { value: Output } | Promise<{ value: Output }>,
  ): Validating<Uint8Array> {
    const forms = this.formsOf(key);
    let output: unknown = (yield checked).value;
    let filled = filledIn(checked instanceof Promise ? forms.decode(given) : value, output);
    // The output may share objects with the caller's value, which may have changed during an asynchronous validation.
    if (checked instanceof Promise && filled.length > 0) {
      output = yield* outputOf(forms, given);
      filled = filledIn(forms.decode(given), output);
    }
    return filled.length === 0 ? given : yield* withDefaults(forms, { bytes: given, output, filled });
  }

  #validate(key: string, value: unknown, stored?: Versioned): { value: Output } | Promise<{ value: Output }> {
    const standard = this.#schema?.['~standard'];
    if (standard === undefined) return { value: value as Output };
    const accept = (result: SchemaResult<Output>): { value: Output } => {
      if (result.issues) throw this.#invalid(key, result.issues, stored);
      return result;
    };
    const result = this.#guarded(key, stored, () => standard.validate(value));
    if (!('then' in result)) return accept(result);
    return Promise.resolve(result).then(accept, (cause: unknown) => Promise.reject(this.#thrown(key, stored, cause)));
  }

  /** Runs the application's codec or validator. */
  #guarded<Result>(key: string, stored: Versioned | undefined, run: () => Result): Result {
    try {
      return run();
    } catch (cause) {
      throw this.#thrown(key, stored, cause);
    }
  }

  #thrown(key: string, stored: Versioned | undefined, cause: unknown): InvalidValueError {
    const message = cause instanceof Error ? cause.message : String(cause);
    return this.#invalid(key, [{ message }], stored, cause);
  }

  #invalid(key: string, issues: readonly SchemaIssue[], stored?: Versioned, cause?: unknown): InvalidValueError {
    const edit = cause === undefined ? 'correct it with raw.update(), ' : '';
    const remedy = stored && `${edit}replace the record with put(), or delete it`;
    return new InvalidValueError(this.name, key, issues, stored, cause, remedy);
  }
}

const formats = new WeakMap<object, BucketFormat<unknown>>();

/** Lets transactions find the format of a bucket, without making it a public member. */
export function registerFormat<Output, Input>(bucket: Bucket<Output, Input>, format: BucketFormat<Output>): void {
  formats.set(bucket, format);
}

export function formatOf<Output, Input>(bucket: Bucket<Output, Input>): BucketFormat<Output> {
  const format = formats.get(bucket);
  if (format === undefined) throw badArgument('in() takes a bucket from client.bucket()', bucket);
  return format as BucketFormat<Output>;
}
