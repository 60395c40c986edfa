/**
 * One declared index: where a record belongs in it.
 *
 * A record's *position* is its encoded value, followed by its encoded key unless the index is unique. Its *entry* is a
 * key that holds the shortened position, and whose value is the record's key.
 */
import type { Versioned } from '@kvorum/common';
import type { BucketFormat } from '../buckets/bucket-format.ts';
import type { BucketEntry } from '../buckets/buckets.ts';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import { badRequest } from '../../calls/options/arguments.ts';
import { encodeText, encodeValue, shortened } from './index-encoding.ts';
import type { IndexKeys } from './index-keys.ts';
import type { IndexDefinition } from './indexes.ts';

/** A record that is in the index. */
export interface Located<Output = unknown> {
  readonly record: BucketEntry<Output>;
  readonly position: string;
  readonly entryKey: string;
}

export class StoredIndex<Output = unknown> {
  readonly format: BucketFormat<Output>;
  readonly name: string;
  readonly isUnique: boolean;
  /** The key that says whether the index is built, and the prefix of its entries. */
  readonly marker: string;
  readonly #valueOf: (value: never) => unknown;

  constructor(format: BucketFormat<Output>, keys: IndexKeys, name: string, definition: IndexDefinition<never>) {
    this.format = format;
    this.name = name;
    this.isUnique = definition.unique === true;
    this.marker = keys.marker(name, this.isUnique);
    this.#valueOf = definition.key.bind(definition);
  }

  /** The index and its bucket, for messages. */
  get title(): string {
    return `the index ${JSON.stringify(this.name)} of the bucket ${JSON.stringify(this.format.name)}`;
  }

  entryKey(position: string): string {
    return this.marker + shortened(position);
  }

  /**
   * Returns undefined for a record that the index leaves out. `stored` is undefined for a value that is about to be
   * written.
   */
  positionOf(key: string, value: Output, stored?: Versioned): string | undefined {
    try {
      const indexed = this.#valueOf(value as never);
      // A promise is refused below, and its rejection must not end the process.
      if (indexed instanceof Promise) indexed.catch(() => undefined);
      if (isMissing(indexed) || (Array.isArray(indexed) && indexed.some(isMissing))) return undefined;
      return encodeValue(indexed) + (this.isUnique ? '' : encodeText(key));
    } catch (cause) {
      const failure = cause instanceof Error ? cause.message : String(cause);
      const remedy = 'correct the record, or return undefined to leave it out';
      const message = `the function of the index ${JSON.stringify(this.name)} failed (${failure}); ${remedy}`;
      throw new InvalidValueError(this.format.name, key, [{ message }], stored, cause);
    }
  }

  /** Finds the position of a stored record. Returns undefined if the record is absent, or is left out. */
  async locate(key: string, stored: Versioned | undefined): Promise<Located<Output> | InvalidValueError | undefined> {
    if (stored === undefined) return undefined;
    try {
      const record = await this.format.entryOf(key, stored);
      const position = this.positionOf(key, record.value, stored);
      return position === undefined ? undefined : { record, position, entryKey: this.entryKey(position) };
    } catch (error) {
      if (error instanceof InvalidValueError) return error;
      throw error;
    }
  }

  /** Whether a record justifies an entry. An invalid record does, because another schema may accept it. */
  async belongsTo(entryKey: string, key: string, stored: Versioned | undefined): Promise<boolean> {
    const located = await this.locate(key, stored);
    return located instanceof InvalidValueError || located?.entryKey === entryKey;
  }

  /** Encodes an argument of a look-up. */
  encodeArgument(what: string, given: unknown, encode = encodeValue): string {
    try {
      return encode(given);
    } catch (error) {
      throw badRequest(`${what} does not fit ${this.title}: ${(error as Error).message}`);
    }
  }
}

function isMissing(value: unknown): boolean {
  return value === undefined || value === null;
}
